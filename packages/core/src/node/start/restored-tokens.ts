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

/**
 * A token that is valid again after a restore, as it is shown to the operator. It contains neither the token's secret
 * nor a hash of it.
 */
export interface RestoredToken {
  readonly name: string;
  /** The token's ID. The token of a link to another site has none. */
  readonly id?: string;
  /** The kind of token. `link` is the token with which another site connects to this one. */
  readonly kind: TokenRecord["kind"] | "link";
  /**
   * The command line that revokes this access token. The restore has made the token valid again, so the operator must
   * run this command if the token was revoked after the backup was taken.
   */
  readonly revoke: string;
}

/**
 * Lists the tokens and link invitations that are valid in a restored cluster. `metas` has the metadata records of each
 * restored data directory, keyed by record name.
 */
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
    // Only the site that issued the invitation accepts a token. Its link has no address (`to`), because the other site
    // connects to it.
    if (terms?.to !== "" || terms.secret === "" || removed !== undefined) continue;
    tokens.push({ name: terms.name, kind: "link", revoke: `kvorum link remove ${operands(terms.name)}` });
  }
  return tokens.sort((a, b) => (a.name < b.name ? -1 : 1));
}
