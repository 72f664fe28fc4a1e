/**
 * Provenance gives an identity to each element of a list without ids, and to each line of a text, so that concurrent
 * edits can be merged item by item (decision 62). An item's identity is the write that inserted it, plus its number
 * among the items of that write. The items of the *first value*, with which the tracking began, have only a number.
 *
 * A provenance stores no contents, and remembers only the last few removed items, so it does not grow with the number
 * of writes.
 *
 *     the first value   ["a", "b"]         a: index 0      b: index 1
 *     write 7           ["a", "B", "c"]    a: index 0      B: index 1, changed 7      c: born 7, index 0
 */
import { u32At } from "../../base/bytes.js";
import { formatDot } from "../../versions/actor.js";
import type { RecordOptions } from "../types.js";
import { checksumOf } from "./checksum.js";
import { NO_MARKS, OWN, sameMarks, unionOf, type Marks } from "./marks.js";

/**
 * The identity and the last changes of one item: an element of a list, or a line of a text. The identity consists of
 * the write that put the item at its position (`born`), and the item's number within that write (`index`).
 *
 * Invariant: no two items of a sequence have the same identity, and it does not change while the item stays in its
 * place. Some fields below have further invariants, of which invariants.ts checks those that say "asserted".
 */
export interface Origin {
  /**
   * The write that put the item at its present position, by inserting or moving it.
   *
   * Invariant: it is empty for an item that was already there when the tracking of identities began. Like all marks of
   * an item, it is sorted by actor (asserted).
   */
  readonly born: Marks;
  /**
   * The item's number among the items that one write has inserted or moved. The field `born` names that write.
   *
   * A list or a text may already have items when its change record first gets a provenance for it. No write is known
   * for those items, so `born` is an empty list, and this is the item's index at that time.
   *
   * For a moved element, the high bits also hold its {@link weightOf weight}, which decides between concurrent moves.
   *
   * Invariant: it is not negative (asserted), and insertions and removals around the item do not change it.
   */
  readonly index: number;
  /**
   * The number from which the item's {@link tagOf tag} is computed: the tag is `name` plus `index`, the item's number
   * within its write. By the tag, a merge recognizes the item after a move, or when a retry has inserted it a second
   * time.
   *
   * `name` is normally taken from the idempotency key of the write that inserted the item. If it is 0, a hash of that
   * write's dot (`born`) is used instead.
   *
   * Invariant: all attempts of one write give their items the same `name`. A move gives the item a new `index`, and
   * changes `name` by the opposite amount, so that the tag stays the same.
   */
  readonly name: number;
  /**
   * The write that first inserted the list element, if that differs from `born`, the write that gave it its present
   * position.
   *
   * Invariant: it is set in only two cases. Either the element has been moved since its insertion, or it was inserted
   * while the list was still merged by unique ids, and so had no provenance.
   */
  readonly firstBorn: Marks | undefined;
  /**
   * The last write that replaced the item's content. Empty if none has. Invariant: moving the item does not change
   * this.
   */
  readonly changed: Marks;
  /**
   * The last write that removed lines just before this item, or resolved a conflict there. Removed lines leave no items
   * behind, so this is their only trace. Invariant: moving the item clears this field, because it describes the
   * position and not the item.
   */
  readonly gap: Marks;
  /**
   * Set if the item is in conflict, and a later write has stored it again to keep the conflict open. It names the
   * writes that originally set the item. Otherwise it is empty.
   *
   * Invariant: the write that stores such an item again puts its own dot into `changed`.
   */
  readonly disputed: Marks;
  /**
   * How the item came to its place (notes.ts): `PLACED` if a writer has added it, or has moved it within the list. A
   * higher number identifies an element that has arrived from another list. It is 0 if the item came with an assignment
   * of the list, is a line of a text, or was written by a release before 0.7.
   */
  readonly source: number;
  /**
   * The name (notes.ts) of the write in `changed`, if that has computed the element from its old content, or has inserted
   * it while the list had unique ids. Else 0.
   */
  readonly computedBy: number;
}

/** Consecutive items that differ only in their index, which rises by one from each to the next. */
export interface Run extends Origin {
  /** The number of items in the run. Invariant: it is at least 1 (asserted). */
  readonly count: number;
}

/** The identities of all items of a list without ids, or of a text. */
export interface Provenance {
  /**
   * The version of the provenance's format: 2 if release 0.5 or a later one has written it. Only revision 2 recognizes
   * an element that was moved, by the fields `firstBorn` and `reordered`. If all siblings have revision 1, their lists
   * and texts are merged as release 0.4 merged them.
   */
  readonly revision: 1 | 2;
  /**
   * A list or a text may already have items when a write first starts to track them in a provenance. This names the
   * writes that had set that starting value. Its items have no known inserting write, and are identified only by their
   * index in it. Unless `isExact` is set, these dots are only an upper bound of those writes.
   */
  readonly since: Marks;
  /**
   * Whether the writes in `since` are known to have set the value with which the tracking of items began. If not, they
   * are only an upper bound.
   */
  readonly isExact: boolean;
  /** For a text: the last write that changed its line endings from LF to CRLF, or back. */
  readonly lineEnds: Marks;
  /**
   * A list is merged by its elements' ids while those are unique, and gets a provenance only when they no longer are.
   * For such a list, this has the last writes that reordered it before then.
   */
  readonly reordered: Marks;
  /**
   * The {@link tagOf tags} (IDs) of the most recently removed items, the newest last. They keep a retried insertion
   * from bringing such an item back. Invariant: there are at most {@link GONE_MAX} (asserted).
   */
  readonly gone: readonly number[];
  /**
   * The identities of all items in their order, run-length encoded.
   *
   * Invariant: there is one item more than the value has. That last item stands for the end of the sequence. Its index
   * is the length of the value with which the tracking began.
   */
  readonly runs: readonly Run[];
}

export function originOf(born: Marks, index: number): Origin {
  return {
    born,
    index,
    name: 0,
    firstBorn: undefined,
    changed: NO_MARKS,
    gap: NO_MARKS,
    disputed: NO_MARKS,
    source: 0,
    computedBy: 0,
  };
}

/**
 * How many removed items a list or a text remembers. That is enough for a cart or a note during a network partition. If
 * a version removes more, it forgets the oldest, and such an item can come back if its insertion was retried through
 * another node.
 */
export const GONE_MAX = 32;

/**
 * The field `Origin.index` of a list element packs two numbers, as `weight * WEIGHT_UNIT + number`. The number counts
 * the items that one write has inserted or moved, from 0. No write has this many items, so the two can be separated
 * again.
 *
 * The {@link weightOf weight} says how much the element has been moved: 1 for each swap with a neighbor, and 2 for each
 * other move. Of two concurrent moves of one element, the one with the higher weight wins.
 */
const WEIGHT_UNIT = 2 ** 24;
const WEIGHT_MAX = 2 ** 20;

/**
 * How much an element has been moved: 1 for each swap with a neighbor, and 2 for each other move. If two writers move
 * the same element concurrently, the position with the higher weight wins (I1471).
 */
export function weightOf({ index }: Origin): number {
  return Math.floor(index / WEIGHT_UNIT);
}

export function withWeight(index: number, weight: number): number {
  return index + Math.min(weight, WEIGHT_MAX) * WEIGHT_UNIT;
}

/**
 * An item's tag: a 32-bit ID that stays the same when the item is moved. Its identity does not, because that names the
 * write that put it at its present position. If a retried write has inserted the same item twice, under different dots,
 * both have the same tag.
 */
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

/**
 * Sets the `name` of each item that the write being recorded has inserted, so that a merge can recognize the same
 * insertion from another attempt. The name is taken from an ID that all attempts of the write share.
 */
export function withName(
  provenance: Provenance | undefined,
  { receipt, writeId = receipt }: Pick<RecordOptions, "receipt" | "writeId">,
): Provenance | undefined {
  if (provenance === undefined || writeId === undefined) return provenance;
  const name = u32At(writeId, 0);
  const isInserted = ({ born, name: own, disputed }: Run): boolean =>
    born === OWN && own === 0 && disputed.length === 0;
  return { ...provenance, runs: provenance.runs.map((run) => (isInserted(run) ? { ...run, name } : run)) };
}

/**
 * Run-length encodes the identities of items: neighbors that differ only in their consecutive indexes become one run.
 * The input may contain runs already.
 */
export function runsOf(items: readonly (Origin & Partial<Run>)[]): Run[] {
  const runs: (Origin & { count: number })[] = [];
  for (const { born, index, name, firstBorn, changed, gap, disputed, source, computedBy, count = 1 } of items) {
    const last = runs.at(-1);
    const continues =
      last !== undefined &&
      last.index + last.count === index &&
      last.name === name &&
      last.source === source &&
      last.computedBy === computedBy &&
      sameMarks(last.born, born) &&
      (last.firstBorn && firstBorn ? sameMarks(last.firstBorn, firstBorn) : last.firstBorn === firstBorn) &&
      sameMarks(last.changed, changed) &&
      sameMarks(last.gap, gap) &&
      sameMarks(last.disputed, disputed);
    if (continues) last.count += count;
    else runs.push({ born, index, name, firstBorn, changed, gap, disputed, source, computedBy, count });
  }
  return runs;
}

export function itemCount({ runs }: Provenance): number {
  return runs.reduce((sum, { count }) => sum + count, 0);
}

/**
 * Applies `change` to all lists of dots in a provenance. An import or an undo uses this to rename the dots
 * (copies/renaming.ts).
 *
 * That must not change an item's {@link tagOf tag}, the ID that survives moves and retries. The tag is computed from
 * the item's field `name`, or from a hash of its dots if `name` is 0. So an item without a `name` gets the hash of its
 * old dots as its `name` here.
 */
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
 * Converts a provenance to revision 1, the form that release 0.4 reads. That release sees a move as a removal and an
 * insertion.
 *
 * An item's field `changed` names the last write that replaced its content. Release 0.4 takes an item as removed by any
 * version that lacks it and has seen that write. A version that has seen the edit, but not a later move, lacks the item
 * at its new position, and would seem to have removed it. So for a moved item, the move is added to `changed`.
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
