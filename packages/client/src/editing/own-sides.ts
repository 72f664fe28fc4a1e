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

/**
 * The fields in which an editor's user has saved changes. They tell whether a later conflict involves this user's
 * change. A list counts as one field.
 */
export class EnteredFields {
  /**
   * Maps the path of each field that the user has changed to the lines of text that the user has written in it. The
   * list is empty if the field is not a text. `ownValue` uses the lines to recognize the user's version of a text in a
   * conflict.
   */
  readonly #paths = new Map<string, readonly string[]>();

  /** Adds the fields that the user's save has changed from `before` to `after`. */
  add(before: Json | undefined, after: Json): void {
    forEachChange(before, after, "", (path, value, old) => {
      const others = linesOf(old);
      for (const line of this.#paths.get(path) ?? []) others.delete(line);
      this.#paths.set(
        path,
        [...linesOf(value)].filter((line) => !others.has(line)),
      );
    });
  }

  /**
   * Stops counting fields as changed by this user if other writers have changed them from `before` to `after`. A list
   * or a text of several lines stays, because it may still contain the user's change.
   */
  replace(before: Json | undefined, after: Json): void {
    forEachChange(before, after, "", (path, value) => {
      if (!Array.isArray(value) && !(typeof value === "string" && value.includes("\n"))) this.#paths.delete(path);
    });
  }

  /**
   * Whether a field that the user has changed is at the conflict's path, contains that path, or is inside it. If so,
   * one of the conflicting values may be the user's own.
   */
  touches(conflict: Conflict): boolean {
    const path = fieldOf(conflict);
    return [...this.#paths.keys()].some((each) => each.startsWith(path) || path.startsWith(each));
  }

  /**
   * Finds the conflicting value that is the user's own, so that the editor can keep showing it. Each value is compared
   * with `shown`, the document as the user last saw it. For a text, the closest match counts. Undefined if none
   * matches, or if several texts match equally well.
   */
  ownValue(conflict: Conflict, shown: Json | undefined): { value: Json | undefined } | undefined {
    const value = valueAt(shown, conflict.steps);
    if (conflict.values.some((each) => sameJson(each, value))) return { value };
    // A text may not match exactly, because the merge has added changes that others made to its other lines. So choose
    // the conflicting value whose lines agree best with the user's text, unless there is a tie. It must have the lines
    // that the user has written: the next save would otherwise remove them, as if the user had.
    const own = linesOf(value);
    const written = this.#paths.get(fieldOf(conflict))?.filter((line) => own.has(line)) ?? [];
    const values = conflict.values.filter((each) => {
      const lines = linesOf(each);
      return written.every((line) => lines.has(line));
    });
    const all = values.map(linesOf);
    const scores = all.map((lines) => [...lines].reduce((sum, line) => sum + (own.has(line) ? 1 : -1), 0));
    const best = Math.max(...scores);
    const at = scores.indexOf(best);
    const isShared = [...own].some((line) => all[at]?.has(line));
    return isShared && at === scores.lastIndexOf(best) ? { value: values[at] } : undefined;
  }
}

/**
 * The path of the field that contains the conflict. A list counts as one field, so the result ends at the first list on
 * the way to the conflict.
 */
function fieldOf({ steps }: Conflict): string {
  const listAt = steps.findIndex((step) => typeof step !== "string");
  return (steps.slice(0, listAt < 0 ? undefined : listAt) as string[]).map(stepText).join("");
}

function linesOf(text: Json | undefined): Set<string> {
  return new Set(typeof text === "string" ? text.split("\n") : []);
}

function stepText(name: string): string {
  return JSON.stringify(name);
}

function forEachChange(
  before: Json | undefined,
  after: Json | undefined,
  path: string,
  visit: (path: string, value: Json | undefined, old: Json | undefined) => void,
): void {
  if (sameJson(before, after)) return;
  if (!isJsonObject(before) || !isJsonObject(after)) return visit(path, after, before);
  for (const name of new Set([...Object.keys(before), ...Object.keys(after)]))
    forEachChange(memberOf(before, name), memberOf(after, name), path + stepText(name), visit);
}
