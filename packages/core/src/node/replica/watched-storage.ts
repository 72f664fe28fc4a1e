/**
 * Wraps the node's store. It measures for how long the disk has made no progress, and reports a full disk and a failed
 * fsync.
 *
 * A process whose disk hangs still sends heartbeats, so the state of the disk is gossiped separately (I78). After a
 * failed fsync the node exits, even if the write came from background work (I30).
 */
import { assert } from "../../base/assert.js";
import { fail, WAYS_OUT } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { ampleMemory } from "../../base/memory-shares.js";
import { NONE } from "../../base/none.js";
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
/** The prefix of the metadata records in which this node stores its consensus promises. */
export const PROMISE_PREFIX = "promise/";
/**
 * The estimated memory of a record that waits for the disk, apart from its value: its header, its callbacks and its
 * request.
 */
const RECORD_BYTES = 1024;

/** A metadata record that is added to another caller's batch, so that it needs no fsync of its own. */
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
  /**
   * Whether the last write of an ordinary value was refused for lack of space. While this is set, a tombstone that
   * succeeds does not end `isFull`, because it may have used the disk's reserve.
   */
  #refusesValues = false;
  /** The number of batches that have been applied but are not durable yet. */
  #pending = 0;
  #pendingBytes = 0;
  /**
   * When the disk last made progress, on the monotonic clock. That is when it last finished a batch, or when a batch
   * was applied while no other was pending, whichever is later.
   */
  #progressMs = 0;
  /**
   * At each start, the node stores that start's number. If a full disk has refused that write, this is its batch, until
   * a retry succeeds.
   */
  #startRecord: Batch | undefined;
  #isRecordingStart = false;
  #hasFailed = false;
  /**
   * Just before a batch of data is applied, the signal `changed` synchronously wakes the task that raises this node's
   * tick (boot/ticks.ts). This flag is true while that task runs. A metadata record that the task then passes to
   * {@link applyBeside} joins the batch of data, and shares its fsync.
   */
  #isGathering = false;
  readonly #riders: Rider[] = [];
  #closed = false;
  /**
   * Counts the batches that change this node's data. boot/ticks.ts uses it to tell other members that the data has
   * advanced.
   */
  changes = 0;
  /**
   * Wakes its listeners for each batch that changes this node's data, so that boot/ticks.ts can raise the node's tick.
   */
  readonly changed = new Signal();
  /** Called once when an fsync has failed, before the writer of the affected batch learns of the failure. */
  onFailed: () => void = () => {};
  /** Called each time the disk becomes full. */
  onFull: () => void = () => {};
  /** Called each time a full disk accepts values again. */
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

  /** How long an fsync or a read takes at present, in milliseconds. */
  get delayMs(): number {
    return Math.max(this.#writeTimer.delayMs, this.#readTimer.delayMs);
  }

  /**
   * For how many milliseconds writes have been waiting for the disk without any of them becoming durable. It is 0 if no
   * write is waiting.
   */
  get stalledMs(): number {
    return this.#pending === 0 ? 0 : this.#clock.monotonicMs() - this.#progressMs;
  }

  /**
   * Whether the disk had no space for the last value. Refused writes are not lost to this replica: hinted handoff and
   * anti-entropy send them again.
   */
  get isFull(): boolean {
    return this.#isFull;
  }

  /**
   * Whether the disk had no room for the record that counts this start of the node. Until that record is stored, the
   * next start would get the same number. So nothing else may be stored, and no other member or site may learn of this
   * start: they would later mistake the data directory for an old copy (I945).
   */
  get isStartUnrecorded(): boolean {
    return this.#startRecord !== undefined;
  }

  /**
   * Keeps the batch with the record of this node's start, which a full disk has refused. The batch is retried at each
   * later write, and whenever the node checks the disk for free space ({@link look}).
   */
  recordStartLater(batch: Batch): void {
    this.#startRecord = batch;
  }

  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /**
   * Whether so many bytes are waiting for the disk that the node must refuse further writes. If the disk hangs, they
   * would otherwise fill the memory (I198).
   */
  get isBacklogged(): boolean {
    return this.#pendingBytes >= this.pendingBytesMax;
  }

  apply(given: Batch, done: (error: StorageError | undefined) => void): void {
    // Every batch gets all fields. Otherwise each rare kind of batch would make V8 discard the store's optimized code.
    const { drops, records, entries, heard, meta, reserve } = given;
    const batch: Batch = { drops, records, entries, heard, meta, reserve };
    if (this.#startRecord !== undefined && given !== this.#startRecord && !isEmptyBatch(batch)) {
      this.#recordStart();
      this.#refused();
      return done("full");
    }
    if (!changesData(batch)) return this.#apply(batch, done);
    // Each batch that counts as a change of data makes boot/ticks.ts write a small record, to track how far the data
    // has advanced. On a full disk, a batch therefore counts only once it has succeeded. Writing that record for every
    // refused batch would use up the space that is reserved for deletes.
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
    const all = [...(meta ?? NONE), ...riders.map(({ record }) => record)];
    this.#apply(
      { drops, records, entries, heard, meta: all, reserve: rank === "value" ? undefined : rank },
      (error) => {
        done(error);
        for (const rider of riders) rider.done(error);
      },
    );
  }

  /**
   * Overwrites a small metadata record, if possible without an fsync of its own. Just before this class applies a batch
   * of data, it wakes the tasks that wait for its signal `changed`. If such a task calls this method, the record joins
   * that batch.
   *
   * Otherwise the record is written by itself, and may use the space that a full disk reserves for removing records
   * (`removal`). The store may write several batches with one fsync, and refuses them together. So if a full disk
   * refused this record, it could also refuse removals that would free space.
   */
  applyBeside(record: MetaWrite, done: Rider["done"]): void {
    if (this.#isGathering) this.#riders.push({ record, done });
    else this.apply({ meta: [record], reserve: "removal" }, done);
  }

  #apply(batch: Batch, done: (error: StorageError | undefined) => void): void {
    if (this.#pending++ === 0) this.#progressMs = this.#clock.monotonicMs();
    let isSettled = false;
    let hasReturned = false;
    // Compute the batch's size and priority now, so that the completion callback below does not refer to `batch`, which
    // would keep it in memory until its fsync.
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
      // Note when the disk last completed a write, by which a hanging disk is detected (`stalledMs`). A batch that is
      // refused synchronously has never reached the disk, so it does not count.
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

  /**
   * Asks the storage engine whether it has room, and updates `isFull`. So the node notices a full disk, and free space,
   * even when nothing is written.
   */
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

  /**
   * Tries again to store the number of this start of the node, which a full disk has refused. The record is written
   * twice, with an fsync each, because recovery discards the store's last write if it is damaged. If the only copy were
   * lost that way, the next start would reuse this start's number (see start/folder-boot.ts).
   */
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

  /**
   * Handles a write that was refused for lack of space. Only the first refusal is logged, because a busy node refuses
   * thousands of writes.
   */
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

/**
 * Whether the batch counts as a change of this node's data: it writes or removes records, or stores a consensus
 * promise. Other metadata does not count. After each change, a node has other members store metadata about how far its
 * data has advanced (boot/ticks.ts). If that were a change too, idle members would keep each other writing forever.
 */
function changesData({ records, drops, meta }: Batch): boolean {
  return Boolean(records?.length || drops?.length || meta?.some(({ name }) => name.startsWith(PROMISE_PREFIX)));
}

function bytesOfValues({ records = [] }: Batch): number {
  let bytes = 0;
  for (const { value } of records) if (value !== undefined) bytes += RECORD_BYTES + value.length;
  return bytes;
}
