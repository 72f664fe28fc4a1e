/**
 * A *narrow* link replicates only part of its buckets. It leaves out the keys outside a prefix, or all changes made at
 * the calling site, or both (I1070).
 */
import { keyPrefixProblem, quote, utf8Length } from "../base/names.js";
import { linkLimits } from "./limits.js";

/** The restrictions of a link. The inviting site sets them, and they never change. */
export interface Narrowing {
  /** Only keys that begin with this prefix are replicated, with all their items. */
  readonly prefix: string;
  /** If true, the link replicates in one direction only: from the inviting site to the calling site. */
  readonly readOnly: boolean;
}

/**
 * A link's restrictions, to a key prefix and to one direction, as they appear in an operator's command or in a status
 * report. There, either may be missing.
 */
export interface GivenNarrowing {
  readonly prefix?: string | null | undefined;
  readonly readOnly?: boolean | undefined;
}

/** No restrictions: all keys are replicated, in both directions. */
export const WIDE: Narrowing = { prefix: "", readOnly: false };

export function narrowingOf({ prefix, readOnly }: GivenNarrowing): Narrowing {
  return { prefix: prefix ?? "", readOnly: readOnly ?? false };
}

export function isNarrow({ prefix, readOnly }: Narrowing): boolean {
  return prefix !== "" || readOnly;
}

/** Whether the restrictions `inner` are at least as strict as `outer`. */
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

/**
 * Describes a link's restrictions, such as `prefix "shop7/", read-only`. The text is empty for a link without
 * restrictions.
 */
export function narrowingText({ prefix, readOnly }: GivenNarrowing): string {
  return [prefix && `prefix ${quote(prefix)}`, readOnly && "read-only"].filter(Boolean).join(", ");
}

/** What a link replicates, such as `sales, stock (prefix "shop7/")`. */
export function coverageText(link: GivenNarrowing & { readonly buckets: readonly string[] }): string {
  const narrowing = narrowingText(link);
  return link.buckets.join(", ") + (narrowing && ` (${narrowing})`);
}
