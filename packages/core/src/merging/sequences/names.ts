/**
 * Recognizes a list element that one write has both changed and moved. For example, a ranking is sorted again after
 * each change:
 *
 *     old    { name: "Ada", score: 5 }   { name: "Bob", score: 4 }
 *     next   { name: "Bob", score: 6 }   { name: "Ada", score: 5 }
 *
 * If that were recorded as a removal and an insertion, two concurrent changes of Bob's score would list him twice. So
 * if only one element has a certain string in a field, before and after the write, the two are taken for the same
 * element. If that is a coincidence, the worst result is a needless conflict.
 */
import { hasAllWords } from "../values/containment.js";
import { isJsonObject, type JsonObject } from "../values/json.js";
import { keysOfItems, type Content } from "./sequence.js";

const DATE = /^\d{4}-\d\d-\d\d/;

/**
 * Prepares the diff between a list before a write (`old`) and after it (`next`). Returns the string by which to compare
 * each element of `next`, which is normally its content as JSON. A changed element that is recognized by a unique
 * string field, such as a name, gets the string of its old content, so that the diff matches the two. Both lists end
 * with a sentinel item that is no element.
 */
export function keysByNames(old: readonly Content[], next: readonly Content[]): string[] {
  const keys = keysOfItems(next);
  const before = new Set(keysOfItems(old));
  const after = new Set(keys);
  const lacking = new Set([...old.keys()].filter((place) => !after.has(old[place]?.key as string)));
  if (lacking.size === 0 || keys.every((key) => before.has(key))) return keys;
  // If the write removes an element at one end of the list, and adds one with a name of its own at the other end, the
  // list is probably a queue, such as the last messages of a chat. The added element is then a new one, even if it has
  // the same author as the removed one.
  const last = old.length - 2;
  const places = placesByName(old);
  const isShift = (place: number, at: number): boolean =>
    old.length === next.length && last > 1 && Math.abs(place - at) === last && isRenamed(places, old[place], next[at]);
  for (const [name, at] of placesByName(next)) {
    const place = places.get(name) ?? -1;
    if (at < 0 || place < 0 || before.has(keys[at] as string) || isShift(place, at) || !lacking.delete(place)) continue;
    keys[at] = old[place]?.key as string;
  }
  // A string is its own name. It has been edited if it is the only one gone, and the only new one has all its words.
  const gone = lacking.size === 1 ? old[[...lacking][0] as number] : undefined;
  const [at, ...more] = gone === undefined ? [] : [...keys.keys()].filter((each) => !before.has(keys[each] as string));
  if (at !== undefined && more.length === 0 && hasAllWords(next[at]?.value, gone?.value))
    keys[at] = gone?.key as string;
  return keys;
}

/** Whether `next` has another string in a field whose string only `old` had in the list. A time is no name. */
function isRenamed(places: ReadonlyMap<string, number>, old: Content | undefined, next: Content | undefined): boolean {
  const was = old?.value as JsonObject;
  const is = next?.value as JsonObject;
  return Object.entries(was).some(([field, part]) => {
    const isName = typeof part === "string" && (places.get(nameOf(field, part)) ?? -1) >= 0 && !DATE.test(part);
    return isName && typeof is[field] === "string" && is[field] !== part;
  });
}

function nameOf(field: string, part: string): string {
  return `${field.length} ${field}${part}`;
}

/**
 * Indexes the objects in a list by their string fields, so that an object can be recognized after a write has changed
 * and moved it. Maps each combination of a field name and a string value to the index of the object that has it, or to
 * -1 if several objects do.
 */
function placesByName(elements: readonly Content[]): Map<string, number> {
  const places = new Map<string, number>();
  for (const [at, { value }] of elements.entries()) {
    for (const [field, part] of isJsonObject(value) ? Object.entries(value) : []) {
      const name = typeof part === "string" && part !== "" ? nameOf(field, part) : undefined;
      if (name !== undefined) places.set(name, places.has(name) ? -1 : at);
    }
  }
  return places;
}
