/** Encodes the tree of a change record as bytes (design/formats/changes.md). */
import type { Writer } from "../../base/bytes.js";
import { compareActors, type Actor, type Dot } from "../../versions/actor.js";
import { storedTotals } from "./assignments.js";
import {
  CHILDREN,
  EARLIER,
  ENTRY,
  EXACT,
  KINDS,
  OTHER_REMOVALS,
  PLACEHOLDERS,
  REMOVALS,
  REMOVED,
  TALLY,
} from "./layout.js";
import { OWN, OWN_PAST, OWN_STAMP, sameMarks, type Marks } from "./marks.js";
import { NO_RECEIPTS, withReceipt } from "./receipts.js";
import type { ChangeNode, Copy, Earlier, PathEntry, Kept, Tally } from "./record.js";
import { eachDecodedChild, type Spot, type StoredChild, type StoredRecord } from "./stored-children.js";

/** What the encoder measures as it goes, so that fitting.ts need not walk through the record again. */
export interface Measures {
  /**
   * The encoded size of each node in the change record's tree, without its children. Parents come before their
   * children.
   */
  sizes: number[];
  /** The number of dots in the longest list of marks in the change record. */
  marksMax: number;
  /**
   * Set if the encoder has copied some subtrees of the change record from the previous version's record, without
   * decoding them. `sizes`, which has the encoded size of each node in the tree, then lacks the nodes of those
   * subtrees.
   */
  hasCopies?: boolean;
}

/**
 * The encoded receipt (deduplication record) for the increment of the write that is being recorded. A receipt includes
 * the counter of its write's dot, and the amount that was added. The write has no dot yet, so both are stored as zeros.
 * The decoder fills them in from the version's dot and the tally.
 */
export function ownReceiptOf({ receipt }: Tally): Uint8Array {
  return receipt === undefined ? NO_RECEIPTS : withReceipt(NO_RECEIPTS, receipt, 0, 0);
}

export class Encoder {
  readonly #actors: Actor[] = [];
  readonly #instances: number[] = [];
  /**
   * A record refers to actors by number. For nodes that are copied undecoded from the old record, this maps an actor's
   * number in that record to its number in the new one. A write copies from only one record.
   */
  readonly #storedNumbers: number[] = [];

  constructor(
    private readonly writer: Writer,
    private readonly newest: number,
    private readonly measures: Measures = { sizes: [], marksMax: 0 },
  ) {}

  node(node: ChangeNode, start: number): void {
    const { writer } = this;
    const { entry, shape, children } = node;
    const hasChildren = shape !== undefined && children !== undefined && children.size > 0;
    this.entry(entry, hasChildren);
    if (hasChildren) {
      writer.string(shape);
      writer.uvarint(children.size);
    }
    this.measures.sizes.push(writer.length - start);
    if (hasChildren) eachDecodedChild(node, this.#child, this.#copy);
  }

  /**
   * Encodes the start of one `ChangeNode`, the element of a change record's tree that stands for one path. First comes
   * a byte of flags, which says among other things whether the path has an entry and whether it has children. The entry
   * follows, if there is one.
   */
  entry(entry: PathEntry | undefined, hasChildren: boolean): void {
    const flags = (entry === undefined ? 0 : flagsOf(entry)) | (hasChildren ? CHILDREN : 0);
    this.writer.u8(flags);
    if (entry === undefined) return;
    this.marks(entry.marks);
    if (flags & OTHER_REMOVALS) this.marks(entry.removals);
    this.#stamp(entry.stamp);
    if (entry.tally !== undefined) this.#tally(entry.tally);
    if (flags & EARLIER) this.#earlier(entry.earlier);
  }

  readonly #child = (child: ChangeNode, token: string): void => {
    const start = this.writer.length;
    this.writer.string(token);
    this.node(child, start);
  };

  /**
   * Copies an undecoded child from the old record. Only the fields that depend on the rest of the record are encoded
   * again: actor numbers, relative timestamps, and placeholders for the old version's dot.
   */
  readonly #copy = ({ from, end, spotsFrom, spotsEnd }: StoredChild, record: StoredRecord): void => {
    const { writer } = this;
    const { bytes, spots, actors } = record;
    const numbers = this.#storedNumbers;
    this.measures.hasCopies = true;
    let done = from;
    for (let at = spotsFrom; at < spotsEnd; at++) {
      const spot = spots[at] as Spot;
      const { kind, value } = spot;
      if (kind === "actor" ? numbers[value] === value : kind === "stamp" && record.newest === this.newest) continue;
      copy(writer, bytes, done, spot.from);
      done = spot.end;
      if (kind === "own") this.marks(record.own);
      else if (kind === "stamp" || kind === "own stamp") this.#stamp(value);
      else numbers[value] = this.#actor(actors[value - 1] as Actor);
    }
    copy(writer, bytes, done, end);
  };

  #list<T>(items: readonly T[], write: (item: T) => void): void {
    this.writer.uvarint(items.length);
    for (const item of items) write(item);
  }

  marks(marks: Marks): void {
    if (marks === OWN || marks === OWN_PAST) return this.writer.uvarint(marks === OWN ? 0 : 1);
    this.writer.uvarint(marks.length + PLACEHOLDERS);
    this.measures.marksMax = Math.max(this.measures.marksMax, marks.length);
    for (const dot of marks) this.#dot(dot);
  }

  #dot({ actor, n }: Dot): void {
    this.#actor(actor);
    this.writer.uvarint(n);
  }

  /** Actors and instances are numbered as they appear, and written in full only the first time. Returns the actor's number. */
  #actor(actor: Actor): number {
    const { writer } = this;
    const actors = this.#actors;
    let known = actors.length - 1;
    while (known >= 0 && actors[known] !== actor && compareActors(actors[known] as Actor, actor) !== 0) known--;
    writer.uvarint(known + 1);
    if (known < 0) {
      actors.push(actor);
      const instance = this.#instances.indexOf(actor.instance);
      writer.uvarint(instance + 1);
      if (instance < 0) {
        this.#instances.push(actor.instance);
        writer.u48(actor.instance);
      }
      writer.uvarint(actor.boot);
      writer.uvarint(actor.birth);
      writer.uvarint(actor.chain);
    }
    return known + 1 || actors.length;
  }

  #stamp(stamp: number): void {
    this.writer.uvarint(stamp === OWN_STAMP ? 0 : 1 + Math.max(0, this.newest - stamp));
  }

  #tally(tally: Tally): void {
    const { base, own } = tally;
    this.marks(base);
    this.#list(storedTotals(tally), ({ dot, from, sum, stamp, receipts }) => {
      this.#dot(dot);
      this.writer.uvarint(from);
      this.writer.string(String(sum));
      this.#stamp(stamp);
      this.writer.uvarint(receipts.length);
    });
    this.writer.string(String(own ?? ""));
    this.writer.uvarint(ownReceiptOf(tally).length);
  }

  #earlier(all: readonly Earlier[]): void {
    this.writer.uvarint(all.length);
    for (const { since, at, kept } of all) {
      this.marks(since);
      this.writer.uvarint(at === undefined ? 0 : at + 1);
      this.#kept(kept);
    }
  }

  #kept(kept: Kept | Copy): void {
    const { writer } = this;
    writer.u8(KINDS.indexOf(kept.kind));
    if (kept.kind === "plain") writer.string(kept.json);
    else if (kept.kind === "lines") this.#list(kept.lines, (line) => this.#kept(line));
    else if (kept.kind === "sealed") {
      writer.raw(kept.digest);
      if (kept.share === undefined) writer.uvarint(0);
      else writer.blob(kept.share);
    } else if (kept.kind === "copy") {
      writer.uvarint(kept.from);
      writer.uvarint(kept.count);
    }
  }
}

function copy(writer: Writer, bytes: Uint8Array, from: number, end: number): void {
  if (end - from < 64) writer.part(bytes, from, end);
  else writer.raw(bytes.subarray(from, end));
}

function flagsOf({ marks, removals, isExact, isAbsent, isShallow, earlier, tally }: PathEntry): number {
  const deep = removals.length === 0 ? 0 : sameMarks(removals, marks) ? REMOVALS : REMOVALS | OTHER_REMOVALS;
  return (
    ENTRY |
    (isExact ? EXACT : 0) |
    (isAbsent ? REMOVED : 0) |
    (isShallow === true ? OTHER_REMOVALS : deep) |
    (earlier.length > 0 ? EARLIER : 0) |
    (tally === undefined ? 0 : TALLY)
  );
}
