/** A memory store for tests, whose reads can be slow and whose disk can be full, fail, lose power or damage records. */
import { SortedSet } from "../../src/ordering/sorted-set.js";
import { cutBehind, spanUnder, type Span } from "../../src/ordering/span.js";
import { Image, ownedBatch } from "../../src/ports/image.js";
import { MemoryStorage } from "../../src/ports/memory-storage.js";
import { NO_LOSSES, type Losses } from "../../src/ports/storage.js";
import type { Batch, IndexEntry, MetaWrite, ReadOutcome, RecordKey, RecordWrite } from "../../src/ports/storage.js";
import type { ScanFilter, Scanned, Storage, StorageError, StoredRecord } from "../../src/ports/storage.js";
import { decodeRecord } from "../../src/replication/record.js";
import { testPrimitives } from "../primitives.js";

interface Pending {
  readonly batch: Batch;
  readonly undo: Batch;
  readonly done: (error: StorageError | undefined) => void;
}

/** Calls a function after some virtual milliseconds. */
export type After = (delayMs: number, run: () => void) => void;

export class TestStorage implements Storage {
  /** If true, flushes find no space when they end, and their batches are undone. Until then these were visible. */
  full = false;
  /** If true, flushes fail when they end, and the store accepts nothing more. */
  failing = false;
  /** With 0, reads and scans call back before they return, as with LMDB. */
  readDelayMs = 0;
  lost: Losses = NO_LOSSES;
  flushMs = 2;
  /** Records that scans have visited. */
  visited = 0;
  orderLosses = 0;
  readonly #inner: MemoryStorage;
  /** The batches of the current flush, and those that wait for the next one. */
  #flushing: Pending[] = [];
  #pending: Pending[] = [];
  #failed = false;
  #closing: (() => void) | undefined;

  constructor(
    readonly after: After,
    readonly disk: Image = new Image(),
  ) {
    this.#inner = new MemoryStorage((run) => run(), disk);
  }

  get(key: RecordKey, done: (outcome: ReadOutcome) => void): void {
    this.#later(() => this.#inner.get(key, done));
  }

  peek(key: RecordKey): Uint8Array | "absent" | undefined {
    if (this.readDelayMs > 0 || this.#failed) return undefined;
    const record = this.#inner.peek(key);
    return record === "absent" || decodeRecord(testPrimitives, key.hash, record) !== undefined ? record : undefined;
  }

  getMeta(name: string, done: (outcome: ReadOutcome) => void): void {
    this.#later(() => this.#inner.getMeta(name, done));
  }

  scan(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (record: StoredRecord) => boolean,
    done: (result: Scanned) => void,
    only?: ScanFilter,
  ): void {
    const tags = new Map<bigint, number>();
    const note = ({ hash, tag }: IndexEntry): boolean => tags.set(hash, tag).size > 0;
    this.#inner.scanIndex(partition, fromHash, toHash, note, () => {});
    const take = (record: StoredRecord): boolean => {
      if (only?.tag(tags.get(record.hash) ?? 0) === false) return true;
      this.visited++;
      return visit(record);
    };
    // The records are visited now and the scan may end later: it does not visit batches that are applied in between.
    this.#inner.scan(partition, fromHash, toHash, take, (result) => this.#later(() => done(result)));
  }

  scanIndex(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (entry: IndexEntry) => boolean,
    done: (result: Scanned) => void,
  ): void {
    this.#inner.scanIndex(partition, fromHash, toHash, visit, (result) => this.#later(() => done(result)));
  }

  range(span: Span, limit: number, done: (entries: readonly Uint8Array[] | undefined) => void): void {
    this.#inner.range(span, limit, (entries) => this.#later(() => done(entries)));
  }

  /** As the log does when it finds a damaged run. */
  loseOrder(): void {
    this.disk.order = new SortedSet();
    this.orderLosses++;
  }

  scanMeta(prefix: string, visit: (name: string, value: Uint8Array) => void, done: () => void): void {
    this.#later(() => this.#inner.scanMeta(prefix, visit, done));
  }

  losses(done: (losses: Losses) => void): void {
    this.#later(() => done(this.lost));
  }

  apply(batch: Batch, done: (error: StorageError | undefined) => void): void {
    if (this.#failed || this.#closing !== undefined) return done("failed");
    this.#pending.push(this.#show(ownedBatch(batch), done));
    if (this.#flushing.length === 0) this.#startFlush();
  }

  close(done: () => void): void {
    this.#closing = done;
    if (this.#flushing.length === 0) done();
  }

  /** Loses everything that was not flushed. The next start uses `disk`. */
  cutPower(): void {
    this.#failed = true;
    this.#revert(this.#pending.splice(0));
    this.#revert(this.#flushing.splice(0));
  }

  /** Changes one byte of a record. Returns false if the key has no record. */
  damage(key: RecordKey, at = 30): boolean {
    const records = this.disk.partitions.get(key.partition) ?? [];
    const place = records.findIndex(({ hash }) => hash === key.hash);
    const record = records[place];
    if (record === undefined) return false;
    const value = record.value.slice();
    value[at % value.length] = (value[at % value.length] as number) ^ 1;
    records[place] = { ...record, value };
    return true;
  }

  damageMeta(prefix: string): number {
    const named = [...this.disk.meta].filter(([name]) => name.startsWith(prefix));
    for (const [, value] of named) value[value.length - 1] = (value.at(-1) as number) ^ 1;
    return named.length;
  }

  #later(run: () => void): void {
    if (this.readDelayMs === 0) run();
    else this.after(this.readDelayMs, run);
  }

  /** Makes a batch visible at once; it is durable after a flush. */
  #show(batch: Batch, done: Pending["done"]): Pending {
    const undo = this.#inverse(batch);
    this.#inner.apply(batch, () => {});
    return { batch, undo, done };
  }

  #startFlush(): void {
    this.#flushing = this.#pending.splice(0);
    if (this.#flushing.length > 0) this.after(this.flushMs, () => this.#endFlush());
    else this.#closing?.();
  }

  #endFlush(): void {
    const group = this.#flushing;
    if (this.full) {
      group.push(...this.#pending.splice(0));
      this.#revert(group);
    }
    if (this.failing) this.#failed = true;
    const error = this.failing ? "failed" : this.full ? "full" : undefined;
    for (const { done } of group) done(error);
    this.#startFlush();
  }

  #revert(group: readonly Pending[]): void {
    for (const { undo } of group.toReversed()) this.#inner.apply(undo, () => {});
  }

  #inverse(batch: Batch): Batch {
    const dropped = (batch.drops ?? []).flatMap((partition) => this.disk.partitions.get(partition) ?? []);
    const records: RecordWrite[] = [...dropped];
    for (const { partition, hash, key } of batch.records ?? []) {
      const stored = this.disk.record({ partition, hash, key });
      records.push(stored ?? { partition, hash, key, value: undefined });
    }
    const meta: MetaWrite[] = [];
    for (const { name } of batch.meta ?? []) {
      this.#inner.getMeta(name, (outcome) => meta.push({ name, value: valueOf(outcome) }));
    }
    const removed = [...(batch.entries?.removed ?? []), ...(batch.entries?.added ?? [])];
    const isThere = (from: Uint8Array) =>
      this.disk.order.take({ from, to: cutBehind(spanUnder(from), from), reverse: false }, 1).length > 0;
    return { records, meta, entries: { removed, added: removed.filter(isThere) } };
  }
}

function valueOf(outcome: ReadOutcome): Uint8Array | undefined {
  return outcome.kind === "found" ? outcome.value : undefined;
}
