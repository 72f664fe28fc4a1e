/**
 * Where a person's saved change is in conflict, their editor shows that change, and everywhere else the stored value (SPEC, I1251).
 *
 *     stored   { "day": "Friday", "room": 2 }, with a conflict at /day between Tuesday and Friday
 *     shown    { "day": "Tuesday", "room": 2 } to the person who has entered Tuesday
 */
import { isJsonObject, memberOf, sameJson, valueAt, type Json, type OpenPath } from "@kvorum/core/client";

export type Conflict = Pick<OpenPath, "path" | "steps"> & {
  /** The conflicting values. Undefined stands for a removal. */
  readonly values: readonly (Json | undefined)[];
};

/** The fields in which a person has saved changes. A list counts as one field. */
export class EnteredFields {
  readonly #paths = new Set<string>();

  /** The person's save has turned `before` into `after`. */
  add(before: Json | undefined, after: Json): void {
    forEachChange(before, after, "", (path) => this.#paths.add(path));
  }

  /** Others have turned `before` into `after`. In a list or a text of several lines, the person's part may still be there. */
  replace(before: Json | undefined, after: Json): void {
    forEachChange(before, after, "", (path, value) => {
      if (!Array.isArray(value) && !(typeof value === "string" && value.includes("\n"))) this.#paths.delete(path);
    });
  }

  /** Whether a field lies at, above or below the conflict. */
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

/** The conflicting value that continues what the person has in `shown`. Undefined if none does. */
export function ownValue(
  { steps, values }: Conflict,
  shown: Json | undefined,
): { value: Json | undefined } | undefined {
  const value = valueAt(shown, steps);
  if (values.some((each) => sameJson(each, value))) return { value };
  // A text has got the changes that others made in its other lines. So the lines in which the values differ decide.
  const linesOf = (text: unknown): Set<string> => new Set(typeof text === "string" ? text.split("\n") : []);
  const own = linesOf(value);
  const all = values.map(linesOf);
  const scores = all.map((lines) => [...lines].reduce((sum, line) => sum + (own.has(line) ? 1 : -1), 0));
  const best = Math.max(...scores);
  const at = scores.indexOf(best);
  const isShared = [...own].some((line) => all[at]?.has(line));
  return isShared && at === scores.lastIndexOf(best) ? { value: values[at] } : undefined;
}
