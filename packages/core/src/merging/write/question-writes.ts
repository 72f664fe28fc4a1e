/**
 * Decides what a write does to an open conflict. It resolves the conflict only if it says so, or if no conflicting
 * value is lost by that. Any other edit is applied to each conflicting value that it fits (I622, I906, decision 84).
 *
 * For example, a counter was 100. One writer has set it to 500, and another has subtracted 1, so 500 and 99 are in
 * conflict. The next writer is shown 99.
 *
 * - If it writes 98, it has subtracted 1. That applies to both values, so the conflict stays open, between 499 and 98.
 * - If it writes 500, it has chosen the other value, which resolves the conflict.
 * - If it writes 499, its value has both changes, which also resolves the conflict.
 */
import { addDecimals, compareDecimals, type Decimal } from "../values/decimal.js";
import { isJsonList, isJsonObject, sameJson, type Json } from "../values/json.js";
import type { PathStep } from "../values/paths.js";
import { emptyLike, isOfKind, rebased } from "./rebasing.js";
import { keysOf } from "../read/orders.js";
import { hasEqualValues } from "../record/carried.js";
import { amountIn } from "../record/cursor.js";
import { OWN } from "../record/marks.js";
import type { Provenance } from "../record/provenance.js";
import type { MarkedCandidate, CarriedConflict } from "../record/record.js";
import type { Trail } from "../record/trail.js";
import { isWholeRule, type PathRule } from "../values/rules.js";
import { afterDispute } from "../sequences/disputes.js";
import { areEquallyManyNumbers, isTupleChange, mayBeShift } from "../sequences/tuples.js";
import { hasChangesOfRival } from "../values/containment.js";
import { matched } from "../sequences/matching.js";
import { contentsOf, keysOfItems, sequenceKind, sequenceOf } from "../sequences/sequence.js";
import { hasDisputedMove, movesAfter, withDisputesSettled } from "../sequences/moved-ids.js";
import { inSameOrder, takeApart } from "../values/shapes.js";
import type { OpenPath, RecordOptions } from "../types.js";

/**
 * What a request says about its writer's intention, beyond the difference between the written value and the one that
 * was read.
 */
export interface Meaning extends Pick<RecordOptions, "isIncremented" | "intent"> {
  /** Tells for a given conflict (`question`) whether the write explicitly resolves it. */
  readonly decides?: ((question: OpenPath) => boolean) | undefined;
  /**
   * Set only for a patch or a DynamoDB update. It tells whether the write's change at this path is relative, such as an
   * increment or the addition of an element. Its other changes are assignments.
   */
  readonly isRelative?: ((steps: readonly PathStep[]) => boolean) | undefined;
}

/** What the writer intends for one conflict, as far as its request shows. */
export interface Intent {
  /** Whether the write explicitly resolves the conflict. */
  readonly decides: boolean;
  /**
   * Whether the write is a relative change, such as an increment, whose writer has not seen the value. If its result
   * happens to equal one of the conflicting values, that is not a choice of that value.
   */
  readonly isRelative: boolean;
  /** Whether the write is an update, whose function has derived the new value from the shown one. */
  readonly isComputed?: boolean;
  /**
   * Whether the write has incremented the number at this path, which is at or below the conflict. False means that it
   * has assigned the number.
   */
  readonly isCounted: (trail: Trail) => boolean;
}

export interface AfterWrite {
  /**
   * The conflicting values that remain after the write, with the written one last. Empty if the write has resolved the
   * conflict.
   */
  readonly carried: readonly MarkedCandidate[];
  /** If the write has resolved a conflict about a list or a text: the identities of the items in the written value. */
  readonly provenance?: Provenance | undefined;
}

export const DECIDING: Intent = { decides: true, isRelative: false, isCounted: () => false };

export function intentAt(question: OpenPath, { decides, isRelative, isIncremented, intent }: Meaning): Intent {
  const isAdded = (steps: readonly PathStep[]): boolean =>
    isRelative?.(steps) === true || isIncremented?.(steps) === true;
  return {
    decides: decides?.(question) === true,
    isRelative: isAdded(question.steps),
    isComputed: intent === "compute",
    isCounted: ({ steps }) => isRelative === undefined || isAdded(steps),
  };
}

/**
 * Applies a write to an open conflict in a field that the writer's schema has renamed or converted (a migration). The
 * schema has only converted the conflicting value that the writer was shown, and the writer has not rejected the
 * others. So the conflict stays open with all of them, and the written value `next` takes the place of the shown one.
 */
export function afterMigration({ candidates }: CarriedConflict, next: Json | undefined): AfterWrite {
  const shown = candidates.at(-1) as MarkedCandidate;
  const all = [...candidates.slice(0, -1), { ...shown, value: next, parts: undefined, edited: { from: next } }];
  return {
    carried:
      all.length === 1 ? [] : all.map((each) => ({ edited: { from: each.value }, ...each, provenance: undefined })),
  };
}

/**
 * Decides whether a write resolves a conflict, and otherwise returns the conflicting values that remain. `next` is the
 * written value at the conflict's path, and `rule` is that path's merge rule.
 */
export function afterWrite(
  trail: Trail,
  rule: PathRule | undefined,
  question: CarriedConflict,
  next: Json | undefined,
  intent: Intent,
): AfterWrite {
  if (question.order !== undefined) return afterReordering(trail, question, next as Json[], intent);
  const { candidates } = question;
  const shown = candidates.at(-1) as MarkedCandidate;
  const isEdited = !sameJson(shown.value, next);
  const decides = intent.decides || (isEdited && (next === undefined || replaces(trail, rule, question, next, intent)));
  if (hasEqualValues(question)) {
    // The values of this conflict are equal, so an edit fits all of them alike, and they have no items in dispute. An
    // update only counts on from them. If it ended the conflict, nothing would tell of the change that is missing.
    const staysOpen = !decides || (intent.isComputed === true && !intent.decides && next !== undefined);
    const edit = isEdited ? { value: next, edited: { from: shown.value } } : undefined;
    return { carried: staysOpen ? candidates.map((each) => ({ ...each, ...edit, provenance: undefined })) : [] };
  }
  const own = isEdited ? { ...shown, value: next, provenance: undefined, edited: { from: shown.value } } : shown;
  // It is possible for a conflict to have just one distinct value: two writers may each have changed a counter from 10
  // to 9, and the merge could not tell whether to add the changes up. To keep such a conflict open, that value must be
  // stored in two versions.
  const isDoubt = candidates.length === 1 && amountIn(shown.value, rule) !== undefined;
  const rivals = isDoubt ? [shown] : candidates.slice(0, -1);

  let left = afterSequences(trail, rule, question, [...rivals, own], { ...intent, decides });
  if (left === undefined) {
    const isPartEdited = isEdited && !decides && typeof next === "object";
    const bare = rivals.map((rival) => ({ ...rival, provenance: undefined }));
    left = [...(isPartEdited ? bare.flatMap((rival) => edited(trail, question, rival, next, intent)) : bare), own];
  }
  const closes = decides || left.length === 1;
  const counted = closes && isEdited && !intent.decides ? withIncrements(trail, candidates, next, intent) : [];
  if (counted.length > 0) left = [...counted, { ...own, provenance: undefined }];
  else if (closes) {
    const isTuple = isJsonList(next) && isNewTuple(shown, next);
    return { carried: [], provenance: isTuple ? undefined : left.at(-1)?.provenance };
  }
  // If the write has edited one conflicting value, mark every conflicting value as edited, so that each names this
  // write as its last change. Release 0.3 knows nothing of edits during a conflict. It would see one value from this
  // write and others from writes that this writer had seen, and conclude that the edited value has replaced them.
  return { carried: isEdited ? left.map((each) => ({ edited: { from: each.value }, ...each })) : left };
}

/**
 * An increment of a counter in a list without ids may happen to give the number of a rival, and still lacks that rival's
 * increments. This applies such an edit to the rivals too, element by element, and returns those that then differ from
 * `next`. The result is empty for any other edit.
 */
function withIncrements(
  trail: Trail,
  candidates: readonly MarkedCandidate[],
  next: Json | undefined,
  { isCounted }: Intent,
): MarkedCandidate[] {
  const lists = candidates.map(({ value }) => value);
  if (!isJsonList(next) || !trail.rules.has("sum") || isWholeRule(trail.rules.rule)) return [];
  if (!lists.every((list) => isJsonList(list) && list.length === next.length)) return [];
  const shown = lists.at(-1) as Json[];
  return (lists as Json[][]).slice(0, -1).flatMap((rival, place) => {
    const value = next.map(
      (element, at) => rebased(trail.below({ id: element }), [shown[at], element], rival[at], isCounted) as Json,
    );
    const candidate = { ...(candidates[place] as MarkedCandidate), provenance: undefined };
    return sameJson(value, next) ? [] : { ...candidate, value, edited: { from: rival } };
  });
}

/**
 * Applies a write to a conflict about the order of a list. The conflict stays open if the write only moves elements
 * whose positions are not disputed (I1472).
 */
function afterReordering(trail: Trail, { candidates }: CarriedConflict, next: Json[], intent: Intent): AfterWrite {
  const shown = candidates.at(-1) as MarkedCandidate;
  const rivals = candidates.slice(0, -1);
  if (!intent.decides && sameJson(shown.value, next)) return { carried: candidates };
  const old = shown.provenance;
  if (!hasDisputedMove(old) || !rivals.every(({ provenance }) => hasDisputedMove(provenance))) return { carried: [] };
  const moves = movesAfter(trail, old, shown.value as Json[], next);
  const disputed = new Set(old.runs.flatMap((run) => (run.disputed.length > 0 ? run.name : [])));
  const decides =
    intent.decides ||
    !hasDisputedMove(moves) ||
    moves.runs.some(({ born, name }) => born === OWN && disputed.has(name)) ||
    rivals.some(({ value }) => inSameOrder(keysOf(value), keysOf(next)));
  if (decides) return { carried: [], provenance: withDisputesSettled(moves) };
  const own = { ...shown, value: next, provenance: moves, edited: { from: shown.value } };
  return { carried: [...rivals.map((each) => ({ ...each, edited: { from: each.value } })), own] };
}

/**
 * Applies a write to a conflict between sequences (lists without ids, or texts), item by item. The last of `candidates`
 * is the written value. Returns the conflicting values that remain, each with its provenance, and with the written
 * value last.
 *
 * Returns undefined if the conflict cannot be handled item by item, which is so in two cases:
 * - None of the `candidates` is a sequence.
 * - The written value is not a sequence, and it either differs from the value that the writer was shown, or resolves
 *   the conflict.
 */
function afterSequences(
  { rules }: Trail,
  rule: PathRule | undefined,
  question: CarriedConflict,
  candidates: readonly MarkedCandidate[],
  { decides, isRelative }: Intent,
): MarkedCandidate[] | undefined {
  const shown = question.candidates.at(-1) as MarkedCandidate;
  const sequences = sequencesAmong(candidates, rule);
  const own = candidates.at(-1);
  const last = sequences.at(-1);
  const kind = sequenceKind(last?.value, rule);
  if (last?.value === undefined || kind === undefined || (last !== own && (decides || own !== shown))) return undefined;
  const start = last !== own ? last : sequenceKind(shown.value, rule) ? shown : { ...shown, value: undefined };
  const write = { next: last.value, kind, rules, ancestor: question.ancestor?.value, decides, mayClose: !isRelative };
  const after = afterDispute(start, sequences.slice(0, -1), write);
  // `afterDispute` has applied the write to the conflicting lists or texts, and returned edited copies of those that
  // remain. Now match each copy with its original. A conflicting value has an array `versions`, the indexes of the
  // versions that hold it, and a copy shares that array object with its original. So the array serves as a map key.
  const stayed = new Map(
    [...after.rivals, { ...last, provenance: after.provenance }].map((each) => [each.versions, each]),
  );
  return candidates.flatMap((each) => (sequences.includes(each) ? (stayed.get(each.versions) ?? []) : each));
}

/**
 * Whether the written value `next` resolves the conflict, instead of being an edit of the conflicting value that the
 * writer was shown. `next` must differ from the shown value.
 *
 * For example, a value that equals another conflicting value is a choice of that one. And an assigned scalar resolves
 * the conflict because it would overwrite each conflicting value alike, so that no difference is left.
 */
function replaces(
  trail: Trail,
  rule: PathRule | undefined,
  question: CarriedConflict,
  next: Json,
  intent: Intent,
): boolean {
  const { candidates } = question;
  const shown = candidates.at(-1)?.value;
  if (isWholeRule(rule)) return true;
  const isChosen = !intent.isRelative && candidates.some(({ value }) => sameJson(value, next));
  if (isChosen && !(sequenceKind(next, rule) && onlyRemoves(shown, next))) return true;
  const amount = amountIn(next, rule);
  if (amount !== undefined) {
    if (!intent.isCounted(trail) || (shown !== undefined && amountIn(shown, rule) === undefined)) return true;
    const all = intent.isRelative ? undefined : withAllChanges(question, rule);
    return all !== undefined && compareDecimals(all, amount) === 0;
  }
  if (typeof next === "string" && rule === "text") return shown !== undefined && typeof shown !== "string";
  const old = shown ?? emptyLike(next);
  if (shown === null || !isOfKind(old, next)) return true;
  return isJsonObject(next)
    ? takeApart([old, next], rule) === undefined
    : rule !== "set" && assignsTuple(candidates, next);
}

/**
 * Whether the list `next` replaces a tuple of numbers, such as a point. That is assumed if it has as many numbers as
 * the conflicting value that the writer was shown, and is not that value shifted, as a list of the latest readings
 * would be. Replacing a tuple is an assignment, which resolves the conflict, whereas any other edit of a list leaves it
 * open.
 *
 * In case of doubt the result is false: if some conflicting value has another length, or if the numbers may only have
 * shifted by one position.
 */
function assignsTuple(candidates: readonly MarkedCandidate[], next: Json): boolean {
  const shown = candidates.at(-1) as MarkedCandidate;
  const contents = contentsOf(next);
  if (!isNewTuple(shown, next) || mayBeShift(contentsOf(shown.value), contents)) return false;
  return candidates.every(({ value }) => !isJsonList(value) || areEquallyManyNumbers(contentsOf(value), contents));
}

function isNewTuple({ value, provenance }: MarkedCandidate, next: Json): boolean {
  const contents = contentsOf(value);
  return isTupleChange(sequenceOf(contents, provenance)?.items ?? contents, contentsOf(next));
}

/**
 * Whether the written list or text, `next`, is the conflicting value that the writer was `shown` with only some items
 * removed. Such an edit often happens to equal an older conflicting value. That must not be taken as a choice of that
 * value, which would resolve the conflict and discard all others.
 */
function onlyRemoves(shown: Json | undefined, next: Json): boolean {
  const keys = keysOfItems(contentsOf(next));
  return matched(keysOfItems(contentsOf(shown)), keys).every((place, at) => place >= 0 || keys[at] === "");
}

function withAllChanges({ ancestor, candidates }: CarriedConflict, rule: PathRule | undefined): Decimal | undefined {
  const start = ancestor && amountIn(ancestor.value ?? 0, rule);
  const amounts = candidates.map(({ value }) => amountIn(value, rule));
  if (start === undefined || amounts.includes(undefined)) return undefined;
  return (amounts as Decimal[]).reduce((sum, amount) => addDecimals(sum, addDecimals(amount, start, -1)), start);
}

/**
 * Selects the conflicting values to which a write is applied line by line, or element by element. Those are the texts
 * and the lists. None is selected if the elements of all lists have unique ids, because such lists are edited by id.
 *
 * There is one exception. The merge may have treated the lists as having no ids, for example because one version had an
 * id twice. The conflicting values that it produced may still have unique ids, by chance. But the record of which
 * elements are in conflict is then in their provenances, and does not refer to ids. So such lists are selected too,
 * until the conflict is resolved.
 */
function sequencesAmong(candidates: readonly MarkedCandidate[], rule: PathRule | undefined): MarkedCandidate[] {
  const sequences = candidates.filter(({ value }) => sequenceKind(value, rule) !== undefined);
  const values = sequences.flatMap(({ value, edited: was }) => (isJsonList(was?.from) ? [value, was.from] : [value]));
  const haveIds =
    values.some((value) => isJsonList(value) && value.length > 0) && takeApart(values, rule) !== undefined;
  return haveIds && !sequences.some(({ group, provenance }) => group && provenance) ? [] : sequences;
}

/**
 * Applies the write's edit, from the shown value to `next`, to another conflicting value (`rival`). Returns the edited
 * rival, or an empty list if the written value has all the rival's changes, so that it can be dropped.
 */
function edited(
  trail: Trail,
  { ancestor, candidates }: CarriedConflict,
  rival: MarkedCandidate,
  next: Json,
  intent: Intent,
): MarkedCandidate[] {
  if (!isOfKind(rival.value, next)) return [rival];
  const value = rebased(trail, [candidates.at(-1)?.value, next], rival.value, intent.isCounted);
  const isContained =
    ancestor && !intent.isRelative && hasChangesOfRival([ancestor.value, rival.value, next], trail.rules);
  return sameJson(value, next) || isContained === true ? [] : [{ ...rival, value, edited: { from: rival.value } }];
}
