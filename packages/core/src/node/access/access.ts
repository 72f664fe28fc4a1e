/**
 * Who may use this cluster (decision 50). Tokens are facts that all members gossip and store, so each member can check
 * them by itself, also while it reaches no other one.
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
  /** This node was started with the order to ask for credentials. */
  readonly isWanted: boolean;
  readonly entropy: (count: number) => Uint8Array;
  /** Undefined if members need not prove anything, as in the simulator. */
  readonly memberKey: Uint8Array | undefined;
  /** Undefined if this node takes no grants. */
  readonly hmac?: Hmac | undefined;
  readonly tables?: TableNames | undefined;
}

/** A token names a table as SDKs do, and has its rights on the bucket that holds the table's items too. */
export interface TableNames {
  tableOf(bucket: string): string | undefined;
  bucketOf(table: string): string | undefined;
}

type NewToken = Parameters<TokenAdmin["addToken"]>[0];

/** Records of tokens stay for ever. The rest of a member's room for facts is kept for revocations and other changes. */
const FULLNESS_MAX = 0.5;
const NO_HASH = new Uint8Array(TOKEN_HASH_BYTES);

export class Access implements AccessControl, TokenAdmin {
  readonly #options: AccessOptions;
  readonly #records = new Map<string, TokenRecord>();
  /** Those that clients with a certificate of the same name have used. */
  readonly #byName = new Map<string, TokenRecord>();
  readonly #audit: ThrottledLog;
  #isRequired: boolean;
  nowMs: () => number = () => 0;
  members: AccessControl["members"] = () => [];
  seemsCutOff = (): boolean => false;
  onQuorum: AccessControl["onQuorum"] = (make, reply) => make(reply);
  /** Undefined if members need not prove anything. */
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

  /** Whether there is a token with which others can be created. */
  get hasAdministrator(): boolean {
    return this.tokens().some(({ kind, rights }) => kind === "access" && rights.includes("administer"));
  }

  /** Lets all members ask for credentials, from now on and for good. */
  require(done: (isKept: boolean) => void): void {
    const { facts } = this.#options;
    this.#isRequired = true;
    if (facts.entries(requiredKey).length > 0) return done(true);
    facts.publish(requiredKey, YES, (error) => done(error === undefined));
  }

  // ── Clients ──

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
    // A wrong secret counts too, so that the answer does not tell which ids exist.
    return tokenIdOf(token) === undefined
      ? this.#verified(token) === UNKNOWN_SIGNER
      : this.#recordOf(token) === undefined;
  }

  grantProblem({ token }: Credential): string | undefined {
    const granted = this.#verified(token);
    return typeof granted === "string" ? invalidGrantText(granted) : undefined;
  }

  /** The token's hash alone would not do, because backups contain it. The members' key is in none (I1026). */
  grantKeyOf({ id, hash }: Pick<TokenRecord, "id" | "hash">): string | undefined {
    const { hmac, memberKey } = this.#options;
    return hmac && memberKey && grantKeyText(id, hmac(memberKey, `kvorum grant key ${id} ${hexOf(hash)}`));
  }

  /** The holder of a grant, or why it is not valid. Undefined if the text is no grant. Takes the same time for an unknown token. */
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
    // An access key is asked about tables, and one of them may be named like another's bucket.
    return { caller: new TokenHolder(this, record), record };
  }

  /** Whether a token that was valid is still so. */
  isStillValid(id: string): boolean {
    const record = this.#records.get(id);
    return record !== undefined && this.#isUsable(record);
  }

  denied(about: Readonly<Record<string, unknown>>): void {
    this.#audit.write("warn", "audit: refused", about);
  }

  // ── Members ──

  /**
   * Why this side refuses a greeting; undefined if it accepts it. Joiners prove themselves with their request. `own`: this
   * side's answer, if it contained a challenge.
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

  /** Why the side that has answered the greeting `own` is not believed to be a member of this cluster. */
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
    // A token that was just created may not have reached this member yet.
    const why = `the token does not admit ${name}: it is unknown, used, expired, or for another name; ${how}`;
    return { why, isFinal: record !== undefined };
  }

  useJoinToken({ instance, token }: Joiner, done: (isKept: boolean) => void): void {
    const record = token === undefined ? undefined : this.#recordOf(token);
    if (record === undefined || record.name === ANY_MEMBER || record.usedBy !== 0) return done(true);
    this.#publish({ ...record, usedBy: instance }, done);
  }

  // ── Administrators ──

  tokens(): readonly TokenRecord[] {
    const usable = [...this.#records.values()].filter((record) => this.#isUsable(record) && record.usedBy === 0);
    return usable.sort((a, b) => (a.name === b.name ? a.createdAtMs - b.createdAtMs : a.name < b.name ? -1 : 1));
  }

  addToken(token: NewToken, reply: Reply<TokenRecord>, requester?: Requester): void {
    this.onQuorum((done) => this.addOwnToken(token, done), reply, {
      novelty: token.grants === true ? "grants" : undefined,
      requester,
    });
  }

  /** Answers when the token is on this member's disk: for the tokens that it creates at its start, when it may be alone. */
  addOwnToken(token: NewToken, reply: Reply<TokenRecord>): void {
    const buckets = token.buckets.every((entry) => entry === ALL_BUCKETS) ? [] : token.buckets;
    const record = { ...token, buckets, createdAtMs: this.nowMs(), revokedAtMs: 0, usedBy: 0 };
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

  /** Without a majority the caller gets an error, but the members that can be reached refuse the token all the same. */
  revokeTokens(name: string, reply: Reply<number>, requester?: Requester): void {
    this.onQuorum((done) => this.#revoke(name, done), reply, { isUrgent: true, requester });
  }

  #revoke(name: string, reply: Reply<number>): void {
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

  /** The record of a token; undefined if the text is not the whole token. Takes the same time for an unknown id. */
  #recordOf(token: string): TokenRecord | undefined {
    const record = this.#records.get(tokenIdOf(token) ?? "");
    const isRight = isSameSecret(hashOfToken(this.#options.primitives, token), record?.hash ?? NO_HASH);
    return isRight ? record : undefined;
  }

  /** The oldest one that can be used: members may have created tokens of one name at the same time. */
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
   * A member publishes a fact, or withdraws it, if it was started from an old copy of its data folder. What is known
   * then must not be lost, above all a revocation: if no member publishes it any more, this one does (I80).
   */
  #heard(key: string, value: Uint8Array | undefined): void {
    const { facts, primitives } = this.#options;
    if (value !== undefined) this.#learn(key, value);
    const record = this.#records.get(key.slice(tokenPrefix.length));
    const known = key === requiredKey ? YES : record && encodeToken(primitives, record);
    // A fact that this member has not stored yet counts too, because its author has it on disk.
    const published = facts.gossip.entriesWithPrefix(key);
    if (known === undefined || published.some((entry) => equalBytes(entry.value, known))) return;
    facts.publish(key, known, () => {});
  }
}

/** What a client of the peer port shows: the token in its greeting, or its certificate. */
export function credentialOf({ credential }: Hello, certified: Certified | undefined): Credential {
  return { token: credential, certificate: certified?.role === "client" ? certified.names[0] : undefined };
}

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
    // It contains values of all other buckets.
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

/** The fields of an audit line that say where a client is. As for HTTP, `from` has no port. */
export function whereFrom({ address, isWebSocket }: Remote): { door: string; from: string | undefined } {
  return { door: isWebSocket === true ? "websocket" : "peer", from: address?.replace(/^\[|\]?:\d+$/g, "") };
}
