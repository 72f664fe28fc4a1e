/**
 * Puts the values that resolve conflicts into a merge's *draft*: the merged value, with a provisional choice at each
 * conflict. This needs neither clocks nor change records, so the console can do it in the browser.
 *
 * ```
 * draft     { "qty": 3, "note": "b" }
 * answers   2 at /qty, and undefined at /note
 * result    { "qty": 2 }
 * ```
 */
import { canonicalJson, isJsonList, isJsonObject, memberOf, sameJson, type Json } from "./json.js";
import type { PathStep } from "./paths.js";
import type { Held, Place } from "../types.js";

/** The resolution of one conflict: the value to put at its path. The value undefined removes the path. */
export type Answer = Pick<Place, "steps" | "order"> & Held;

/**
 * Returns `draft`, the merged value, with each resolution (`Answer`) put at its path. A resolution has no effect if the
 * object or list around its path is gone.
 */
export function applyAnswers(draft: Json | undefined, answers: readonly Answer[]): Json | undefined {
  return answers.reduce(
    (result, { steps, order, value }) =>
      changedAt(result, steps, (old) => (order === undefined ? value : reordered(old, order.by, value))),
    draft,
  );
}

/** Follows `steps` into the value. Returns undefined if the value lacks that path. */
export function valueAt(value: Json | undefined, steps: readonly PathStep[]): Json | undefined {
  return steps.reduce((parent, step) => {
    if (typeof step === "string") return isJsonObject(parent) ? memberOf(parent, step) : undefined;
    return isJsonList(parent) ? parent.find((element) => sameJson(identityOf(element, step.by), step.id)) : undefined;
  }, value);
}

function changedAt(
  value: Json | undefined,
  [step, ...rest]: readonly PathStep[],
  change: (old: Json | undefined) => Json | undefined,
): Json | undefined {
  if (step === undefined) return change(value);
  const old = valueAt(value, [step]);
  const part = changedAt(old, rest, change);
  if (typeof step === "string") {
    if (!isJsonObject(value)) return value;
    const { [step]: _, ...others } = value;
    return part === undefined ? others : { ...value, [step]: part };
  }
  if (!isJsonList(value)) return value;
  return value.toSpliced(
    old === undefined ? value.length : value.indexOf(old),
    1,
    ...(part === undefined ? [] : [part]),
  );
}

export function identityOf(element: Json, by: string | undefined): Json | undefined {
  if (by === undefined) return element;
  return isJsonObject(element) ? memberOf(element, by) : undefined;
}

function reordered(list: Json | undefined, by: string, ids: Json | undefined): Json | undefined {
  if (!isJsonList(list) || !isJsonList(ids)) return list;
  const places = new Map(ids.map((id, at) => [canonicalJson(id), at]));
  const placed = list.map((element) => ({ element, at: places.get(canonicalJson(identityOf(element, by) ?? null)) }));
  return placed.sort((a, b) => (a.at ?? ids.length) - (b.at ?? ids.length)).map(({ element }) => element);
}
