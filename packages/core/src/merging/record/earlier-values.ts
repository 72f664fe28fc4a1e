/**
 * Which earlier values a change record keeps (decision 111). Every reader of a key gets its records, so by default they
 * keep none: an earlier value is {@link FORGOTTEN}, and only the writes that set it are named. The exceptions:
 *
 * - A counter keeps its last numbers, which its increments reveal anyway.
 * - A write that may be concurrent with another keeps what it replaces, as the ancestor of a possible conflict. Readers
 *   get that only beside the other version (copies/for-readers.ts). The next write forgets it, unless it carries the
 *   conflict on.
 * - The bucket has the setting `changes: "values"`.
 */
import { printJson, type Json } from "../values/json.js";
import type { ChangesSetting } from "../values/rules.js";
import { isBirth } from "./births.js";
import { carriedBy } from "./carried.js";
import { withEarlier } from "./forgetting.js";
import { OWN } from "./marks.js";
import { ABSENT, FORGOTTEN, type ChangeNode, type Kept, type PathEntry } from "./record.js";

/** The setting by which a write is recorded. `isConcurrent` says that the key has a version that its writer has not read. */
export function changesOfWrite(setting: ChangesSetting | undefined, isConcurrent: boolean): ChangesSetting | undefined {
  return isConcurrent && setting !== "off" ? "values" : setting;
}

export function keptWhole(value: Json | undefined): Kept {
  return value === undefined ? ABSENT : { kind: "plain", json: printJson(value) };
}

export function isForgotten(kept: Kept): boolean {
  return kept.kind === "plain" && kept.json === FORGOTTEN.json;
}

/** Whether anything of a value can be read or guessed from this. */
function isValue(kept: Kept): boolean {
  if (kept.kind !== "plain") return kept.kind === "sealed" || kept.kind === "lines";
  return !isBirth(kept) && !isForgotten(kept);
}

/** Whether the entry has an earlier value that is not a number of its counter. */
export function hasEarlierValue({ earlier, tally }: PathEntry): boolean {
  const isCounter = tally !== undefined && (tally.own !== undefined || tally.totals.length > 0);
  return earlier.some(
    ({ kept }) => isValue(kept) && !(isCounter && kept.kind === "plain" && Number.isFinite(+kept.json)),
  );
}

export function withValuesForgotten(entry: PathEntry): PathEntry {
  if (!hasEarlierValue(entry)) return entry;
  return withEarlier(
    entry,
    entry.earlier.map((each) => (isValue(each.kept) ? { ...each, kept: FORGOTTEN } : each)),
  );
}

/** Forgets the earlier values in the record of a write, in place, except the ancestors of the conflicts that it carries. */
export function forgetValues(node: ChangeNode): void {
  const { entry } = node;
  if (entry !== undefined && !(entry.marks === OWN && carriedBy(entry))) node.entry = withValuesForgotten(entry);
  node.children?.forEach(forgetValues);
}
