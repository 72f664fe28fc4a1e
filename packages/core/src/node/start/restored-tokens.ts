/**
 * Lists the tokens that a restored cluster accepts (I1175). A backup cannot know of later revocations, so the operator
 * must repeat them.
 */
import { mergeTokens, readToken, type TokenRecord } from "../../access/token-record.js";
import { Reader } from "../../base/bytes.js";
import type { Primitives } from "../../base/primitives.js";
import { operands } from "../../base/shell.js";
import type { LinkParts } from "../../links/link.js";
import { storedFacts } from "../membership/facts/fact-store.js";
import { isKnownVersion, linkPrefix, tokenPrefix } from "../membership/facts/facts.js";
import { readLinkFact } from "../membership/link-facts.js";

/** It has no secret, and no hash of one. */
export interface RestoredToken {
  readonly name: string;
  /** A link's token has none. */
  readonly id?: string;
  /** `link`: the token with which another site calls this one. */
  readonly kind: TokenRecord["kind"] | "link";
  /** The command that revokes it. */
  readonly revoke: string;
}

/** `metas`: the facts of each restored data folder, by name. */
export function restoredTokens(
  primitives: Primitives,
  metas: readonly ReadonlyMap<string, Uint8Array | undefined>[],
  wallMs: number,
): RestoredToken[] {
  const facts = metas.flatMap((meta) => storedFacts(primitives, meta));
  const records = new Map<string, TokenRecord>();
  for (const { key, value } of facts) {
    if (!key.startsWith(tokenPrefix) || !isKnownVersion(key, value)) continue;
    const record = readToken(new Reader(primitives.text, value, 1), key.slice(tokenPrefix.length));
    records.set(key, mergeTokens(records.get(key) ?? record, record));
  }
  const tokens = [...records.values()]
    .filter(({ revokedAtMs, usedBy, expiresAtMs }) => !revokedAtMs && !usedBy && wallMs < (expiresAtMs || Infinity))
    .map(({ name, id, kind }): RestoredToken => ({ name, id, kind, revoke: `kvorum token revoke ${id}` }));

  const links = new Map<string, Partial<LinkParts>>();
  const parts = facts.flatMap(
    ({ key, value }) => (key.startsWith(linkPrefix) && readLinkFact(primitives, key, value)) || [],
  );
  for (const { id, part } of parts.sort((a, b) => a.stamp - b.stamp)) links.set(id, { ...links.get(id), ...part });
  for (const { terms, removed } of links.values()) {
    // Only an inviting site, which has no address to call, accepts a token.
    if (terms?.to !== "" || removed !== undefined) continue;
    tokens.push({ name: terms.name, kind: "link", revoke: `kvorum link remove ${operands(terms.name)}` });
  }
  return tokens.sort((a, b) => (a.name < b.name ? -1 : 1));
}
