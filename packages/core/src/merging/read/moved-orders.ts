/**
 * Merges the order of a list with ids by the recorded moves of its elements (I1470, decision 100). Each move gives its
 * element a new place. The places of all versions are put into one order, like the items of a list without ids, and each
 * element takes the last of its places.
 *
 *     Ada      c' a  b     d  e
 *     Bob            b  c  d  e  a'
 *     places   c' a  b  c  d  e  a'
 *     result   c     b     d  e  a
 *
 * If two writers have moved one element to different places, there is one result for each, and both have all other moves.
 */
import { formatDot } from "../../versions/actor.js";
import { Cursor } from "../record/cursor.js";
import { coversAll, NO_MARKS, unionOf, type Marks } from "../record/marks.js";
import type { Provenance, Run } from "../record/provenance.js";
import { leafOf } from "../record/record.js";
import { joinedMove, movesAt, movesFrom, nameOfId } from "../sequences/moved-ids.js";
import { joinedOrder } from "../sequences/order.js";
import { canonicalJson, sameJson, type Json } from "../values/json.js";
import { withoutSuperseded } from "./judging.js";
import { isCarrier, isReadAs05, type MergePath, type Side } from "./merge-path.js";

/** Where one side has an element. */
interface Place {
  readonly side: Side;
  readonly id: Json;
  /** The id as canonical JSON. */
  readonly key: string;
  readonly move: Run | undefined;
  /** The writes that have put the element here, by moving or adding it. */
  readonly marks: Marks;
  /** Whether the side is a carried candidate, and its rivals have the element elsewhere. */
  readonly isCarried: boolean;
  /** Equal for the sides that have this element in the same place, and for no other place. */
  label: string;
  /** Whether another side has seen this place, and has moved the element on. */
  isLeft: boolean;
}

/**
 * One side with the merged order and its moves, or else one for each candidate of a conflict. Undefined if there are no
 * concurrent moves, or if a side may have moves that its record does not name. `element`: the sides of the element with this key.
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
  if (!records.some(hasNews) || !isKnown(since) || isReadAs05(path)) return undefined;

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

  // New places at one position are ordered by the last changes of their lists, as in a list without ids.
  const stamps = new Map(path.way?.parent.sides.map(({ version, at }) => [version, at.stamp]));
  const stampOf = ([first]: readonly Place[]): number => (first && stamps.get(first.side.version)) ?? 0;
  const oldestFirst = lists.toSorted((a, b) => stampOf(a) - stampOf(b));
  const order = joinedOrder(oldestFirst.map((list) => list.map(({ label }) => label)));
  const present = [...elements.values()].filter(({ states }) =>
    withoutSuperseded(states).some(({ at }) => at.value !== undefined),
  );
  return resultsOf(
    present.map(({ places }) => contendersAmong(places)),
    { sides, order, since },
  );
}

/** `element`: the side at the element itself. */
function placeOf(side: Side, id: Json, key: string, move: Run | undefined, element: Side): Place {
  const entry = element.at.node?.entry;
  const marks = unionOf([move?.born ?? NO_MARKS, entry?.earlier[0]?.kept.kind === "absent" ? entry.marks : NO_MARKS]);
  const isCarried = move !== undefined && move.disputed.length > 0 && isCarrier(side);
  return { side, id, key, move, marks, isCarried, label: key, isLeft: false };
}

function hasSeen({ side }: Place, marks: Marks): boolean {
  return coversAll(side.version.clock, marks);
}

/** Labels the places of one element, and finds those that it has left. A move that all sides have seen makes no difference. */
function compare(places: readonly Place[]): void {
  for (const place of places) {
    if (places.some((other) => other.isCarried || !hasSeen(other, place.marks)))
      place.label += ` ${place.marks.map(formatDot).join()}`;
  }
  // A carried candidate has seen the places of its rivals, without having chosen between them.
  const replaces = (later: Place, place: Place): boolean =>
    later.label !== place.label &&
    hasSeen(later, place.marks) &&
    (!hasSeen(place, later.marks) || (place.isCarried && !later.isCarried));
  const left = places.filter((place) => places.some((later) => replaces(later, place)));
  if (left.length < places.length) for (const place of left) place.isLeft = true;
}

/** Two moves of an element lead to one place if it follows the same element in both lists, among those that they share. */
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

/** The places that an element may take, the newest move last. A mere exchange with a neighbour gives way to any other move. */
function contendersAmong(places: readonly Place[]): Place[] {
  const standing = places.filter(({ isLeft }) => !isLeft).sort((a, b) => a.side.at.stamp - b.side.at.stamp);
  const isCertain = ({ label, move, isCarried }: Place): boolean =>
    standing.some((other) => other.label !== label && (isCarried || !hasSeen(other, move?.changed ?? NO_MARKS)));
  const labels = standing.filter(isCertain).map(({ label }) => label);
  // An element that several writers have added, or exchanged with a neighbour, stays where the oldest version has it.
  if (labels.length === 0) labels.push((places.find(({ isLeft }) => !isLeft) as Place).label);
  return standing.filter(({ label }) => labels.includes(label));
}

interface Merging {
  readonly sides: readonly Side[];
  /** The labels of all places. */
  readonly order: readonly string[];
  readonly since: Marks;
}

/** `elements`: the contenders of each. In a dispute in which a side takes no part, its result has the newest move. */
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
