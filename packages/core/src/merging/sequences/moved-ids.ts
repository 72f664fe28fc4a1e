/**
 * Records which write has last moved each element of a list with ids, so that concurrent moves of different elements
 * merge (decision 100).
 *
 * ```
 * write 1   a b c d
 * write 2   c a b d   c: moved by write 2
 * write 3   c b d a   c: moved by write 2   a: moved by write 3
 * ```
 *
 * The change record has an entry for the order of such a list, and the moves are stored there. They reuse the type
 * `Provenance`, in which a `Run` normally describes consecutive items that one write has inserted. Here each run
 * describes one moved element. It names the element by id, so insertions and removals need not touch it.
 *
 * Some writes have reordered the list without recording which elements they moved, such as those of an earlier release.
 * `Provenance.since` is an upper bound of those writes. The fields of a run have these meanings:
 * - `name` is a hash of the element's id.
 * - `born` is the last write that moved the element, according to a diff of the ids before and after that write.
 * - `changed` is the last write that certainly moved it. This leaves out swaps of two neighbors: from `a b` to `b a`,
 *   the writer may have moved either element, so the diff only guesses (see {@link isExchange}).
 * - `disputed` is set if the order is in conflict, for the elements that the conflicting orders have in different
 *   places.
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
 * Which write last moved each element of a list with ids, according to one version's change record. `order` points to
 * that record's entry for the order of the list.
 */
export function movesAt(order: Cursor): Provenance {
  const { node, entry, marks } = order;
  const stored = node?.entry?.provenance;
  // `stored` is what the change record says about which write last moved each element. Use it, unless it is evidently
  // incomplete. That is so if the list's order is in conflict (`carriedBy`), but `stored` marks no element as disputed.
  // The conflict must then come from moves that `stored` does not list.
  if (stored !== undefined && (carriedBy(entry) === undefined || hasDisputedMove(stored))) return stored;
  const birth = node === undefined ? birthOf(entry) : undefined;
  // The change record does not say which elements were moved, so return only an upper bound of the writes that may have
  // moved any. If no write has changed the order of the elements since the write that created the list (`birth`), none
  // has been moved. Otherwise the bound is `marks`, the last writes that may have changed that order.
  const isUnmoved = birth !== undefined && sameMarks(birth, marks);
  return movesFrom(isUnmoved ? (derivedSince(entry) ?? NO_MARKS) : marks, []);
}

export function hasDisputedMove(moves: Provenance | undefined): moves is Provenance {
  return moves?.runs.some(({ disputed }) => disputed.length > 0) === true;
}

/**
 * The change record lists the moves in a list with ids by a 32-bit hash of each moved element's id, which this
 * computes. `order` is the path of the list's order. The hash goes into the field `Run.name`, where 0 means "not set"
 * and would be overwritten by `withName`, so it is never 0.
 */
export function nameOfId(order: Trail, id: Json): number {
  return hashOf(order.below({ id }).token) || 1;
}

/**
 * For a write that changes a list's order, given as its elements' ids `before` and `after`: updates `old`, which says
 * which write last moved each element. A diff of the two lists of ids shows which elements this write has moved.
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
 * For a write that resolves a conflict about the order of a list: updates which write last moved each element. Each
 * element whose position was in conflict counts as moved by the resolving write. If two people concurrently choose
 * different orders, a merge then sees two concurrent moves of one element to different positions, and reports a
 * conflict again.
 */
export function withDisputesSettled({ since, runs }: Provenance): Provenance {
  const settled = (run: Run): Run => ({ ...run, born: OWN, changed: OWN, disputed: NO_MARKS });
  return movesFrom(
    since,
    runs.map((run) => (run.disputed.length > 0 ? settled(run) : run)),
  );
}

/**
 * Several versions have each moved one list element to the same position. This combines what their change records say
 * about those moves (`runs`) into one move, which names all their writes.
 */
export function joinedMove(runs: readonly Run[]): Run {
  const born = unionOf(runs.map((run) => run.born));
  const changed = unionOf(runs.map((run) => run.changed));
  return { ...(runs[0] as Run), born, changed, disputed: NO_MARKS };
}

/**
 * For a list with ids that has the same order in all versions: merges what their change records say about which write
 * last moved each element. `orders` points to the entry for the list's order in each record. Undefined if no version
 * has recorded a move.
 */
export function movesOfEqual(orders: readonly Cursor[]): Provenance | undefined {
  const all = orders.map(movesAt);
  const byName = new Map<number, Run[]>();
  for (const run of all.flatMap(({ runs }) => runs)) byName.set(run.name, [...(byName.get(run.name) ?? []), run]);
  if (byName.size === 0) return undefined;
  return movesFrom(unionOf(all.map(({ since }) => since)), [...byName.values()].map(joinedMove));
}
