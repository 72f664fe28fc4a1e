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
import { CANDIDATES_MAX } from "../record/carried.js";
import { OWN, sameMarks, unionOf } from "../record/marks.js";
import { withPartsOf } from "../values/containment.js";
import { canonicalJson } from "../values/json.js";
import type { Disputing } from "./rivals.js";
import { haveSameKeys, idOf, keysOfItems, type Item, type SequenceKind } from "./sequence.js";

const RIVALS_MAX = CANDIDATES_MAX - 1;

/**
 * Limits the rivals of a conflict in a list or a text to `RIVALS_MAX`, by combining the oldest into one. A combined
 * line gets the words of all those rivals: "meet at noon" and "meet on Monday" give "meet on Monday at noon". A
 * combined list element likewise gets the fields of all of them, and keeps one value where two cannot be combined, as
 * with numbers. `open` has the positions that are still in conflict.
 */
export function withOldestJoined(
  rivals: readonly Disputing[],
  open: ReadonlySet<number>,
  kind: SequenceKind,
): readonly Disputing[] {
  if (rivals.length <= RIVALS_MAX) return rivals;
  const oldest = rivals.slice(0, 1 - RIVALS_MAX);
  const others = rivals.slice(1 - RIVALS_MAX);
  // The conflict has too many rivals, so the oldest are combined into one value, which takes items from several of
  // them. Those items need distinct identities. When the rivals were lined up with the value that the writer was shown
  // (rivals.ts), each item without a counterpart in that value got a new identity: this write's dot, and an index
  // counted from 0 in each rival. Items from two rivals may thus have the same index, so they are numbered again.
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
  // To limit the number of conflicting values, the oldest rivals have been combined into one value. No user has written
  // that value, so it should not be the one that readers are shown, which is the newest. It therefore takes the place,
  // and the timestamp, of the oldest rival.
  return [{ ...(oldest[0] as Disputing), disputes }, ...others];
}

/**
 * Helps to combine two conflicting values into one, without losing words or fields. `item` is a line or an element of
 * one value, and `items` is what the other value has in the same dispute.
 *
 * Returns `items`, with the words or fields of `item` that they lack. These are added to the item that has the same
 * identity as `item`, or else to the last of `items`. No item is added, because two sites that combine the same values
 * would each create their own, and the items would multiply.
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
 * For combining two conflicting texts into one: the words of a line of one text that are in none of `lines`, the other
 * text's lines in that dispute. Each word has a space before it. All of `lines` are searched, because that text may
 * itself be the result of such a combination, which may have put a word into a different line.
 */
function wordsMissingIn(lines: readonly Item[], { key }: Item): string {
  const text = keysOfItems(lines).join("\n");
  return (withPartsOf(text, key) as string).slice(text.length);
}
