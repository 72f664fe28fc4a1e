/**
 * What a write does to a conflict. It closes one only if it says so, or if nothing is lost by it. Any other edit is applied to each
 * candidate that it fits (I622, I906, decision 84). With the rule `sum`, and the ancestor 100:
 *
 *     candidates   500 and 99, which is shown
 *     written 98   stays, between 499 and 98: the writer has sold one
 *     written 500  closed: it is the other candidate
 *     written 499  closed: it has the changes of both
 */
import { addDecimals, compareDecimals, type Decimal } from "../values/decimal.js";
import { isJsonList, isJsonObject, sameJson, type Json } from "../values/json.js";
import type { PathStep } from "../values/paths.js";
import { emptyLike, isOfKind, rebased } from "./rebasing.js";
import { keysOf } from "../read/orders.js";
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

/** What a write means, beyond the difference between its value and the one that was shown. */
export interface Meaning extends Pick<RecordOptions, "isIncremented"> {
  /** The conflicts that the write says it resolves. */
  readonly decides?: ((question: OpenPath) => boolean) | undefined;
  /** Only for a patch or a table's update: whether it has only said what to add or remove at these steps. Elsewhere it assigns. */
  readonly isRelative?: ((steps: readonly PathStep[]) => boolean) | undefined;
}

/** The same for one question. */
export interface Intent {
  /** The write has named the question. */
  readonly decides: boolean;
  /** It has not seen the value, but has said what to add or remove. So it is no choice if the result equals a candidate. */
  readonly isRelative: boolean;
  /** Whether it has added to a number at or below the question, instead of assigning it. */
  readonly isCounted: (trail: Trail) => boolean;
}

export interface AfterWrite {
  /** What the write's versions carry, its own value last. None if it has decided. */
  readonly carried: readonly MarkedCandidate[];
  /** Of a decided value. */
  readonly provenance?: Provenance | undefined;
}

export const DECIDING: Intent = { decides: true, isRelative: false, isCounted: () => false };

export function intentAt(question: OpenPath, { decides, isRelative, isIncremented }: Meaning): Intent {
  const isAdded = (steps: readonly PathStep[]): boolean =>
    isRelative?.(steps) === true || isIncremented?.(steps) === true;
  return {
    decides: decides?.(question) === true,
    isRelative: isAdded(question.steps),
    isCounted: ({ steps }) => isRelative === undefined || isAdded(steps),
  };
}

/** A migration has moved or converted only the candidate that was shown. Its writer has not decided against the others. */
export function afterMigration({ candidates }: CarriedConflict, next: Json | undefined): AfterWrite {
  const shown = candidates.at(-1) as MarkedCandidate;
  const all = [...candidates.slice(0, -1), { ...shown, value: next, parts: undefined, edited: { from: next } }];
  return {
    carried:
      all.length === 1 ? [] : all.map((each) => ({ edited: { from: each.value }, ...each, provenance: undefined })),
  };
}

/** `rule`: that of the question's path. `next`: what the write has there. */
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
  const own = isEdited ? { ...shown, value: next, provenance: undefined, edited: { from: shown.value } } : shown;
  // Equal numbers that may hide a change are one candidate, and a second version must keep that doubt.
  const isDoubt = candidates.length === 1 && amountIn(shown.value, rule) !== undefined;
  const rivals = isDoubt ? [shown] : candidates.slice(0, -1);

  let left = afterSequences(trail, rule, question, [...rivals, own], { ...intent, decides });
  if (left === undefined) {
    const isPartEdited = isEdited && !decides && typeof next === "object";
    const bare = rivals.map((rival) => ({ ...rival, provenance: undefined }));
    left = [...(isPartEdited ? bare.flatMap((rival) => edited(trail, question, rival, next, intent)) : bare), own];
  }
  if (decides || left.length === 1) {
    const isTuple = isJsonList(next) && isNewTuple(shown, next);
    return { carried: [], provenance: isTuple ? undefined : left.at(-1)?.provenance };
  }
  // Otherwise release 0.3 would take the edited candidate for one that has replaced the others.
  return { carried: isEdited ? left.map((each) => ({ edited: { from: each.value }, ...each })) : left };
}

/** A conflict about the places of some elements stays open while a write moves only others (I1472). */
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
 * The candidates that stay, with the identities of their items. The write's own is the last. Undefined unless it is a list without ids
 * or a text, or the write leaves such rivals as they are.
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
  // A candidate is known by its list of versions, which its copies share.
  const stayed = new Map(
    [...after.rivals, { ...last, provenance: after.provenance }].map((each) => [each.versions, each]),
  );
  return candidates.flatMap((each) => (sequences.includes(each) ? (stayed.get(each.versions) ?? []) : each));
}

/** Whether `next`, which differs from the shown candidate, is an answer to the question. */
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

/** Not in case of doubt: a candidate with further numbers, or a possible shift, suggests a series. */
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

/** Such an edit often leaves what an older candidate has, and says nothing about a third. */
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

/** The texts, or the lists unless all of them have ids. Those that were merged as sequences stay so while they are in conflict. */
function sequencesAmong(candidates: readonly MarkedCandidate[], rule: PathRule | undefined): MarkedCandidate[] {
  const sequences = candidates.filter(({ value }) => sequenceKind(value, rule) !== undefined);
  const values = sequences.flatMap(({ value, edited: was }) => (isJsonList(was?.from) ? [value, was.from] : [value]));
  const haveIds =
    values.some((value) => isJsonList(value) && value.length > 0) && takeApart(values, rule) !== undefined;
  return haveIds && !sequences.some(({ group, provenance }) => group && provenance) ? [] : sequences;
}

/** The rival with the write's edit; none if the written value has all its changes. */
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
