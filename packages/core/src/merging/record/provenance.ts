/**
 * Gives the elements of a list without ids, and the lines of a text, identities: the write that inserted each, and its place among
 * the items of that write (decision 62). It keeps no values, and nothing of removed items, so it does not grow with history.
 */
import { NO_MARKS, sameMarks, type Marks } from "./marks.js";

export interface Origin {
  /** The write that inserted it. None for an item of the first value. */
  readonly born: Marks;
  readonly index: number;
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
  /** They end with one item more than the value has. It stands for the end, so its index is the length of the first value. */
  readonly runs: readonly Run[];
}

export function originOf(born: Marks, index: number): Origin {
  return { born, index, changed: NO_MARKS, gap: NO_MARKS, disputed: NO_MARKS };
}

export function runsOf(items: readonly Origin[]): Run[] {
  const runs: (Origin & { count: number })[] = [];
  for (const { born, index, changed, gap, disputed } of items) {
    const last = runs.at(-1);
    const continues =
      last !== undefined &&
      last.index + last.count === index &&
      sameMarks(last.born, born) &&
      sameMarks(last.changed, changed) &&
      sameMarks(last.gap, gap) &&
      sameMarks(last.disputed, disputed);
    if (continues) last.count++;
    else runs.push({ born, index, changed, gap, disputed, count: 1 });
  }
  return runs;
}

export function itemCount({ runs }: Provenance): number {
  return runs.reduce((sum, { count }) => sum + count, 0);
}

/** For copies, whose events have other names. */
export function withMarks(provenance: Provenance, change: (marks: Marks) => Marks): Provenance {
  const runs = provenance.runs.map(({ born, changed, gap, disputed, index, count }) => ({
    born: change(born),
    index,
    changed: change(changed),
    gap: change(gap),
    disputed: change(disputed),
    count,
  }));
  return { ...provenance, since: change(provenance.since), lineEnds: change(provenance.lineEnds), runs };
}
