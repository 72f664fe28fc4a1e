/**
 * Maintains the log's segments in the background. It creates the next segment ahead of time, writes index files, runs
 * compactions (called *merges* in this package), and tells the space budget how much disk space compaction needs.
 */
import { assert, limits, run, wait, type Task, type WriteRank } from "@kvorum/core";
import type { RecordCache } from "./record-cache.js";
import { WriteThrottle } from "./write-throttle.js";
import type { DiskError } from "./disk.js";
import type { Hash64 } from "./format/hash.js";
import { UNIT_BYTES } from "./format/record.js";
import { SEGMENT_HEADER_BYTES } from "./format/segment-header.js";
import type { KeyIndex } from "./index/key-index.js";
import type { Counts } from "./batch-writer.js";
import type { LogWriter } from "./log-writer.js";
import { Merge, type MergeOptions } from "./merge.js";
import type { Pace } from "./merge-output.js";
import {
  urgencyAt,
  planMerge,
  segmentBytesFor,
  spaceBounds,
  type MergeLimits,
  type SpaceBounds,
} from "./merge-plan.js";
import type { Order } from "./order/order.js";
import { copiesOf, fits, planReclaim } from "./reclaim-plan.js";
import type { Segment, SegmentSet } from "./segment.js";
import type { SegmentFiles } from "./segment-files.js";
import type { SpaceBudget, SpaceUse } from "./space-budget.js";

export interface CompactorOptions {
  readonly hash64: Hash64;
  readonly encodeName: (name: string) => Uint8Array;
  readonly index: KeyIndex;
  readonly segments: SegmentSet;
  readonly cache: RecordCache;
  readonly files: SegmentFiles;
  readonly order: Pick<Order, "pass" | "whenRoom" | "shrink" | "diskBytes" | "unwrittenBytes" | "isMerging">;
  readonly segmentBytes: number;
  readonly segmentBytesMin: number;
  readonly spaceTarget: number;
  readonly budget: SpaceBudget;
  readonly pace: Pace;
}

const INPUTS_MAX = 8;
/** The next segment is created once the active one is half full. */
const SPARE_AT = 0.5;
/**
 * Whether a compaction is needed is checked again after the store's size has changed by this fraction of the maximum
 * segment size.
 */
const LOOK_SHARE = 1 / 64;
/**
 * The throttle keeps this fraction of a segment free below the store's size limit, for the writes that it never delays.
 */
const MARGIN_SHARE = 1 / 8;
/**
 * However close the store is to its size limit, one byte may be written for every four that a compaction copies, so
 * that writes never stop.
 */
const WRITES_LEAST = 1 / 4;
/**
 * When the disk is short of space, a compaction may start before the store has reached its usual size threshold. Such a
 * compaction copies at most this fraction of a segment.
 */
const SHORT_COPIES_SHARE = 0.7;
/**
 * When the disk is so full that deletes are about to be refused, writes are throttled to this fraction of the space
 * that the running compaction frees.
 */
const PRESSED_WRITES_SHARE = 1 / 2;
/**
 * On a nearly full disk, at least this many bytes may be written for each byte that a compaction copies. A minimum is
 * needed because a compaction may free nothing: it may only move old segments out of the way, so that removal records
 * can be dropped later.
 */
const PRESSED_WRITES_LEAST = 1 / 256;
/**
 * An entry that was removed from the sorted index takes four times its size in disk space: once as the entry, once as
 * its removal marker, and both again as space reserved for merging them.
 */
const REMOVED_ENTRY_COST = 4;

export class Compactor {
  readonly #options: CompactorOptions;
  /**
   * The options for all compactions, built only once. V8 gives each result of a spread a new hidden class, and would
   * recompile the compaction's code for it.
   */
  readonly #mergeOptions: MergeOptions;
  #writer: LogWriter | undefined;
  #spare: Segment | undefined;
  #isMaking = false;
  #onMade: (() => void) | undefined;
  #isMerging = false;
  #isRotating = false;
  #isLookDue = false;
  #isShrinkingOrder = false;
  #hasClearedQuarantine = false;
  /**
   * Finished segments whose index file could not be written because the disk was full. Without that file, they cannot
   * be compacted.
   */
  readonly #unclosed: { readonly segment: Segment; readonly counts: Counts }[] = [];
  /** A compaction that ran out of disk space. Its output must be finished before another compaction starts. */
  #unfinished: Merge | undefined;
  /** The segments that the running compaction reads. `#isCopying` says whether it is copying records right now. */
  #inputs: readonly Segment[] = [];
  #isCopying = false;
  /** How many bytes the running compaction frees for each byte that it copies. */
  #gainPerCopied = 0;
  /** How many calls of `barrier` are waiting for earlier batches to become durable. */
  #barriers = 0;
  readonly #throttle = new WriteThrottle((bytes) => this.#perCopied(bytes));
  #closings = 0;
  #isClosing = false;
  /**
   * If true, the log writer must switch to the next segment with its next commit group, even if the current one is not
   * full.
   */
  #mustRotate = false;
  #lookedAtBytes = 0;
  #onQuiet: (() => void) | undefined;
  mergedBytes = 0;
  merges = 0;
  damagedRecords = 0;

  constructor(options: CompactorOptions) {
    this.#options = options;
    this.#mergeOptions = {
      ...options,
      barrier: (done) => this.barrier(done),
      discard: (segments) => this.#discard(segments),
      counts: () => this.#counts(),
      urgency: () => this.#urgency,
      onStep: (bytes) => this.#stepped(bytes),
    };
  }

  /**
   * Starts the background work. The log writer is passed here rather than to the constructor, because creating it
   * requires the compactor.
   */
  start(writer: LogWriter): void {
    this.#writer = writer;
    const { budget } = this.#options;
    budget.measure();
    this.look();
    if (budget.isShort) this.mergeIfDue();
    else if (!this.#isMerging) budget.noteIdle();
  }

  spaceUse(): SpaceUse {
    const { segments, order } = this.#options;
    let owedBytes = order.unwrittenBytes;
    let largestUnits = 0;
    for (const segment of segments.all) {
      owedBytes += segment.entries?.bytes ?? 0;
      largestUnits = Math.max(largestUnits, segment.largestUnits);
    }
    return {
      unflushedBytes: this.#writer?.unflushedBytes ?? 0,
      owedBytes,
      mergeBytes: this.#largestMergeBytes + order.diskBytes + order.unwrittenBytes,
      storeBytes: segments.totalBytes + order.diskBytes,
      largestRecordBytes: largestUnits * UNIT_BYTES,
      isMerging: this.#isMerging || this.#isShrinkingOrder || order.isMerging,
    };
  }

  /**
   * How many bytes a merge of the sorted index's files (runs) may write now. Normally it must leave enough space for a
   * compaction of segments. If that space is missing anyway and no compaction is running, it may use all free space,
   * because it is then the only way to gain some.
   */
  roomForRuns(): number {
    const { budget } = this.#options;
    if (budget.isShort) budget.measure();
    const roomBytes = budget.freeBytes - this.#largestMergeBytes;
    return roomBytes < 0 && !this.#isMerging ? budget.freeBytes : roomBytes;
  }

  /**
   * The most that one compaction writes: the live data of the largest segment, but at least a full segment, since
   * several small ones may be compacted into one. The facts are added once more, because an index file repeats the
   * facts of its segment.
   */
  get #largestMergeBytes(): number {
    const { segments, index } = this.#options;
    let largest = 0;
    let all = 0;
    for (const { liveBytes, pinnedBytes } of segments.all) {
      largest = Math.max(largest, liveBytes + pinnedBytes);
      all += liveBytes + pinnedBytes;
    }
    return Math.max(largest, Math.min(all, this.#segmentBytes)) + index.factUnits * UNIT_BYTES;
  }

  get #segmentBytes(): number {
    const { segments, segmentBytesMin, segmentBytes } = this.#options;
    return segmentBytesFor(segments.liveBytes, segmentBytesMin, segmentBytes);
  }

  get #limits(): MergeLimits {
    const { segmentBytes, spaceTarget, budget } = this.#options;
    const allowedBytes = segmentBytes * limits.storeSegmentsLeast;
    return {
      segmentBytes: this.#segmentBytes,
      allowedBytes,
      spaceTarget,
      isTight: budget.isTight,
      inputsMax: INPUTS_MAX,
      earlyCopiesMost: budget.isShort ? segmentBytes * SHORT_COPIES_SHARE : 0,
    };
  }

  get #bounds(): SpaceBounds {
    return spaceBounds(this.#options.segments.liveBytes, this.#limits);
  }

  get #urgency(): number {
    return this.#options.budget.isShort ? 1 : urgencyAt(this.#options.segments.totalBytes, this.#bounds);
  }

  /**
   * The rate for the write throttle: how many bytes may be written for each byte that the compaction copies, so that
   * both stay within the store's size limit. It is infinite if a write of `bytes` need not wait, and 0 if it must wait
   * although nothing is being copied.
   */
  #perCopied(bytes: number): number {
    if ((!this.#isMerging && this.#closings === 0) || this.#barriers > 0) return Number.POSITIVE_INFINITY;
    const { segments, budget } = this.#options;
    if (budget.isPressed && this.#isMerging)
      return this.#isCopying ? Math.max(PRESSED_WRITES_LEAST, this.#gainPerCopied * PRESSED_WRITES_SHARE) : 0;
    const room = this.#bounds.mostBytes - segments.totalBytes - this.#segmentBytes * MARGIN_SHARE;
    const left = this.#inputs.reduce((sum, { liveBytes }) => sum + liveBytes, 0);
    if (!this.#isCopying || left === 0) return room - left >= bytes ? Number.POSITIVE_INFINITY : 0;
    return Math.max(WRITES_LEAST, (room - left) / left);
  }

  get isBusy(): boolean {
    return this.#isMaking || this.#isMerging || this.#closings > 0;
  }

  /**
   * Returns the segment for the next commit group: the current one, or the one created in advance if the current one is
   * full.
   */
  nextSegment(current: Segment): Segment {
    const spare = this.#spare;
    if (spare === undefined || (current.end < this.#segmentBytes && !this.#mustRotate)) return current;
    this.#spare = undefined;
    this.#mustRotate = false;
    return spare;
  }

  /** Writes the index file of a segment that receives no more writes. Everything in the segment is already fsynced. */
  segmentFinished(segment: Segment, counts: Counts): void {
    const { files, index } = this.#options;
    this.#closings++;
    // A failure here loses no data: without its index file, the segment is merely read in full at the next start.
    const close = files.alone(() => files.close(segment, counts, index));
    run(close, (error) => {
      if (error === "full") this.#unclosed.push({ segment, counts });
      this.#closings--;
      this.#throttle.release();
      this.#tellQuiet();
      if (error !== "full") this.mergeIfDue();
    });
  }

  /**
   * Creates the next segment in advance, or starts a compaction, if either is due. It is called after each commit
   * group.
   */
  look(): void {
    const writer = this.#writer;
    if (writer === undefined || writer.hasFailed || this.#isClosing) return;
    const { segments, budget } = this.#options;
    // Also create a segment in advance during a compaction. One compaction often follows another, and starts sooner if
    // its output segment already exists.
    const needsSpare = this.#isCopying || writer.active.end > this.#segmentBytes * SPARE_AT;
    if (needsSpare && this.#spare === undefined && !this.#isMaking && !this.#isRotating) this.#makeSpare();
    const total = segments.totalBytes;
    const isDue = Math.abs(total - this.#lookedAtBytes) > this.#options.segmentBytes * LOOK_SHARE || budget.isTight;
    if (!isDue) return;
    this.#lookedAtBytes = total;
    if (!budget.isShort) budget.measureLater(() => this.mergeIfDue());
    this.mergeIfDue();
  }

  /**
   * Schedules {@link look} for a later turn of the event loop, so that it does not run in the middle of the caller's
   * work. Several calls before then cause only one run.
   */
  lookSoon(): void {
    if (this.#isLookDue) return;
    this.#isLookDue = true;
    this.#options.files.pause(() => {
      this.#isLookDue = false;
      this.look();
    });
  }

  mergeIfDue(): void {
    const { budget, files } = this.#options;
    if (this.#isMerging || this.#isClosing || this.#writer?.hasFailed !== false) return;
    if (budget.isShort) budget.measure();
    const hasLeftovers = this.#unfinished !== undefined || this.#unclosed.length > 0 || files.hasLeaving;
    const mustClear = budget.isTight && !this.#hasClearedQuarantine;
    if (!hasLeftovers && !mustClear && this.#plan().length === 0) return this.#rest();
    this.#isMerging = true;
    run(this.#merge(), (error) => {
      this.#isMerging = false;
      this.#isCopying = false;
      this.#inputs = [];
      this.#throttle.release();
      this.#tellQuiet();
      if (error === undefined) this.mergeIfDue();
    });
  }

  /**
   * Called when no segment is worth compacting. On a full disk, it tries to free space by merging the files of the
   * sorted index instead.
   */
  #rest(): void {
    const { budget, order } = this.#options;
    if (this.#isShrinkingOrder || this.#closings > 0) return;
    this.#isShrinkingOrder = true;
    const shrunk = (): void => {
      this.#isShrinkingOrder = false;
      this.mergeIfDue();
    };
    if (budget.isTight && order.shrink(budget.garbageBytesMax / REMOVED_ENTRY_COST, shrunk)) return;
    this.#isShrinkingOrder = false;
    if (!order.isMerging) budget.noteIdle();
  }

  /** Starts nothing new and calls `done` when the current work has ended. */
  close(done: () => void): void {
    this.#isClosing = true;
    this.#onQuiet = done;
    this.#tellQuiet();
  }

  #tellQuiet(): void {
    if (!this.#isClosing || this.isBusy) return;
    const done = this.#onQuiet;
    this.#onQuiet = undefined;
    done?.();
  }

  /**
   * Calls `go` when a commit group of this size may be written. Groups with values or tombstones can always be
   * throttled. Groups with only facts or removals wait only on a nearly full disk, and the writes of a start never do.
   */
  throttle(bytes: number, rank: WriteRank, go: () => void): void {
    const { budget, order } = this.#options;
    if (rank === "value" || rank === "tombstone") order.whenRoom(() => this.#throttle.pass(bytes, go));
    else if (budget.isPressed && rank !== "start") this.#throttle.pass(bytes, go);
    else go();
  }

  #makeSpare(): void {
    this.#isMaking = true;
    run(this.#create(), (made) => {
      this.#isMaking = false;
      if (typeof made !== "string") this.#spare = made;
      const onMade = this.#onMade;
      this.#onMade = undefined;
      onMade?.();
      this.#tellQuiet();
    });
  }

  #create(): Task<Segment | DiskError> {
    const { files } = this.#options;
    return files.alone(() => files.create());
  }

  #closed(): readonly Segment[] {
    return this.#options.segments.all.filter(({ isClosed }) => isClosed);
  }

  /**
   * Chooses the segments to compact next, or none. On a full disk, the choice may be the active segment, which must
   * then be closed first.
   */
  #plan(): readonly Segment[] {
    const { segments, budget } = this.#options;
    const active = { bytes: 0, liveBytes: 0 };
    for (const { bytes, liveBytes, isClosed } of segments.all)
      if (!isClosed) {
        active.bytes = active.bytes + bytes;
        active.liveBytes = active.liveBytes + liveBytes;
      }
    const closed = this.#closed();
    const ids = planMerge(closed, active, this.#limits);
    const inputs = closed.filter(({ id }) => ids.includes(id));
    if (inputs.length > 0 && fits(inputs, segments.all, budget)) return inputs;
    if (!budget.isTight || this.#closings > 0) return [];
    const used = segments.all.filter(({ isClosed, end }) => isClosed || end > SEGMENT_HEADER_BYTES);
    const chosen = planReclaim(used, budget, budget.garbageBytesMax);
    return chosen !== undefined && (chosen.isClosed || chosen === this.#writer?.active) ? [chosen] : [];
  }

  /**
   * Completes the work that a full disk has interrupted: an unfinished compaction, missing index files, and the
   * deletion of old segments. If space is tight, it also deletes the damaged segments that were kept for examination.
   */
  *#tidy(): Task<DiskError | undefined> {
    const { files, index, budget } = this.#options;
    if (budget.isTight && !this.#hasClearedQuarantine) yield* files.thinOut(0);
    this.#hasClearedQuarantine = budget.isTight;
    const unfinished = this.#unfinished && (yield* this.#unfinished.finish());
    if (unfinished !== undefined) return unfinished;
    this.#unfinished = undefined;
    for (let next; (next = this.#unclosed[0]); this.#unclosed.shift()) {
      const { segment, counts } = next;
      const error = yield* files.alone(() => files.close(segment, counts, index));
      if (error !== undefined) return error;
    }
    return files.hasLeaving ? yield* this.#discard([]) : undefined;
  }

  *#merge(): Task<DiskError | undefined> {
    const untidy = yield* this.#tidy();
    if (untidy !== undefined) return untidy;
    const isEmpty = ({ liveRecords, pinnedRecords }: Segment): boolean => liveRecords === 0 && pinnedRecords === 0;
    const empty = this.#closed().filter(isEmpty);
    if (empty.length > 0) {
      // A segment may have no live records only because a batch that is not on disk yet has replaced them. Wait for
      // that batch: if it fails, the old records are live again.
      if (!(yield* wait<boolean>((done) => this.barrier(done)))) return "failed";
      return yield* this.#discard(empty.filter(isEmpty));
    }
    const inputs = this.#plan();
    if (inputs.length === 0) return undefined;
    const { keptBytes } = copiesOf(inputs, this.#options.segments.all);
    this.#gainPerCopied = inputs.reduce((sum, { bytes }) => sum + bytes, -keptBytes) / Math.max(1, keptBytes);
    this.#inputs = inputs;
    this.#isRotating = true;
    const output = yield* inputs.every(({ isClosed }) => isClosed) ? this.#rotate() : this.#switchSegment();
    this.#isRotating = false;
    if (typeof output !== "object") return output;
    const merge = new Merge(this.#mergeOptions, inputs, output);
    const error = yield* merge.run();
    if (error !== undefined && !output.isClosed) this.#unfinished = merge;
    this.mergedBytes += merge.copiedBytes;
    this.merges++;
    this.damagedRecords += merge.damagedRecords;
    return error;
  }

  *#discard(segments: readonly Segment[]): Task<DiskError | undefined> {
    const { order, files, budget } = this.#options;
    return (yield* order.pass(segments)) ?? (yield* files.alone(() => files.discard(segments, budget.isShort)));
  }

  #stepped(copiedBytes: number): void {
    this.#isCopying = copiedBytes > 0;
    if (this.#isCopying) this.#throttle.copied(copiedBytes);
    else this.#throttle.look();
  }

  /**
   * Switches the log to a new segment, and returns an empty segment with a lower number as the output of a compaction.
   * So the copied records are ordered after every closed segment, and before all writes made during the compaction.
   */
  *#rotate(): Task<Segment | DiskError> {
    const output = yield* this.#takeSpare();
    if (typeof output === "string") return output;
    const error = yield* this.#switchSegment();
    // If the switch has failed, the log is still in its old segment, so the empty output segment can serve as its next
    // one.
    if (error !== undefined) this.#spare ??= output;
    if (error !== undefined) return error;
    assert(output.id < (this.#writer as LogWriter).active.id, "copies lie before the writes made during a merge");
    return output;
  }

  *#switchSegment(): Task<DiskError | undefined> {
    const next = yield* this.#takeSpare();
    if (typeof next === "string") return next;
    this.#spare = next;
    this.#mustRotate = true;
    // The next commit group performs the switch, even if the disk refuses that group and it is undone. Only a store
    // that has failed never switches.
    while (this.#mustRotate) {
      yield* wait<boolean>((done) => this.barrier(done));
      if (this.#writer?.hasFailed === true) return "failed";
    }
    return undefined;
  }

  /**
   * Returns an empty segment: the one created in advance, or else a new one. If one is being created, this waits for
   * it. Otherwise that segment would stay empty and open, and as an older segment it would prevent all later removal
   * records from being dropped.
   */
  *#takeSpare(): Task<Segment | DiskError> {
    while (this.#isMaking) yield* wait<void>((done) => void (this.#onMade = done));
    const spare = this.#spare;
    this.#spare = undefined;
    return spare ?? (yield* this.#create());
  }

  /**
   * Calls `done` when all batches applied so far are on disk or have failed. It passes false if some of them were
   * undone.
   */
  barrier(done: (isWhole: boolean) => void): void {
    this.#barriers++;
    // Release a commit group that the throttle is holding, because the barrier has to wait for that group.
    this.#throttle.release();
    this.#writer?.apply({}, (error) => {
      this.#barriers--;
      done(error === undefined);
    });
  }

  #counts(): Counts {
    return this.#writer?.counts ?? { sequence: 0, facts: 0 };
  }
}
