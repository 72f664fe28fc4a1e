/**
 * Bounds the number of conflicting values of a list or a text. If writers never resolve the conflict, each race adds a
 * value (a rival), and each value costs a copy of the document. So the oldest rivals are combined into one that has all
 * their words:
 *
 *     rivals   [meet at noon]   [meet on Monday]   and four newer ones
 *     joined   [meet on Monday at noon]            and four newer ones
 *
 * The combined rival reuses the items of one original rival, with their identities. New items would multiply, because
 * two sites that combine the same rivals would each create their own.
 */
import { OWN, sameMarks, unionOf } from "../record/marks.js";
import { withPartsOf } from "../values/containment.js";
import { canonicalJson } from "../values/json.js";
import type { Disputing } from "./rivals.js";
import { haveSameKeys, idOf, keysOfItems, type Item, type SequenceKind } from "./sequence.js";

const RIVALS_MAX = 5;

/**
 * Limits the conflicting values of a list or a text to `RIVALS_MAX`, by combining the oldest into one that has all
 * their words and fields. `open` has the positions that are still in conflict.
 */
export function withOldestJoined(
  rivals: readonly Disputing[],
  open: ReadonlySet<number>,
  kind: SequenceKind,
): readonly Disputing[] {
  if (rivals.length <= RIVALS_MAX) return rivals;
  const oldest = rivals.slice(0, 1 - RIVALS_MAX);
  const others = rivals.slice(1 - RIVALS_MAX);
  // Items that had no matching identity have got a new one: this write's dot, and an index that starts at 0 in each
  // rival (rivals.ts). The combined value has items from several rivals, so it numbers them again, or two could have
  // the same identity.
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
  // The combined value was not written by any user, so readers should not be shown it. They get the newest conflicting
  // value, so the combined one takes the timestamp of the oldest rival.
  return [{ ...(oldest[0] as Disputing), disputes }, ...others];
}

/**
 * Helps to combine two conflicting values into one. `item` is a line or an element of one of them, and `items` is what
 * the other has at that position. The words or fields of `item` that are missing there are added to the item with the
 * same identity, or else to the last one. The number of items stays the same.
 */
function withItem(items: readonly Item[], item: Item, kind: SequenceKind): readonly Item[] {
  if (items.some(({ key }) => key === item.key)) return items;
  const place = items.findIndex((each) => idOf(each) === idOf(item));
  const into = items.at(place) as Item;
  const value = kind === "text" ? into.key + wordsMissingIn(items, item) : withPartsOf(into.value, item.value);
  const key = kind === "text" ? (value as string) : canonicalJson(value);
  return items.with(place, { ...into, key, value, disputed: unionOf([into.disputed, item.disputed]) });
}

/**
 * The words of a line that none of `lines` has, each with a space before it. All lines are searched, because an earlier
 * combination of rivals may have put a word into a different line.
 */
function wordsMissingIn(lines: readonly Item[], { key }: Item): string {
  const text = keysOfItems(lines).join("\n");
  return (withPartsOf(text, key) as string).slice(text.length);
}
