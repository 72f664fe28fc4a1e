/**
 * Appends batches to the log with group commit. All batches that arrive during one fsync, or in the short wait after it
 * that `defer` controls, form the next *group*. A group is written with one append and one fsync. A batch is in the
 * index, and can be read, before it is on disk.
 */
import { assert, rankOf, stricter, type Batch, type StorageError, type WriteRank } from "@kvorum/core";
import { BatchWriter, type BatchWriterOptions, type Counts } from "./batch-writer.js";
import type { DiskFile } from "./disk.js";
import type { Predecessor } from "./format/predecessor.js";
import { Group, type Settle } from "./group.js";
import { ATTEMPTS_MAX } from "./reserve-file.js";
import { Segment } from "./segment.js";
import { Slab } from "./slab.js";
import type { SpaceBudget } from "./space-budget.js";
import { UndoLog } from "./undo-log.js";

export interface WriterOptions extends BatchWriterOptions {
  /**
   * Calls `run` after a short wait, so that all batches that arrive until then are committed together. `lastBatches` is
   * the number of batches in the previous commit group.
   */
  readonly defer: (run: () => void, lastBatches: number) => void;
  /** Called after each batch, with the number of batches in its commit group so far. */
  readonly onBatch: ((batches: number) => void) | undefined;
  /**
   * Calls `go` when a commit group of this size may be written. The group may have to wait for a compaction to free
   * space.
   */
  readonly throttle: (bytes: number, rank: WriteRank, go: () => void) => void;
  readonly budget: Pick<SpaceBudget, "makeRoom" | "wroteValues">;
  /** Called when a commit group is on disk or has failed, so that the compactor can look for work. */
  readonly onSettled: () => void;
  /** Returns the segment for the next commit group: the current one, or a new one if that is full. */
  readonly nextSegment: (current: Segment) => Segment;
  /** Called when a segment receives no more writes, and everything in it is fsynced. */
  readonly onSegmentFinished: (segment: Segment, counts: Counts) => void;
}

/** A segment that receives no more writes, with the store's counters of batches and facts at its end. */
interface Finished {
  readonly segment: Segment;
  readonly counts: Counts;
}

interface Buffers {
  readonly slab: Slab;
  readonly undo: UndoLog;
}

function newBuffers(): Buffers {
  return { slab: new Slab(), undo: new UndoLog() };
}

export class LogWriter {
  readonly #options: WriterOptions;
  readonly #batches: BatchWriter;
  /** The segment to which the log appends. Until {@link begin} is called, it is a placeholder without a file. */
  #active = new Segment(0, 0, undefined, 0);
  #finished: Finished | undefined;
  #pending: Group | undefined;
  #flushing: Group | undefined;
  #isScheduled = false;
  #lastBatches = 0;
  /** Two sets of buffers, so that one commit group can be filled while the other is being written. */
  readonly #buffers: Buffers[] = [newBuffers(), newBuffers()];
  #onIdle: (() => void) | undefined;
  /**
   * Set after a failed fsync: the undo logs of the commit groups whose state on disk is unknown. From then on, every
   * batch is refused.
   */
  #doubtful: readonly UndoLog[] | undefined;
  flushes = 0;

  constructor(options: WriterOptions, before: Predecessor | undefined, counts: Counts) {
    this.#options = options;
    this.#batches = new BatchWriter(options, before, counts);
  }

  /** Gives the log its first segment. On a full disk, that may be long after the store was opened. */
  begin(active: Segment): void {
    this.#active = active;
  }

  get active(): Segment {
    return this.#active;
  }

  get hasFailed(): boolean {
    return this.#doubtful !== undefined;
  }

  /**
   * The undo logs of the commit groups that a failed fsync has left in an unknown state. It is empty while the store
   * works.
   */
  get doubtful(): readonly UndoLog[] {
    return this.#doubtful ?? [];
  }

  get counts(): Counts {
    return this.#batches.counts;
  }

  get unflushedBytes(): number {
    return (this.#pending?.slab.used ?? 0) + (this.#flushing?.slab.used ?? 0);
  }

  /** Returns the bytes of a record that is not on disk yet. */
  unflushed(segment: Segment, offset: number, length: number): Uint8Array | undefined {
    return this.#flushing?.bytesAt(segment, offset, length) ?? this.#pending?.bytesAt(segment, offset, length);
  }

  /** The segment's length without the commit groups that are not on disk yet. */
  flushedEnd(segment: Segment): number {
    return [this.#flushing, this.#pending].find((group) => group?.segment === segment)?.base ?? segment.end;
  }

  apply(batch: Batch, done: Settle): void {
    if (this.#doubtful !== undefined) return done("failed");
    const group = this.#groupFor();
    const { used } = group.slab;
    this.#batches.write(group, batch);
    if (group.rank !== "value" && group.slab.used > used) group.rank = stricter(group.rank, rankOf(batch));
    group.settles.push(done);
    this.#options.onBatch?.(group.settles.length);
    this.#schedule();
  }

  /** Writes a batch again, under its old sequence number, that recovery found after the fsynced part of a segment. */
  replay(batch: Batch, sequence: number): void {
    const group = this.#groupFor();
    this.#batches.rewrite(group, batch, sequence);
    group.settles.push(() => {});
    this.#schedule();
  }

  /** Makes sure that all further batches get a sequence number higher than `sequence`. */
  numberAbove(sequence: number): void {
    this.#batches.goBackTo({ ...this.counts, sequence: Math.max(sequence, this.counts.sequence) });
  }

  /** Calls `done` once every batch is on disk or has failed. */
  whenIdle(done: () => void): void {
    assert(this.#onIdle === undefined, "one waits for the end of the log");
    this.#onIdle = done;
    this.#tellIdle();
  }

  #groupFor(): Group {
    if (this.#pending !== undefined) return this.#pending;
    const next = this.#options.nextSegment(this.#active);
    if (next !== this.#active) {
      // The new segment's first record names the previous segment. If nothing was written to the active segment, it
      // names the segment before that one instead.
      this.#batches.opening ??= this.#active;
      this.#finished = { segment: this.#active, counts: this.counts };
      this.#active = next;
    }
    const buffers = this.#buffers.pop();
    assert(buffers !== undefined, "one group is flushed and one is gathered");
    const group = new Group(this.#active, buffers.slab, buffers.undo, this.counts);
    this.#pending = group;
    return group;
  }

  #schedule(): void {
    if (this.#flushing !== undefined || this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.defer(() => {
      this.#isScheduled = false;
      if (this.#flushing === undefined) this.#flush();
    }, this.#lastBatches);
  }

  #flush(): void {
    const group = this.#pending;
    if (group === undefined || this.#doubtful !== undefined) return;
    this.#pending = undefined;
    this.#flushing = group;
    this.#lastBatches = group.settles.length;
    const { file } = group.segment;
    assert(file !== undefined, "a segment that is written to has its file");
    // All commit groups of the previous segment are on disk or undone by now, so that segment can be closed.
    if (this.#finished !== undefined) this.#finishSegment();
    if (group.slab.used === 0) return this.#settled(group);
    this.#options.throttle(group.slab.used, group.rank, () => this.#write(group, file, ATTEMPTS_MAX));
  }

  #write(group: Group, file: DiskFile, attemptsLeft: number): void {
    file.commit(group.slab.written, (error) => {
      if (error === "full") return this.#full(group, file, attemptsLeft);
      if (error === "failed") return this.#fail();
      if (group.rank === "value") this.#options.budget.wroteValues();
      this.#settled(group);
    });
  }

  #settled(group: Group): void {
    assert(this.#flushing === group, "one group at a time is flushed, and settles once");
    this.flushes++;
    this.#flushing = undefined;
    this.#giveBack(group);
    group.settle(undefined);
    this.#goOn();
  }

  /**
   * Handles a commit group that did not fit on the disk. The partly written bytes are truncated, and the truncation is
   * fsynced, before any callback runs. The write is retried if the reserve file can release space. Otherwise the group
   * is undone, and so is the next group, whose batches may have been computed from what this one wrote.
   */
  #full(group: Group, file: DiskFile, attemptsLeft: number): void {
    const goOn = (hasRoom: boolean): void =>
      hasRoom ? this.#write(group, file, attemptsLeft - 1) : this.#undo("full");
    file.truncate(group.base, (error) => {
      if (error !== undefined) return this.#fail();
      file.flush((flushError) => {
        if (flushError !== undefined) this.#fail();
        else if (attemptsLeft === 0) goOn(false);
        else this.#options.budget.makeRoom(group.rank, group.slab.used, goOn);
      });
    });
  }

  /**
   * Fails the store after an fsync has failed. The fsync is not retried, because the kernel may have dropped the dirty
   * pages, and would report success the second time.
   */
  #fail(): void {
    this.#undo("failed");
  }

  #undo(error: StorageError): void {
    const groups = [this.#flushing, this.#pending].filter((group) => group !== undefined);
    if (error === "failed") this.#doubtful = groups.map((group) => group.undo);
    for (const group of groups.toReversed()) {
      // If the group contained the segment's first record, the next group must write it again.
      this.#batches.opening = group.opens ?? this.#batches.opening;
      group.revert(this.#options.index);
      // After a failed fsync, the group's undo log is not reused: it says which keys are in an unknown state.
      if (error !== "failed") this.#giveBack(group);
    }
    const first = groups[0];
    if (first !== undefined) this.#batches.goBackTo(first.before);
    // The index file of the finished segment must not count the batches that were undone. Otherwise the next start
    // would look for their changes to the sorted index, and find them missing.
    if (this.#finished !== undefined) this.#finished = { segment: this.#finished.segment, counts: this.counts };
    this.#options.cache.clear();
    this.#flushing = undefined;
    this.#pending = undefined;
    for (const group of groups) group.settle(error);
    this.#goOn();
  }

  #giveBack({ slab, undo }: Group): void {
    slab.reset();
    undo.reset();
    this.#buffers.push({ slab, undo });
  }

  #finishSegment(): void {
    const { segment, counts } = this.#finished as Finished;
    this.#finished = undefined;
    this.#options.onSegmentFinished(segment, counts);
  }

  #goOn(): void {
    if (this.#pending !== undefined) this.#schedule();
    this.#options.onSettled();
    this.#tellIdle();
  }

  #tellIdle(): void {
    if (this.#pending !== undefined || this.#flushing !== undefined) return;
    const done = this.#onIdle;
    this.#onIdle = undefined;
    done?.();
  }
}
