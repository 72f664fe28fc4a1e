/**
 * Recognises the elements that a write has changed, wherever it has put them. A ranking is sorted again after each change:
 *
 *     old    { name: "Ada", score: 5 }   { name: "Bob", score: 4 }
 *     next   { name: "Bob", score: 6 }   { name: "Ada", score: 5 }
 *
 * Taken for a removal and an insertion, two concurrent changes of Bob's score would list him twice. So a string that only one element
 * has in a field, before and after, names that element. If that is a coincidence, the worst result is a needless conflict.
 */
import { isJsonObject } from "../values/json.js";
import { keysOfItems, type Content } from "./sequence.js";

/** The keys of `next`, in which a recognised element has the key that it had in `old`. Both have the item for the end. */
export function keysByNames(old: readonly Content[], next: readonly Content[]): string[] {
  const keys = keysOfItems(next);
  const before = new Set(keysOfItems(old));
  const after = new Set(keys);
  const lacking = new Set([...old.keys()].filter((place) => !after.has(old[place]?.key as string)));
  if (lacking.size === 0 || keys.every((key) => before.has(key))) return keys;
  // A queue drops one end and grows at the other.
  const last = old.length - 2;
  const isShift = (place: number, at: number): boolean =>
    old.length === next.length && last > 1 && Math.abs(place - at) === last;
  const places = placesByName(old);
  for (const [name, at] of placesByName(next)) {
    const place = places.get(name) ?? -1;
    if (at < 0 || before.has(keys[at] as string) || isShift(place, at) || !lacking.delete(place)) continue;
    keys[at] = old[place]?.key as string;
  }
  return keys;
}

/** -1 for a string that several elements have in that field. */
function placesByName(elements: readonly Content[]): Map<string, number> {
  const places = new Map<string, number>();
  for (const [at, { value }] of elements.entries()) {
    for (const [field, part] of isJsonObject(value) ? Object.entries(value) : []) {
      const name = typeof part === "string" && part !== "" ? `${field.length} ${field}${part}` : undefined;
      if (name !== undefined) places.set(name, places.has(name) ? -1 : at);
    }
  }
  return places;
}
