/**
 * Merges the order of a list with ids. Where the records name all moves, those are merged (moved-orders.ts). Otherwise
 * the order is merged like one more field, whose value is the list of ids. Two orders count as equal if the elements
 * that both have are in the same order, so adding or removing an element is no move.
 *
 *     ancestor   Ada      Bob        result
 *     a b c      c a b    a b c d    c a b d      only Ada has moved an element
 *     a b c      c a b    b a c      a conflict   both have
 */
import type { Ancestors } from "./ancestors.js";
import { canonicalJson, isJsonList, sameJson, type Json } from "../values/json.js";
import { Judge, withoutDecided, withoutSuperseded, type Same } from "./judging.js";
import { carriedBy } from "../record/carried.js";
import { annexIn } from "../record/codec.js";
import { coversAll, sameMarks } from "../record/marks.js";
import { inSameOrder, interleaved } from "../values/shapes.js";
import { hasSeen, hasUnseenEntry, isCarrier, type Side, type MergePath } from "./merge-path.js";
import { mergedMoves } from "./moved-orders.js";

/**
 * The result of merging the order of a list with ids. `sides` has the sides that were not dropped as superseded or
 * unchanged. One of the other fields is set:
 *
 * - `moved`, if the change records say which write moved which element, and those moves were merged. It has one side
 *   whose value is the merged list of IDs, or one side for each conflicting order.
 * - `order`, the merged list of IDs, if the sides' orders agree without merging any moves.
 * - `judge` otherwise. The caller then applies a merge rule or reports a conflict.
 */
export interface MergedOrder {
  readonly sides: readonly Side[];
  readonly moved?: readonly Side[];
  readonly order?: Json;
  readonly judge?: Judge;
}

/**
 * Merges the order of a list with ids. `taking` has the sides that take part, whose values are lists of ids. `element`
 * returns the sides at the path of the element with a given key.
 */
export function mergedOrder(
  path: MergePath,
  taking: readonly Side[],
  element: (key: string) => readonly Side[],
  ancestors: Ancestors,
): MergedOrder {
  let sides = taking;
  let moved = mergedMoves(path, sides, element);
  if (moved !== undefined) return { sides, moved };
  const keys = new Map(taking.map(({ at }) => [at.value, keysOf(at.value)]));
  const orders = (): string[][] => sides.map(({ at }) => keys.get(at.value) as string[]);
  const all = interleaved(orders());
  if (!orders().every((order) => inSameOrder(all, order))) {
    sides = withoutRepeatedOrders(withoutDecided(withoutSuperseded(sides)));
    // The orders are compared without the elements that were added or removed concurrently. A writer that inserts an
    // element has not moved anything, so its position must not make two orders conflict.
    const added = new Set(
      sides.every(isCarrier) ? [] : all.filter((key) => isAddedOrRemovedConcurrently(element(key), sides)),
    );
    const settled = (ids: Json | undefined): string[] =>
      (keys.get(ids) ?? keysOf(ids)).filter((key) => !added.has(key));
    const same: Same = (a, b) => inSameOrder(settled(a), settled(b));
    const judge = new Judge(ancestors, path, same);
    sides = judge.withoutUnchanged(sides);
    // Try `mergedMoves` a second time. That function merges the orders move by move, so it fails if some side has
    // reordered the list concurrently, and its change record does not say which elements were moved. Such a side may
    // since have been dropped from `sides`, as superseded or unchanged.
    moved = mergedMoves(path, sides, element);
    if (moved !== undefined) return { sides, moved };
    if (sides.some((a, at) => sides.slice(0, at).some((b) => !same(a.at.value, b.at.value)))) return { sides, judge };
    sides = moversFirst(sides);
  }
  const ids = new Map(
    sides.flatMap(({ at }) => (at.value as Json[]).map((id, place) => [keys.get(at.value)?.[place], id])),
  );
  return { sides, order: interleaved(orders()).map((key) => ids.get(key) as Json) };
}

/**
 * Sorts the sides of a list with ids so that those come first whose change records show that they have reordered the
 * list. Wherever the sides' orders differ, the merged order follows the first side.
 *
 * This matters if Ada and Bob have concurrently created a list with the same ids, and Ada has then reordered hers. All
 * elements count as concurrently added, and such elements are ignored when orders are compared. So the merge finds no
 * conflict, and only this sorting makes Ada's order win.
 *
 * Only versions from release 0.4 or later are put first, so that older siblings still merge to the same value as
 * before. Such a version is recognized by the annex in its record.
 */
function moversFirst(sides: readonly Side[]): Side[] {
  const hasMoved = (side: Side): boolean =>
    annexIn(side.version.changes).length > 0 && sides.some(({ version }) => hasUnseenEntry(side, version.clock));
  return [...new Set([...sides.filter(hasMoved), ...sides])];
}

/**
 * Among sides that have seen the same changes of a list's order, drops those whose order differs from that of the
 * newest. Such orders can differ although no writer has moved anything, because two earlier merges may have placed the
 * same concurrently added elements differently.
 */
function withoutRepeatedOrders(sides: readonly Side[]): readonly Side[] {
  const haveSameChanges = (a: Side, b: Side): boolean => {
    const x = carriedBy(a.at.node?.entry);
    const y = carriedBy(b.at.node?.entry);
    return x && y ? sameMarks(x.since, y.since) : hasSeen(a, b) && hasSeen(b, a);
  };
  return sides.filter((side) => {
    const newest = sides.findLast((other) => haveSameChanges(side, other)) ?? side;
    return sameJson(newest.at.value, side.at.value);
  });
}

/**
 * Whether a list element was added or removed by a write that one of `sides` has not seen. `element` has all versions'
 * sides at the element's own path. A removal does not count if another version has concurrently edited the element,
 * because the element may then stay in the list.
 */
function isAddedOrRemovedConcurrently(element: readonly Side[], sides: readonly Side[]): boolean {
  return element.some(({ at: { entry }, version: { clock } }) => {
    if (!entry.isExact || entry.earlier[0]?.kept.kind === "open") return false;
    if (sides.every(({ version }) => coversAll(version.clock, entry.marks))) return false;
    return !entry.isAbsent || !element.some((other) => other.at.value !== undefined && hasUnseenEntry(other, clock));
  });
}

export function keysOf(ids: Json | undefined): string[] {
  return isJsonList(ids) ? ids.map(canonicalJson) : [];
}
