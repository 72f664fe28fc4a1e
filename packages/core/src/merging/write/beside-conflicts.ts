/**
 * Writes a JSON value while its conflicts stay open (I603, decision 84). The write makes one version for each
 * conflicting value, and each replaces all that was read. So the key's size depends on the number of conflicting
 * values, and not on the number of writes.
 *
 * ```
 * read       { "price": 4, "name": "pen" }, with a conflict at /price between 3 and 4
 * written    { "price": 4, "name": "nib" }
 *
 * stored     { "price": 3, "name": "pen" }   only carries the other conflicting value
 *            { "price": 4, "name": "nib" }
 * next read  { "price": 4, "name": "nib" }, with the same conflict
 * ```
 *
 * The two names do not conflict, because the change records show that "nib" has replaced "pen".
 */
import { applyAnswers } from "../values/answers.js";
import { printJson, type Json } from "../values/json.js";
import { mergeForWrite } from "../read/merge.js";
import { keysOf } from "../read/orders.js";
import { withCandidates, withConflictsOfLists, type Choice } from "./candidate-values.js";
import { afterMigration, afterWrite, purposeAt, type Purpose, type Meaning } from "./question-writes.js";
import { migratedDepth } from "./derived.js";
import { rebased } from "./rebasing.js";
import { CANDIDATES_MAX } from "../record/carried.js";
import { Cursor } from "../record/cursor.js";
import { copyOf, type ChangeNode, type MarkedCandidate, type CarriedConflict } from "../record/record.js";
import { Trail } from "../record/trail.js";
import { Recorder, type Carrying } from "./recorder.js";
import { encodedRecord, lineageOfValue, recordChanges, recordedWith } from "./recording.js";
import { RulesAt, type MergeRules } from "../values/rules.js";
import { inSameOrder } from "../values/shapes.js";
import type { MergeVersion, RecordOptions } from "../types.js";
import { bytesOfText, contentOf } from "../record/contents.js";

type Written = Pick<MergeVersion, "value" | "contentType" | "changes">;

export interface BesideOptions extends RecordOptions, Meaning {
  /**
   * A write that leaves a conflict open stores the written value, and further versions for the conflicting values that
   * the writer was not shown. This encodes the values of those further versions. The default is compact JSON.
   */
  readonly encode?: (value: Json) => Uint8Array;
  /**
   * Set if the key's history keeps the conflicting values that the write drops. A conflict with too many then loses its
   * oldest, so that writers who never resolve it cannot make the key too large to write (I2650).
   */
  readonly hasHistory?: boolean | undefined;
}

/**
 * Creates the new versions for a write that replaces the versions `read`, each with its change record. The last one is
 * `written`. Any others only keep the values of unresolved conflicts, and lack this write's changes.
 */
export function besideConflicts(
  read: readonly MergeVersion[],
  written: Written,
  rules: MergeRules,
  options: BesideOptions,
): (Written & { readonly writer?: string | undefined })[] {
  const { text, encode = (value) => bytesOfText(printJson(value), text) } = options;
  const versions = read.filter(({ deleted }) => deleted !== true);
  // The tombstones come last, because the conflicting values refer to `versions` by their indexes.
  const all = [...versions, ...read.filter(({ deleted }) => deleted === true)];
  const merge = versions.length > 1 ? mergeForWrite(all, "json", rules, options) : undefined;
  const after = merge?.node && contentOf(written, text);
  if (merge?.node === undefined || after?.kind !== "json") {
    const { value, contentType } = written;
    return [{ value, contentType, changes: recordChanges(read, written, rules, options) }];
  }

  const trail = Trail.root(RulesAt.root(rules), options);
  const { draft } = merge;
  const node = withConflictsOfLists(trail, Cursor.root(draft, merge.node), after.value) as ChangeNode;
  const isRecorded = options.changes !== "off";
  const recorded = (version: Written, value: Json, carrying: Carrying, how: RecordOptions): Written => {
    const recorder = new Recorder(how, false, carrying);
    const root = recordedWith(recorder, trail, Cursor.root(draft, copyOf(node)), value, how);
    const lineage = how.lineage ?? lineageOfValue(merge, all, value);
    const changes = root && isRecorded ? encodedRecord({ root, lineage }, versions, version, rules, how) : undefined;
    return { ...version, changes };
  };

  /** Maps each conflict that the write leaves open to the same conflict with the values that it has after the write. */
  const waiting = new Map<CarriedConflict, CarriedConflict>();
  const unlessDecided: Carrying = (here, question, next, drafted) => {
    const newest = question.candidates.at(-1) as MarkedCandidate;
    // In a conflict about a list's order, each conflicting value is one version's list of IDs, and `newest` is the
    // latest of these. A write that reorders the list, compared with `newest`, may resolve the conflict.
    //
    // But the writer was shown the merged list, `drafted`, which also has the elements that only other versions have.
    // So its IDs can differ from `newest` although the writer has moved nothing. If the writer has kept the order of
    // `drafted`, proceed as if it had written `newest` unchanged.
    const value = question.order && inSameOrder(keysOf(drafted), keysOf(next)) ? newest.value : next;
    const purpose = purposeAt(question, options);
    const isMigrated = migratedDepth(options.start, after.value, question.steps) !== undefined;
    const { carried: all, provenance } = isMigrated
      ? afterMigration(question, value)
      : afterWrite(here, here.rules.rule, question, value, purpose);
    if (all.length === 0) return { provenance };
    const carried = options.hasHistory === true ? all.slice(-CANDIDATES_MAX) : all;
    waiting.set(question, {
      ...question,
      candidates: isRecorded || isMigrated ? carried : withEditInAll(here, carried, purpose),
    });
    return carried.at(-1) as MarkedCandidate;
  };
  const own = recorded(written, after.value, unlessDecided, options);

  const losers = choicesFor(waiting).map((pick) => {
    const picks = [...waiting.keys()].map((question) => ({ ...question, ...(pick(question) as MarkedCandidate) }));
    // Besides the version with the written value (`own`), the write stores this one, which holds conflicting values
    // that the writer was not shown.
    //
    // If the bucket keeps change records, this version leaves out the write's edits. The record of `own` shows that
    // those edits are newer, so a merge takes them from there. Without records, a merge cannot tell which of two
    // differing values is the newer one, and reports a conflict. So this version must then include the edits.
    const value = (isRecorded ? withCandidates(trail, draft, node, pick) : applyAnswers(after.value, picks)) as Json;
    const version = { value: encode(value), contentType: written.contentType };
    const [writer, ...more] = new Set(
      picks.flatMap((each) => each.writer ?? each.versions.map((at) => versions[at]?.origin?.writer)),
    );
    return {
      ...recorded(version, value, (_, question) => pick(question) ?? "left", {
        ...options,
        isSettled: undefined,
        start: undefined,
      }),
      writer: more.length === 0 ? writer : undefined,
    };
  });
  return [...losers, own];
}

/**
 * A writer edits the newest value of a conflict, because that is the one which it was shown. That value is the last of
 * `candidates`. This applies the same edit to the other conflicting values. It is for a bucket without change records,
 * in which a merge cannot do that later.
 */
function withEditInAll(
  trail: Trail,
  candidates: readonly MarkedCandidate[],
  { isCounted }: Purpose,
): MarkedCandidate[] {
  const own = candidates.at(-1) as MarkedCandidate;
  return candidates.map((each) => {
    const lacksEdit = each !== own && each.value !== undefined && each.edited?.from === each.value;
    return lacksEdit ? { ...each, value: rebased(trail, [own.edited?.from, own.value], each.value, isCounted) } : each;
  });
}

/**
 * Plans the additional versions that a write needs to keep its conflicts open. Returns one function for each such
 * version, which picks the conflicting value that this version stores at each conflict.
 */
function choicesFor(waiting: ReadonlyMap<CarriedConflict, CarriedConflict>): Choice[] {
  const questions = [...waiting.values()];
  const orders = questions.filter(({ order }) => order !== undefined);
  const lists = new Set(orders.map(({ path }) => path));
  const mayLeaveList = ({ path, candidates }: CarriedConflict): boolean =>
    lists.has(path.slice(0, path.lastIndexOf("/"))) && candidates.some(({ value }) => value === undefined);
  // To keep its conflicts open, a write stores additional versions. Normally they serve all conflicts at once: the
  // first has the first conflicting value of each conflict, the second has the second, and so on.
  //
  // But a list may have one conflict about the order of its elements, and another about whether an element was removed.
  // A version that stores the removal lacks the element, and so cannot also store an order that includes it. In that
  // case the conflicts about order (`orders`) get additional versions of their own, which have all elements.
  const groups = questions.some(mayLeaveList) ? [questions.filter(({ order }) => !order), orders] : [questions];
  return groups.flatMap((group) => {
    const members = new Set(group);
    const length = group.reduce((most, { candidates }) => Math.max(most, candidates.length - 1, 1), 0);
    return Array.from({ length }, (_, place): Choice => (asked) => {
      const question = waiting.get(asked);
      if (question === undefined) return undefined;
      const { candidates } = question;
      // The write stores one version with the written value, and additional versions for the other conflicting values.
      // This function picks what one additional version holds at the conflict `asked`.
      //
      // An additional version must not contain the write's edits, because a merge takes those from the written value.
      // So if the write has edited the conflicting value that its writer was shown, `before` has that value in its
      // unedited form.
      const before = candidates.at(-1)?.edited
        ? [asked.candidates.at(-1) as MarkedCandidate, ...candidates.slice(0, -1)]
        : candidates;
      if (!members.has(question)) return before.findLast(({ value }) => value !== undefined);
      return candidates[place < candidates.length - 1 ? place : 0];
    });
  });
}
