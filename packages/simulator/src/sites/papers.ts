/** Documents to which each edit adds its tag, as a field or to a set, and an amount to a sum. So every read can be judged. */
import { showDocument, type Sibling } from "@kvorum/core";
import { RULES } from "./buckets.js";
import type { Ledger } from "./ledger.js";
import type { Site } from "./site.js";

export interface Paper {
  readonly sum?: number;
  readonly patches?: readonly string[];
}

export function amountOf(tag: string): number {
  return Number(tag.slice(1));
}

export function editsIn({ patches = [], ...fields }: Paper): string[] {
  return [...patches, ...Object.keys(fields).filter((field) => field !== "sum")];
}

export function paperOf(ledger: Ledger, site: Site, key: string, versions: readonly Sibling[]): Paper {
  const { value = {}, questions = [] } = showDocument(versions, RULES, site.primitives) ?? {};
  const { sum = 0 } = value as Paper;
  const expected = editsIn(value as Paper).reduce((all, tag) => all + amountOf(tag), 0);
  if (versions.length > 1) ledger.mark("a merge was judged");
  if (sum !== expected) ledger.report("a-sum-is-exact", `${key} has ${sum} instead of ${expected} at ${site.name}`);
  for (const { path } of questions) ledger.report("no-change-is-lost", `${key} asks about ${path} at ${site.name}`);
  return value as Paper;
}
