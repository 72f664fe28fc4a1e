/**
 * The node's store, which also measures for how long the disk has made no progress, and reports a full disk and a failed flush. A process whose disk hangs still sends
 * heartbeats, so gossip tells the others of the disk as well (I78). After a failed flush the node ends, also if the write came from background work (I30).
 */
import { assert } from "../../base/assert.js";
import { fail, WAYS_OUT } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { ampleMemory } from "../../base/memory-shares.js";
import { Signal } from "../../base/task.js";
import type { Span } from "../../ordering/span.js";
import type { Clock } from "../../ports/clock.js";
import type { Faults } from "../../ports/faults.js";
import { isEmptyBatch, rankOf } from "../../ports/reserve.js";
import type {
  Batch,
  IndexEntry,
  Losses,
  MetaWrite,
  ReadOutcome,
  RecordKey,
  ScanFilter,
  Scanned,
  Storage,
  StorageError,
  StoredRecord,
} from "../../ports/storage.js";
import { DiskTimer } from "./disk-timer.js";

export const DISK_BACKLOGGED = fail(
  "overloaded",
  "too many bytes wait for this node's disk to fit its --memory; try again shortly, or ask another node",
  "none",
  { retryAfterMs: limits.writeRetryMs },
);
/** The names of the promises of consensus begin with this. */
export const PROMISE_PREFIX = "promise/";
/** What a record that waits for the disk takes in memory besides its value: its head, its callbacks, its request. */
const RECORD_BYTES = 1024;

/** A record that is written in the batch of other data. */
interface Rider {
  readonly record: MetaWrite;
  readonly done: (error: StorageError | undefined) => void;
}

export class WatchedStorage implements Storage {
  readonly #inner: Storage;
  readonly #clock: Clock;
  readonly #faults: Faults;
  readonly #writeTimer: DiskTimer;
  readonly #readTimer: DiskTimer;
  #isFull = false;
  /** The last ordinary value was refused. A tombstone that the reserve takes then does not show that there is space. */
  #refusesValues = false;
  /** Batches applied and not durable yet. */
  #pending = 0;
  #pendingBytes = 0;
  /** When a batch last became durable. If none has since, when the first of the pending ones was applied. */
  #progressMs = 0;
  /** See {@link recordStartLater}. */
  #startRecord: Batch | undefined;
  #isRecordingStart = false;
  #hasFailed = false;
  /** While `changed` wakes for a batch that is about to be applied: see {@link applyBeside}. */
  #isGathering = false;
  readonly #riders: Rider[] = [];
  #closed = false;
  /** Rises with each batch that changes data, and `changed` wakes then: ticks follow these (boot/ticks.ts). */
  changes = 0;
  readonly changed = new Signal();
  /** Called once when a flush has failed, before the callback of its batch. */
  onFailed: () => void = () => {};
  /** Called each time the disk becomes full. */
  onFull: () => void = () => {};
  /** Called each time it takes values again. */
  onRoom: () => void = () => {};

  constructor(
    inner: Storage,
    clock: Clock,
    faults: Faults,
    readonly pendingBytesMax = ampleMemory.unflushedBytesMax,
  ) {
    this.#inner = inner;
    this.#clock = clock;
    this.#faults = faults;
    this.#writeTimer = new DiskTimer(clock);
    this.#readTimer = new DiskTimer(clock);
  }

  /** How long a flush or a read takes at present, in milliseconds. */
  get delayMs(): number {
    return Math.max(this.#writeTimer.delayMs, this.#readTimer.delayMs);
  }

  /** For how many milliseconds batches have waited without any progress; 0 if none is waiting. */
  get stalledMs(): number {
    return this.#pending === 0 ? 0 : this.#clock.monotonicMs() - this.#progressMs;
  }

  /**
   * The disk had no space for the last value. Other members' hints and anti-entropy bring what was refused, so values
   * come again.
   */
  get isFull(): boolean {
    return this.#isFull;
  }

  /**
   * The disk had no room for the record of this start. The next start would get the same number, so nothing else may be
   * stored, and no other member or site may hear of this one: they would take the folder for an old copy (I945).
   */
  get isStartUnrecorded(): boolean {
    return this.#startRecord !== undefined;
  }

  /** The batch is tried again at each {@link look}, and at each write. */
  recordStartLater(batch: Batch): void {
    this.#startRecord = batch;
  }

  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** So much waits for the disk that the node must take no further writes: behind a disk that hangs, they would fill its memory (I198). */
  get isBacklogged(): boolean {
    return this.#pendingBytes >= this.pendingBytesMax;
  }

  apply(batch: Batch, done: (error: StorageError | undefined) => void): void {
    if (this.#startRecord !== undefined && batch !== this.#startRecord && !isEmptyBatch(batch)) {
      this.#recordStart();
      this.#refused();
      return done("full");
    }
    if (!changesData(batch)) return this.#apply(batch, done);
    // A full disk refuses most batches, and a tick for each would use up its reserve.
    if (this.#isFull)
      return this.#apply(batch, (error) => {
        if (error === undefined) this.#changed();
        done(error);
      });
    this.#isGathering = true;
    this.#changed();
    this.#isGathering = false;
    if (this.#riders.length === 0) return this.#apply(batch, done);
    const riders = this.#riders.splice(0);
    const rank = rankOf(batch);
    const meta = [...(batch.meta ?? []), ...riders.map(({ record }) => record)];
    this.#apply({ ...batch, meta, reserve: rank === "value" ? undefined : rank }, (error) => {
      done(error);
      for (const rider of riders) rider.done(error);
    });
  }

  /**
   * Replaces a small record. For a task that `changed` has just woken, it becomes part of that batch. Alone, it has the
   * rank of a removal: with a stricter one, a full disk would refuse the removals that share its flush.
   */
  applyBeside(record: MetaWrite, done: Rider["done"]): void {
    if (this.#isGathering) this.#riders.push({ record, done });
    else this.apply({ meta: [record], reserve: "removal" }, done);
  }

  #apply(batch: Batch, done: (error: StorageError | undefined) => void): void {
    if (this.#pending++ === 0) this.#progressMs = this.#clock.monotonicMs();
    let isSettled = false;
    let hasReturned = false;
    // Asked now, so that the callback does not keep the batch in memory until it is flushed.
    const bytes = bytesOfValues(batch);
    const isOrdinary = rankOf(batch) === "value";
    this.#pendingBytes += bytes;
    const isTimed = this.#writeTimer.begin();
    this.#inner.apply(batch, (error) => {
      assert(!isSettled, "a batch becomes durable, or fails, once");
      isSettled = true;
      if (isTimed) this.#writeTimer.end(hasReturned);
      this.#pending--;
      this.#pendingBytes -= bytes;
      // A refusal at once says nothing about the disk.
      if (error !== "full" || hasReturned) this.#progressMs = this.#clock.monotonicMs();
      if (isOrdinary) this.#refusesValues = error === "full";
      if (error === "failed") this.#failed();
      else if (error === "full") this.#refused();
      else if (this.#isFull && (bytes > 0 || isOrdinary) && !this.#refusesValues && this.hasRoom(0) !== false)
        this.#relieved();
      done(error);
    });
    hasReturned = true;
  }

  hasRoom(bytes: number): boolean | undefined {
    return this.#startRecord === undefined && this.#inner.hasRoom?.(bytes);
  }

  /** Asks the engine, so that a full disk, and its end, are known without a write. */
  look(): void {
    this.#recordStart();
    const hasRoom = this.hasRoom(0);
    if (hasRoom !== undefined) this.#refusesValues = !hasRoom;
    if (hasRoom === false && !this.#isFull) this.#refused();
    if (hasRoom === true && this.#isFull) this.#relieved();
  }

  get(key: RecordKey, done: (outcome: ReadOutcome) => void, isUncached?: boolean): void {
    if (!this.#readTimer.begin()) return this.#inner.get(key, done, isUncached);
    let hasReturned = false;
    const end = (outcome: ReadOutcome): void => {
      this.#readTimer.end(hasReturned);
      done(outcome);
    };
    this.#inner.get(key, end, isUncached);
    hasReturned = true;
  }

  peek(key: RecordKey): Uint8Array | "absent" | undefined {
    return this.#inner.peek?.(key);
  }

  scan(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (record: StoredRecord) => boolean,
    done: (result: Scanned) => void,
    only?: ScanFilter,
  ): void {
    this.#inner.scan(partition, fromHash, toHash, visit, done, only);
  }

  scanIndex(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (entry: IndexEntry) => boolean,
    done: (result: Scanned) => void,
  ): void {
    this.#inner.scanIndex(partition, fromHash, toHash, visit, done);
  }

  range(span: Span, limit: number, done: (entries: readonly Uint8Array[] | undefined) => void): void {
    this.#inner.range(span, limit, done);
  }

  get orderLosses(): number {
    return this.#inner.orderLosses;
  }

  getMeta(name: string, done: (outcome: ReadOutcome) => void): void {
    this.#inner.getMeta(name, done);
  }

  scanMeta(prefix: string, visit: (name: string, value: Uint8Array) => void, done: () => void): void {
    this.#inner.scanMeta(prefix, visit, done);
  }

  losses(done: (losses: Losses) => void): void {
    this.#inner.losses(done);
  }

  close(done: () => void): void {
    this.#closed = true;
    this.#inner.close(done);
  }

  #changed(): void {
    this.changes++;
    this.changed.wake();
  }

  /** It is flushed twice, for the reason that start/folder-boot.ts gives. */
  #recordStart(): void {
    const batch = this.#startRecord;
    if (batch === undefined || this.#isRecordingStart || this.#closed) return;
    this.#isRecordingStart = true;
    const end = (error: StorageError | undefined): void => {
      this.#isRecordingStart = false;
      if (error === undefined) this.#startRecord = undefined;
    };
    this.apply(batch, (error) => (error === undefined ? this.apply(batch, end) : end(error)));
  }

  /** Only the first refusal gets a line in the log: a busy node refuses thousands of writes. */
  #refused(): void {
    if (this.#isFull) return void this.#faults.count("disk-full");
    this.#faults.report(
      "disk-full",
      `the disk is full: this member stores nothing new until there is space; ${WAYS_OUT}`,
    );
    this.#setFull(true);
    this.onFull();
  }

  #relieved(): void {
    this.#setFull(false);
    this.onRoom();
  }

  #setFull(isFull: boolean): void {
    this.#isFull = isFull;
    this.#faults.lasts("disk-full", isFull);
  }

  #failed(): void {
    if (this.#hasFailed || this.#closed) return;
    this.#hasFailed = true;
    this.onFailed();
  }
}

/** Of the metadata, only promises count, or idle members would keep each other writing. */
function changesData({ records, drops, meta }: Batch): boolean {
  return Boolean(records?.length || drops?.length || meta?.some(({ name }) => name.startsWith(PROMISE_PREFIX)));
}

function bytesOfValues({ records = [] }: Batch): number {
  let bytes = 0;
  for (const { value } of records) if (value !== undefined) bytes += RECORD_BYTES + value.length;
  return bytes;
}
