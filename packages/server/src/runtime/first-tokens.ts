/**
 * Turns access control on, and creates the first tokens, without which nobody could use the cluster from then on: one
 * for an administrator, and the configured one with which other nodes join (decision 50).
 */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { systemClock } from "@kvorum/client/internal";
import {
  ANY_MEMBER,
  hashOfToken,
  rights,
  TOKEN_BYTES,
  tokenIdOf,
  tokenText,
  type Access,
  type Log,
  type NodeApi,
  type Primitives,
  type TokenRecord,
} from "@kvorum/core";
import { ADMIN_TOKEN_FILE, writeSecret } from "../storage/data-folder/member-key.js";
import { followRevocation } from "../storage/data-folder/restored-tokens.js";
import { StorageError } from "./storage-error.js";

export interface FirstTokensOptions {
  readonly access: Access;
  readonly primitives: Primitives;
  readonly folder: string;
  /** This member's name. */
  readonly name: string;
  /**
   * The token with which the other nodes of a new cluster join. Undefined if none is configured, or if the cluster has
   * other members already.
   */
  readonly joinToken: string | undefined;
  /** Create an administrator's token even if the cluster has one, because the operator has lost it. */
  readonly isLost: boolean;
  readonly log: Log;
}

/**
 * How long the join token with which a cluster's first node was started stays valid. During that time, any other node
 * can join with it.
 */
const FOUNDING_MS = 3_600_000;
const NAME_CHARS_MAX = 64;

export async function requireTokens(options: FirstTokensOptions): Promise<void> {
  const { access, folder, name, joinToken, isLost, log } = options;
  await kept((done) => access.require(done));
  const isKnown = joinToken === undefined || access.tokens().some(({ id }) => id === tokenIdOf(joinToken));
  if (!isKnown) {
    const expiresAtMs = systemClock.wallMs() + FOUNDING_MS;
    await add(options, joinToken, { kind: "join", name: ANY_MEMBER, rights: [], buckets: [], expiresAtMs });
  }
  if (access.hasAdministrator && !isLost) return;
  const text = tokenText(randomBytes(TOKEN_BYTES));
  const id = tokenIdOf(text) as string;
  // The file is written before the token is stored. In the other order, a crash in between would leave an
  // administrator's token that nobody knows, and that keeps the next start from creating another.
  await writeSecret(folder, ADMIN_TOKEN_FILE, text);
  const tokenName = `admin-${name}-${id.slice(0, 4)}`.slice(-NAME_CHARS_MAX);
  await add(options, text, { kind: "access", name: tokenName, rights, buckets: [], expiresAtMs: 0 });
  log("info", "an administrator's token is in a file that only you can read", { file: join(folder, ADMIN_TOKEN_FILE) });
}

/**
 * At the first start after a restore, revokes the tokens from the backup, because any of them may have been revoked
 * since the backup was taken. Only those that the operator has named stay valid. Returns whether this is such a start.
 */
export function revokeRestored(access: Access, links: NodeApi["links"], folder: string, log: Log): Promise<boolean> {
  return followRevocation(folder, async ({ createdBeforeMs, kept: ids, keptLinks = [] }) => {
    await kept((done) => links.revokeInvitations(createdBeforeMs, keptLinks, ({ ok }) => done(ok)));
    const tokens = access.tokens().filter(({ id, createdAtMs }) => createdAtMs <= createdBeforeMs && !ids.includes(id));
    // `not-found` counts as success, because gossip may have brought another node's revocation of the same token
    // meanwhile.
    for (const { id } of tokens)
      await kept((done) => access.revokeOwn(id, (outcome) => done(outcome.ok || outcome.failure.code === "not-found")));
    if (tokens.length > 0)
      log("warn", "revoked the tokens of the backup", { tokens: tokens.map(({ name }) => name).join() });
  });
}

function add(
  { access, primitives }: FirstTokensOptions,
  text: string,
  about: Pick<TokenRecord, "kind" | "name" | "rights" | "buckets" | "expiresAtMs">,
): Promise<void> {
  const record = { ...about, id: tokenIdOf(text) as string, hash: hashOfToken(primitives, text) };
  return kept((done) => access.addOwnToken(record, ({ ok }) => done(ok)));
}

function kept(write: (done: (isKept: boolean) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    write((isKept) => {
      if (isKept) resolve();
      else reject(new StorageError("the disk did not take the settings of access control"));
    });
  });
}
