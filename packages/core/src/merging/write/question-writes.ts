/**
 * Decides what a write does to an open conflict. It resolves the conflict only if it says so, removes the path, or loses
 * none of the conflicting changes (I622, decision 84). Any other edit changes the value that its writer was shown, and
 * is applied to each other conflicting value that it fits (I906).
 *
 * For example, a counter was 100. One writer has set it to 500, and another has subtracted 1, so 500 and 99 are in
 * conflict. The next writer is shown 99.
 *
 * - If it writes 98, it has subtracted 1. That applies to both values, so the conflict stays open, between 499 and 98.
 *   Without the rule `sum`, the edit fits only the shown value, and the conflict is between 500 and 98.
 * - If it writes 500, only that value is left, which resolves the conflict.
 * - If it writes 499, its value has both changes, which also resolves the conflict.
 */
import { addDecimals, compareDecimals, type Decimal } from "../values/decimal.js";
import { isJsonList, isJsonNumber, isJsonObject, sameJson, type Json } from "../values/json.js";
import type { PathStep } from "../values/paths.js";
import { emptyLike, isOfKind, rebased } from "./rebasing.js";
import { keysOf } from "../read/orders.js";
import { hasEqualValues, OWN_SETTER } from "../record/carried.js";
import { amountIn } from "../record/cursor.js";
import { OWN, OWN_STAMP } from "../record/marks.js";
import type { Provenance, Run } from "../record/provenance.js";
import type { MarkedCandidate, CarriedConflict } from "../record/record.js";
import type { Trail } from "../record/trail.js";
import { isWholeRule, type PathRule } from "../values/rules.js";
import { afterDispute } from "../sequences/disputes.js";
import { isTupleChange } from "../sequences/tuples.js";
import { hasChangesOfRival, hasEveryChange } from "../values/containment.js";
import { contentsOf, sequenceKind, sequenceOf } from "../sequences/sequence.js";
import { hasDisputedMove, movesAfter, withDisputesSettled } from "../sequences/moved-ids.js";
import { inSameOrder, takeApart } from "../values/shapes.js";
import type { OpenPath, RecordOptions } from "../types.js";

/**
 * What a request says about its writer's intention, beyond the difference between the written value and the one that
 * was read.
 */
export interface Meaning extends Pick<RecordOptions, "isIncremented" | "purpose"> {
  /** Tells for a given conflict (`question`) whether the write explicitly resolves it. */
  readonly decides?: ((question: OpenPath) => boolean) | undefined;
  /**
   * Set only for a patch or a DynamoDB update. It tells whether the write's change at this path is relative, such as an
   * increment or the addition of an element. Its other changes are assignments.
   */
  readonly isRelative?: ((steps: readonly PathStep[]) => boolean) | undefined;
}

/** What the writer intends for one conflict, as far as its request shows. */
export interface Purpose {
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
   * Whether the write's change at this path, which is at or below the conflict, is an edit of the shown value, such as an
   * increment. False means that a patch has assigned the path.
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

const NOW = OWN_STAMP as MarkedCandidate["stamp"];

export const DECIDING: Purpose = { decides: true, isRelative: false, isCounted: () => false };

export function purposeAt(question: OpenPath, { decides, isRelative, isIncremented, purpose }: Meaning): Purpose {
  const isAdded = (steps: readonly PathStep[]): boolean =>
    isRelative?.(steps) === true || isIncremented?.(steps) === true;
  return {
    decides: decides?.(question) === true,
    isRelative: isAdded(question.steps),
    isComputed: purpose === "compute",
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
  purpose: Purpose,
): AfterWrite {
  if (question.order !== undefined) return afterReordering(trail, question, next as Json[], purpose);
  const { candidates } = question;
  const shown = candidates.at(-1) as MarkedCandidate;
  const isEdited = !sameJson(shown.value, next);
  const isReplaced =
    isEdited && next !== undefined && !purpose.decides && replaces(trail, rule, shown.value, next, purpose);
  if (hasEqualValues(question) && (!isReplaced || purpose.isComputed === true)) {
    // The values of this conflict are equal, so an edit fits all of them alike, and they have no items in dispute. An
    // update only counts on from them. If it ended the conflict, nothing would tell of the change that is missing.
    const closes = purpose.decides || (isEdited && (next === undefined || hasAllCounts(question, rule, next, purpose)));
    const edit = isEdited ? { value: next, edited: { from: shown.value } } : undefined;
    return { carried: closes ? [] : candidates.map((each) => ({ ...each, ...edit, provenance: undefined })) };
  }
  const isLost = (rival: MarkedCandidate): boolean => !isContained(trail, question, rival, next, purpose);
  const losesNothing = (): boolean =>
    hasAllCounts(question, rule, next, purpose) || (candidates.length > 1 && !candidates.slice(0, -1).some(isLost));
  const decides = purpose.decides || (isEdited && (next === undefined || losesNothing()));
  if (isReplaced && !decides) {
    const others = candidates.length === 1 ? candidates : candidates.slice(0, -1).filter(isLost);
    return { carried: withShownReplaced(others, { ...shown, isComputed: computes(shown.value, next, purpose) }, next) };
  }
  // Readers are shown the newest value. An edited one keeps its time, unless that would not tell it from another.
  const stamp = candidates.at(-2)?.stamp === shown.stamp ? NOW : shown.stamp;
  const own = isEdited ? { ...shown, value: next, stamp, provenance: undefined, edited: { from: shown.value } } : shown;
  // It is possible for a conflict to have just one distinct value: two writers may each have changed a counter from 10
  // to 9, and the merge could not tell whether to add the changes up. To keep such a conflict open, that value must be
  // stored in two versions.
  const isDoubt = candidates.length === 1 && amountIn(shown.value, rule) !== undefined;
  const rivals = isDoubt ? [shown] : candidates.slice(0, -1);

  let left = afterSequences(trail, rule, question, [...rivals, own], { ...purpose, decides });
  if (left === undefined) {
    const isPartEdited = isEdited && !decides && typeof next === "object";
    const bare = rivals.map((rival) => ({ ...rival, provenance: undefined }));
    left = [...(isPartEdited ? bare.flatMap((rival) => edited(trail, question, rival, next, purpose)) : bare), own];
  }
  const closes = decides || left.length === 1;
  const counted = closes && isEdited && !purpose.decides ? withIncrements(trail, candidates, next, purpose) : [];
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
 * The conflicting values after a write has put `next` in the place of the one that it was `shown`. `next` is the
 * writer's own value, and the newest. The `others` keep their writers and times.
 *
 * In the change record, this write becomes the origin of all of them. So they supersede the copies that concurrent writes
 * have stored unchanged, among which is the replaced value. And a concurrent resolution, which has not seen `next`, does
 * not drop it. The others cannot keep their old origins: `next` has seen those, and would supersede them.
 */
function withShownReplaced(others: readonly MarkedCandidate[], shown: MarkedCandidate, next: Json): MarkedCandidate[] {
  const own = { ...shown, value: next, stamp: NOW, setter: OWN_SETTER };
  return [...others, own].map((each) => ({
    ...each,
    marks: OWN,
    origin: OWN,
    provenance: undefined,
    parts: undefined,
  }));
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
  { isCounted }: Purpose,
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
 * Applies a write to a conflict about the order of a list. Moves of undisputed elements reach all conflicting orders
 * through the merge (I1472). A further move of a disputed element changes only the order that was shown.
 */
function afterReordering(trail: Trail, { candidates }: CarriedConflict, next: Json[], purpose: Purpose): AfterWrite {
  const shown = candidates.at(-1) as MarkedCandidate;
  if (!purpose.decides && sameJson(shown.value, next)) return { carried: candidates };
  const rivals = candidates.slice(0, -1).filter(({ value }) => !inSameOrder(keysOf(value), keysOf(next)));
  const closes = purpose.decides || rivals.length === 0;
  const old = shown.provenance;
  if (!hasDisputedMove(old) || !candidates.every(({ provenance }) => hasDisputedMove(provenance)))
    return { carried: closes ? [] : withShownReplaced(rivals, shown, next) };
  const moves = movesAfter(trail, old, shown.value as Json[], next);
  const disputed = new Set(old.runs.flatMap((run) => (run.disputed.length > 0 ? run.name : [])));
  const again = new Set(moves.runs.flatMap(({ born, name }) => (born === OWN && disputed.has(name) ? name : [])));
  if (closes || (again.size === 0 && !hasDisputedMove(moves)))
    return { carried: [], provenance: withDisputesSettled(moves) };
  // The writer has seen the moves behind the other orders, so its own move of such an element would supersede them. They
  // stay in conflict with it if they count as moves of this write too.
  const renewed = (run: Run): Run => (again.has(run.name) ? { ...run, born: OWN, changed: OWN, disputed: OWN } : run);
  const carried = (each: MarkedCandidate, value: Json | undefined, { runs, ...rest }: Provenance): MarkedCandidate => ({
    ...each,
    value,
    provenance: { ...rest, runs: runs.map(renewed) },
    edited: { from: each.value },
  });
  const others = rivals.map((each) => carried(each, each.value, each.provenance as Provenance));
  return { carried: [...others, carried(shown, next, moves)] };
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
  { decides, isRelative }: Purpose,
): MarkedCandidate[] | undefined {
  const shown = question.candidates.at(-1) as MarkedCandidate;
  const sequences = sequencesAmong(candidates, rule);
  const own = candidates.at(-1);
  const last = sequences.at(-1);
  const kind = sequenceKind(last?.value, rule);
  if (last?.value === undefined || kind === undefined || (last !== own && (decides || own !== shown))) return undefined;
  const start = last !== own ? last : sequenceKind(shown.value, rule) ? shown : { ...shown, value: undefined };
  // The positions in a tuple have a meaning, so a new tuple does not contain a rival just by having its numbers.
  const mayClose = !isRelative && !isNewTuple(shown, last.value);
  const write = { next: last.value, kind, rules, ancestor: question.ancestor?.value, decides, mayClose };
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
 * Whether the written value `next` takes the place of the `shown` one as a whole, as a new scalar does. Otherwise it is
 * an edit that can be applied to other conflicting values too: of a counter, a text, a list or an object.
 */
function replaces(
  trail: Trail,
  rule: PathRule | undefined,
  shown: Json | undefined,
  next: Json,
  { isCounted }: Purpose,
): boolean {
  if (isWholeRule(rule)) return true;
  if (amountIn(next, rule) !== undefined)
    return !isCounted(trail) || (shown !== undefined && amountIn(shown, rule) === undefined);
  if (typeof next === "string" && rule === "text") return shown !== undefined && typeof shown !== "string";
  const old = shown ?? emptyLike(next);
  return shown === null || !isOfKind(old, next) || (isJsonObject(next) && takeApart([old, next], rule) === undefined);
}

/**
 * Whether the written value `next` makes another conflicting value (`rival`) needless. It does if it equals the rival. So
 * does a string in which the writer has merged the rival with the shown value by hand. Having the rival's words is not
 * enough for that: "not paid" in the place of "open" has nothing to do with the rival "paid".
 */
function isContained(
  { rules }: Trail,
  { ancestor, candidates }: CarriedConflict,
  { value: rival, isComputed }: MarkedCandidate,
  next: Json | undefined,
  purpose: Purpose,
): boolean {
  if (purpose.isRelative) return false;
  const shown = candidates.at(-1)?.value;
  // Two sales have led to 98, and one to 99. A further sale from 99 gives 98 too, and still lacks the other two.
  if (sameJson(rival, next)) return !(isComputed === true && computes(shown, next, purpose));
  if (typeof next !== "string" || typeof rival !== "string" || typeof shown !== "string") return false;
  if (sequenceKind(next, rules.rule) !== undefined || isWholeRule(rules.rule)) return false;
  const old = typeof ancestor?.value === "string" ? ancestor.value : "";
  return (
    hasEveryChange(old, rival, next) &&
    !hasEveryChange(old, rival, shown) &&
    hasChangesOfRival([old, shown, next], rules)
  );
}

function computes(shown: Json | undefined, next: Json | undefined, { isComputed }: Purpose): boolean {
  return isComputed === true && isJsonNumber(shown) && isJsonNumber(next);
}

function isNewTuple({ value, provenance }: MarkedCandidate, next: Json): boolean {
  const contents = contentsOf(value);
  return isTupleChange(sequenceOf(contents, provenance)?.items ?? contents, contentsOf(next));
}

/** Whether the written number is the counter's value from before the conflict, plus the changes of all its writers. */
function hasAllCounts(
  { ancestor, candidates }: CarriedConflict,
  rule: PathRule | undefined,
  next: Json | undefined,
  { isRelative }: Purpose,
): boolean {
  const written = isRelative ? undefined : amountIn(next, rule);
  const start = ancestor && amountIn(ancestor.value ?? 0, rule);
  const amounts = candidates.map(({ value }) => amountIn(value, rule));
  if (written === undefined || start === undefined || amounts.includes(undefined)) return false;
  const all = (amounts as Decimal[]).reduce((sum, amount) => addDecimals(sum, addDecimals(amount, start, -1)), start);
  return compareDecimals(all, written) === 0;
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
  purpose: Purpose,
): MarkedCandidate[] {
  if (!isOfKind(rival.value, next) || rival.isOutlived === true) return [rival];
  const value = rebased(trail, [candidates.at(-1)?.value, next], rival.value, purpose.isCounted);
  const hasChanges =
    ancestor && !purpose.isRelative && hasChangesOfRival([ancestor.value, rival.value, next], trail.rules);
  return sameJson(value, next) || hasChanges === true ? [] : [{ ...rival, value, edited: { from: rival.value } }];
}
