/** Applies an edit of one value to another that the writer was not shown, as far as it fits. */
import { addDecimals } from "../values/decimal.js";
import { isJsonList, isJsonObject, sameJson, type Json } from "../values/json.js";
import { amountIn } from "../record/cursor.js";
import type { Trail } from "../record/trail.js";
import { matched } from "../sequences/matching.js";
import { contentsOf, keysOfItems, lineEndOf, valueOf, type Content } from "../sequences/sequence.js";
import { inSameOrder, interleaved, putTogether, stepTo, takeApart, type Parts } from "../values/shapes.js";
import { isWholeRule } from "../values/rules.js";

export type Edit = readonly [before: Json | undefined, after: Json | undefined];

/** `isCounted`: whether the edit has added to a number, instead of assigning it. */
export function rebased(
  trail: Trail,
  [before, after]: Edit,
  onto: Json | undefined,
  isCounted: (trail: Trail) => boolean,
): Json | undefined {
  if (sameJson(before, after)) return onto;
  const { rule } = trail.rules;
  if (after === undefined || sameJson(before, onto) || isWholeRule(rule)) return after;
  const [from, to, start] = [before ?? (rule === "count" ? "0" : 0), after, onto].map((each) => amountIn(each, rule));
  if (from !== undefined && to !== undefined && isCounted(trail)) {
    const sum = start === undefined ? undefined : addDecimals(start, addDecimals(to, from, -1));
    return sum === undefined ? onto : rule === "count" ? String(sum) : sum;
  }
  const old = before ?? emptyLike(after);
  const isText = typeof after === "string" && rule === "text";
  if (old === undefined || !(isText ? typeof old === "string" : isOfKind(old, after))) return after;
  if (!(isText ? typeof onto === "string" : isOfKind(onto, after))) return onto;
  const apart = takeApart([old, after, onto], rule);
  if (apart === undefined && !isJsonObject(after)) return rebasedSequence(old, after, onto as Json);
  // An addition to an attribute of an item does not fit one of another type.
  if (apart === undefined) return isCounted(trail) && takeApart([old, after], rule) !== undefined ? onto : after;

  const { shape } = apart;
  const [was, is, other] = apart.parts as [Parts, Parts, Parts];
  const orders = [[...other.keys()], [...is.keys()]];
  const keys = interleaved(inSameOrder([...was.keys()], [...is.keys()]) ? orders : orders.reverse());
  const parts = keys.flatMap((key) => {
    const below = trail.below(stepTo(shape, key, (other.get(key) ?? is.get(key)) as Json));
    const part = rebased(below, [was.get(key), is.get(key)], other.get(key), isCounted);
    return part === undefined ? [] : [[key, part] as const];
  });
  return putTogether(shape, parts);
}

/** What an edit starts from if it creates this value; undefined if it can only have assigned it. */
export function emptyLike(value: Json): Json | undefined {
  return isJsonList(value) ? [] : isJsonObject(value) ? {} : undefined;
}

export function isOfKind(value: Json | undefined, like: Json): boolean {
  return isJsonList(like) ? isJsonList(value) : isJsonObject(like) && isJsonObject(value);
}

/** What either has removed goes, and what either has inserted stays, once. */
function rebasedSequence(before: Json, after: Json, onto: Json): Json {
  const old = keysOfItems(contentsOf(before));
  const [theirs, mine] = [onto, after].map((value, side) => {
    const contents = contentsOf(value);
    const places = matched(old, keysOfItems(contents));
    return new Map(contents.map((content, at) => [places[at] === -1 ? `+${side} ${at}` : `${places[at]}`, content]));
  }) as [Map<string, Content>, Map<string, Content>];
  const inserted = new Map<string, number>();
  for (const [id, { key }] of theirs) if (id.startsWith("+")) inserted.set(key, (inserted.get(key) ?? 0) + 1);
  const items = interleaved([[...theirs.keys()], [...mine.keys()]]).flatMap((id) => {
    const [their, my] = [theirs.get(id), mine.get(id)];
    if (!id.startsWith("+")) return their && my ? [my] : [];
    if (my === undefined) return [their as Content];
    const duplicates = inserted.get(my.key) ?? 0;
    inserted.set(my.key, duplicates - 1);
    return duplicates > 0 ? [] : [my];
  });
  return typeof after === "string" ? valueOf(items, "text", lineEndOf([...mine.values()])) : valueOf(items, "list");
}
