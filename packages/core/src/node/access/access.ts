/**
 * Decides who may use this cluster (decision 50). Tokens are facts that all members gossip and store, so each member
 * can check them locally, even while it cannot reach any other member.
 */
import type { AccessControl, Joiner, TokenAdmin } from "../../access/access-control.js";
import { grantKeyText, isGrant } from "../../access/grant.js";
import { ALL_BUCKETS, bucketRights, entryCovers, everyone, invalidGrantText } from "../../access/rights.js";
import type { Caller, Credential, Right } from "../../access/rights.js";
import { ANY_MEMBER, encodeToken, mergeTokens, readToken, tokenProblem } from "../../access/token-record.js";
import type { TokenRecord } from "../../access/token-record.js";
import { hashOfToken, hexOf, isSameSecret, TOKEN_HASH_BYTES, tokenIdOf } from "../../access/token.js";
import { equalBytes, Reader } from "../../base/bytes.js";
import { fail, ok } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { operands } from "../../base/shell.js";
import { SYSTEM_BUCKET } from "../../base/names.js";
import type { Primitives } from "../../base/primitives.js";
import type { Requester } from "../../base/requester.js";
import { ThrottledLog, type Log } from "../../ports/log.js";
import type { Certified, Remote } from "../../wire/handshake.js";
import type { Hello } from "../../wire/messages.js";
import { refusalWords } from "../../wire/refusal.js";
import type { Reply } from "../api/api.js";
import type { FactStore } from "../membership/facts/fact-store.js";
import { accessPrefix, isKnownVersion, requiredKey, tokenPrefix, YES } from "../membership/facts/facts.js";
import { UNKNOWN_SIGNER, verifyGrant, type Hmac } from "./grants.js";
import { MemberProofs } from "./member-proofs.js";

export interface AccessOptions {
  readonly primitives: Primitives;
  readonly facts: FactStore;
  readonly log: Log;
  readonly monotonicMs: () => number;
  /** Whether this node was started with the option to require credentials. */
  readonly isWanted: boolean;
  readonly entropy: (count: number) => Uint8Array;
  /** The shared key with which members authenticate each other. Undefined if they don't, as in the simulator. */
  readonly memberKey: Uint8Array | undefined;
  /** The function that verifies the signatures of grants. Undefined if this node accepts no grants. */
  readonly hmac?: Hmac | undefined;
  readonly tables?: TableNames | undefined;
}

/**
 * Translates between DynamoDB tables and the buckets that hold their items. A token lists a table by the name that the
 * AWS SDKs use, and its permissions then also apply to the table's bucket.
 */
export interface TableNames {
  tableOf(bucket: string): string | undefined;
  bucketOf(table: string): string | undefined;
}

type NewToken = Parameters<TokenAdmin["addToken"]>[0];

/**
 * A member creates no more tokens once this fraction of its space for facts is used. Token records are never deleted,
 * so the rest is reserved for revocations and other changes.
 */
const FULLNESS_MAX = 0.5;
const NO_HASH = new Uint8Array(TOKEN_HASH_BYTES);

export class Access implements AccessControl, TokenAdmin {
  readonly #options: AccessOptions;
  readonly #records = new Map<string, TokenRecord>();
  /** A cache of tokens by name, for the clients that authenticate with a certificate of the same name. */
  readonly #byName = new Map<string, TokenRecord>();
  readonly #audit: ThrottledLog;
  #isRequired: boolean;
  nowMs: () => number = () => 0;
  members: AccessControl["members"] = () => [];
  seemsCutOff = (): boolean => false;
  onQuorum: AccessControl["onQuorum"] = (make, reply) => make(reply);
  /** Authenticates connections between members. Undefined if the members have no shared key. */
  readonly proofs: MemberProofs | undefined;

  constructor(options: AccessOptions) {
    this.#options = options;
    const { memberKey: key } = options;
    this.proofs = key && new MemberProofs({ ...options, key, access: this });
    this.#audit = new ThrottledLog(options.log, options.monotonicMs);
    this.#isRequired = options.isWanted;
    for (const { key, value } of options.facts.entries(accessPrefix)) this.#learn(key, value);
    options.facts.watch(accessPrefix, ({ key, value }) => this.#heard(key, value), { isUrgent: true });
  }

  get isRequired(): boolean {
    return this.#isRequired;
  }

  get memberKey(): Uint8Array | undefined {
    return this.#options.memberKey;
  }

  /** Whether there is a valid token with the permission `administer`, with which other tokens can be created. */
  get hasAdministrator(): boolean {
    return this.tokens().some(({ kind, rights }) => kind === "access" && rights.includes("administer"));
  }

  /** Makes all members require credentials, from now on and permanently. */
  require(done: (isKept: boolean) => void): void {
    const { facts } = this.#options;
    this.#isRequired = true;
    if (facts.entries(requiredKey).length > 0) return done(true);
    facts.publish(requiredKey, YES, (error) => done(error === undefined));
  }

  // ── Authenticating clients ──

  identify({ token, certificate }: Credential): Caller | undefined {
    if (!this.#isRequired) return everyone;
    const granted = this.#verified(token);
    if (granted !== undefined) return typeof granted === "string" ? undefined : granted;
    const isCertified = token === undefined && certificate !== undefined;
    const record = isCertified ? this.#recordNamed(certificate) : this.#recordOf(token ?? "");
    return record?.kind === "access" && this.#isUsable(record)
      ? new TokenHolder(this, record, this.#options.tables)
      : undefined;
  }

  isUnheardOf({ token, certificate }: Credential): boolean {
    if (token === undefined) return certificate !== undefined && this.#recordNamed(certificate) === undefined;
    // A known id with a wrong secret also counts as unknown, so that the response does not reveal which token ids
    // exist.
    return tokenIdOf(token) === undefined
      ? this.#verified(token) === UNKNOWN_SIGNER
      : this.#recordOf(token) === undefined;
  }

  grantProblem({ token }: Credential): string | undefined {
    const granted = this.#verified(token);
    return typeof granted === "string" ? invalidGrantText(granted) : undefined;
  }

  /**
   * Derives the key with which applications sign this token's grants. The inputs are the token's hash, and the secret
   * key that all members share to authenticate each other. Backups contain the hash but not that secret, so someone who
   * gets hold of a backup cannot derive the key and forge grants (I1026).
   */
  grantKeyOf({ id, hash }: Pick<TokenRecord, "id" | "hash">): string | undefined {
    const { hmac, memberKey } = this.#options;
    return hmac && memberKey && grantKeyText(id, hmac(memberKey, `kvorum grant key ${id} ${hexOf(hash)}`));
  }

  /**
   * Verifies a grant. Returns its caller, or a text that says why it is invalid, or undefined if the text is not a
   * grant at all. It takes the same time for an unknown token as for a known one, so that the timing does not reveal
   * which tokens exist.
   */
  #verified(grant = ""): Caller | string | undefined {
    const { primitives, hmac, tables } = this.#options;
    if (hmac === undefined || !isGrant(grant)) return undefined;
    return verifyGrant(grant, {
      text: primitives.text,
      hmac,
      nowMs: this.nowMs,
      signerOf: (id) => {
        const record = this.#records.get(id);
        const grantKey = this.grantKeyOf({ id, hash: record?.hash ?? NO_HASH });
        const signs = record?.grants === true && grantKey !== undefined;
        return { grantKey: grantKey ?? "", caller: signs ? new TokenHolder(this, record, tables) : undefined };
      },
    });
  }

  holderOf(id: string): ReturnType<AccessControl["holderOf"]> {
    const record = this.#records.get(id);
    if (record?.kind !== "access" || !this.#isUsable(record)) return undefined;
    // A token lists DynamoDB tables by their names. A `TokenHolder` normally gets a mapping from buckets to tables, so
    // that permission on a table also applies to the bucket with its items. The one returned here gets none, because
    // the DynamoDB API, which calls this method, passes table names where others pass bucket names. If a table were
    // named like the bucket of another table, the mapping would check the permissions on that other table instead.
    return { caller: new TokenHolder(this, record), record };
  }

  /** Whether the token with this id, which was valid earlier, has neither been revoked nor expired since. */
  isStillValid(id: string): boolean {
    const record = this.#records.get(id);
    return record !== undefined && this.#isUsable(record);
  }

  denied(about: Readonly<Record<string, unknown>>): void {
    this.#audit.write("warn", "audit: refused", about);
  }

  // ── Authenticating members ──

  /**
   * Authenticates the greeting of an incoming connection. Returns why it is refused, or undefined if it is accepted. A
   * joining node is accepted here, because its join token is checked with its `join` request. `own` is this side's
   * greeting, if that contained a challenge.
   */
  refusalOf(hello: Hello, certified?: Certified, own?: Hello, remote: Remote = {}): string | undefined {
    if (!this.#isRequired || hello.role === "joiner") return undefined;
    if (hello.role === "member") return this.#unproven(hello, this.proofs?.isProvenOpener(hello, own));
    const credential = credentialOf(hello, certified);
    if (this.identify(credential) !== undefined) return undefined;
    this.denied({ ...whereFrom(remote), name: hello.name, why: "no valid token" });
    if (this.isUnheardOf(credential) && this.seemsCutOff())
      return "this member does not know the token, and hears no majority";
    return `${refusalWords.unauthorized}${this.grantProblem(credential) ?? "a token that is valid here is needed"}`;
  }

  /**
   * Authenticates the other side of a connection that this member has opened with the greeting `own`. Returns why its
   * greeting `hello` does not prove that it is a member of this cluster, or undefined.
   */
  doubt(hello: Hello, own?: Hello): string | undefined {
    return this.#isRequired ? this.#unproven(hello, this.proofs?.isProvenAcceptor(hello, own)) : undefined;
  }

  #unproven(hello: Hello, isProven = true): string | undefined {
    if (isProven) return undefined;
    this.denied({ door: "peer", name: hello.name, role: hello.role, why: "no proof of a member" });
    return (
      `${refusalWords.unauthorized}${hello.name} does not prove that it is a member; its data directory lacks ` +
      "the file member.key"
    );
  }

  joinProblem({ name, instance, token }: Joiner): { readonly why: string; readonly isFinal: boolean } | undefined {
    if (!this.#isRequired) return undefined;
    const how = `\`kvorum join-token ${operands(name)}\` gives one, and --join-token takes it`;
    if (token === undefined) return { why: `this cluster admits a member only with a token: ${how}`, isFinal: true };
    const record = this.#recordOf(token);
    const isFor = record?.kind === "join" && (record.name === name || record.name === ANY_MEMBER);
    const isFree = record?.usedBy === 0 || record?.usedBy === instance || record?.name === ANY_MEMBER;
    if (isFor && isFree && this.#isUsable(record)) return undefined;
    this.denied({ door: "peer", name, role: "joiner", why: "no valid join token" });
    // Refuse the joining node. If this member does not know its token, the refusal is not final, so that the node asks
    // again: a token that was just created may not have reached this member yet.
    const why = `the token does not admit ${name}: it is unknown, used, expired, or for another name; ${how}`;
    return { why, isFinal: record !== undefined };
  }

  useJoinToken({ instance, token }: Joiner, done: (isKept: boolean) => void): void {
    const record = token === undefined ? undefined : this.#recordOf(token);
    if (record === undefined || record.name === ANY_MEMBER || record.usedBy !== 0) return done(true);
    this.#publish({ ...record, usedBy: instance }, done);
  }

  // ── Listing, creating and revoking tokens ──

  tokens(): readonly TokenRecord[] {
    const usable = [...this.#records.values()].filter((record) => this.#isUsable(record) && record.usedBy === 0);
    return usable.sort((a, b) => (a.name === b.name ? a.createdAtMs - b.createdAtMs : a.name < b.name ? -1 : 1));
  }

  addToken(token: NewToken, reply: Reply<TokenRecord>, requester?: Requester): void {
    this.onQuorum((done) => this.addOwnToken(token, done), reply, {
      requester,
    });
  }

  /**
   * Creates a token, and replies as soon as it is on this member's disk, without waiting for a majority. A node uses
   * this directly for the tokens that it creates at its start, when it may be the only member.
   */
  addOwnToken(token: NewToken, reply: Reply<TokenRecord>): void {
    const buckets = token.buckets.every((entry) => entry === ALL_BUCKETS) ? [] : token.buckets;
    const record = { ...token, buckets, createdAtMs: this.nowMs(), revokedAtMs: 0, usedBy: 0 };
    if (token.grants === true && !this.#isRequired) return reply(GRANTS_UNCHECKED);
    const usable = this.tokens();
    const isTaken = usable.some(({ name, kind }) => kind === "access" && token.kind === kind && name === token.name);
    if (isTaken) return reply(fail("bad-parameter", `there is a token named ${token.name}; revoke it first`));
    if (usable.length >= limits.tokensMax)
      return reply(fail("bad-parameter", `there are ${usable.length} tokens, and no more can be; revoke some`));
    if (this.#options.facts.gossip.fullness > FULLNESS_MAX)
      return reply(fail("bad-parameter", "this member has created as many tokens as it can keep; ask another member"));
    const problem = tokenProblem(record);
    if (problem !== undefined) return reply(fail("bad-parameter", problem));
    this.#publish(record, (isKept) => reply(isKept ? ok(record) : NOT_KEPT));
  }

  /**
   * Revokes the tokens with this name or id. If no majority is reachable, the caller gets an error, but the reachable
   * members still reject the tokens from then on.
   */
  revokeTokens(name: string, reply: Reply<number>, requester?: Requester): void {
    this.onQuorum((done) => this.revokeOwn(name, done), reply, { isUrgent: true, requester });
  }

  /** Like {@link revokeTokens}, but replies as soon as the change is on this member's disk. */
  revokeOwn(name: string, reply: Reply<number>): void {
    const found = this.tokens().filter((record) => record.name === name || record.id === name);
    if (found.length === 0) return reply(fail("not-found", "no token has this name or id"));
    let open = found.length;
    let areKept = true;
    for (const record of found) {
      this.#publish({ ...record, revokedAtMs: this.nowMs() }, (isKept) => {
        areKept &&= isKept;
        if (--open === 0) reply(areKept ? ok(found.length) : NOT_KEPT);
      });
    }
  }

  /**
   * Returns the record of a token, or undefined if the id is unknown or the secret is wrong. Both cases take the same
   * time, so that the timing does not reveal which ids exist.
   */
  #recordOf(token: string): TokenRecord | undefined {
    const record = this.#records.get(tokenIdOf(token) ?? "");
    const isRight = isSameSecret(hashOfToken(this.#options.primitives, token), record?.hash ?? NO_HASH);
    return isRight ? record : undefined;
  }

  /**
   * Returns the valid access token with this name. If there are several, because members have created them
   * concurrently, the oldest is chosen.
   */
  #recordNamed(name: string): TokenRecord | undefined {
    const known = this.#byName.get(name);
    if (known !== undefined && this.isStillValid(known.id)) return known;
    const found = this.tokens().find((record) => record.kind === "access" && record.name === name);
    if (found !== undefined) this.#byName.set(name, found);
    return found;
  }

  #isUsable({ revokedAtMs, expiresAtMs }: TokenRecord): boolean {
    return revokedAtMs === 0 && (expiresAtMs === 0 || this.nowMs() < expiresAtMs);
  }

  #publish(record: TokenRecord, done: (isKept: boolean) => void): void {
    const value = encodeToken(this.#options.primitives, record);
    this.#options.facts.publish(tokenPrefix + record.id, value, (error) => {
      if (error === undefined) this.#learn(tokenPrefix + record.id, value);
      done(error === undefined);
    });
  }

  #learn(key: string, value: Uint8Array): void {
    if (!isKnownVersion(key, value)) return;
    if (key === requiredKey) this.#isRequired = true;
    if (!key.startsWith(tokenPrefix)) return;
    const id = key.slice(tokenPrefix.length);
    const record = readToken(new Reader(this.#options.primitives.text, value, 1), id);
    const known = this.#records.get(id);
    this.#records.set(id, known === undefined ? record : mergeTokens(known, record));
  }

  /**
   * Handles a fact about access, such as a token or its revocation, that a member has published or withdrawn.
   *
   * A member that was started from an old copy of its data directory no longer has the facts that it published after
   * the copy was made, so gossip withdraws them. A revoked token must not become valid again that way. So if no member
   * publishes what this member knows about the token any more, this member publishes it itself (I80).
   */
  #heard(key: string, value: Uint8Array | undefined): void {
    const { facts, primitives } = this.#options;
    if (value !== undefined) this.#learn(key, value);
    const record = this.#records.get(key.slice(tokenPrefix.length));
    const known = key === requiredKey ? YES : record && encodeToken(primitives, record);
    // `known` is the value that the fact `key` should have: for a token, the merge of all that this member has heard
    // about it, such as its revocation; otherwise the flag that credentials are required. That knowledge is only in
    // memory, and would be lost at a restart unless some member publishes exactly this value. If none does, publish it
    // here. A fact that has arrived by gossip is enough even before this member has stored it, since its author has it
    // on disk.
    const published = facts.gossip.entriesWithPrefix(key);
    if (known === undefined || published.some((entry) => equalBytes(entry.value, known))) return;
    facts.publish(key, known, () => {});
  }
}

/**
 * The credential of a client that connects with the peer protocol: the token in its greeting, and the name in its
 * certificate.
 */
export function credentialOf({ credential }: Hello, certified: Certified | undefined): Credential {
  return { token: credential, certificate: certified?.role === "client" ? certified.names[0] : undefined };
}

const GRANTS_UNCHECKED = fail(
  "bad-parameter",
  "this cluster asks for no tokens, so it would not check grants, and each user could read every key: start it with --auth",
);
const NOT_KEPT = fail("storage-failed", "this member could not write the change to its disk; ask another", "unknown");

/** A client that has sent a valid token. */
class TokenHolder implements Caller {
  readonly #access: Access;
  readonly #record: TokenRecord;
  readonly #tables: TableNames | undefined;

  constructor(access: Access, record: TokenRecord, tables?: TableNames) {
    this.#access = access;
    this.#record = record;
    this.#tables = tables;
  }

  get name(): string {
    return this.#record.name;
  }

  get isValid(): boolean {
    return this.#access.isStillValid(this.#record.id);
  }

  get buckets(): readonly string[] | undefined {
    return this.#record.buckets.length === 0 ? undefined : this.#record.buckets;
  }

  may(right: Right, bucket?: string): boolean {
    const { rights, buckets } = this.#record;
    if (!rights.includes(right)) return false;
    const isOfBuckets = bucketRights.includes(right);
    if (!isOfBuckets || bucket === undefined) return true;
    // The system bucket, in which the cluster keeps its own records, contains copies of values from all other buckets.
    // So only an administrator whose token covers all buckets may use it.
    if (bucket === SYSTEM_BUCKET) return rights.includes("administer") && buckets.length === 0;
    if (buckets.length === 0) return true;
    if (bucket === ALL_BUCKETS) return false;
    const name = this.#tables?.tableOf(bucket) ?? bucket;
    return buckets.some((entry) => entry === bucket || entryCovers(entry, name));
  }

  bucketOfTable(name: string): string | undefined {
    return this.#tables?.bucketOf(name);
  }
}

/**
 * The fields of an audit log entry that say where a client has connected from: the interface (`door`) and its address
 * (`from`). As in the entries for HTTP, the address has no port.
 */
export function whereFrom({ address, isWebSocket, inProcess }: Remote): { door: string; from: string | undefined } {
  return {
    door: inProcess ?? (isWebSocket === true ? "websocket" : "peer"),
    from: address?.replace(/^\[|\]?:\d+$/g, ""),
  };
}
