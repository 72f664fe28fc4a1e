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

/** Invariant: no two items of a sequence have the same `born` and `index`, and neither changes while the item stays in its place. */
export interface Origin {
  /** The write that put it into this place, by inserting or moving it. None for an item of the first value. */
  readonly born: Marks;
  readonly index: number;
  /** With the index, it makes the item's {@link tagOf tag}. The same for all attempts of the write that inserted it; 0 if that has none. */
  readonly name: number;
  /** Only if the element is older than its place, because it was moved or had an id before: the write that inserted it. */
  readonly firstBorn: Marks | undefined;
  /** The last write that replaced it, if any did. */
  readonly changed: Marks;
  /** The last write that removed lines just before it, or decided about them. */
  readonly gap: Marks;
  /** Only for a disputed item of a carried candidate: the writes that have set it. `changed` is then the write that carries it. */
  readonly disputed: Marks;
}

/** Items that differ only in their rising index. */
export interface Run extends Origin {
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
  /** The {@link tagOf tags} of the items that were removed last, the newest last. */
  readonly gone: readonly number[];
  /** They end with one item more than the value has. It stands for the end, so its index is the length of the first value. */
  readonly runs: readonly Run[];
}

export function originOf(born: Marks, index: number): Origin {
  return { born, index, name: 0, firstBorn: undefined, changed: NO_MARKS, gap: NO_MARKS, disputed: NO_MARKS };
}

/** Enough for a cart or a note during a split. A side that removes more forgets, and the item of a second attempt can then return. */
export const GONE_MAX = 32;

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

export function runsOf(items: readonly Origin[]): Run[] {
  const runs: (Origin & { count: number })[] = [];
  for (const { born, index, name, firstBorn, changed, gap, disputed } of items) {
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
    if (continues) last.count++;
    else runs.push({ born, index, name, firstBorn, changed, gap, disputed, count: 1 });
  }
  return runs;
}

export function itemCount({ runs }: Provenance): number {
  return runs.reduce((sum, { count }) => sum + count, 0);
}

/** For copies, whose events have other names. The items keep their tags. */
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
 * What release 0.4 reads. To that, a move is a removal and an insertion. It takes an item for removed by each version that lacks
 * it and has seen `changed`, so `changed` must not be older than the item's place.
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
