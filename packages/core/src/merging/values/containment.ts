/**
 * Tells whether a newly written value already contains the changes of a conflicting value (the rival). If so, the rival
 * can be dropped without losing anything.
 *
 *     ancestor   "meet on Monday"
 *     rival      "meet on Monday at noon"
 *     written    "we meet on Tuesday at noon"      has them: "at" and "noon"
 *     written    "we meet on Tuesday"              does not
 */
import { canonicalJson, isJsonList, isJsonObject, sameJson, type Json } from "./json.js";
import type { RulesAt } from "./rules.js";
import { inSameOrder, isKeyed, putTogether, stepTo, takeApart, type Parts } from "./shapes.js";

type Values = readonly [ancestor: Json | undefined, rival: Json | undefined, written: Json | undefined];
type Texts = readonly [ancestor: string, rival: string, written: string];
type Counts = ReadonlyMap<string, number>;

/** Matches the words of a text. A number such as 3.14 counts as one word. */
const WORDS = /\p{N}+(?:[.,]\p{N}+)+|[\p{L}\p{M}\p{N}]+/gu;
const SYMBOLS = /[^\p{L}\p{M}\p{N}\s]/gu;

export function hasChangesOfRival(values: Values, rules: RulesAt): boolean {
  const [ancestor, rival, written] = values;
  if (sameJson(ancestor, rival) || sameJson(rival, written)) return true;
  if (typeof rival === "string" && typeof written === "string")
    return hasWords(typeof ancestor === "string" ? ancestor : "", rival, written);
  const apart = takeApart(ancestor === undefined ? [rival, written] : [rival, written, ancestor], rules.rule);
  if (apart === undefined) return hasElements(values);

  const { shape } = apart;
  const [theirs, ours, old = new Map<string, Json>()] = apart.parts as [Parts, Parts, Parts?];
  const isOrdered = (other: Parts): boolean => inSameOrder([...theirs.keys()], [...other.keys()]);
  if (isKeyed(shape) && !isOrdered(old) && !isOrdered(ours)) return false;
  return [...new Map([...old, ...theirs])].every(([key, part]) =>
    hasChangesOfRival([old.get(key), theirs.get(key), ours.get(key)], rules.below(stepTo(shape, key, part))),
  );
}

/**
 * Whether a newly written text contains the changes of a conflicting text (the rival). The arguments are their common
 * ancestor, the rival and the written text. It does if it has every word that the rival has added to the ancestor. If
 * the rival has added no word, {@link hasEveryChange} decides, which also compares removals and punctuation.
 */
function hasWords(...texts: Texts): boolean {
  const [old, theirs, ours] = tokensOf(texts, WORDS);
  const added = moreIn(theirs, old);
  if (added.length === 0) return hasEveryChange(...texts);
  return added.every((word) => (ours.get(word) ?? 0) >= (theirs.get(word) as number));
}

/**
 * Whether a newly written text contains all changes of a conflicting text (the rival), so that the rival can be
 * dropped. The arguments are their common ancestor, the rival and the written text. The written text must have every
 * word and punctuation mark that the rival has added to the ancestor, and lack those that the rival has removed.
 */
export function hasEveryChange(...texts: Texts): boolean {
  return hasDifferences(...tokensOf(texts, WORDS, SYMBOLS));
}

/** Whether both are strings, and `text` has each of the words of `part`, which has at least one. */
export function hasAllWords(text: Json | undefined, part: Json | undefined): boolean {
  return typeof text === "string" && typeof part === "string" && part.match(WORDS) !== null && hasWords("", part, text);
}

function tokensOf(texts: Texts, ...patterns: RegExp[]): [Counts, Counts, Counts] {
  return texts.map((text) => countsOf(patterns.flatMap((each) => text.match(each) ?? []))) as never;
}

function hasElements([ancestor = [], rival, written]: Values): boolean {
  if (!isJsonList(ancestor) || !isJsonList(rival) || !isJsonList(written)) return false;
  const counts = (list: readonly Json[]): Counts => countsOf(list.map(canonicalJson));
  return hasDifferences(counts(ancestor), counts(rival), counts(written));
}

/**
 * Whether `ours` includes all additions and removals that lead from `old` to `theirs`. Each argument counts how often a
 * word or an element occurs. Returns false if `theirs` has the same counts as `old`: its change is then a reordering,
 * which counts cannot show.
 */
function hasDifferences(old: Counts, theirs: Counts, ours: Counts): boolean {
  const added = moreIn(theirs, old);
  const removed = moreIn(old, theirs);
  const lead = (token: string): number => (ours.get(token) ?? 0) - (theirs.get(token) ?? 0);
  return (
    added.length + removed.length > 0 &&
    added.every((each) => lead(each) >= 0) &&
    removed.every((each) => lead(each) <= 0)
  );
}

/**
 * Combines two values: adds to `value` the members, elements and words of `other` that it lacks. Where the two cannot
 * be combined, as with two numbers, `value` wins. The first line has the arguments, and the second the result:
 *
 *     { "note": "call Bob", "n": 1 }   and   { "note": "call Cy", "n": 2, "done": true }
 *     { "note": "call Bob Cy", "n": 1, "done": true }
 */
export function withPartsOf(value: Json, other: Json): Json {
  if (typeof value === "string" && typeof other === "string")
    return [value, ...missingIn(value.split(/\s+/), other.match(/\S+/g) ?? [], String)].join(" ");
  if (isJsonList(value) && isJsonList(other)) return [...value, ...missingIn(value, other, canonicalJson)];
  if (!isJsonObject(value) || !isJsonObject(other)) return value;
  const members = new Map(Object.entries(value));
  for (const [name, part] of Object.entries(other))
    members.set(name, members.has(name) ? withPartsOf(members.get(name) as Json, part) : part);
  return putTogether("{}", [...members]);
}

function missingIn<T>(parts: readonly T[], others: readonly T[], keyOf: (part: T) => string): T[] {
  const left = countsOf(parts.map(keyOf));
  return others.filter((part) => {
    const count = left.get(keyOf(part)) ?? 0;
    left.set(keyOf(part), count - 1);
    return count <= 0;
  });
}

export function countsOf(tokens: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const token of tokens) counts.set(token, (counts.get(token) ?? 0) + 1);
  return counts;
}

function moreIn(counts: Counts, others: Counts): string[] {
  return [...counts].flatMap(([token, count]) => (count > (others.get(token) ?? 0) ? token : []));
}
