/** The writes of an available table's item, as functions on its versions. design/formats/items.md has the bytes. */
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
    // Where the item shows what no version has, that is stored first. Otherwise concurrent edits of it would have no common start.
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

/** Stores the merge of versions that leave nothing to decide, so that they leave the inbox. The argument is the bucket. */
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

/** Whether the inbox shows several versions of the item, and no delete among them. */
export function hasOnlyValues(bucket: string, state: KeyState): boolean {
  const { versions } = conflictStory(bucket, state, 0);
  return versions.length > 1 && versions.every(({ deleted }) => !deleted);
}

const asTouch = (version: NewVersion): NewVersion => ({ ...version, isTouch: true });

/** No answer is kept, so a retry is shown the item of now, at the least cost. It gets no result if it asks for old values. */
function repeated(rules: WriteRules, { bytes }: Merged): Made {
  if (rules.returns === "ALL_OLD" || rules.returns === "UPDATED_OLD") return { versions: [] };
  const attributes = returned(rules, undefined, bytes && decodeItem(bytes));
  return { versions: [], result: resultOf({ attributes, usage: unitsOf(1) }) };
}

/**
 * A delete leaves its tombstone unless a quorum knows no item: the other side of a split may have one. A retry leaves it
 * too, so that an earlier attempt that arrives late deletes no later item.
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

/** Whether an action names the value that is in question, or a map around it. */
function reaches(update: Update, { steps }: OpenPath): boolean {
  return update.some(({ path }) => path.every((name, at) => name === steps[2 * at]));
}

/** An update leaves open the conflicts in what it does not assign, and a delete that it has raced. `value` has the actions that are `applied`. */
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
  // A blended set has the changes of all its candidates.
  const decides = (question: OpenPath): boolean =>
    blended.some(({ path }) => path === question.path) && reaches(update, question);
  const made = versionsAfter(hashing, versions, own, applied, applied.length > 0 ? countingOf(input) : {}, decides);
  if (shown.bytes === undefined || racedAmong(versions).length === 0) return made;
  const values = versions.filter(({ deleted }) => !deleted);
  const vector = values.map(({ clock }) => clock).reduce((all, clock) => all.union(clock));
  const replaces = { vector, stamp: versions.map(({ stamp }) => stamp).reduce((a, b) => (b > a ? b : a)) };
  return made.map((version) => ({ ...version, replaces }));
}
