/**
 * Puts the items of all versions into one order. An inserted item follows the item that preceded it in its version. If
 * several versions have inserted at one position, the older version's items come first:
 *
 *     Ada      a   x y       b
 *     Bob      a       z     b   w
 *     result   a   x y z     b   w
 */
import { coversAll } from "../record/marks.js";
import { interleaved } from "../values/shapes.js";
import { idOf, type Item, type Sequence, type VersionSequence } from "./sequence.js";

/**
 * The identities of the items of all versions, in their merged order. The result also includes the old positions of
 * moved elements, so that an item inserted next to such an element stays where it was inserted.
 */
export function orderOf(versions: readonly VersionSequence[]): readonly string[] {
  // The versions' orders are merged one after another, and where they disagree, the one merged first wins. They can
  // disagree if the list used to have unique ids, and a write reordered it at that time (`reordered`). A version is
  // `ahead` if it has such a reordering that some other version has not seen. Its order is the newer one, so it goes
  // first.
  const isAhead = ({ reordered }: Sequence): boolean => versions.some(({ clock }) => !coversAll(clock, reordered));
  const ahead = versions.filter(isAhead);
  const others = versions.filter((each) => !isAhead(each));
  const orders = [...ahead, ...others].map(({ items }) => items.map(idOf));
  const order = versions.some(({ isCarried }) => isCarried)
    ? orderWithRivals([...others, ...ahead].map(({ items }) => new Map(items.map((item) => [idOf(item), item]))))
    : interleaved(orders);
  return (versions.some(({ revision }) => revision === 2) && agreeingWith(orders, order)) || order;
}

/**
 * Merges several orders of overlapping sets of keys into one. Where the orders contradict each other, the first wins.
 */
export function joinedOrder(orders: readonly (readonly string[])[]): readonly string[] {
  const order = interleaved(orders);
  return agreeingWith(orders, order) ?? order;
}

/**
 * Merges the orders of versions that carry an open conflict. The conflicting items of one dispute are kept next to each
 * other, so that a later insertion goes before or after all of them. `byId` has each version's items, by identity.
 */
function orderWithRivals(byId: readonly ReadonlyMap<string, Item>[]): readonly string[] {
  const orders = byId.map((items) => [...items.keys()]);
  const isDisputed = (id: string): boolean => byId.some((each) => each.get(id)?.disputed.length);
  const isOld = (id: string): boolean => isDisputed(id) || byId.every((each) => each.has(id));
  // The merged order is built in two steps. This first one orders the items that all versions have, and the items that
  // are in conflict. The remaining items, which some versions have inserted, are then placed around those.
  //
  // Where the versions disagree, `interleaved` follows the list that it gets first, so the versions are reversed to put
  // the newest first. The newest version has the conflicting value that readers are shown, which should keep the order
  // in which it was written.
  const old = interleaved(orders.map((ids) => ids.filter(isOld)).reverse());
  // Extends one version's order (`ids`): wherever the version has items of a dispute, the items that the other
  // conflicting values have in that dispute are put directly next to them. If the version has inserted an item after
  // its own disputed items, that item then comes after those of all values. Otherwise it could land between two items
  // of the dispute, and split the dispute in two.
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
 * Adjusts the `proposed` order so that it agrees with each of `orders` (a topological sort). Returns undefined if the
 * orders contradict each other.
 *
 * Merging orders one by one is not enough. For example, three versions have the lists `[b]`, `[a]` and `[a, b]`. The
 * first two share no item, so they are concatenated to `[b, a]`. Only the third shows that this is wrong.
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
