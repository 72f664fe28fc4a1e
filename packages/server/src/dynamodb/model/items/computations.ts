/**
 * The merge of the concurrent versions of an item in an eventually consistent table. It runs in a worker process if
 * they are large.
 */
import { ok, type Computation, type Sibling } from "@kvorum/core";
import { merged } from "./merging.js";
import { weightOf } from "./outline.js";

interface Versions {
  readonly versions: readonly Sibling[];
}

/**
 * Estimates the cost of merging an item's concurrent versions, as the bytes of JSON that would take as long to process.
 * Costly merges run in a worker process. With more than four versions, the sum of their costs is multiplied by a
 * quarter of their number, because a merge compares each version with every other.
 */
export const weightOfAll = ({ versions }: Versions): number =>
  versions.reduce((sum, { value }) => sum + weightOf(value), 0) * Math.max(1, versions.length / 4);

export const SHOW_ITEM: Computation<Versions, { readonly bytes: Uint8Array | undefined; readonly isOpen: boolean }> = {
  name: "merge of the item",
  weightOf: (input) => (input.versions.length < 2 ? 0 : weightOfAll(input)),
  run({ versions }, hashing) {
    const { bytes, open } = merged(hashing, versions);
    return ok({ bytes, isOpen: open.length > 0 });
  },
};
