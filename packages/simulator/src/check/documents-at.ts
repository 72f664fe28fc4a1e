/** Where the steps of a document put it in a search, by its writes alone. It merges the few fields itself. */
import type { MergeRules } from "@kvorum/core";
import type { Fields } from "../world/indexed.js";
import { placeOf, type Search } from "./plain-find.js";
import type { ItemHistory } from "./ranges.js";

export type Document = Fields & { readonly step: number };

/** What a key holds after a step: one document, or several edits of `base`. At most one of them changes the tags. */
export interface Siblings {
  /** What their writers had read. */
  readonly read: { readonly rules: MergeRules };
  readonly base: Fields | undefined;
  readonly edits: readonly Document[];
}

/** Several at a conflict, where the members' clocks decide which value is the newest. */
export function mergesOf({ read, base, edits }: Siblings, rules: MergeRules): readonly Fields[] {
  if (base === undefined || edits.length < 2) return edits;
  const changes = <Name extends keyof Fields>(name: Name): Fields[Name][] =>
    edits.map((edit) => edit[name]).filter((value) => JSON.stringify(value) !== JSON.stringify(base[name]));
  const numbers = changes("n");
  // A reader gets no ancestor of equal numbers that were written under another rule, so it cannot add them up.
  const mayConflict = read.rules["/n"] !== "sum" && numbers.length > 1 && new Set(numbers).size === 1;
  const ruled = {
    sum: [numbers.reduce((sum, n) => sum + n - base.n, base.n), ...(mayConflict ? numbers : [])],
    max: numbers.length === 0 ? [] : [Math.max(...numbers)],
  }[rules["/n"] as string];
  let merges = [base];
  for (const name of ["n", "s", "done", "tags"] as const) {
    const values = (name === "n" ? ruled : undefined) ?? changes(name);
    if (values.length > 0) merges = merges.flatMap((merge) => values.map((value) => ({ ...merge, [name]: value })));
  }
  return merges;
}

/** For each value its place as text; undefined if it does not match. */
export function placesOf(
  { key, sort }: Pick<ItemHistory, "key" | "sort">,
  values: readonly unknown[],
  paths: readonly string[],
  search: Search,
): (string | undefined)[] {
  return values.map((value) => JSON.stringify(placeOf({ key, sort, value }, paths, search)));
}
