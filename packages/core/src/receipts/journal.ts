/**
 * The journal stores this node's older receipts, once they have been moved out of their keys' states (decision 81). It
 * is on disk and in backups. It is in no Merkle tree, because replicas need not agree on their receipts.
 *
 * There is one `Volume` for each kind of receipt: `dot` for eventually consistent keys, `ballot` for registers, and
 * `answer` for the long results of operations on registers. Each volume has its own *horizon*, the time up to which it
 * may have lost receipts. The volumes share one budget on disk. If that is exceeded, the largest shrinks, so that a
 * flood of one kind does not push the others out.
 */
import { limits } from "../base/limits.js";
import type { Primitives } from "../base/primitives.js";
import { all, IDLE, Signal, sleep, type Task } from "../base/task.js";
import type { Clock } from "../ports/clock.js";
import type { Log } from "../ports/log.js";
import { MemoryStorage } from "../ports/memory-storage.js";
import { receiptKinds, type ReceiptKind } from "../wire/receipt-messages.js";
import { JournalRecords, type JournalRecord, type JournalStorage } from "./journal-records.js";
import { SHARE_KEPT } from "./pages.js";
import { Volume } from "./volume.js";

export interface JournalOptions {
  readonly primitives: Primitives;
  readonly storage: JournalStorage;
  readonly clock: Pick<Clock, "wallMs" | "monotonicMs" | "after">;
  readonly partitions: number;
  readonly settings: { readonly journalBytesMax: number; readonly journalMemoryBytes: number };
}

/**
 * The settings for each kind of receipt. `index` and `cache` are its fractions of the journal's memory budget.
 * `isLasting` says whether its receipts are kept even when they are too old for any retry.
 *
 * Those of eventually consistent keys (`dot`) are: a replica that was down for hours may bring another attempt of the
 * same write under a different dot, which must still be recognized. The receipts of registers (`ballot`) and their long
 * results (`answer`) contain users' values, and so are deleted.
 */
const SHARES = {
  dot: { isLasting: true, index: 0.44, cache: 0.05 },
  ballot: { isLasting: false, index: 0.27, cache: 0.03 },
  answer: { isLasting: false, index: 0.1, cache: 0.05 },
} as const;
const LASTING_BYTES_MAX = 32 * 1024 * 1024;
/**
 * When the disk is full, the journal deletes receipts to free space, until it takes only this fraction of its usual
 * limit on disk.
 */
const SHARE_WHEN_FULL = 1 / 16;
const PAGE_BYTES = 4_096;
const TIDY_EVERY_MS = 60_000;
const GIVE_WAY_AFTER_MS = 1_000;

export class Journal {
  readonly dot: Volume;
  readonly ballot: Volume;
  readonly answer: Volume;
  readonly volumes: readonly Volume[];
  readonly records: JournalRecords;
  /**
   * The clock by which the journal dates its receipts. The journal is opened before the node has joined the others, so
   * this is the machine's own clock at first. It is later replaced by the clock that the nodes agree on.
   */
  clock: JournalOptions["clock"];
  /** Whether {@link load} has found damaged records. */
  wasDamaged = false;
  readonly #options: JournalOptions;
  readonly #diskBytesMax: number;
  readonly #refused = new Signal();
  /** The node's logger. It is set only while {@link run} is running, so it also shows whether the journal is active. */
  #log: Log | undefined;
  #isFitting = false;
  #hasWarned = false;
  /** When the journal last dropped receipts for lack of space, on the monotonic clock. */
  #overflowedAtMs = -Infinity;

  constructor(options: JournalOptions) {
    const { primitives, storage, partitions, settings } = options;
    this.#options = options;
    this.clock = options.clock;
    // The journal needs a partition number of its own, and those have 16 bits in the storage engine. The largest
    // possible ring leaves none free, so the journal is then kept in memory.
    const isOnDisk = partitions < limits.partitionsMax;
    const records = new JournalRecords(
      primitives,
      isOnDisk ? storage : new MemoryStorage((run) => void this.clock.after(0, run)),
      isOnDisk ? partitions + 1 : 0,
    );
    const memory = settings.journalMemoryBytes;
    const disk = (this.#diskBytesMax = isOnDisk ? settings.journalBytesMax : memory / 4);
    const clock = { wallMs: () => this.clock.wallMs(), monotonicMs: () => this.clock.monotonicMs() };
    const volumeOf = (kind: ReceiptKind): Volume => {
      const share = SHARES[kind];
      const budget = {
        lastingBytes: share.isLasting ? Math.min(LASTING_BYTES_MAX, disk / 12) : 0,
        indexBytes: memory * share.index,
        cacheBytes: memory * share.cache,
      };
      // Each partition collects receipts until they fill a page, and keeps them both in memory and on disk meanwhile.
      // With many partitions, pages must be smaller, so that all these unfinished pages together take only a small part
      // of the journal's memory and of its disk space.
      const pageBytes = Math.min(PAGE_BYTES, Math.min(disk / 24, budget.cacheBytes) / partitions);
      return new Volume({ kind, records, clock, budget, pageBytes, onChange: () => this.#fit() });
    };
    this.records = records;
    this.dot = volumeOf("dot");
    this.ballot = volumeOf("ballot");
    this.answer = volumeOf("answer");
    this.volumes = receiptKinds.map((kind) => this[kind]);
  }

  get isOnDisk(): boolean {
    return this.records.storage === this.#options.storage;
  }

  get memoryBytes(): number {
    return this.volumes.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
  }

  get diskBytes(): number {
    return this.volumes.reduce((sum, { diskBytes }) => sum + diskBytes, 0);
  }

  /**
   * The size of all receipts in the journal. Unlike `diskBytes`, it includes those that do not fill a page yet, which
   * can be megabytes if there are many partitions.
   */
  get receiptBytes(): number {
    return this.volumes.reduce((sum, { openBytes }) => sum + openBytes, this.diskBytes);
  }

  /**
   * For how far back in time the journal is known to have every receipt. The result is at most the ten minutes during
   * which a write may be retried.
   */
  get keptMs(): number {
    const { clock } = this;
    let keptMs: number = limits.operationMemoryMs;
    for (const { horizon } of this.volumes) {
      // A volume has all receipts that are newer than its horizon, so the horizon's age is how far back the volume is
      // complete. Measure that age by the monotonic clock and by the wall clock, and take the larger. The monotonic
      // clock does not know how old a horizon from before a restart is, and the wall clock may have been set back.
      if (horizon)
        keptMs = Math.min(keptMs, Math.max(clock.monotonicMs() - horizon.madeByMs, clock.wallMs() - horizon.atMs));
    }
    return keptMs;
  }

  /**
   * Whether the journal has dropped receipts for lack of space in the last ten minutes. Unlike a loss through damage,
   * that is likely to continue.
   */
  get isOutOfSpace(): boolean {
    return this.clock.monotonicMs() - this.#overflowedAtMs < limits.operationMemoryMs;
  }

  /**
   * Reads all the journal's records at startup, and builds the index. `hasLosses` says that the storage engine has lost
   * records and does not know which, so any receipt may be missing.
   */
  load(past: { readonly hasLosses: boolean; readonly isFirstStart: boolean }, done: () => void): void {
    const take = (record: JournalRecord): void => this[record.kind].load(record);
    this.records.load(take, (damaged) => {
      for (const volume of this.volumes) volume.endLoad();
      this.wasDamaged = damaged !== undefined;
      const isDamaged = past.hasLosses || damaged !== undefined;
      const isForgotten = !past.isFirstStart && !this.isOnDisk;
      if (isDamaged || isForgotten) for (const volume of this.volumes) volume.lose();
      if (damaged === undefined) done();
      else this.records.storage.apply({ records: damaged }, () => done());
    });
  }

  /**
   * Notes that receipts may have been lost outside the journal, because a key's state was damaged or is out of date. A
   * state holds its newest receipts itself. `kind` is the kind of those receipts, if it is known.
   */
  loseStates(kind?: ReceiptKind): void {
    for (const volume of kind === undefined ? [this.dot, this.ballot] : [this[kind]]) volume.lose();
  }

  *run(log: Log): Task {
    this.#log = log;
    try {
      yield* all([this.#tidy(), this.#shrinkWhenFull()]);
    } finally {
      this.#log = undefined;
      for (const { archive } of this.volumes) archive.isStopped = true;
    }
  }

  /**
   * Tells the journal that a write has failed because the disk is full. The journal then shrinks, to free space (I952).
   */
  giveWay(): void {
    this.#refused.wake();
  }

  *#tidy(): Task {
    for (;;) {
      for (const volume of this.volumes) volume.tidy();
      this.#fit();
      yield* sleep(this.clock, TIDY_EVERY_MS, IDLE);
    }
  }

  *#shrinkWhenFull(): Task {
    for (;;) {
      yield* this.#refused.wait(undefined);
      // A write has just been rejected because the disk is full. Wait before freeing space, for two reasons. A full
      // disk rejects thousands of writes each second, and one cleanup should serve them all. And the storage engine is
      // still inside the call that has reported the rejection, so the journal should not write to it yet.
      yield* sleep(this.clock, GIVE_WAY_AFTER_MS, "the moment to free space");
      for (const volume of this.volumes) volume.dropOld(true);
      this.#fit(this.#diskBytesMax * SHARE_WHEN_FULL);
    }
  }

  /**
   * Notes that receipts were dropped instead of being written, because the disk is full. That happens while the records
   * of a deleted DynamoDB table are removed, whose receipts would otherwise move to the journal.
   *
   * This advances the volume's horizon, the time up to which receipts may be lost. It is called for each removed
   * record, but advances the horizon, which needs a write, at most once a second. That is exact enough, because the
   * dropped receipts date from before the table's deletion.
   */
  loseForSpace(volume: Volume): void {
    const { clock } = this;
    this.#overflowedAtMs = clock.monotonicMs();
    if ((volume.horizon?.madeByMs ?? -Infinity) < clock.monotonicMs() - 1_000) volume.lose();
  }

  #fit(bytesMax = this.#diskBytesMax): void {
    if (this.#isFitting || this.#log === undefined) return;
    this.#isFitting = true;
    for (let isOver = this.diskBytes > bytesMax; isOver; isOver = this.diskBytes > bytesMax * SHARE_KEPT) {
      const [largest, second] = this.volumes.toSorted((a, b) => b.diskBytes - a.diskBytes) as [Volume, Volume];
      const wantedBytes = largest.diskBytes - (this.diskBytes - bytesMax * SHARE_KEPT);
      if (largest.shrinkTo(Math.max(wantedBytes, second.diskBytes * SHARE_KEPT)))
        this.#overflowedAtMs = this.clock.monotonicMs();
    }
    this.#isFitting = false;
    this.#warn(this.#log);
  }

  /**
   * Logs a warning when the journal begins to cover less than the ten minutes that retries need, and another message
   * when it covers them again.
   */
  #warn(log: Log): void {
    const { keptMs, isOutOfSpace } = this;
    const isShort = keptMs < limits.operationMemoryMs;
    if (isShort === this.#hasWarned) return;
    this.#hasWarned = isShort;
    if (!isShort) return log("info", "the journal keeps ten minutes of deduplication records again");
    log(
      "warn",
      "the journal keeps less than ten minutes of deduplication records: a late retry may fail or run twice",
      {
        keptSeconds: Math.floor(keptMs / 1000),
        cause: isOutOfSpace ? "the disk is full, or too small for this rate of writes" : "records were lost",
        bytes: this.diskBytes,
        bytesMax: Math.floor(this.#diskBytesMax),
      },
    );
  }
}
