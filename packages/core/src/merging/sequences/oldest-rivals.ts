/**
 * Writers that never resolve anything add a rival with each race, and each rival costs a copy of the document. Joining the oldest
 * bounds their number, and loses no word:
 *
 *     rivals   [meet at noon]   [meet on Monday]   and four newer ones
 *     joined   [meet on Monday at noon]            and four newer ones
 *
 * The joined rival has no more items than one of its parts, and their identities. New items would multiply, because two sites that
 * join the same rivals would each make their own.
 */
import { OWN, sameMarks, unionOf } from "../record/marks.js";
import { withPartsOf } from "../values/containment.js";
import { canonicalJson } from "../values/json.js";
import type { Disputing } from "./rivals.js";
import { haveSameKeys, idOf, keysOfItems, type Item, type SequenceKind } from "./sequence.js";

const RIVALS_MAX = 5;

/** `open`: the places that stay disputed. */
export function withOldestJoined(
  rivals: readonly Disputing[],
  open: ReadonlySet<number>,
  kind: SequenceKind,
): readonly Disputing[] {
  if (rivals.length <= RIVALS_MAX) return rivals;
  const oldest = rivals.slice(0, 1 - RIVALS_MAX);
  const others = rivals.slice(1 - RIVALS_MAX);
  // Each rival has numbered the items that this write gives it from 0, so those of two rivals may collide.
  let index = 0;
  const renumbered = (item: Item): Item => (sameMarks(item.born, OWN) ? { ...item, index: index++ } : item);
  const joinedAt = (place: number): readonly Item[] => {
    const itemsOf = ({ disputes }: Disputing): readonly Item[] => disputes.get(place) ?? [];
    const all = oldest.map(itemsOf).reverse();
    const lacking = all.filter((items) => !others.some((other) => haveSameKeys(itemsOf(other), items)));
    const [longest = all[0] ?? [], ...more] = lacking.sort((a, b) => b.length - a.length);
    return more.flat().reduce((items, item) => withItem(items, item, kind), longest);
  };
  const disputes = new Map([...open].map((place) => [place, joinedAt(place).map(renumbered)]));
  // No writer wrote the joined value. It gets the oldest rival's time, so that a merge prefers to show any other.
  return [{ ...(oldest[0] as Disputing), disputes }, ...others];
}

/** Its content goes into the item with its identity, or else into the last. */
function withItem(items: readonly Item[], item: Item, kind: SequenceKind): readonly Item[] {
  if (items.some(({ key }) => key === item.key)) return items;
  const place = items.findIndex((each) => idOf(each) === idOf(item));
  const into = items.at(place) as Item;
  const value = kind === "text" ? into.key + wordsMissingIn(items, item) : withPartsOf(into.value, item.value);
  const key = kind === "text" ? (value as string) : canonicalJson(value);
  return items.with(place, { ...into, key, value, disputed: unionOf([into.disputed, item.disputed]) });
}

/** Each with a space before it. An earlier join may have put a word into another line. */
function wordsMissingIn(lines: readonly Item[], { key }: Item): string {
  const text = keysOfItems(lines).join("\n");
  return (withPartsOf(text, key) as string).slice(text.length);
}
