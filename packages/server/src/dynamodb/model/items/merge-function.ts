/**
 * The writes of an item in an eventually consistent (`available`) table, as functions that run on its versions at an
 * owner. design/formats/items.md describes their encoding.
 */
import { applyAnswers, asExpiring, conflictStory, countingOf, ok, racedAmong } from "@kvorum/core";
import type {
  FunctionInput,
  Hashing,
  Json,
  KeyState,
  Made,
  NewVersion,
  OpenPath,
  VersionsFunction,
} from "@kvorum/core";
import type { Update } from "../expressions/tree.js";
import type { Item } from "../values/value.js";
import { unitsOf } from "./capacity.js";
import { SHOW_ITEM, weightOfAll } from "./computations.js";
import { merged, needsNoItem, versionsAfter, type Merged } from "./merging.js";
import { weightOf } from "./outline.js";
import { decodeItem, encodeItem } from "./stored.js";
import { hasIncrement } from "./update-meaning.js";
import { decodeWrite, encodeWrite, refusalOf, resultOf, type EncodedWrite } from "./write-function.js";
import { applyWrite, returned, type Applied, type ItemWrite, type WriteRules } from "./write.js";

export interface Merging extends EncodedWrite {
  readonly needsItem: boolean;
}

export const mergingOf = (write: ItemWrite): Merging => ({
  ...encodeWrite(write),
  needsItem: !needsNoItem(write.rules),
});

export const MERGE_ITEM: VersionsFunction<Merging> = {
  name: "merge-item",
  needs: ({ needsItem }) => (needsItem ? "one-replica" : "nothing"),
  weightOf: (input) => weightOfAll(input) + weightOf(input.argument.rules) + weightOf(input.argument.given),
  run(input, hashing) {
    const write = decodeWrite(input.argument);
    const { rules } = write;
    const shown = merged(hashing, input.versions);
    if (input.attempt === "done") return ok(repeated(rules, shown));
    let applied: Applied;
    try {
      applied = applyWrite(write, shown.bytes);
    } catch (error) {
      return refusalOf(error);
    }
    // An update may change a value that only the merge of the item's versions has, such as a set that combines one
    // writer's deletions with another's additions. The merged item is then first stored as a write of its own, and this
    // function runs again for the update. Otherwise concurrent edits of that value would have no common ancestor.
    if (!input.isPrepared && shown.bytes !== undefined && changesMadeUp(rules.update ?? [], shown)) {
      const settled = versionsOfWrite(hashing, input, rules, shown, shown.bytes, []);
      return ok({ versions: settled.map(asTouch), isPreparation: true, mayDiscard: true });
    }
    const { stored, written } = applied;
    const versions = stored === undefined ? deletion(input, rules) : replacement(hashing, input, rules, shown, stored);
    return ok({ versions, result: resultOf(written), mayDiscard: true });
  },
  write(writer, { rules, given, needsItem }) {
    writer.blob(rules);
    writer.blob(given);
    writer.u8(Number(needsItem));
  },
  read: (reader) => ({ rules: reader.blob(), given: reader.blob(), needsItem: reader.u8() !== 0 }),
};

/**
 * Replaces an item's concurrent versions by their merge, if that has no conflicts and no delete is in conflict with
 * them. The item is then no longer listed among the keys with several versions (the conflict inbox). The argument is
 * the bucket's name.
 */
export const STORE_MERGE: VersionsFunction<string> = {
  name: "store-merge",
  weightOf: (input) => SHOW_ITEM.weightOf(input),
  run({ argument: bucket, versions, vector }, hashing) {
    const { bytes, open } = merged(hashing, versions);
    const isDue = bytes !== undefined && open.length === 0 && hasOnlyValues(bucket, { siblings: versions, vector });
    return ok({ versions: isDue ? versionsAfter(hashing, versions, bytes, [], {}).map(asTouch) : [] });
  },
  write: (writer, bucket) => writer.string(bucket),
  read: (reader) => reader.string(),
};

/**
 * Whether the item has several concurrent values, and no delete that conflicts with them. Only then may a read store
 * their merge in their place. Storing it replaces all versions, and so would silently drop a conflicting delete.
 */
export function hasOnlyValues(bucket: string, state: KeyState): boolean {
  const { versions } = conflictStory(bucket, state, 0);
  return versions.length > 1 && versions.every(({ deleted }) => !deleted);
}

const asTouch = (version: NewVersion): NewVersion => ({ ...version, isTouch: true });

/**
 * The result for a retry whose first attempt has taken effect. That attempt's result is not stored, so the retry gets
 * the current item's values, and the minimum capacity. If it asks for old values, which are no longer known, the result
 * is left out, and the API reports an error.
 */
function repeated(rules: WriteRules, { bytes }: Merged): Made {
  if (rules.returns === "ALL_OLD" || rules.returns === "UPDATED_OLD") return { versions: [] };
  const attributes = returned(rules, undefined, bytes && decodeItem(bytes));
  return { versions: [], result: resultOf({ attributes, usage: unitsOf(1) }) };
}

/**
 * The versions to store for a write after which there is no item: one tombstone, or nothing. If any of the item's
 * `versions` has a value, there is a tombstone. Otherwise only a client's delete writes one, in two cases:
 *
 * - The versions were not read from a quorum, so the other side of a network partition may have the item.
 * - The delete may be a retry. By its tombstone, an earlier attempt that arrives late is recognized, and does not
 *   delete a later item.
 */
function deletion(
  { versions, isFromQuorum, attempt, operation }: FunctionInput<Merging>,
  { action }: WriteRules,
): NewVersion[] {
  const isNeedless = action !== "delete" || (isFromQuorum && attempt === "first");
  if (isNeedless && versions.every(({ deleted }) => deleted)) return [];
  return [{ value: undefined, operation: operation && action === "expire" ? asExpiring(operation) : operation }];
}

function replacement(
  hashing: Hashing,
  input: FunctionInput<Merging>,
  rules: WriteRules,
  shown: Merged,
  value: Uint8Array,
): readonly NewVersion[] {
  const { update = [] } = rules;
  const made = versionsOfWrite(hashing, input, rules, shown, value, update);
  const operation = hasIncrement(update) || made.length > 1 ? undefined : input.operation;
  return made.map((version) => ({ ...version, operation }));
}

function changesMadeUp(update: Update, { blended = [], overflowed = [] }: Merged): boolean {
  return (
    blended.some((question) => reaches(update, question)) || update.some(({ path }) => overflowed.includes(path[0]))
  );
}

/**
 * Whether an action of the update names the path of a conflict, or a map that contains it. The conflict's `steps` lead
 * through the item's JSON, where each name is followed by a type tag such as `M`, so only every second step is
 * compared.
 */
function reaches(update: Update, { steps }: OpenPath): boolean {
  return update.some(({ path }) => path.every((name, at) => name === steps[2 * at]));
}

/**
 * Builds the new versions that store `value`, the whole item after a put or an update. `shown` is the merge of the
 * item's current versions, from which `value` was computed. `applied` lists the update's actions that `value` already
 * reflects: all of them, or none if the merged item is only being stored ahead of the update.
 *
 * A put resolves all of the item's conflicts. An update resolves those at the paths that it assigns or removes. If it
 * changes a set that one writer has emptied while others added to it, it resolves that conflict too. It keeps the other
 * conflicts. It also keeps a delete that conflicts with the item as a sibling, unless that is the newest version, in
 * which case the update has found no item.
 */
function versionsOfWrite(
  hashing: Hashing,
  input: FunctionInput<Merging>,
  { action, update = [] }: WriteRules,
  shown: Merged,
  value: Uint8Array,
  applied: Update,
): readonly NewVersion[] {
  const { versions } = input;
  if (action !== "update") return versionsAfter(hashing, versions, value, [], {}, () => true);
  const { blended = [] } = shown;
  const kept = blended
    .filter((question) => !reaches(update, question))
    .map((question) => ({ ...question, value: question.candidates.at(-1)?.value }));
  const own = kept.length === 0 ? value : encodeItem(applyAnswers(decodeItem(value) as Json, kept) as Item);
  // If one writer has emptied a set while others added to it, readers see a *blended* set, which combines those
  // changes. An update of that set resolves its conflict, because the set already has the changes of all conflicting
  // values.
  const decides = (question: OpenPath): boolean =>
    blended.some(({ path }) => path === question.path) && reaches(update, question);
  const made = versionsAfter(hashing, versions, own, applied, applied.length > 0 ? countingOf(input) : {}, decides);
  if (shown.bytes === undefined || racedAmong(versions).length === 0) return made;
  const values = versions.filter(({ deleted }) => !deleted);
  const vector = values.map(({ clock }) => clock).reduce((all, clock) => all.union(clock));
  const replaces = { vector, stamp: versions.map(({ stamp }) => stamp).reduce((a, b) => (b > a ? b : a)) };
  return made.map((version) => ({ ...version, replaces }));
}
