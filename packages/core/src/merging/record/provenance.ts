/**
 * Gives the elements of a list without ids, and the lines of a text, identities: the write that inserted each, and its place among
 * the items of that write (decision 62). It keeps no values, and only the names of the last removed items, so it does not grow with history.
 */
import { u32At } from "../../base/bytes.js";
import { NO_MARKS, OWN, sameMarks, type Marks } from "./marks.js";

export interface Origin {
  /** The write that inserted it. None for an item of the first value. */
  readonly born: Marks;
  readonly index: number;
  /** The same for all attempts of that write; 0 if it has none. */
  readonly name: number;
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
  /** The writes that have set the first value, or an upper bound of them unless `isExact`. */
  readonly since: Marks;
  readonly isExact: boolean;
  /** The last write that changed a text between LF and CRLF. */
  readonly lineEnds: Marks;
  /** The {@link tagOf tags} of the items that were removed last, the newest last. */
  readonly gone: readonly number[];
  /** They end with one item more than the value has. It stands for the end, so its index is the length of the first value. */
  readonly runs: readonly Run[];
}

export function originOf(born: Marks, index: number): Origin {
  return { born, index, name: 0, changed: NO_MARKS, gap: NO_MARKS, disputed: NO_MARKS };
}

/** Enough for a cart or a note during a split. A side that removes more forgets, and the item of a second attempt can then return. */
export const GONE_MAX = 32;

/** Equal for the items that two attempts of one write have inserted under different dots; 0 if that cannot be told. */
export function tagOf({ name, index }: Origin): number {
  return name === 0 ? 0 : (name + index) >>> 0;
}

/** Names the items that the write which is being recorded has inserted. `receipt`: as in `RecordOptions`. */
export function withName(provenance: Provenance | undefined, receipt: Uint8Array | undefined): Provenance | undefined {
  if (provenance === undefined || receipt === undefined) return provenance;
  const name = u32At(receipt, 0);
  const runs = provenance.runs.map((run) => (run.born === OWN && run.disputed.length === 0 ? { ...run, name } : run));
  return { ...provenance, runs };
}

export function runsOf(items: readonly Origin[]): Run[] {
  const runs: (Origin & { count: number })[] = [];
  for (const { born, index, name, changed, gap, disputed } of items) {
    const last = runs.at(-1);
    const continues =
      last !== undefined &&
      last.index + last.count === index &&
      last.name === name &&
      sameMarks(last.born, born) &&
      sameMarks(last.changed, changed) &&
      sameMarks(last.gap, gap) &&
      sameMarks(last.disputed, disputed);
    if (continues) last.count++;
    else runs.push({ born, index, name, changed, gap, disputed, count: 1 });
  }
  return runs;
}

export function itemCount({ runs }: Provenance): number {
  return runs.reduce((sum, { count }) => sum + count, 0);
}

/** For copies, whose events have other names. */
export function withMarks(provenance: Provenance, change: (marks: Marks) => Marks): Provenance {
  const runs = provenance.runs.map(({ born, changed, gap, disputed, index, name, count }) => ({
    born: change(born),
    index,
    name,
    changed: change(changed),
    gap: change(gap),
    disputed: change(disputed),
    count,
  }));
  return { ...provenance, since: change(provenance.since), lineEnds: change(provenance.lineEnds), runs };
}
