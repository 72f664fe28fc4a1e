/**
 * What a write does to a question: it decides only if it replaces the disputed part itself. Any other edit is applied to each
 * candidate that it fits (I622, I906, decision 84).
 */
import { addDecimals, compareDecimals, type Decimal } from "./decimal.js";
import { isJsonList, isJsonObject, sameJson, type Json } from "./json.js";
import type { Step } from "./paths.js";
import { emptyLike, isOfKind, rebased } from "./rebasing.js";
import { amountIn } from "./record/cursor.js";
import type { Provenance } from "./record/provenance.js";
import type { MarkedCandidate, Question } from "./record/record.js";
import type { Trail } from "./record/trail.js";
import { isWholeRule, type PathRule } from "./rules.js";
import { afterDispute } from "./sequences/disputes.js";
import { isTupleChange } from "./sequences/following.js";
import { contentsOf, sequenceKind } from "./sequences/sequence.js";
import { takeApart } from "./shapes.js";
import type { OpenPath, RecordOptions } from "./types.js";

/** What a write means, beyond the difference between its value and the one that was shown. */
export interface Meaning extends Pick<RecordOptions, "isIncremented"> {
  /** A write decides the questions whose disputed parts it replaces, and these. */
  readonly decides?: ((question: OpenPath) => boolean) | undefined;
  /** Whether the write has only said what to add or remove at these steps. */
  readonly isRelative?: ((steps: readonly Step[]) => boolean) | undefined;
  /** The value is the result of a function, so its change of a sum is an increment. Other writers assign the number. */
  readonly isUpdate?: boolean | undefined;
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

export function intentAt(question: OpenPath, { decides, isRelative, isUpdate, isIncremented }: Meaning): Intent {
  const isAdded = (steps: readonly Step[]): boolean => isRelative?.(steps) === true || isIncremented?.(steps) === true;
  return {
    decides: decides?.(question) === true,
    isRelative: isAdded(question.steps),
    isCounted: ({ steps }) => isUpdate === true || isAdded(steps),
  };
}

/** `rule`: that of the question's path. `next`: what the write has there. */
export function afterWrite(
  trail: Trail,
  rule: PathRule | undefined,
  question: Question,
  next: Json | undefined,
  intent: Intent,
): AfterWrite {
  const { candidates } = question;
  const shown = candidates.at(-1) as MarkedCandidate;
  const isEdited = !sameJson(shown.value, next);
  const decides = intent.decides || (isEdited && (next === undefined || replaces(trail, rule, question, next, intent)));
  let own: MarkedCandidate = isEdited
    ? { ...shown, value: next, provenance: undefined, edited: { from: shown.value } }
    : shown;
  // Equal numbers that may hide a change are one candidate, and a second version must keep that doubt.
  let rivals = candidates.length === 1 && amountIn(shown.value, rule) !== undefined ? [shown] : candidates.slice(0, -1);

  const sequences = sequencesAmong([...rivals, own], rule);
  const last = sequences.at(-1);
  if (last?.value !== undefined && (last === own || !(decides || isEdited))) {
    const kind = sequenceKind(last.value, rule) as "list" | "text";
    const base = last !== own ? last : sequenceKind(shown.value, rule) ? shown : { ...shown, value: undefined };
    const after = afterDispute(base, sequences.slice(0, -1), last.value, kind, {
      decides,
      mayClose: !intent.isRelative,
    });
    const isTuple = kind === "list" && isTupleChange(contentsOf(shown.value), contentsOf(next));
    const stayed = new Map(after.rivals.map((rival) => [rival.versions, rival]));
    stayed.set(last.versions, { ...last, provenance: after.provenance });
    rivals = rivals.flatMap((rival) => (sequences.includes(rival) ? (stayed.get(rival.versions) ?? []) : rival));
    if (last === own) own = stayed.get(own.versions) as MarkedCandidate;
    if (decides || rivals.length === 0) return { carried: [], provenance: isTuple ? undefined : own.provenance };
  } else if (decides) return { carried: [] };
  else {
    rivals = rivals.map((rival) => ({ ...rival, provenance: undefined }));
    if (isEdited && typeof next === "object")
      rivals = rivals.flatMap((rival) => edited(trail, question, rival, next, intent));
    if (rivals.length === 0) return { carried: [] };
  }
  // Otherwise release 0.3 would take the edited candidate for one that has replaced the others.
  if (isEdited) rivals = rivals.map((rival) => ({ edited: { from: rival.value }, ...rival }));
  return { carried: [...rivals, own] };
}

/** Whether `next`, which differs from the shown candidate, is an answer to the question. */
function replaces(trail: Trail, rule: PathRule | undefined, question: Question, next: Json, intent: Intent): boolean {
  const { candidates, order } = question;
  const shown = candidates.at(-1)?.value;
  if (order !== undefined || isWholeRule(rule)) return true;
  if (!intent.isRelative && candidates.some(({ value }) => sameJson(value, next))) return true;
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
    : rule !== "set" && isTupleChange(contentsOf(old), contentsOf(next));
}

function withAllChanges({ ancestor, candidates }: Question, rule: PathRule | undefined): Decimal | undefined {
  const start = ancestor && amountIn(ancestor.value ?? 0, rule);
  const amounts = candidates.map(({ value }) => amountIn(value, rule));
  if (start === undefined || amounts.includes(undefined)) return undefined;
  return (amounts as Decimal[]).reduce((sum, amount) => addDecimals(sum, addDecimals(amount, start, -1)), start);
}

/** The texts, or the lists unless all of them have ids. */
function sequencesAmong(candidates: readonly MarkedCandidate[], rule: PathRule | undefined): MarkedCandidate[] {
  const sequences = candidates.filter(({ value }) => sequenceKind(value, rule) !== undefined);
  const values = sequences.flatMap(({ value, edited: was }) => (isJsonList(was?.from) ? [value, was.from] : [value]));
  const haveIds =
    values.some((value) => isJsonList(value) && value.length > 0) && takeApart(values, rule) !== undefined;
  return haveIds ? [] : sequences;
}

/** The rival with the write's edit; none if the written value has all its changes. */
function edited(
  trail: Trail,
  { ancestor, candidates }: Question,
  rival: MarkedCandidate,
  next: Json,
  intent: Intent,
): MarkedCandidate[] {
  if (!isOfKind(rival.value, next)) return [rival];
  const value = rebased(trail, [candidates.at(-1)?.value, next], rival.value, intent.isCounted);
  const withRival =
    ancestor && !intent.isRelative ? rebased(trail, [ancestor.value, rival.value], next, () => true) : undefined;
  return sameJson(value, next) || sameJson(withRival, next) ? [] : [{ ...rival, value, edited: { from: rival.value } }];
}
