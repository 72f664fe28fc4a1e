/**
 * If a change that a user has saved is in conflict, their editor keeps showing their own value at that path, and the
 * stored value everywhere else. This file finds out which conflicting value is the user's (I1251).
 *
 *     stored   { "day": "Friday", "room": 2 }, with a conflict at /day between Tuesday and Friday
 *     shown    { "day": "Tuesday", "room": 2 } to the user who has entered Tuesday
 */
import { isJsonObject, memberOf, sameJson, valueAt, type Json, type OpenPath } from "@kvorum/core/client";

export type Conflict = Pick<OpenPath, "path" | "steps"> & {
  /** The conflicting values. Undefined stands for a removal. */
  readonly values: readonly (Json | undefined)[];
};

/** The fields in which an editor's user has saved changes. A list counts as one field. */
export class EnteredFields {
  readonly #paths = new Set<string>();

  /** Adds the fields that the user's save has changed from `before` to `after`. */
  add(before: Json | undefined, after: Json): void {
    forEachChange(before, after, "", (path) => this.#paths.add(path));
  }

  /**
   * Removes the fields that other writers have changed from `before` to `after`. A list or a text of several lines
   * stays, because it may still contain the user's change.
   */
  replace(before: Json | undefined, after: Json): void {
    forEachChange(before, after, "", (path, value) => {
      if (!Array.isArray(value) && !(typeof value === "string" && value.includes("\n"))) this.#paths.delete(path);
    });
  }

  /** Whether one of the user's fields is at the conflict's path, contains that path, or is inside it. */
  touches({ steps }: Conflict): boolean {
    const listAt = steps.findIndex((step) => typeof step !== "string");
    const path = (steps.slice(0, listAt < 0 ? undefined : listAt) as string[]).map(stepText).join("");
    return [...this.#paths].some((each) => each.startsWith(path) || path.startsWith(each));
  }
}

function stepText(name: string): string {
  return JSON.stringify(name);
}

function forEachChange(
  before: Json | undefined,
  after: Json | undefined,
  path: string,
  visit: (path: string, value: Json | undefined) => void,
): void {
  if (sameJson(before, after)) return;
  if (!isJsonObject(before) || !isJsonObject(after)) return visit(path, after);
  for (const name of new Set([...Object.keys(before), ...Object.keys(after)]))
    forEachChange(memberOf(before, name), memberOf(after, name), path + stepText(name), visit);
}

/**
 * Finds the conflicting value that is the user's own, by comparing each with `shown`, the document as the user last saw
 * it. Undefined if none matches.
 */
export function ownValue(
  { steps, values }: Conflict,
  shown: Json | undefined,
): { value: Json | undefined } | undefined {
  const value = valueAt(shown, steps);
  if (values.some((each) => sameJson(each, value))) return { value };
  // A text may not match exactly, because the merge has added changes that others made to its other lines. So choose
  // the conflicting value whose lines agree best with the user's text, unless there is a tie.
  const linesOf = (text: unknown): Set<string> => new Set(typeof text === "string" ? text.split("\n") : []);
  const own = linesOf(value);
  const all = values.map(linesOf);
  const scores = all.map((lines) => [...lines].reduce((sum, line) => sum + (own.has(line) ? 1 : -1), 0));
  const best = Math.max(...scores);
  const at = scores.indexOf(best);
  const isShared = [...own].some((line) => all[at]?.has(line));
  return isShared && at === scores.lastIndexOf(best) ? { value: values[at] } : undefined;
}
