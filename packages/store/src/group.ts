/** A group commit: batches that are appended and flushed together, the callbacks to run afterwards, and what is needed to undo them. */
import { assert, type StorageError, type WriteRank } from "@kvorum/core";
import type { Predecessor } from "./format/predecessor.js";
import type { KeyIndex } from "./index/key-index.js";
import type { Segment } from "./segment.js";
import type { Slab } from "./slab.js";
import type { UndoLog } from "./undo-log.js";

export type Settle = (error: StorageError | undefined) => void;

export class Group {
  readonly settles: Settle[] = [];
  /** If this group contains the first record of a new segment: the previous segment that this record names. */
  opens: Predecessor | undefined;
  /**
   * The group's class for the disk space budget. It is that of the batch in the group that must leave the most space
   * free.
   */
  rank: WriteRank = "start";
  readonly #pinned: readonly [number, number];
  readonly #listed: readonly [number, number];

  constructor(
    readonly segment: Segment,
    readonly slab: Slab,
    readonly undo: UndoLog,
    /** The store's counters of batches and facts before this group. They are restored if the group is undone. */
    readonly before: { readonly sequence: number; readonly facts: number },
  ) {
    this.base = segment.end;
    this.#pinned = [segment.pinnedRecords, segment.pinnedUnits];
    this.#listed = [segment.entries?.length ?? 0, segment.entries?.facts.length ?? 0];
  }

  /** Where the group begins in its segment. */
  readonly base: number;

  /** Reads a record of this group from memory, before it is flushed. */
  bytesAt(segment: Segment, offset: number, length: number): Uint8Array | undefined {
    if (segment !== this.segment || offset < this.base || offset >= this.base + this.slab.used) return undefined;
    return this.slab.bytes.subarray(offset - this.base, offset - this.base + length);
  }

  /** Undoes the group in the index and the segment. Later groups must be undone first. */
  revert(index: KeyIndex): void {
    const { segment } = this;
    assert(segment.end === this.base + this.slab.used, "groups are undone in reverse order");
    this.undo.revert(index);
    [segment.pinnedRecords, segment.pinnedUnits] = this.#pinned;
    segment.entries?.cut(...this.#listed);
    segment.end = this.base;
  }

  settle(error: StorageError | undefined): void {
    for (const done of this.settles) done(error);
  }
}
