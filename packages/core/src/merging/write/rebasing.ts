/**
 * Applies an edit of one value to another that the writer was not shown, as far as it fits. It compares contents, and needs no record.
 *
 *     the edit   { "qty": 2, "tags": ["a"] }   to   { "qty": 3, "tags": ["a", "b"] }
 *     applied    { "qty": 7, "tags": ["x"] }   to   { "qty": 8, "tags": ["x", "b"] }      with the rule `sum` for `/qty`
 */
import { addDecimals } from "../values/decimal.js";
import { isJsonList, isJsonObject, sameJson, type Json } from "../values/json.js";
import { amountIn } from "../record/cursor.js";
import type { Trail } from "../record/trail.js";
import { matched } from "../sequences/matching.js";
import { contentsOf, keysOfItems, lineEndOf, valueOf, type Content } from "../sequences/sequence.js";
import { interleaved, putTogether, stepTo, takeApart, unmoved, type Parts } from "../values/shapes.js";
import { isWholeRule } from "../values/rules.js";

export type Edit = readonly [before: Json | undefined, after: Json | undefined];

/**
 * Applies the edit from `before` to `after` to a different value, `onto`, as far as it fits. `isCounted` tells whether
 * the change at a path is relative to `before`, such as an increment. Only an assignment overwrites a part in which `onto`
 * has a value of its own.
 */
export function rebased(
  trail: Trail,
  [before, after]: Edit,
  onto: Json | undefined,
  isCounted: (trail: Trail) => boolean,
): Json | undefined {
  if (sameJson(before, after)) return onto;
  const { rule } = trail.rules;
  if (after === undefined || sameJson(before, onto)) return after;
  const replaced = isCounted(trail) ? onto : after;
  if (isWholeRule(rule)) return replaced;
  const [from, to, start] = [before ?? (rule === "count" ? "0" : 0), after, onto].map((each) => amountIn(each, rule));
  if (from !== undefined && to !== undefined && isCounted(trail)) {
    const sum = start === undefined ? undefined : addDecimals(start, addDecimals(to, from, -1));
    return sum === undefined ? onto : rule === "count" ? String(sum) : sum;
  }
  const old = before ?? emptyLike(after);
  const isText = typeof after === "string" && rule === "text";
  if (old === undefined || !(isText ? typeof old === "string" : isOfKind(old, after))) return replaced;
  if (!(isText ? typeof onto === "string" : isOfKind(onto, after))) return onto;
  const apart = takeApart([old, after, onto], rule);
  if (apart === undefined && !isJsonObject(after)) return rebasedSequence(old, after, onto as Json);
  // An edit from `before` to `after` is being applied to another value, `onto`. All three are objects, yet they cannot
  // be compared member by member. That only happens with attributes of a DynamoDB item that have different types, such
  // as `{ "N": "5" }` and `{ "S": "a" }`. An increment or an addition to a set does not apply to another type, so it
  // leaves `onto` unchanged. An assignment replaces it.
  if (apart === undefined) return isCounted(trail) && takeApart([old, after], rule) !== undefined ? onto : after;

  const { shape } = apart;
  const [was, is, other] = apart.parts as [Parts, Parts, Parts];
  const oldKeys = [...was.keys()];
  const ownKeys = [...is.keys()];
  const otherKeys = [...other.keys()];
  // An edit from `before` to `after` is being applied to another object or list, `onto`. Work out the order of the
  // result's members or elements. Those that the edit has moved or added go where `after` has them. All others keep the
  // order that they have in `onto`.
  const staying = new Set(unmoved(oldKeys, ownKeys));
  const keys = interleaved([otherKeys.filter((key) => staying.has(key) || !was.has(key) || !is.has(key)), ownKeys]);
  const parts = keys.flatMap((key) => {
    const below = trail.below(stepTo(shape, key, (other.get(key) ?? is.get(key)) as Json));
    const part = rebased(below, [was.get(key), is.get(key)], other.get(key), isCounted);
    return part === undefined ? [] : [[key, part] as const];
  });
  return putTogether(shape, parts);
}

/**
 * If a write creates a list or an object where there was no value, that counts as an edit of an empty one, which this
 * returns. Undefined for a number, a string or another scalar, whose creation is a plain assignment.
 */
export function emptyLike(value: Json): Json | undefined {
  return isJsonList(value) ? [] : isJsonObject(value) ? {} : undefined;
}

export function isOfKind(value: Json | undefined, like: Json): boolean {
  return isJsonList(like) ? isJsonList(value) : isJsonObject(like) && isJsonObject(value);
}

/**
 * A three-way merge of the lists or texts `after` and `onto`, which both come from `before`. An item that either has
 * removed is dropped, and items that either has inserted are kept. If both have inserted the same items at one
 * position, they are kept once, as in the usual merge.
 */
function rebasedSequence(before: Json, after: Json, onto: Json): Json {
  const old = keysOfItems(contentsOf(before));
  const [theirs, mine] = [onto, after].map((value) => editOf(old, contentsOf(value))) as [ListEdit, ListEdit];
  const items = old.flatMap((_, place) => {
    const their = theirs.runs.get(place) ?? [];
    const my = mine.runs.get(place) ?? [];
    const isSame = sameJson(keysOfItems(their), keysOfItems(my));
    const kept = theirs.kept.has(place) ? (mine.kept.get(place) ?? []) : [];
    return [...their, ...(isSame ? [] : my)].concat(kept);
  });
  return typeof after === "string" ? valueOf(items, "text", lineEndOf(contentsOf(after))) : valueOf(items, "list");
}

/**
 * A diff of a list or a text. `kept` has the old items that remain, by their old index. `runs` has the inserted items,
 * by the old index before which they were inserted.
 */
interface ListEdit {
  readonly kept: ReadonlyMap<number, Content>;
  readonly runs: ReadonlyMap<number, Content[]>;
}

function editOf(old: readonly string[], contents: readonly Content[]): ListEdit {
  const edit = { kept: new Map<number, Content>(), runs: new Map<number, Content[]>() };
  let next = 0;
  for (const [at, place] of matched(old, keysOfItems(contents)).entries()) {
    const content = contents[at] as Content;
    if (place >= 0) edit.kept.set(place, content);
    else if (edit.runs.get(next)?.push(content) === undefined) edit.runs.set(next, [content]);
    if (place >= 0) next = place + 1;
  }
  return edit;
}
