/**
 * Rules for lists that are built from whichever members can be reached. Such a list says if it may lack entries. If it
 * is both incomplete and empty, the request fails, so that nobody mistakes it for proof that there is nothing (I522).
 */
import { fail, type Outcome } from "../base/failure.js";

/**
 * Whether the owners that did not respond form a majority. They alone could then have acknowledged a write that the
 * responding owners lack.
 */
export function mayMissWrites(owners: readonly string[], hasAnswered: (owner: string) => boolean): boolean {
  return 2 * owners.filter(hasAnswered).length < owners.length;
}

export function unknownList(what: string): ReturnType<typeof fail> {
  const detail =
    `too few members have responded to tell whether there are ${what}; start those that are down and let them ` +
    "count their keys, or try another node";
  return fail("quorum-not-met", detail);
}

export function conflictsIfKnown<Page extends { readonly total: number; readonly partial?: true }>(
  page: Page,
): Outcome<Page> {
  return page.partial === true && page.total === 0 ? unknownList("conflicts") : { ok: true, value: page };
}
