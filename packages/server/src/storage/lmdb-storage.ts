/**
 * The storage port on LMDB, a B+tree on disk. Writes are collected and committed together, and are acknowledged after
 * the fsync (Dynamo §5, local persistence).
 */
import { dirname, join, resolve } from "node:path";
import { setImmediate } from "node:timers";
import {
  assert,
  type Batch,
  HASH_MAX,
  type IndexEntry,
  type Losses,
  NO_LOSSES,
  type ReadOutcome,
  type RecordKey,
  type Scanned,
  type Span,
  type Storage,
  type StorageError,
  type StoredRecord,
} from "@kvorum/core";
import type { RangeOptions, RootDatabase } from "lmdb";
import { Group, type KeyedWrite, PAGE_BYTES, writesBetween } from "./group.js";
import { LMDB_DATA_FILE } from "./data-folder/format-file.js";
import { hasMoved, pin, type Pinned } from "./data-folder/pinned.js";
import { keepOwner, makePrivateFolder } from "./data-folder/owner.js";
import { syncFolder } from "./data-folder/sync-folder.js";
import { causeOf, lacksSpace } from "./disk-errors.js";
import {
  after,
  hashIn,
  metaKey,
  ORDER_SPACE,
  parseEntry,
  parseMetaKey,
  parseRecord,
  recordBound,
  recordKey,
  recordValue,
} from "./lmdb-keys.js";
import { entryKey, entryValue, firstEntries, keysOf } from "./lmdb-order.js";

export interface LmdbOptions {
  /** The folder for LMDB's two files. It is created if it does not exist. */
  readonly path: string;
}

type Settle = (error: StorageError | undefined) => void;

const ABSENT: ReadOutcome = { kind: "absent" };
const DAMAGED: ReadOutcome = { kind: "damaged" };

/** Loads the package `lmdb` on demand. It is an optional dependency, because it contains native code. */
export const loadLmdb = (): Promise<typeof import("lmdb")> => import("lmdb");

/** Opens the store in a folder. Rejects with LMDB's error if its files cannot be opened. */
export async function openLmdb(options: LmdbOptions): Promise<Storage> {
  const { open } = await loadLmdb();
  const path = resolve(options.path);
  await makePrivateFolder(path);
  const db = open<Uint8Array, Buffer>({
    path,
    // Without this option, lmdb takes a path whose last part has an extension for a file, and not for a folder.
    noSubdir: false,
    encoding: "binary",
    keyEncoding: "binary",
    // Makes LMDB report a commit only after it has flushed the pages and then written the new root.
    overlappingSync: false,
    // The library's own batching is off, because `LmdbStorage` collects the writes for each transaction.
    eventTurnBatching: false,
    pageSize: PAGE_BYTES,
  });
  keepOwner(path);
  // LMDB flushes its files, but not the folders that contain their names.
  await syncFolder(path);
  await syncFolder(dirname(path));
  return new LmdbStorage(db, path);
}

/**
 * The storage port on LMDB. While LMDB flushes one transaction, new batches are collected for the next. The writes of
 * both are kept in memory until they are committed, and there reads and scans look first. Reads and scans are
 * synchronous: their callbacks run before the call returns.
 */
class LmdbStorage implements Storage {
  readonly #db: RootDatabase<Uint8Array, Buffer>;
  readonly #path: string;
  readonly #file: Pinned | undefined;
  #pending = new Group();
  #flushing: Group | undefined;
  #scheduled = false;
  /**
   * Set after a commit has failed, unless the disk was only full and the stored data is certainly unchanged. It has
   * that commit's writes, which may or may not be on disk, and those that were waiting behind it. Their keys then read
   * as damaged, and the store accepts no further writes.
   */
  #doubtful: readonly Group[] | undefined;
  #closing: (() => void) | undefined;
  orderLosses = 0;

  constructor(db: RootDatabase<Uint8Array, Buffer>, path: string) {
    this.#db = db;
    this.#path = path;
    this.#file = pin(join(path, LMDB_DATA_FILE));
  }

  get(key: RecordKey, done: (outcome: ReadOutcome) => void): void {
    const bytes = recordKey(key);
    const stored = this.#read(bytes);
    const value = stored.kind === "found" ? parseRecord(bytes, stored.value)?.value : undefined;
    if (stored.kind !== "found") done(stored);
    else done(value === undefined ? DAMAGED : { kind: "found", value });
  }

  getMeta(name: string, done: (outcome: ReadOutcome) => void): void {
    done(this.#read(metaKey(name)));
  }

  scan(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (record: StoredRecord) => boolean,
    done: (result: Scanned) => void,
  ): void {
    this.#scanRange(partition, fromHash, toHash, done, (key, stored) => {
      const record = parseRecord(key, stored);
      return record === undefined ? "damaged" : visit(record);
    });
  }

  /**
   * Gives `visit` only each record's hash and its small header, which has the digest of its content, for callers that
   * need no values, such as the builder of Merkle trees. LMDB may still read the value's pages from the disk.
   */
  scanIndex(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (entry: IndexEntry) => boolean,
    done: (result: Scanned) => void,
  ): void {
    this.#scanRange(partition, fromHash, toHash, done, (key, stored) => {
      const entry = parseEntry(key, stored);
      return entry === undefined ? "damaged" : visit(entry);
    });
  }

  range(span: Span, limit: number, done: (entries: readonly Uint8Array[] | undefined) => void): void {
    if (this.#doubtful !== undefined || this.#closing !== undefined) return done(undefined);
    const uncommitted = writesBetween([this.#flushing, this.#pending], ...keysOf(span));
    const entries = firstEntries(span, limit, (range) => this.#stored(range), uncommitted);
    if (entries === undefined) {
      this.orderLosses++;
      this.#drop(Buffer.of(ORDER_SPACE), Buffer.of(ORDER_SPACE + 1));
      this.apply({}, () => {});
    }
    done(entries);
  }

  scanMeta(prefix: string, visit: (name: string, value: Uint8Array) => void, done: () => void): void {
    const from = metaKey(prefix);
    this.#walk(from, after(from), (key, value) => {
      visit(parseMetaKey(key), value);
      return true;
    });
    done();
  }

  apply(batch: Batch, done: Settle): void {
    if (this.#doubtful !== undefined || this.#closing !== undefined) return done("failed");
    for (const partition of batch.drops ?? [])
      this.#drop(recordBound(partition, 0n), after(recordBound(partition, HASH_MAX)));
    for (const record of batch.records ?? []) this.#pending.put(recordKey(record), recordValue(record));
    for (const entry of batch.entries?.removed ?? []) this.#pending.put(entryKey(entry), undefined);
    for (const entry of batch.entries?.added ?? []) this.#pending.put(entryKey(entry), entryValue(entry));
    for (const fact of batch.meta ?? []) this.#pending.put(metaKey(fact.name), fact.value);
    this.#pending.onSettled(done);
    if (this.#flushing !== undefined || this.#scheduled) return;
    // The flush begins after this turn of the event loop, so that it includes all batches of the turn.
    this.#scheduled = true;
    setImmediate(() => {
      this.#scheduled = false;
      this.#flush();
    });
  }

  losses(done: (losses: Losses) => void): void {
    done(NO_LOSSES);
  }

  close(done: () => void): void {
    assert(this.#closing === undefined, "a storage is closed once");
    this.#closing = done;
    this.#closeIfIdle();
  }

  #scanRange(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    done: (result: Scanned) => void,
    visit: (key: Buffer, stored: Uint8Array) => boolean | "damaged",
  ): void {
    const end = toHash === HASH_MAX ? after(recordBound(partition, HASH_MAX)) : recordBound(partition, toHash + 1n);
    const hashes: bigint[] = [];
    const unreadable = this.#walk(recordBound(partition, fromHash), end, (key, stored) => {
      const verdict = visit(key, stored);
      if (verdict === "damaged") hashes.push(hashIn(key));
      return verdict !== false;
    });
    done({ damaged: unreadable + hashes.length, hashes });
  }

  /**
   * Adds a delete for each key in the range to the next transaction, because LMDB has no faster way to delete a range.
   */
  #drop(from: Buffer, end: Buffer): void {
    const keys: Buffer[] = [];
    this.#walk(from, end, (key) => keys.push(key) > 0);
    for (const key of keys) this.#pending.put(key, undefined);
  }

  #read(key: Buffer): ReadOutcome {
    const written = this.#pending.get(key) ?? this.#flushing?.get(key);
    if (written !== undefined) return written.value === undefined ? ABSENT : { kind: "found", value: written.value };
    if (this.#doubtful?.some((group) => group.get(key) !== undefined)) return DAMAGED;
    try {
      const value = this.#db.getBinary(key);
      return value === undefined ? ABSENT : { kind: "found", value };
    } catch {
      return DAMAGED;
    }
  }

  /**
   * Visits the keys from `from` up to `end` in order, from LMDB and from the writes that are not committed yet, until
   * `visit` returns false. Returns how much damage it met: one for each key whose commit has an unknown outcome, and
   * one for an unreadable page, at which the scan of LMDB ends.
   */
  #walk(from: Buffer, end: Buffer, visit: (key: Buffer, value: Uint8Array) => boolean): number {
    const overlay = writesBetween(this.#doubtful ?? [this.#flushing, this.#pending], from, end);
    let damaged = 0;
    let next = 0;
    const visitWrite = (write: KeyedWrite): boolean => {
      if (this.#doubtful === undefined) return write.value === undefined || visit(write.key, write.value);
      damaged++;
      return true;
    };
    for (const stored of this.#stored({ start: from, end })) {
      if (stored === "unreadable") {
        damaged++;
        break;
      }
      for (; next < overlay.length && order(overlay, next, stored.key) < 0; next++) {
        if (!visitWrite(overlay[next] as KeyedWrite)) return damaged;
      }
      // An uncommitted write replaces the stored value. The write itself is visited in the next iteration, or after the
      // loop.
      const replaced = next < overlay.length && order(overlay, next, stored.key) === 0;
      if (!replaced && !visit(stored.key, stored.value)) return damaged;
    }
    for (; next < overlay.length; next++) if (!visitWrite(overlay[next] as KeyedWrite)) break;
    return damaged;
  }

  /**
   * The keys and values that LMDB has in a range. If a page cannot be read, the last item is "unreadable". An exception
   * in the caller's loop over these items is not caught here, so it is not mistaken for damage.
   */
  *#stored(range: RangeOptions): Generator<{ key: Buffer; value: Uint8Array } | "unreadable"> {
    try {
      yield* this.#db.getRange(range);
    } catch {
      yield "unreadable";
    }
  }

  #flush(): void {
    const group = this.#pending;
    this.#pending = new Group();
    this.#flushing = group;
    const committed = this.#db.batch(() => {
      // The promises of the single writes are ignored, because that of the batch includes them.
      for (const { key, value } of group.sortedWrites()) {
        if (value === undefined) void this.#db.remove(key);
        else void this.#db.put(key, value);
      }
    });
    void committed
      .then(() => this.#refuseGone())
      .then(
        () => this.#committed(group),
        (error: unknown) => this.#failed(group, error),
      );
  }

  /**
   * Fails a commit if the data file was deleted, moved or replaced. LMDB would go on writing into the open file, but a
   * restart would not find those writes.
   */
  async #refuseGone(): Promise<void> {
    if (await hasMoved(this.#file)) throw new Error(`${LMDB_DATA_FILE} was deleted or moved`);
  }

  #committed(group: Group): void {
    this.#flushing = undefined;
    group.settle(undefined);
    if (!this.#pending.empty && !this.#scheduled) this.#flush();
    this.#closeIfIdle();
  }

  /**
   * The commit of `group` failed. Batches that were applied since then may have been computed from its writes, so they
   * fail too. Both sets of writes are removed from the store's uncommitted writes before their callbacks run, because
   * these may read or write again.
   */
  async #failed(group: Group, error: unknown): Promise<void> {
    const cause = await causeOf(error);
    const unchanged = this.#rootUnchanged();
    const outcome = unchanged && (await lacksSpace(cause, this.#path, group.pageBytes)) ? "full" : "failed";
    const pending = this.#pending;
    this.#pending = new Group();
    this.#flushing = undefined;
    if (outcome === "failed") this.#doubtful = [group, pending];
    group.settle(outcome);
    pending.settle(outcome);
    if (!this.#pending.empty && !this.#scheduled) this.#flush();
    this.#closeIfIdle();
  }

  /**
   * Whether the last commit, which has failed, has certainly left the stored data as it was. Only then can the store
   * continue after a full disk. LMDB writes and flushes new pages first, and then the root that refers to them. If it
   * failed at the root, it is unknown which root is on disk, and LMDB refuses all further transactions. So this tries
   * an empty transaction.
   */
  #rootUnchanged(): boolean {
    try {
      this.#db.transactionSync(() => undefined);
      return true;
    } catch {
      return false;
    }
  }

  #closeIfIdle(): void {
    const done = this.#closing;
    if (done === undefined || this.#flushing !== undefined || !this.#pending.empty) return;
    void this.#db.close().then(done);
  }
}

function order(overlay: readonly KeyedWrite[], index: number, key: Buffer): number {
  return (overlay[index] as KeyedWrite).key.compare(key);
}
