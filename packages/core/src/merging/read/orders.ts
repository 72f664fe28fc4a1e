/** Merges the order of a list with ids. It is one more field, but two orders are the same as long as the elements that both have are. */
import type { Ancestors } from "./ancestors.js";
import { canonicalJson, isJsonList, sameJson, type Json } from "../values/json.js";
import { Judge, withoutDecided, withoutSuperseded, type Same } from "./judging.js";
import { carriedBy } from "../record/carried.js";
import { annexIn } from "../record/codec.js";
import { coversAll, sameMarks } from "../record/marks.js";
import { inSameOrder, interleaved } from "../values/shapes.js";
import { hasSeen, hasUnseenEntry, isCarrier, type Side, type MergePath } from "./merge-path.js";

/** The sides that are still in the running, and either their merged order, or the judge by which they differ. */
export interface MergedOrder {
  readonly sides: readonly Side[];
  readonly order?: Json;
  readonly judge?: Judge;
}

/** `element`: the sides of the element with this key. */
export function mergedOrder(
  path: MergePath,
  taking: readonly Side[],
  element: (key: string) => readonly Side[],
  ancestors: Ancestors,
): MergedOrder {
  let sides = taking;
  const keys = new Map(taking.map(({ at }) => [at.value, keysOf(at.value)]));
  const orders = (): string[][] => sides.map(({ at }) => keys.get(at.value) as string[]);
  const all = interleaved(orders());
  if (!orders().every((order) => inSameOrder(all, order))) {
    sides = withoutRepeatedOrders(withoutDecided(withoutSuperseded(sides)));
    // Where an element was put when it was added is no change of the order.
    const added = new Set(sides.every(isCarrier) ? [] : all.filter((key) => comesOrGoes(element(key), sides)));
    const settled = (ids: Json | undefined): string[] =>
      (keys.get(ids) ?? keysOf(ids)).filter((key) => !added.has(key));
    const same: Same = (a, b) => inSameOrder(settled(a), settled(b));
    const judge = new Judge(ancestors, path, same);
    sides = judge.withoutUnchanged(sides);
    if (sides.some((a, at) => sides.slice(0, at).some((b) => !same(a.at.value, b.at.value)))) return { sides, judge };
    sides = moversFirst(sides);
  }
  const ids = new Map(
    sides.flatMap(({ at }) => (at.value as Json[]).map((id, place) => [keys.get(at.value)?.[place], id])),
  );
  return { sides, order: interleaved(orders()).map((key) => ids.get(key) as Json) };
}

/**
 * The first order prevails, and a move seems like none if both sides have created the list. Only versions with an annex count, so
 * that those of earlier releases keep their order.
 */
function moversFirst(sides: readonly Side[]): Side[] {
  const hasMoved = (side: Side): boolean =>
    annexIn(side.version.changes).length > 0 && sides.some(({ version }) => hasUnseenEntry(side, version.clock));
  return [...new Set([...sides.filter(hasMoved), ...sides])];
}

/**
 * Merges may put concurrent additions to a list in different places. Orders that differ only so have the same changes, and
 * the newest stands for them.
 */
function withoutRepeatedOrders(sides: readonly Side[]): readonly Side[] {
  const haveSameChanges = (a: Side, b: Side): boolean => {
    const [x, y] = [carriedBy(a.at.node?.entry), carriedBy(b.at.node?.entry)];
    return x && y ? sameMarks(x.since, y.since) : hasSeen(a, b) && hasSeen(b, a);
  };
  return sides.filter((side) => {
    const newest = sides.findLast((other) => haveSameChanges(side, other)) ?? side;
    return sameJson(newest.at.value, side.at.value);
  });
}

/** Whether one of `sides` has missed the element's addition, or a removal that is not in question. */
function comesOrGoes(element: readonly Side[], sides: readonly Side[]): boolean {
  return element.some(({ at: { entry }, version: { clock } }) => {
    if (!entry.isExact || entry.earlier[0]?.kept.kind === "open") return false;
    if (sides.every(({ version }) => coversAll(version.clock, entry.marks))) return false;
    return !entry.isAbsent || !element.some((other) => other.at.value !== undefined && hasUnseenEntry(other, clock));
  });
}

export function keysOf(ids: Json | undefined): string[] {
  return isJsonList(ids) ? ids.map(canonicalJson) : [];
}
