/** Maintains the segments in the background: prepares the next one, writes index files, merges, and keeps disk space free for merging. */
import { assert, limits, run, wait, type Task } from "@kvorum/core";
import type { RecordCache } from "./record-cache.js";
import { WriteThrottle } from "./write-throttle.js";
import type { Disk, DiskError } from "./disk.js";
import type { Hash64 } from "./format/hash.js";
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
  type SegmentStats,
  type SpaceBounds,
} from "./merge-plan.js";
import type { Order } from "./order/order.js";
import type { Segment, SegmentSet } from "./segment.js";
import type { SegmentFiles } from "./segment-files.js";

export interface CompactorOptions {
  readonly disk: Disk;
  readonly hash64: Hash64;
  readonly encodeName: (name: string) => Uint8Array;
  readonly index: KeyIndex;
  readonly segments: SegmentSet;
  readonly cache: RecordCache;
  readonly files: SegmentFiles;
  readonly order: Pick<Order, "pass">;
  readonly segmentBytes: number;
  readonly segmentBytesMin: number;
  readonly spaceTarget: number;
  /** With no more free bytes than this, writes of values are refused, so that merging still has room to free some. */
  readonly reserveBytes: number;
  readonly pace: Pace;
}

const INPUTS_MAX = 8;
/** The next segment is created once the active one is half full. */
const SPARE_AT = 0.5;
/** The need for a merge is checked again after the total size has changed by this share of the largest segment. */
const LOOK_SHARE = 1 / 64;
/** Kept free for writes that are never throttled, as a share of a segment. */
const MARGIN_SHARE = 1 / 8;
/** However short space is, one byte may be written for every four that a merge copies, so that writes never stop. */
const WRITES_LEAST = 1 / 4;
/** With no more free space than so many reserves, merging frees what it can, so that writes find room before they are refused. */
const SHORT_RESERVES = 3;
/** Such a merge copies at most this share of what is left of the reserve: if it ran out of space, no other could start. */
const SHORT_COPIES_SHARE = 0.7;
/** Tombstones leave this share of the reserve to merging, which alone gives the space of their values back. */
const MERGING_SHARE = 3 / 4;

export class Compactor {
  readonly #options: CompactorOptions;
  /** One object for all merges. V8 gives each result of a spread a new shape, and would compile the merge again for it. */
  readonly #mergeOptions: MergeOptions;
  #writer: LogWriter | undefined;
  #spare: Segment | undefined;
  #isMaking = false;
  #isMerging = false;
  #isAsking = false;
  /** A merge that ran out of disk space. It must be finished before another one starts. */
  #unfinished: Merge | undefined;
  /** Segments that the current merge reads, and whether it is copying right now. */
  #inputs: readonly Segment[] = [];
  #isCopying = false;
  /** How many merges are waiting for earlier batches to become durable. */
  #barriers = 0;
  readonly #throttle = new WriteThrottle((bytes) => this.#perCopied(bytes));
  #closings = 0;
  #isClosing = false;
  /** The writer must switch to the next segment at its next group, full or not. */
  #mustRotate = false;
  #lookedAtBytes = 0;
  #freeBytes = Number.POSITIVE_INFINITY;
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

  /** Called once the writer exists; the writer needs the compactor first. */
  start(writer: LogWriter): void {
    this.#writer = writer;
    this.#ask();
    this.look();
  }

  /** Only merging, removals, tombstones and facts may still write. */
  get isTight(): boolean {
    return this.#freeBytes <= this.#options.reserveBytes;
  }

  get #isShort(): boolean {
    return this.#freeBytes <= this.#options.reserveBytes * SHORT_RESERVES;
  }

  get #segmentBytes(): number {
    const { segments, segmentBytesMin, segmentBytes } = this.#options;
    return segmentBytesFor(segments.liveBytes, segmentBytesMin, segmentBytes);
  }

  get #limits(): MergeLimits {
    const { segmentBytes, spaceTarget, reserveBytes } = this.#options;
    const allowedBytes = segmentBytes * limits.storeSegmentsLeast;
    return {
      segmentBytes: this.#segmentBytes,
      allowedBytes,
      spaceTarget,
      isTight: this.isTight,
      inputsMax: INPUTS_MAX,
      earlyCopiesMost: this.#isShort ? Math.min(this.#freeBytes, reserveBytes) * SHORT_COPIES_SHARE : 0,
    };
  }

  get #bounds(): SpaceBounds {
    return spaceBounds(this.#options.segments.liveBytes, this.#limits);
  }

  get #urgency(): number {
    return this.#isShort ? 1 : urgencyAt(this.#options.segments.totalBytes, this.#bounds);
  }

  /** For the throttle: how many bytes may be written for each byte that the merge copies, so that both fit. Infinite when writes need not wait. */
  #perCopied(bytes: number): number {
    if ((!this.#isMerging && this.#closings === 0) || this.#barriers > 0) return Number.POSITIVE_INFINITY;
    const { segments } = this.#options;
    const room = this.#bounds.mostBytes - segments.totalBytes - this.#segmentBytes * MARGIN_SHARE;
    const left = this.#inputs.reduce((sum, { liveBytes }) => sum + liveBytes, 0);
    if (!this.#isCopying || left === 0) return room >= bytes ? Number.POSITIVE_INFINITY : 0;
    return Math.max(WRITES_LEAST, (room - left) / left);
  }

  get isBusy(): boolean {
    return this.#isMaking || this.#isMerging || this.#closings > 0;
  }

  /** The segment for the next group: the prepared one when the current one is full. */
  nextSegment(current: Segment): Segment {
    const spare = this.#spare;
    if (spare === undefined || (current.end < this.#segmentBytes && !this.#mustRotate)) return current;
    this.#spare = undefined;
    this.#mustRotate = false;
    return spare;
  }

  /** Writes the index file of a segment that takes no more groups. All its groups are flushed. */
  segmentFinished(segment: Segment, counts: Counts): void {
    const { files, index } = this.#options;
    this.#closings++;
    // Without its index file the segment is merely read in full at the next start.
    const close = files.alone(() => files.close(segment, counts, index));
    run(close, () => {
      this.#closings--;
      this.#throttle.release();
      this.#tellQuiet();
      this.mergeIfDue();
    });
  }

  /** Called after each group: prepares a segment or starts a merge when it is time. */
  look(): void {
    const writer = this.#writer;
    if (writer === undefined || writer.hasFailed || this.#isClosing) return;
    const { segments } = this.#options;
    const segmentBytes = this.#segmentBytes;
    if (this.#spare === undefined && !this.#isMaking && writer.active.end > segmentBytes * SPARE_AT) this.#makeSpare();
    const total = segments.totalBytes;
    const isDue = Math.abs(total - this.#lookedAtBytes) > this.#options.segmentBytes * LOOK_SHARE || this.isTight;
    if (!isDue) return;
    this.#lookedAtBytes = total;
    this.#ask();
    this.mergeIfDue();
  }

  mergeIfDue(): void {
    if (this.#isMerging || this.#isClosing) return;
    if (this.#unfinished === undefined && this.#plan().length === 0) return;
    this.#isMerging = true;
    run(this.#merge(), (error) => {
      this.#isMerging = false;
      this.#isCopying = false;
      this.#throttle.release();
      this.#tellQuiet();
      if (error === undefined) this.mergeIfDue();
    });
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

  /** Asks whether a group of values or tombstones may be written: waits for a merge to free space, or, when the disk is full, measures the free space again. */
  hasRoom(bytes: number, hasValues: boolean, done: (hasRoom: boolean) => void): void {
    if (!this.isTight) return this.#throttle.pass(bytes, () => done(true));
    this.#options.disk.freeBytes((freeBytes) => {
      this.#freeBytes = freeBytes ?? Number.POSITIVE_INFINITY;
      done(!this.isTight || (!hasValues && this.#freeBytes - bytes > this.#options.reserveBytes * MERGING_SHARE));
    });
  }

  #ask(): void {
    if (this.#isAsking) return;
    this.#isAsking = true;
    this.#options.disk.freeBytes((bytes) => {
      this.#isAsking = false;
      this.#freeBytes = bytes ?? Number.POSITIVE_INFINITY;
    });
  }

  #makeSpare(): void {
    this.#isMaking = true;
    run(this.#create(), (made) => {
      this.#isMaking = false;
      if (typeof made !== "string") this.#spare = made;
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

  #plan(): readonly number[] {
    const { segments } = this.#options;
    const stats: SegmentStats[] = [];
    const active = { bytes: 0, liveBytes: 0 };
    for (const { id, bytes, liveBytes, pinnedBytes, isClosed } of segments.all) {
      if (isClosed) stats.push({ id, bytes, liveBytes, pinnedBytes });
      else [active.bytes, active.liveBytes] = [active.bytes + bytes, active.liveBytes + liveBytes];
    }
    return planMerge(stats, active, this.#limits);
  }

  *#merge(): Task<DiskError | undefined> {
    if (this.#unfinished !== undefined) {
      const unfinished = yield* this.#unfinished.finish();
      if (unfinished !== undefined) return unfinished;
      this.#unfinished = undefined;
    }
    const isEmpty = ({ liveRecords, pinnedRecords }: Segment): boolean => liveRecords === 0 && pinnedRecords === 0;
    const empty = this.#closed().filter(isEmpty);
    if (empty.length > 0) {
      // A segment may be empty only because of a batch that is not on disk yet. Wait for that batch: if it fails, the old records are live again.
      if (!(yield* wait<boolean>((done) => this.barrier(done)))) return "failed";
      return yield* this.#discard(empty.filter(isEmpty));
    }
    const plan = this.#plan();
    const inputs = this.#closed().filter(({ id }) => plan.includes(id));
    const output = yield* this.#rotate();
    if (typeof output === "string") return output;
    const merge = new Merge(this.#mergeOptions, inputs, output);
    this.#inputs = inputs;
    const error = yield* merge.run();
    if (error !== undefined && !output.isClosed) this.#unfinished = merge;
    this.mergedBytes += merge.copiedBytes;
    this.merges++;
    this.damagedRecords += merge.damagedRecords;
    return error;
  }

  *#discard(segments: readonly Segment[]): Task<DiskError | undefined> {
    const { order, files } = this.#options;
    return (yield* order.pass(segments)) ?? (yield* files.alone(() => files.discard(segments)));
  }

  #stepped(copiedBytes: number): void {
    this.#isCopying = copiedBytes > 0;
    if (this.#isCopying) this.#throttle.copied(copiedBytes);
    else this.#throttle.look();
  }

  /**
   * Switches the log to a new segment and returns an older, empty one for the copies. So copies lie behind every closed segment and before all writes
   * made during the merge.
   */
  *#rotate(): Task<Segment | DiskError> {
    const output = this.#spare ?? (yield* this.#create());
    this.#spare = undefined;
    if (typeof output === "string") return output;
    const next = yield* this.#create();
    if (typeof next === "string") {
      // Keep the first one: it is still empty and can serve as the next segment.
      this.#spare = output;
      return next;
    }
    this.#spare = next;
    this.#mustRotate = true;
    while (this.#mustRotate) if (!(yield* wait<boolean>((done) => this.barrier(done)))) return "failed";
    assert(output.id < (this.#writer as LogWriter).active.id, "copies lie before the writes made during a merge");
    return output;
  }

  /** Calls `done` when all batches applied so far have settled; with false if some were undone. */
  barrier(done: (isWhole: boolean) => void): void {
    this.#barriers++;
    // Let a throttled group go first: the barrier waits for it.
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
