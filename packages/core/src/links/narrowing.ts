/** What a narrow link leaves out: the keys outside a prefix, or all changes of the calling site (I1070). */
import { keyPrefixProblem, quote, utf8Length } from "../base/names.js";
import { linkLimits } from "./limits.js";

/** The inviting site sets it, and it never changes. */
export interface Narrowing {
  /** Only keys that begin with it are replicated, with all their items. */
  readonly prefix: string;
  /** Changes go only to the calling site. */
  readonly readOnly: boolean;
}

/** As an order or a status gives it. */
export interface GivenNarrowing {
  readonly prefix?: string | null | undefined;
  readonly readOnly?: boolean | undefined;
}

/** Also that of all links of release 0.3. */
export const WIDE: Narrowing = { prefix: "", readOnly: false };

export function narrowingOf({ prefix, readOnly }: GivenNarrowing): Narrowing {
  return { prefix: prefix ?? "", readOnly: readOnly ?? false };
}

export function isNarrow({ prefix, readOnly }: Narrowing): boolean {
  return prefix !== "" || readOnly;
}

/** Whether `inner` is at least as narrow as `outer`. */
export function isWithin(inner: Narrowing, outer: Narrowing): boolean {
  return inner.prefix.startsWith(outer.prefix) && (inner.readOnly || !outer.readOnly);
}

export function isSameNarrowing(a: Narrowing, b: Narrowing): boolean {
  return a.prefix === b.prefix && a.readOnly === b.readOnly;
}

export function linkPrefixProblem(prefix: string): string | undefined {
  const bytes = utf8Length(prefix);
  if (bytes <= linkLimits.prefixBytesMax) return keyPrefixProblem(prefix);
  return `a link's prefix has at most ${linkLimits.prefixBytesMax} bytes of UTF-8, not ${bytes}`;
}

/** Such as `prefix "shop7/", read-only`; empty for a link that is not narrow. */
export function narrowingText({ prefix, readOnly }: GivenNarrowing): string {
  return [prefix && `prefix ${quote(prefix)}`, readOnly && "read-only"].filter(Boolean).join(", ");
}

/** What a link replicates, such as `sales, stock (prefix "shop7/")`. */
export function coverageText(link: GivenNarrowing & { readonly buckets: readonly string[] }): string {
  const narrowing = narrowingText(link);
  return link.buckets.join(", ") + (narrowing && ` (${narrowing})`);
}
