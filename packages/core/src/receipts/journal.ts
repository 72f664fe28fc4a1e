/**
 * The journal: the receipts that have left the states of this node's keys (decision 81). It is on disk and in backups, but
 * in no hash tree, because receipts need no agreement. Each kind has a volume with its own horizon. They share the budget
 * on disk, and the largest one gives way, so that a flood of one kind does not push the others out.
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
 * Shares of the budget of memory. Receipts of dots outlast their retries, because an owner that was away for
 * hours may bring a second dot. The others contain users' values, and go.
 */
const SHARES = {
  dot: { isLasting: true, index: 0.44, cache: 0.05 },
  ballot: { isLasting: false, index: 0.27, cache: 0.03 },
  answer: { isLasting: false, index: 0.1, cache: 0.05 },
} as const;
const LASTING_BYTES_MAX = 32 * 1024 * 1024;
/** The share of its budget to which the journal shrinks on a full disk. */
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
  /** The machine's, until the node has the cluster's. */
  clock: JournalOptions["clock"];
  /** Whether {@link load} has found damaged records. */
  wasDamaged = false;
  readonly #options: JournalOptions;
  readonly #diskBytesMax: number;
  readonly #refused = new Signal();
  /** Set while it runs. */
  #log: Log | undefined;
  #isFitting = false;
  #hasWarned = false;
  /** When it last gave up receipts for lack of space, on the monotonic clock. */
  #overflowedAtMs = -Infinity;

  constructor(options: JournalOptions) {
    const { primitives, storage, partitions, settings } = options;
    this.#options = options;
    this.clock = options.clock;
    // Partitions have 16 bits in the store, so the largest possible ring leaves no number for the journal.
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
      // Each partition has an open page, and together these must stay small beside the budget.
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

  /** Of all receipts, also those that fill no page yet. With many partitions, these may be megabytes. */
  get receiptBytes(): number {
    return this.volumes.reduce((sum, { openBytes }) => sum + openBytes, this.diskBytes);
  }

  /** For how long back it has every receipt; at most the ten minutes that retries may take. */
  get keptMs(): number {
    const { clock } = this;
    let keptMs: number = limits.operationMemoryMs;
    for (const { horizon } of this.volumes) {
      // After a start, only the wall clock knows the horizon's age.
      if (horizon)
        keptMs = Math.min(keptMs, Math.max(clock.monotonicMs() - horizon.madeByMs, clock.wallMs() - horizon.atMs));
    }
    return keptMs;
  }

  /** Whether it has lately given up receipts for lack of space. Other losses come from damage, and do not go on. */
  get isOutOfSpace(): boolean {
    return this.clock.monotonicMs() - this.#overflowedAtMs < limits.operationMemoryMs;
  }

  /** Reads all records, and builds the index. `hasLosses`: the store has lost records, and does not know which. */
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

  /** A state is damaged, and with it receipts that have not reached the journal. `kind`: theirs, if it is known. */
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

  /** The disk has refused a write, so the journal frees what it can spare (I952). */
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
      // A full disk refuses thousands of writes each second, and the store is still inside the call that reports this one.
      yield* sleep(this.clock, GIVE_WAY_AFTER_MS, "the moment to free space");
      for (const volume of this.volumes) volume.dropOld(true);
      this.#fit(this.#diskBytesMax * SHARE_WHEN_FULL);
    }
  }

  /** Receipts were not written, because the disk is full. Their keys are gone, so one horizon each second is exact enough. */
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

  /** One line when it begins, and one when it ends. */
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
