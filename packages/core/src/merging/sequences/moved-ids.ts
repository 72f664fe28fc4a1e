/**
 * Records which write has last moved each element of a list with ids (decision 100). The entry of the list's order keeps
 * that as a provenance with one run for each moved element. The runs name their elements, so insertions and removals
 * need not touch them.
 *
 *     write 1   a b c d
 *     write 2   c a b d   c: moved by write 2
 *     write 3   c b d a   c: moved by write 2   a: moved by write 3
 *
 * The fields have these meanings here:
 * - `since` covers all moves that have no run, such as those that an earlier release has recorded.
 * - `name` is a hash of the element's token, and `born` is its last move.
 * - `changed` is the last move that was certainly of this element. See {@link isExchange}.
 * - `disputed` is set in the candidates of a conflict, for the elements that they have in different places.
 */
import { birthOf, derivedSince } from "../record/births.js";
import { carriedBy } from "../record/carried.js";
import type { Cursor } from "../record/cursor.js";
import { NO_MARKS, OWN, sameMarks, unionOf, type Marks } from "../record/marks.js";
import { hashOf, originOf, type Provenance, type Run } from "../record/provenance.js";
import type { Trail } from "../record/trail.js";
import { canonicalJson, type Json } from "../values/json.js";
import { isExchange, matched } from "./matching.js";

export function movesFrom(since: Marks, runs: readonly Run[]): Provenance {
  return { revision: 1, since, isExact: false, lineEnds: NO_MARKS, reordered: NO_MARKS, gone: [], runs };
}

/**
 * Which write last moved each element of a list with ids, according to one version's record. `order` is the cursor at
 * the entry for the list's order.
 */
export function movesAt(order: Cursor): Provenance {
  const { node, entry, marks } = order;
  const stored = node?.entry?.provenance;
  // If this order is a carried conflicting value and names no disputed element, the conflict is about moves that were
  // not recorded one by one. The stored moves are then incomplete, and are ignored.
  if (stored !== undefined && (carriedBy(entry) === undefined || hasDisputedMove(stored))) return stored;
  const birth = node === undefined ? birthOf(entry) : undefined;
  // The write that has created a list has moved nothing in it.
  const isUnmoved = birth !== undefined && sameMarks(birth, marks);
  return movesFrom(isUnmoved ? (derivedSince(entry) ?? NO_MARKS) : marks, []);
}

export function hasDisputedMove(moves: Provenance | undefined): moves is Provenance {
  return moves?.runs.some(({ disputed }) => disputed.length > 0) === true;
}

/**
 * The 32-bit hash by which the recorded moves of a list name the element with this id. `order` is the path of the
 * list's order. The hash is never 0, because `withName` would take that for a missing name and replace it.
 */
export function nameOfId(order: Trail, id: Json): number {
  return hashOf(order.below({ id }).token) || 1;
}

/**
 * Updates the recorded moves (`old`) of a list with ids, for a write that changes the order of the ids from `before` to
 * `after`. The moved elements are found with the same diff as in a list without ids.
 */
export function movesAfter(order: Trail, old: Provenance, before: readonly Json[], after: readonly Json[]): Provenance {
  const keys = before.map(canonicalJson);
  const nextKeys = after.map(canonicalJson);
  const places = new Map(keys.map((key, at) => [key, at]));
  const staying = matched(keys, nextKeys);
  const earlier = new Map(old.runs.map((run) => [run.name, run]));
  const runs = after.flatMap((id, at): Run | never[] => {
    const name = nameOfId(order, id);
    const place = places.get(nextKeys[at] as string);
    const last = earlier.get(name);
    if (place === undefined || staying[at] === place) return last ?? [];
    const changed = isExchange(staying, at, place) ? (last?.changed ?? NO_MARKS) : OWN;
    return { ...originOf(OWN, 0), name, changed, count: 1 };
  });
  return movesFrom(old.since, runs);
}

/**
 * The recorded moves after this write has resolved a conflict about a list's order. The resolution counts as a new move
 * of each disputed element, so two different concurrent resolutions are a conflict again.
 */
export function withDisputesSettled({ since, runs }: Provenance): Provenance {
  const settled = (run: Run): Run => ({ ...run, born: OWN, changed: OWN, disputed: NO_MARKS });
  return movesFrom(
    since,
    runs.map((run) => (run.disputed.length > 0 ? settled(run) : run)),
  );
}

/** Combines the records of several moves of one element, which have all led to the same position, into one. */
export function joinedMove(runs: readonly Run[]): Run {
  const born = unionOf(runs.map((run) => run.born));
  const changed = unionOf(runs.map((run) => run.changed));
  return { ...(runs[0] as Run), born, changed, disputed: NO_MARKS };
}

/**
 * Merges the recorded moves of versions that have a list in the same order. Undefined if no version has recorded a
 * move.
 */
export function movesOfEqual(orders: readonly Cursor[]): Provenance | undefined {
  const all = orders.map(movesAt);
  const byName = new Map<number, Run[]>();
  for (const run of all.flatMap(({ runs }) => runs)) byName.set(run.name, [...(byName.get(run.name) ?? []), run]);
  if (byName.size === 0) return undefined;
  return movesFrom(unionOf(all.map(({ since }) => since)), [...byName.values()].map(joinedMove));
}
