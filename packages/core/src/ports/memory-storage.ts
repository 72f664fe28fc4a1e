/**
 * The storage port in memory, for tests, the simulator and benchmarks. Writes are visible at once and count as durable
 * when `defer` runs their callbacks.
 */
import { assert } from "../base/assert.js";
import type { Span } from "../ordering/span.js";
import { Image, ownedBatch } from "./image.js";
import {
  NO_LOSSES,
  type Batch,
  type IndexEntry,
  type Losses,
  type ReadOutcome,
  type RecordKey,
  type Scanned,
  type Storage,
  type StorageError,
  type StoredRecord,
} from "./storage.js";

/**
 * Calls `run` later, never before returning, like `setImmediate` or a timer of the simulator. Each run simulates one
 * fsync, and makes durable the batches that were applied before it was requested. If runs are reordered, callbacks
 * still come in the order of `apply`.
 */
export type Defer = (run: () => void) => void;

type Durable = (error: StorageError | undefined) => void;

const ABSENT: ReadOutcome = { kind: "absent" };

export class MemoryStorage implements Storage {
  readonly orderLosses = 0;
  readonly #defer: Defer;
  readonly #image: Image;
  /** Callbacks of the batches that are not durable yet, oldest first. The first belongs to batch number `#completed`. */
  readonly #waiting: Durable[] = [];
  #completed = 0;
  #open = true;
  /** The callback of `close`, which is called once all batches are durable. */
  #closing: (() => void) | undefined;

  /** `image` holds the data, like a data directory: pass it to another instance to open the same data again. */
  constructor(defer: Defer, image = new Image()) {
    this.#defer = defer;
    this.#image = image;
  }

  get(key: RecordKey, done: (outcome: ReadOutcome) => void): void {
    done(outcomeOf(this.#image.get(key)));
  }

  peek(key: RecordKey): Uint8Array | "absent" {
    return this.#image.get(key) ?? "absent";
  }

  scan(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (record: StoredRecord) => boolean,
    done: (result: Scanned) => void,
  ): void {
    for (const record of this.#image.range(partition, fromHash, toHash)) if (!visit(record)) break;
    done({ damaged: 0 });
  }

  scanIndex(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (entry: IndexEntry) => boolean,
    done: (result: Scanned) => void,
  ): void {
    for (const record of this.#image.range(partition, fromHash, toHash)) if (!visit(record)) break;
    done({ damaged: 0 });
  }

  range(span: Span, limit: number, done: (entries: readonly Uint8Array[] | undefined) => void): void {
    done(this.#image.order.take(span, limit));
  }

  apply(batch: Batch, done: Durable): void {
    if (!this.#open) return done("failed");
    this.#image.apply(ownedBatch(batch));
    this.#waiting.push(done);
    const upTo = this.#completed + this.#waiting.length;
    this.#defer(() => this.#complete(upTo));
  }

  getMeta(name: string, done: (outcome: ReadOutcome) => void): void {
    done(outcomeOf(this.#image.meta.get(name)));
  }

  scanMeta(prefix: string, visit: (name: string, value: Uint8Array) => void, done: () => void): void {
    const { meta } = this.#image;
    for (const name of this.#image.metaNames(prefix)) visit(name, meta.get(name) as Uint8Array);
    done();
  }

  losses(done: (losses: Losses) => void): void {
    done(NO_LOSSES);
  }

  close(done: () => void): void {
    assert(this.#open, "the storage is closed only once");
    this.#open = false;
    this.#closing = done;
    this.#closeIfIdle();
  }

  #complete(upTo: number): void {
    while (this.#completed < upTo) {
      const done = this.#waiting.shift() as Durable;
      this.#completed++;
      done(undefined);
    }
    this.#closeIfIdle();
  }

  #closeIfIdle(): void {
    if (this.#waiting.length > 0) return;
    const done = this.#closing;
    this.#closing = undefined;
    done?.();
  }
}

function outcomeOf(value: Uint8Array | undefined): ReadOutcome {
  return value === undefined ? ABSENT : { kind: "found", value };
}
