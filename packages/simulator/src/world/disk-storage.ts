/** The storage port of one process on a simulated disk: collects batches, flushes them together, and calls back in their order. */
import { decodeRecord, NO_LOSSES, ownedBatch } from "@kvorum/core";
import type { Batch, IndexEntry, Losses, Primitives, ReadOutcome, RecordKey, Rng, Scanned } from "@kvorum/core";
import type { Span, Storage, StorageError, StoredRecord } from "@kvorum/core";
import type { Disk } from "./disk.js";
import type { Process } from "./process.js";

export interface DiskTimes {
  /** How long a flush takes on a healthy disk, roughly. */
  readonly flushMs: number;
  /** Reads answer later instead of within the call. */
  readonly slowReads: boolean;
}

export interface FlushWatch {
  flushing(batches: number): void;
  flushed(batches: number): void;
  failed(): void;
  /** A record was written only in part. */
  torn(): void;
  refused(): void;
  slowed(): void;
}

type Settle = (error: StorageError | undefined) => void;

const READ_MS = 0.3;
/** Batches that arrive within this time of the first one share its flush. */
const GATHER_MS = 0.05;
const ABSENT: ReadOutcome = { kind: "absent" };

export class DiskStorage implements Storage {
  orderLosses = 0;
  readonly #waiting: Settle[] = [];
  #flushing = false;
  #failed = false;
  #closed = false;
  #closing: (() => void) | undefined;
  readonly #rng: Rng;

  constructor(
    readonly disk: Disk,
    readonly process: Process,
    readonly times: DiskTimes,
    readonly watch: FlushWatch,
    readonly primitives: Primitives,
  ) {
    this.#rng = disk.rng;
  }

  get(key: RecordKey, done: (outcome: ReadOutcome) => void): void {
    this.#read(outcomeOf(this.disk.visible.get(key)), done);
  }

  /** A damaged record is in no memory: only a read of the disk meets it. */
  peek(key: RecordKey): Uint8Array | "absent" | undefined {
    if (this.#failed || this.times.slowReads || this.#hasSlowedReads) return undefined;
    const record = this.disk.visible.get(key);
    if (record === undefined) return "absent";
    return decodeRecord(this.primitives, key.hash, record) === undefined ? undefined : record;
  }

  scan(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (record: StoredRecord) => boolean,
    done: (result: Scanned) => void,
  ): void {
    this.#read(this.disk.visible.range(partition, fromHash, toHash), (records) => {
      for (const record of records) if (!visit(record)) break;
      done({ damaged: 0 });
    });
  }

  /** The index is in memory, so this needs no read of the disk. */
  scanIndex(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (entry: IndexEntry) => boolean,
    done: (result: Scanned) => void,
  ): void {
    for (const record of this.disk.visible.range(partition, fromHash, toHash)) if (!visit(record)) break;
    done({ damaged: 0 });
  }

  range(span: Span, limit: number, done: (entries: readonly Uint8Array[] | undefined) => void): void {
    const { orderLosses } = this;
    this.#read(this.disk.visible.order.take(span, limit), (entries) => {
      if (this.process.alive && this.disk.meetsOrderDamage()) this.orderLosses++;
      done(this.orderLosses === orderLosses && !this.#failed ? entries : undefined);
    });
  }

  getMeta(name: string, done: (outcome: ReadOutcome) => void): void {
    this.#read(outcomeOf(this.disk.visible.meta.get(name)), done);
  }

  scanMeta(prefix: string, visit: (name: string, value: Uint8Array) => void, done: () => void): void {
    const image = this.disk.visible;
    for (const name of image.metaNames(prefix)) visit(name, image.meta.get(name) as Uint8Array);
    done();
  }

  losses(done: (losses: Losses) => void): void {
    done(NO_LOSSES);
  }

  apply(batch: Batch, done: Settle): void {
    // Code of a dead process that still runs must not change anything.
    if (!this.process.alive) return;
    if (this.#failed || this.#closed) return done("failed");
    if (this.disk.full) {
      this.watch.refused();
      this.#later(GATHER_MS, () => done("full"));
      return;
    }
    this.disk.write(ownedBatch(batch));
    this.#waiting.push(done);
    this.#startFlush();
  }

  close(done: () => void): void {
    this.#closed = true;
    this.#closing = done;
    this.#closeIfIdle();
  }

  /** Returns what was there when the read began, after the time that the disk needs. */
  #read<T>(found: T, done: (found: T) => void): void {
    const { slowness, lateness } = this.disk;
    if (this.#hasSlowedReads) this.watch.slowed();
    else if (!this.times.slowReads) return done(found);
    this.#later(READ_MS * slowness * this.#rng.float() + lateness.readMs, () => done(found));
  }

  get #hasSlowedReads(): boolean {
    return this.disk.slowness > 1 || this.disk.lateness.readMs > 0;
  }

  #startFlush(): void {
    if (this.#flushing || this.#waiting.length === 0 || this.#failed) return;
    this.#flushing = true;
    this.#later(GATHER_MS, () => {
      const batches = this.#waiting.length;
      const upTo = this.disk.writtenUpTo;
      const { slowness, lateness } = this.disk;
      const takesMs = this.times.flushMs * (0.5 + this.#rng.float()) * slowness + lateness.flushMs;
      if (slowness > 1 || lateness.flushMs > 0) this.watch.slowed();
      // Set the timer before telling the watchers, because one of them may end this process.
      this.#later(takesMs, () => this.#endFlush(batches, upTo));
      this.watch.flushing(batches);
    });
  }

  #endFlush(batches: number, upTo: number): void {
    if (this.disk.failNextFlush) return this.#fail();
    this.disk.flush(upTo);
    this.#flushing = false;
    this.watch.flushed(batches);
    for (const settle of this.#waiting.splice(0, batches)) {
      if (this.process.alive) settle(undefined);
    }
    this.#startFlush();
    this.#closeIfIdle();
  }

  /** The kernel has dropped the pages. A second flush would report success without writing them, so it is never tried. */
  #fail(): void {
    this.disk.failNextFlush = false;
    this.#failed = true;
    if (this.disk.lose()) this.watch.torn();
    this.watch.failed();
    for (const settle of this.#waiting.splice(0)) if (this.process.alive) settle("failed");
    this.#closeIfIdle();
  }

  #closeIfIdle(): void {
    if (this.#waiting.length > 0) return;
    const done = this.#closing;
    this.#closing = undefined;
    done?.();
  }

  #later(delayMs: number, run: () => void): void {
    this.process.clock.after(delayMs, run);
  }
}

function outcomeOf(value: Uint8Array | undefined): ReadOutcome {
  return value === undefined ? ABSENT : { kind: "found", value };
}
