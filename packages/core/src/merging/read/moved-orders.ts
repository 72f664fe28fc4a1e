/**
 * Merges the order of a list with ids by the recorded moves of its elements (I1470, decision 100). Each move gives its
 * element a new position, or *place*, written `c'` below. The places of all versions are put into one order, like the
 * items of a list without ids. Each element then takes its most recent place.
 *
 *     Ada      c' a  b     d  e
 *     Bob            b  c  d  e  a'
 *     places   c' a  b  c  d  e  a'
 *     result   c     b     d  e  a
 *
 * If two writers have moved one element to different places, there is one result for each, and both have all other
 * moves.
 */
import { formatDot } from "../../versions/actor.js";
import { Cursor } from "../record/cursor.js";
import { coversAll, NO_MARKS, sameMarks, unionOf, type Marks } from "../record/marks.js";
import type { Provenance, Run } from "../record/provenance.js";
import { leafOf } from "../record/record.js";
import { movedIn, reversedSwap } from "../sequences/dropped-moves.js";
import { joinedMove, movesAt, movesFrom, nameOfId } from "../sequences/moved-ids.js";
import { joinedOrder } from "../sequences/order.js";
import { canonicalJson, sameJson, type Json } from "../values/json.js";
import { withoutSuperseded } from "./judging.js";
import { isCarrier, type MergePath, type Side } from "./merge-path.js";

/** The position of one list element in one side. */
interface Place {
  readonly side: Side;
  readonly id: Json;
  /** The element's ID, as canonical JSON. */
  readonly key: string;
  readonly move: Run | undefined;
  /** The writes that have put the element at this position, by moving or adding it. */
  readonly marks: Marks;
  /**
   * Whether this position is in an open conflict about the list's order. `side` then has one of the conflicting orders,
   * and the other orders have the list element `id` elsewhere.
   */
  readonly isCarried: boolean;
  /**
   * A name for the position that `side` gives to the list element `id`, made from that ID and the writes that put the
   * element there. Two sides have the same label if they have the element in the same position, and no other element or
   * position has that label.
   */
  label: string;
  /**
   * Whether this position is out of date, because another side has seen it and has since moved the element elsewhere.
   */
  isLeft: boolean;
}

/**
 * Merges the orders of a list with ids by their recorded moves. Returns one side with the merged order, or one side for
 * each conflicting order. Undefined if there are no concurrent moves, if a side may have moves that its record does not
 * list, or if the result would undo a swap of neighbors, of which each side has moved another. `element` returns the sides at the path of the element with a given key.
 */
export function mergedMoves(
  path: MergePath,
  sides: readonly Side[],
  element: (key: string) => readonly Side[],
): Side[] | undefined {
  const records = sides.map(({ at }) => movesAt(at));
  const isKnown = (marks: Marks): boolean => sides.every(({ version }) => coversAll(version.clock, marks));
  const since = unionOf(records.map((record) => record.since));
  const hasNews = ({ runs }: Provenance): boolean => runs.some((run) => run.disputed.length > 0 || !isKnown(run.born));
  if (!records.some(hasNews) || !isKnown(since)) return undefined;

  const elements = new Map<string, { readonly states: readonly Side[]; readonly places: Place[] }>();
  const lists = sides.map((side, at) => {
    const moves = new Map(records[at]?.runs.map((run) => [run.name, run]));
    return (side.at.value as Json[]).map((id) => {
      const key = canonicalJson(id);
      const { states, places } = elements.get(key) ?? { states: element(key), places: [] };
      elements.set(key, { states, places });
      const state = states.find(({ version }) => version === side.version) as Side;
      places.push(placeOf(side, id, key, moves.get(nameOfId(path.trail, id)), state));
      return places.at(-1) as Place;
    });
  });
  for (const { places } of elements.values()) compare(places);
  const placesOf = (key: string): readonly Place[] => elements.get(key)?.places ?? [];
  for (const [at, list] of lists.entries()) for (const other of lists.slice(0, at)) joinAlike(other, list, placesOf);

  // If several sides have moved elements to the same position, those of the side whose list was changed earlier come
  // first, as in a list without ids.
  const stamps = new Map(path.way?.parent.sides.map(({ version, at }) => [version, at.stamp]));
  const stampOf = ([first]: readonly Place[]): number => (first && stamps.get(first.side.version)) ?? 0;
  const oldestFirst = lists.toSorted((a, b) => stampOf(a) - stampOf(b));
  const order = joinedOrder(oldestFirst.map((list) => list.map(({ label }) => label)));
  const present = [...elements.values()].filter(({ states }) =>
    withoutSuperseded(states).some(({ at }) => at.value !== undefined),
  );
  const resultsWith = (disputed: readonly string[]): Side[] =>
    resultsOf(
      present.map(({ places }) => contendersAmong(places, disputed)),
      { sides, order, since },
    );
  const results = resultsWith([]);
  const swapped = results.length === 1 ? droppedSwaps(lists, (results[0] as Side).at.value as Json[]) : [];
  if (swapped.length === 0) return results;
  const rivals = resultsWith(swapped);
  return rivals.length > 1 ? rivals : undefined;
}

/** The keys of the elements whose swap by one side the `merged` ids reverse. `lists` has the places of each side. */
function droppedSwaps(lists: readonly (readonly Place[])[], merged: readonly Json[]): string[] {
  const movers = lists.filter((list) => list.some(({ move }) => move?.source));
  if (movers.length < 2) return [];
  const places = new Map(merged.map((id, at) => [canonicalJson(id), at]));
  const keysOf = (list: readonly Place[]): string[] => list.map(({ key }) => key);
  const unseenIn = (list: readonly Place[], [other]: readonly Place[]): Place[] =>
    list.filter(({ move, isLeft }) => move?.source && !isLeft && !hasSeen(other as Place, move.born));
  const isSwap = ({ move }: Place): boolean => move !== undefined && !sameMarks(move.born, move.changed);
  return movers.flatMap((one) =>
    movers.flatMap((another) => {
      const moves = unseenIn(one, another);
      if (!moves.some(isSwap)) return [];
      const own = movedIn(keysOf(one), keysOf(moves));
      const other = movedIn(keysOf(another), keysOf(unseenIn(another, one)));
      return moves.filter(isSwap).flatMap(({ key }) => reversedSwap(key, own, other, places));
    }),
  );
}

/**
 * Describes the position of one list element in one version. `side` is that version's order of the list, whose value is
 * the list of IDs. `element` is the same version's side at the element's own path, and shows which write added it.
 * `move` is the element's last recorded move, if it has one.
 */
function placeOf(side: Side, id: Json, key: string, move: Run | undefined, element: Side): Place {
  const entry = element.at.node?.entry;
  const marks = unionOf([move?.born ?? NO_MARKS, entry?.earlier[0]?.kept.kind === "absent" ? entry.marks : NO_MARKS]);
  const isCarried = move !== undefined && move.disputed.length > 0 && isCarrier(side);
  return { side, id, key, move, marks, isCarried, label: key, isLeft: false };
}

function hasSeen({ side }: Place, marks: Marks): boolean {
  return coversAll(side.version.clock, marks);
}

/**
 * Compares the positions that all sides give to one list element. A position is not an index: it is identified by the
 * writes that put the element there, by adding or moving it.
 *
 * This gives each position a `label`, made of the element's ID and the dots of those writes, so that equal positions
 * have equal labels. The dots are left out if all sides have seen them, because such a position is the one from which
 * all sides started. This also sets `isLeft` on each position that is out of date, because another side has seen it and
 * has moved the element since.
 */
function compare(places: readonly Place[]): void {
  for (const place of places) {
    if (places.some((other) => other.isCarried || !hasSeen(other, place.marks)))
      place.label += ` ${place.marks.map(formatDot).join()}`;
  }
  // `later` and `place` are where two sides have the same element in a list. Normally, if the side of `later` has seen
  // the write that put the element at `place`, and has the element elsewhere, it has moved the element, and `place` is
  // out of date.
  //
  // But a write that leaves a conflict about a list's order open stores one version for each conflicting order
  // (`isCarried`). Each of those versions has seen the writes behind the other orders, without having moved anything.
  // So none of them makes another's place out of date.
  const replaces = (later: Place, place: Place): boolean =>
    later.label !== place.label &&
    hasSeen(later, place.marks) &&
    (!hasSeen(place, later.marks) || (place.isCarried && !later.isCarried));
  const left = places.filter((place) => places.some((later) => replaces(later, place)));
  if (left.length < places.length) for (const place of left) place.isLeft = true;
}

/**
 * Finds the list elements that two sides have independently moved to the same position. Both positions get the same
 * `label`, so that the merge treats them as one, and reports no conflict. Two positions are the same if they follow the
 * same element, counting only the elements that both lists have.
 */
function joinAlike(one: readonly Place[], other: readonly Place[], placesOf: (key: string) => readonly Place[]): void {
  const pairsOf = (list: readonly Place[], side: Side | undefined): (readonly [Place, Place])[] =>
    list.flatMap((place) => {
      const theirs = placesOf(place.key).find((each) => each.side === side);
      return theirs && (theirs.label === place.label || !(theirs.isLeft || place.isLeft)) ? [[place, theirs]] : [];
    });
  const pairs = pairsOf(one, other[0]?.side);
  if (pairs.every(([own, theirs]) => own.label === theirs.label)) return;
  const predecessors = new Map(pairsOf(other, one[0]?.side).map(([place], at, all) => [place, all[at - 1]?.[0]]));
  for (const [at, [own, theirs]] of pairs.entries()) {
    const [before, theirsBefore] = pairs[at - 1] ?? [];
    if (before?.label !== theirsBefore?.label || predecessors.get(theirs) !== theirsBefore) continue;
    for (const place of placesOf(own.key).filter(({ label }) => label === theirs.label)) place.label = own.label;
  }
}

/**
 * Takes the places that the sides give to one element in a list, and returns those that the merged list may use, the
 * newest move last. If the returned places differ, the list's order is in conflict.
 *
 * A place is dropped if another side has seen it, and has then moved the element elsewhere (`isLeft`). A place that
 * comes from swapping two neighbors loses against any longer move. A writer who turns `a b` into `b a` may have moved
 * either element, so it is not certain that this one was meant. But it does not lose if the element is among the
 * `disputed` ones, whose swaps would be reversed.
 */
function contendersAmong(places: readonly Place[], disputed: readonly string[]): Place[] {
  const standing = places.filter(({ isLeft }) => !isLeft).sort((a, b) => a.side.at.stamp - b.side.at.stamp);
  if (disputed.includes((places[0] as Place).key)) return standing;
  const isCertain = ({ label, move, isCarried }: Place): boolean =>
    standing.some((other) => other.label !== label && (isCarried || !hasSeen(other, move?.changed ?? NO_MARKS)));
  const labels = standing.filter(isCertain).map(({ label }) => label);
  // No side has certainly moved this list element away from where another side has it. If the sides differ at all,
  // several writers have each added the element, or one has swapped it with a neighbor, which may have been a move of
  // that neighbor. So take its place from the oldest version whose place for it is not out of date.
  if (labels.length === 0) labels.push((places.find(({ isLeft }) => !isLeft) as Place).label);
  return standing.filter(({ label }) => labels.includes(label));
}

interface Merging {
  readonly sides: readonly Side[];
  /**
   * The merged order of all positions that any side gives to any element of the list. Each move creates a new position,
   * so a moved element can appear several times. A position is named by its `Place.label`: the element's ID and the
   * writes that put it there.
   */
  readonly order: readonly string[];
  readonly since: Marks;
}

/**
 * Builds the merged order of a list. `elements` has, for each element, the positions that it may take. If an element
 * has several different ones, the order is in conflict, and the result has one order for each side that supplies such a
 * position. Each of these orders uses that side's own position for an element, or the newest position if that side
 * supplies none.
 */
function resultsOf(elements: readonly (readonly Place[])[], { sides, order, since }: Merging): Side[] {
  const disputes = new Set(elements.filter((places) => places.some(({ label }) => label !== places[0]?.label)));
  const holders = new Set([...disputes].flat().map(({ side }) => side));
  const resultOf = (holder: Side, isDisputed: boolean): Side => {
    const chosen = new Map(
      elements.map((places) => {
        const { label, id } = places.find(({ side }) => side === holder) ?? (places.at(-1) as Place);
        const moves = places.flatMap((place) => (place.label === label && place.move) || []);
        const runs = moves.length === 0 ? [] : [joinedMove(moves)];
        const isOpen = isDisputed && disputes.has(places);
        return [label, { id, runs: isOpen ? runs.map((run) => ({ ...run, disputed: run.born })) : runs }];
      }),
    );
    const items = order.flatMap((label) => chosen.get(label) ?? []);
    const ids = items.map(({ id }) => id);
    const runs = items.flatMap((item) => item.runs);
    const at = new Cursor(
      ids,
      leafOf({ ...holder.at.entry, provenance: movesFrom(since, runs) }),
      holder.at.above,
      true,
    );
    return { ...holder, at, group: sides.filter((side) => side === holder || !holders.has(side)) };
  };
  const results = sides.filter((side) => holders.has(side)).map((holder) => resultOf(holder, true));
  const isConflict = results.some(({ at }) => !sameJson(at.value, results[0]?.at.value));
  return isConflict ? results : [resultOf([...holders][0] ?? (sides[0] as Side), false)];
}
