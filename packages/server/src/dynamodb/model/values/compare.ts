/**
 * Order and equality of DynamoDB's attribute values. They must be in the canonical form that `readValue` returns, with
 * sorted sets and one spelling for each number, because equality compares their texts.
 */
import { compareNumbers } from "./number.js";
import { attributeOf, bytesOf, isKeyType, membersOf, scalarOf, typeOf } from "./value.js";
import type { AttributeValue, Item, KeyType, SetType } from "./value.js";

/**
 * Maps a UTF-16 unit to a number that sorts in UTF-8 order, by which DynamoDB compares strings. In that order, the
 * characters that JavaScript writes as two surrogates come after all others.
 */
const rank = (unit: number): number => (unit >= 0xd800 && unit <= 0xdfff ? unit + 0x10000 : unit);

function compareStrings(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  let at = 0;
  while (at < length && a.charCodeAt(at) === b.charCodeAt(at)) at++;
  return at === length ? a.length - b.length : rank(a.charCodeAt(at)) - rank(b.charCodeAt(at));
}

/** The comparison for each ordered type: strings by their UTF-8, numbers by value, and binaries by unsigned bytes. */
const ORDER: Readonly<Record<KeyType, (a: string, b: string) => number>> = {
  S: compareStrings,
  N: compareNumbers,
  // The longer value is decoded only a little beyond the length of the shorter one, since the rest cannot affect the
  // order.
  B: (a, b) => Buffer.compare(bytesOf(a.slice(0, b.length + 4)), bytesOf(b.slice(0, a.length + 4))),
};

/**
 * Sorts the members of a set, so that equal sets have the same members in the same order. Numbers and binaries are
 * decoded once, and not for each comparison.
 */
export function sortMembers(type: SetType, members: string[]): string[] {
  if (type === "SS") return members.sort(compareStrings);
  if (type === "NS") {
    const rounded = members.map((text) => ({ text, about: Number(text) }));
    return rounded.sort((a, b) => a.about - b.about || compareNumbers(a.text, b.text)).map(({ text }) => text);
  }
  return members
    .map((base64) => bytesOf(base64).toString("latin1"))
    .sort()
    .map((bytes) => Buffer.from(bytes, "latin1").toString("base64"));
}

/**
 * Compares two values, and returns a negative number, zero or a positive number. It is NaN if their types differ or
 * have no order, so that `<`, `<=`, `>` and `>=` with the result are all false.
 */
export function compareValues(a: AttributeValue, b: AttributeValue): number {
  const type = typeOf(a);
  return isKeyType(type) && type === typeOf(b) ? ORDER[type](scalarOf(a), scalarOf(b)) : Number.NaN;
}

export function equalValues(a: AttributeValue | undefined, b: AttributeValue | undefined): boolean {
  if (a === undefined || b === undefined) return a === b;
  const type = typeOf(a);
  if (type !== typeOf(b)) return false;
  if (a.M !== undefined) return equalItems(a.M, b.M);
  if (a.L !== undefined) return a.L.length === b.L?.length && a.L.every((each, at) => equalValues(each, b.L?.[at]));
  const members = membersOf(a);
  if (members === undefined) return a[type] === b[type];
  const others = membersOf(b);
  return members.length === others?.length && members.every((member, at) => member === others[at]);
}

export function equalItems(a: Item | undefined, b: Item | undefined): boolean {
  if (a === b || a === undefined || b === undefined) return a === b;
  const names = namesIn(a);
  return names.length === namesIn(b).length && names.every((name) => equalValues(a[name], attributeOf(b, name)));
}

/**
 * A map, list or set with more entries than this is large enough to cache what is computed from it, such as a map's
 * attribute names or a hash set of a list's elements. For a smaller one, going through the entries again is cheaper.
 */
export const FEW = 16;
const manyNames = new WeakMap<Item, readonly string[]>();

/**
 * The attribute names of a map. They are cached for a large map, because it may be compared with each element of a
 * list, or with each item of a page.
 */
export function namesIn(map: Item): readonly string[] {
  const names = manyNames.get(map) ?? Object.keys(map);
  if (names.length > FEW) manyNames.set(map, names);
  return names;
}
