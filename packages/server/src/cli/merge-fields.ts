/**
 * `resolve --merge`: merges siblings that are JSON objects, field by field. If all siblings that contain a field have
 * the same value for it, the result has that value. If the values differ, the merge is refused, or takes the newest
 * sibling's on request. The common ancestor is unknown, so a field that one sibling removed and another one kept is in
 * the result, which is indented as the newest sibling.
 */
import { isDeepStrictEqual } from "node:util";
import { parseExact, stringifyLike, withPlainLineEnds } from "@kvorum/core/checks";
import type { SiblingView } from "./api.js";

export type Merge =
  /** `like`: the place of the sibling whose layout the result has. */
  | { readonly ok: true; readonly value: string; readonly like: number }
  | { readonly ok: false; readonly reason: string; readonly fields: readonly string[] };

export type Preference = "none" | "newest";

/** Merges any number of siblings. Their order does not matter. */
export function mergeFields(siblings: readonly SiblingView[], prefer: Preference): Merge {
  const oldestFirst = siblings.toSorted(byAge);
  const merged = new Map<string, unknown>();
  const differing = new Set<string>();
  for (const sibling of oldestFirst) {
    const parsed = fieldsOf(sibling);
    if (typeof parsed === "string") {
      return { ok: false, reason: `#${siblings.indexOf(sibling) + 1} ${parsed}`, fields: [] };
    }
    for (const [field, value] of parsed) {
      if (merged.has(field) && !isDeepStrictEqual(merged.get(field), value)) differing.add(field);
      merged.set(field, value);
    }
  }
  if (differing.size > 0 && prefer === "none") {
    const fields = [...differing].toSorted();
    const named = fields.map((field) => JSON.stringify(field)).join(", ");
    const reason = `the siblings differ in ${fields.length === 1 ? "field" : "fields"} ${named}`;
    return { ok: false, reason, fields };
  }
  const newest = oldestFirst.at(-1) as SiblingView;
  // fromEntries defines properties instead of assigning them, so a field called __proto__ is an ordinary field.
  const value = stringifyLike(Object.fromEntries(merged), withPlainLineEnds(newest.value));
  return { ok: true, value, like: siblings.indexOf(newest) };
}

/** Orders siblings by the time of their write, then by dot, so that the order is the same on every machine. */
export function byAge(a: SiblingView, b: SiblingView): number {
  return a.timestamp - b.timestamp || (a.dot < b.dot ? -1 : a.dot > b.dot ? 1 : 0);
}

export function newestOf(siblings: readonly SiblingView[]): SiblingView | undefined {
  return siblings.toSorted(byAge).at(-1);
}

/** The fields of a sibling, or the reason why it cannot be merged. */
function fieldsOf({ value, encoding }: SiblingView): readonly (readonly [string, unknown])[] | string {
  if (encoding !== "utf8") return "is not text";
  const parsed = parseExact(withPlainLineEnds(value));
  if (!parsed.ok) return parsed.reason;
  const object = parsed.value;
  if (typeof object !== "object" || object === null || Array.isArray(object)) return "is JSON, but no object";
  return Object.entries(object);
}
