/**
 * Puts the items of all versions into one order. An insertion follows its predecessor, behind the insertions of older versions:
 *
 *     Ada      a   x y       b
 *     Bob      a       z     b   w
 *     result   a   x y z     b   w
 */
import { coversAll } from "../record/marks.js";
import { interleaved } from "../values/shapes.js";
import { idOf, type Item, type Sequence, type VersionSequence } from "./sequence.js";

/** The places that moved elements have left are still in it, so that an insertion beside one stays where it was made. */
export function orderOf(versions: readonly VersionSequence[]): readonly string[] {
  // The first order prevails. Versions disagree about it if one has reordered the list while its elements had ids.
  const isAhead = ({ reordered }: Sequence): boolean => versions.some(({ clock }) => !coversAll(clock, reordered));
  const ahead = versions.filter(isAhead);
  const others = versions.filter((each) => !isAhead(each));
  const orders = [...ahead, ...others].map(({ items }) => items.map(idOf));
  const order = versions.some(({ isCarried }) => isCarried)
    ? orderWithRivals([...others, ...ahead].map(({ items }) => new Map(items.map((item) => [idOf(item), item]))))
    : interleaved(orders);
  return (versions.some(({ revision }) => revision === 2) && agreeingWith(orders, order)) || order;
}

/** One order of the places that these lists have. Where they contradict each other, the first prevails. */
export function joinedOrder(orders: readonly (readonly string[])[]): readonly string[] {
  const order = interleaved(orders);
  return agreeingWith(orders, order) ?? order;
}

/** Rivals stay together, so that a later insertion stands before or behind all of them. */
function orderWithRivals(byId: readonly ReadonlyMap<string, Item>[]): readonly string[] {
  const orders = byId.map((items) => [...items.keys()]);
  const isDisputed = (id: string): boolean => byId.some((each) => each.get(id)?.disputed.length);
  const isOld = (id: string): boolean => isDisputed(id) || byId.every((each) => each.has(id));
  // The candidate that is shown keeps the order in which it was written.
  const old = interleaved(orders.map((ids) => ids.filter(isOld)).reverse());
  // Each version's insertions are placed as if it had the rivals of its own disputed items.
  const withRivals = (ids: readonly string[], place: number): string[] => {
    const around = new Map<string, string[]>();
    let before: string[] = [];
    let last: string[] | undefined = undefined;
    for (const id of old) {
      if (!isDisputed(id)) {
        before = [];
        last = undefined;
      } else if (byId[place]?.has(id) !== true) (last ?? before).push(id);
      else around.set(id, (last = [...before.splice(0), id]));
    }
    return ids.flatMap((id) => around.get(id) ?? id);
  };
  return interleaved([old, ...orders.map(withRivals)]);
}

/**
 * Of Ada's `b`, Bob's `a` and Cy's `a b`, the first two give `b a`, and only the third tells that this is wrong. So each item is
 * preceded by all that precede it in any version. Undefined if the versions contradict each other.
 */
function agreeingWith(orders: readonly (readonly string[])[], proposed: readonly string[]): string[] | undefined {
  const predecessors = new Map(proposed.map((id) => [id, new Set<string>()]));
  for (const ids of orders)
    for (let at = 1; at < ids.length; at++) predecessors.get(ids[at] as string)?.add(ids[at - 1] as string);
  const placed = new Set<string>();
  const waiting = new Set<string>();
  for (const first of proposed) {
    for (const stack = [first]; stack.length > 0;) {
      const id = stack.at(-1) as string;
      const missing = [...(predecessors.get(id) ?? [])].find((each) => !placed.has(each));
      waiting.add(id);
      if (missing === undefined) placed.add(stack.pop() as string);
      else if (waiting.has(missing)) return undefined;
      else stack.push(missing);
    }
  }
  return [...placed];
}
