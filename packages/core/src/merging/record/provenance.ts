/**
 * Gives the elements of a list without ids, and the lines of a text, identities: the write that inserted each, and its place among
 * the items of that write (decision 62). It keeps no values, and only the names of the last removed items, so it does not grow with history.
 *
 *     the first value   ["a", "b"]         a: index 0      b: index 1
 *     write 7           ["a", "B", "c"]    a: index 0      B: index 1, changed 7      c: born 7, index 0
 */
import { u32At } from "../../base/bytes.js";
import { formatDot } from "../../versions/actor.js";
import { checksumOf } from "./checksum.js";
import { NO_MARKS, OWN, sameMarks, unionOf, type Marks } from "./marks.js";

/**
 * The identity and the last changes of one item: an element of a list, or a line of a text.
 *
 * Invariant: no two items of a sequence have the same `born` and `index`, and neither changes while the item stays in
 * its place. invariants.ts asserts the invariants that are marked "asserted".
 */
export interface Origin {
  /**
   * The write that put it into this place, by inserting or moving it.
   *
   * Invariant: it is empty for an item of the first value. Like all marks of an item, it is sorted by actor (asserted).
   */
  readonly born: Marks;
  /**
   * Its number among the items that `born` has placed, or among those of the first value. That of a moved element
   * includes its {@link weightOf weight}.
   *
   * Invariant: it is not negative (asserted), and insertions and removals around the item do not change it.
   */
  readonly index: number;
  /**
   * Added to the index, it gives the item's {@link tagOf tag}. If it is 0, a hash of `born` is used instead.
   *
   * Invariant: all attempts of one write give their items the same names, and a move keeps the tag.
   */
  readonly name: number;
  /**
   * The write that inserted the element, if that is not `born`.
   *
   * Invariant: it is set only if the element is older than its place, because it was moved or had an id before.
   */
  readonly firstBorn: Marks | undefined;
  /** The last write that replaced its content, or none. Invariant: a move does not change it. */
  readonly changed: Marks;
  /**
   * The last write that removed lines just before this item, or resolved a conflict there. Removed lines leave no items
   * behind, so this is their only trace. Invariant: a move clears it, because it belongs to the place.
   */
  readonly gap: Marks;
  /**
   * For an item of a carried candidate that is in conflict: the writes that have set it. Otherwise it is empty.
   *
   * Invariant: a write that stores such an item names itself in `changed`, as the write that carries it.
   */
  readonly disputed: Marks;
}

/** Consecutive items that differ only in their index, which rises by one from each to the next. */
export interface Run extends Origin {
  /** Invariant: at least 1 (asserted). */
  readonly count: number;
}

export interface Provenance {
  /** 2 if release 0.5 or a later one has written it. Only that has `firstBorn` and `reordered`. Siblings of revision 1 merge as they always did. */
  readonly revision: 1 | 2;
  /** The writes that have set the first value, or an upper bound of them unless `isExact`. */
  readonly since: Marks;
  readonly isExact: boolean;
  /** The last write that changed a text between LF and CRLF. */
  readonly lineEnds: Marks;
  /** The last writes that have reordered the elements of the first value, while these had ids. */
  readonly reordered: Marks;
  /**
   * The {@link tagOf tags} of the items that were removed last, the newest last. Invariant: at most {@link GONE_MAX}
   * (asserted).
   */
  readonly gone: readonly number[];
  /**
   * Invariant: they have one item more than the value. The last item marks the end of the sequence, and its index is
   * the length of the first value.
   */
  readonly runs: readonly Run[];
}

export function originOf(born: Marks, index: number): Origin {
  return { born, index, name: 0, firstBorn: undefined, changed: NO_MARKS, gap: NO_MARKS, disputed: NO_MARKS };
}

/**
 * Enough for a cart or a note during a network partition. If a version removes more items, it forgets the oldest, and
 * such an item can come back if its insertion was retried elsewhere.
 */
export const GONE_MAX = 32;

/** No write places this many items, so the index of a moved element has room for its {@link weightOf weight} above that. */
const WEIGHT_UNIT = 2 ** 24;
const WEIGHT_MAX = 2 ** 20;

/** How much an element was moved: 1 for each exchange with a neighbour, and 2 for each other move (I1471). */
export function weightOf({ index }: Origin): number {
  return Math.floor(index / WEIGHT_UNIT);
}

export function withWeight(index: number, weight: number): number {
  return index + Math.min(weight, WEIGHT_MAX) * WEIGHT_UNIT;
}

/** An item keeps its tag when it is moved. The items that two attempts of one write have inserted under different dots share one. */
export function tagOf(item: Origin): number {
  return (nameOf(item) + item.index) >>> 0;
}

function nameOf({ name, born }: Origin): number {
  return name || hashOf(born.map(formatDot).join());
}

export function hashOf(text: string): number {
  const bytes = new Uint8Array(Uint16Array.from({ length: text.length }, (_, at) => text.charCodeAt(at)).buffer);
  return checksumOf(bytes, bytes.length, 0);
}

/** Names the items that the write which is being recorded has inserted. `receipt`: as in `RecordOptions`. */
export function withName(provenance: Provenance | undefined, receipt: Uint8Array | undefined): Provenance | undefined {
  if (provenance === undefined || receipt === undefined) return provenance;
  const name = u32At(receipt, 0);
  const isInserted = ({ born, name: own, disputed }: Run): boolean =>
    born === OWN && own === 0 && disputed.length === 0;
  return { ...provenance, runs: provenance.runs.map((run) => (isInserted(run) ? { ...run, name } : run)) };
}

/** Joins items, or shorter runs. */
export function runsOf(items: readonly (Origin & Partial<Run>)[]): Run[] {
  const runs: (Origin & { count: number })[] = [];
  for (const { born, index, name, firstBorn, changed, gap, disputed, count = 1 } of items) {
    const last = runs.at(-1);
    const continues =
      last !== undefined &&
      last.index + last.count === index &&
      last.name === name &&
      sameMarks(last.born, born) &&
      (last.firstBorn && firstBorn ? sameMarks(last.firstBorn, firstBorn) : last.firstBorn === firstBorn) &&
      sameMarks(last.changed, changed) &&
      sameMarks(last.gap, gap) &&
      sameMarks(last.disputed, disputed);
    if (continues) last.count += count;
    else runs.push({ born, index, name, firstBorn, changed, gap, disputed, count });
  }
  return runs;
}

export function itemCount({ runs }: Provenance): number {
  return runs.reduce((sum, { count }) => sum + count, 0);
}

/** For copies, whose dots are renamed (copies/renaming.ts). The items keep their tags. */
export function withMarks(provenance: Provenance, change: (marks: Marks) => Marks): Provenance {
  const runs = provenance.runs.map((run) => ({
    ...run,
    born: change(run.born),
    name: provenance.revision === 2 && run.born.length > 0 ? nameOf(run) : run.name,
    firstBorn: run.firstBorn && change(run.firstBorn),
    changed: change(run.changed),
    gap: change(run.gap),
    disputed: change(run.disputed),
  }));
  const { since, lineEnds, reordered } = provenance;
  return { ...provenance, since: change(since), lineEnds: change(lineEnds), reordered: change(reordered), runs };
}

/**
 * The provenance as release 0.4 reads it, which sees a move as a removal and an insertion. That release considers an
 * item removed by any version that lacks it and has seen `changed`, so `changed` must not be older than the item's
 * place.
 */
export function asRevision1(provenance: Provenance): Provenance {
  const runs = provenance.runs.map((run) => {
    if (run.firstBorn === undefined) return run;
    return {
      ...run,
      firstBorn: undefined,
      changed: run.changed.length > 0 ? unionOf([run.changed, run.born]) : NO_MARKS,
    };
  });
  return { ...provenance, revision: 1, reordered: NO_MARKS, runs };
}
