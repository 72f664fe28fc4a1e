/**
 * Kvorum's storage engine: the storage port on an append-only log, as in Bitcask (Sheehy and Smith, 2010). Dynamo's paper calls this the local
 * persistence component (section 5).
 */
import {
  assert,
  compareBytes,
  run,
  TAG_MAX,
  wait,
  type Batch,
  type IndexEntry,
  type Losses,
  type ReadOutcome,
  type RecordKey,
  type ScanFilter,
  type Scanned,
  type Span,
  type Storage,
  type StoredRecord,
  type Task,
} from "@kvorum/core";
import { high32, joined, low32 } from "./format/hash.js";
import type { Unlock } from "./disk.js";
import { indexFile, SEGMENT_HEADER_BYTES, segmentFile } from "./format/segment-header.js";
import type { Settle } from "./group.js";
import type { Compactor } from "./compactor.js";
import { nameAt, type KeyIndex, type Name } from "./index/key-index.js";
import { ENTRY_WORDS, isDamaged, word, type IsWanted } from "./index/entry-table.js";
import type { LogWriter } from "./log-writer.js";
import type { Order, OrderStats } from "./order/order.js";
import { ABSENT, DAMAGED, outcomeOf, type ReadFor, type ReadRecord, type RecordReader } from "./record-reader.js";
import { placeIn, type RecordPlace } from "./record-place.js";
import type { Mending } from "./recovery/mending.js";
import type { RecoveryReport } from "./recovery/recover.js";
import type { ReserveFile } from "./reserve-file.js";
import type { SegmentFiles } from "./segment-files.js";
import type { SpaceBudget } from "./space-budget.js";

/** Numbers for the metrics. */
export interface LogStats {
  readonly diskBytes: number;
  readonly liveBytes: number;
  /**
   * The live bytes of each partition, indexed by its number. The rest of `liveBytes` is metadata. The array is not a
   * copy, and changes with the store.
   */
  readonly liveBytesByPartition: readonly number[];
  readonly segments: number;
  readonly keys: number;
  readonly indexBytes: number;
  readonly cacheBytes: number;
  readonly flushes: number;
  readonly merges: number;
  readonly mergedBytes: number;
  readonly damagedRecords: number;
  readonly fileReads: number;
  readonly order: OrderStats;
}

/** A crash-consistent snapshot of the log: its files as a power cut at one moment could have left them. */
export interface LogSnapshot {
  readonly manifest: Uint8Array;
  /**
   * For each file name, the maximum number of its bytes that belong to the snapshot. It is Infinity for a file that no
   * longer changes.
   */
  readonly files: ReadonlyMap<string, number>;
  /** Call this once the files are linked or copied. Until then, none of them is deleted, and the log does not close. */
  release(): void;
}

export interface LogParts {
  readonly index: KeyIndex;
  readonly writer: LogWriter;
  readonly reader: RecordReader;
  readonly compactor: Compactor;
  readonly order: Order;
  readonly files: SegmentFiles;
  readonly budget: SpaceBudget;
  readonly reserve: ReserveFile;
  readonly mending: Mending;
  readonly fingerprint: (key: Uint8Array) => number;
  readonly losses: Losses;
  readonly report: RecoveryReport;
  readonly unlock: Unlock;
}

/** How many records a scan reads at once: enough to keep the disk busy, few enough to hold in memory. */
const READS_AT_ONCE = 32;
const NO_ENTRIES = new Uint32Array(0);

export class LogStorage implements Storage {
  readonly #parts: LogParts;
  #losses: Losses;
  #isClosed = false;
  #damagedRecords: number;

  constructor(parts: LogParts) {
    this.#parts = parts;
    this.#losses = parts.losses;
    this.#damagedRecords = parts.report.damagedRecords;
  }

  /** Frees the memory of the record cache. It fills again with later reads and writes. */
  releaseCache(): void {
    this.#parts.reader.releaseCache();
  }

  /** What recovery found when the store was opened. */
  get report(): RecoveryReport {
    return this.#parts.report;
  }

  /**
   * Why the sorted index was discarded when the store was opened, if it was: one of its files was damaged or missing,
   * or it did not match the log.
   */
  get orderLossAtStart(): Order["lossAtStart"] {
    return this.#parts.order.lossAtStart;
  }

  /** One more than the largest partition that has a record. */
  get partitionsUpTo(): number {
    let most = 0;
    for (const partition of this.#parts.index.partitions) most = Math.max(most, partition + 1);
    return most;
  }

  /** Returns the file and offset of a key's record, so that a test can damage it there. */
  placeOf(key: RecordKey): RecordPlace | undefined {
    return placeIn(this.#parts.index, key, this.#nameOf(key));
  }

  get(key: RecordKey, done: (outcome: ReadOutcome) => void, isUncached = false): void {
    const held = isUncached ? undefined : this.peek(key);
    if (held === "absent") done(ABSENT);
    else if (held !== undefined) done({ kind: "found", value: this.#parts.reader.copy(held) });
    else this.#read(key, done, isUncached);
  }

  /**
   * Returns the key's value if it is cached, `absent` if there is no record, and undefined if only {@link get} can
   * tell. It allocates no objects, because nearly all reads end here.
   */
  peek(key: RecordKey): Uint8Array | "absent" | undefined {
    const { reader, writer } = this.#parts;
    return writer.hasFailed ? undefined : reader.cached(key);
  }

  #read(key: RecordKey, done: (outcome: ReadOutcome) => void, isUncached: boolean): void {
    const { index, reader, writer } = this.#parts;
    const name = this.#nameOf(key);
    if (writer.hasFailed && this.#isInDoubt(key.partition, name)) return done(DAMAGED);
    const entry = index.find(key.partition, name);
    if (entry === undefined) return done(ABSENT);
    if (isDamaged(entry, 0)) return done(DAMAGED);
    const take = (record: ReadRecord | undefined): void => {
      if (record !== undefined) return done(outcomeOf(record, key.key));
      // The read has failed. If the index still points there, the record is damaged. Otherwise a compaction moved it or
      // a write replaced it in the meantime, so read the current record.
      if (this.#foundDamage(key.partition, name, entry)) done(DAMAGED);
      else this.get(key, done, isUncached);
    };
    reader.read(entry, 0, take, isUncached ? "check" : "key");
  }

  scan(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (record: StoredRecord) => boolean,
    done: (result: Scanned) => void,
    only?: ScanFilter,
  ): void {
    const parts = this.#parts.index.range(partition, fromHash, toHash, only && (() => this.#isWantedBy(only)));
    const hashes = this.#doubtfulHashes(partition, fromHash, toHash);
    const tagOf = (hash: bigint): number => {
      const table = this.#parts.index.tableOf(partition, high32(hash));
      const found = table?.find(high32(hash), low32(hash)) ?? -1;
      return table === undefined || found < 0 ? 0 : entryAt(table.words, found).tag;
    };
    const end = (): void => done({ ...scanned(hashes), ...(hashes.length > 0 && { tags: hashes.map(tagOf) }) });
    let entries: Uint32Array = NO_ENTRIES;
    let at = 0;
    let wordsSeen = 0;
    const more = (): void => {
      for (;;) {
        if (at >= entries.length) {
          const part = parts.next();
          if (part.done === true) return end();
          entries = part.value;
          at = 0;
          wordsSeen += entries.length;
          continue;
        }
        const record = this.#cachedAt(partition, entries, at);
        if (record === undefined) return readPage();
        if (!visit(record)) return end();
        at += ENTRY_WORDS;
      }
    };
    const readPage = (): void => {
      const isLong = wordsSeen > READS_AT_ONCE * ENTRY_WORDS;
      const purpose = isLong ? "scan" : "key";
      const from = at;
      at = endOfPage(entries, from);
      this.#readPage(partition, entries, from, at, hashes, purpose, (page) => {
        for (const record of page) if (!visit(record)) return end();
        more();
      });
    };
    more();
  }

  scanIndex(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (entry: IndexEntry) => boolean,
    done: (result: Scanned) => void,
  ): void {
    const hashes = this.#doubtfulHashes(partition, fromHash, toHash);
    for (const entries of this.#parts.index.range(partition, fromHash, toHash)) {
      for (let at = 0; at < entries.length; at += ENTRY_WORDS) {
        if (this.#isInDoubt(partition, nameAt(entries, at))) continue;
        const entry = entryAt(entries, at);
        if (isDamaged(entries, at)) hashes.push(entry.hash);
        else if (!visit(entry)) return done(scanned(hashes));
      }
    }
    done(scanned(hashes));
  }

  range(span: Span, limit: number, done: (entries: readonly Uint8Array[] | undefined) => void): void {
    if (this.#isClosed || this.#parts.writer.hasFailed) done(undefined);
    else this.#parts.order.range(span, limit, done);
  }

  get orderLosses(): number {
    return this.#parts.order.losses;
  }

  apply(batch: Batch, done: Settle): void {
    if (this.#isClosed) return done("failed");
    const { writer, mending, budget, compactor } = this.#parts;
    if (!mending.isDone) return done(mending.refusalOf(batch));
    // Check the disk space before the batch joins a commit group, so that a refused batch does not make the group's
    // other batches fail (I943).
    if (!writer.hasFailed && !budget.admits(batch)) {
      // The compactor normally looks for work after each commit group. On a full disk there may be no further group, so
      // trigger it here.
      compactor.lookSoon();
      return done("full");
    }
    if (batch.heard !== true) return writer.apply(batch, done);
    writer.apply(batch, (error) => {
      if (error === undefined) this.#losses = { records: false, facts: false };
      done(error);
    });
  }

  hasRoom(bytes: number): boolean | undefined {
    const { mending, budget, compactor } = this.#parts;
    if (this.#isClosed) return undefined;
    mending.retry();
    const hasRoom = mending.isDone && budget.hasRoom(bytes);
    if (hasRoom === false) compactor.lookSoon();
    return hasRoom;
  }

  getMeta(name: string, done: (outcome: ReadOutcome) => void): void {
    if (this.#parts.writer.doubtful.some((undo) => undo.touchesFact(name))) return done(DAMAGED);
    const fact = this.#parts.index.fact(name);
    if (fact === undefined) return done(ABSENT);
    done(fact.value === undefined ? DAMAGED : { kind: "found", value: fact.value.slice() });
  }

  scanMeta(prefix: string, visit: (name: string, value: Uint8Array) => void, done: () => void): void {
    const found: [string, Uint8Array][] = [];
    for (const [name, { value }] of this.#parts.index.facts) {
      // A damaged fact is given as empty bytes, so that its decoder reports the damage.
      if (name.startsWith(prefix)) found.push([name, value?.slice() ?? new Uint8Array(0)]);
    }
    found.sort(([a], [b]) => (a < b ? -1 : 1));
    for (const [name, value] of found) visit(name, value);
    done();
  }

  losses(done: (losses: Losses) => void): void {
    done(this.#losses);
  }

  close(done: () => void): void {
    assert(!this.#isClosed, "a storage is closed once");
    this.#isClosed = true;
    run(this.#close(), done);
  }

  *#close(): Task<void> {
    const { compactor, order, writer, files, index, mending, reserve, unlock } = this.#parts;
    yield* mending.close();
    yield* wait<void>((done) => compactor.close(done));
    yield* order.close();
    yield* wait<void>((done) => writer.whenIdle(done));
    // Wait for the compactor again. The last commit group may have begun a new segment, in which case the index file of
    // the previous segment is being written.
    yield* wait<void>((done) => compactor.close(done));
    const { active } = writer;
    // Write an index file, which saves the next start from reading the segment. Do not after a failed fsync: then only
    // recovery can tell what is on disk.
    if (mending.isDone && !writer.hasFailed && !active.isClosed && active.end > SEGMENT_HEADER_BYTES)
      yield* files.alone(() => files.close(active, writer.counts, index));
    yield* files.closeAll();
    yield* reserve.close();
    yield* wait<void>(unlock);
  }

  /**
   * Takes a snapshot with exactly the batches that are durable now (I502). Files are only appended to, so it need only
   * note their lengths, and does no I/O.
   */
  snapshot(): LogSnapshot {
    const { index, writer } = this.#parts;
    const files = new Map<string, number>();
    for (const segment of index.segments.all) {
      // A segment whose file is lost has nothing to copy. The manifest still lists it, so that a restored copy knows of
      // the loss.
      if (segment.file !== undefined)
        files.set(segmentFile(segment.id), segment.isClosed ? Infinity : writer.flushedEnd(segment));
      if (segment.isClosed) files.set(indexFile(segment.id), Infinity);
    }
    const holds = index.segments.all.map((segment) => segment.hold());
    return { manifest: this.#parts.files.manifest(), files, release: () => holds.forEach((end) => end()) };
  }

  stats(): LogStats {
    const { index, writer, compactor, reader } = this.#parts;
    const { segments } = index;
    return {
      diskBytes: segments.totalBytes,
      liveBytes: segments.liveBytes,
      segments: segments.all.length,
      keys: index.keys,
      indexBytes: index.bytes,
      flushes: writer.flushes,
      fileReads: reader.fileReads,
      merges: compactor.merges,
      mergedBytes: compactor.mergedBytes,
      damagedRecords: this.#damagedRecords,
      liveBytesByPartition: index.liveBytes,
      cacheBytes: reader.cacheBytes,
      order: this.#parts.order.stats(),
    };
  }

  /**
   * Creates a filter that accepts the index entries whose tag (the node's number for a bucket) the scan wants. It also
   * accepts all damaged entries, because every scan must report those.
   */
  #isWantedBy({ tag }: ScanFilter): IsWanted {
    let lastTag = -1;
    let isOfTag = false;
    return (entries, at) => {
      const tagHere = (entries[at + word.marks] as number) & TAG_MAX;
      if (tagHere !== lastTag) {
        lastTag = tagHere;
        isOfTag = tag(tagHere);
      }
      return isOfTag || isDamaged(entries, at);
    };
  }

  #nameOf({ hash, key }: RecordKey): Name {
    return {
      high: high32(hash),
      low: low32(hash),
      fingerprint: this.#parts.fingerprint(key),
    };
  }

  /**
   * Returns the current record for an index entry if it is cached. Returns undefined if it must be read from the file,
   * and in every other special case, all of which {@link #readPage} handles.
   */
  #cachedAt(partition: number, entries: Uint32Array, at: number): StoredRecord | undefined {
    const { index, reader, writer } = this.#parts;
    const high = entries[at] as number;
    const low = entries[at + word.hashLow] as number;
    const next = at + ENTRY_WORDS;
    // Two keys with the same hash must be returned in the order of their keys, so leave them to `#readPage`, which
    // sorts.
    if (entries[next] === high && entries[next + word.hashLow] === low) return undefined;
    const table = index.tableOf(partition, high);
    const now = table?.find(high, low, entries[at + word.fingerprint] as number) ?? -1;
    if (table === undefined || now < 0 || isDamaged(table.words, now) || writer.doubtful.length > 0) return undefined;
    const record = reader.cachedCopy(table.words, now);
    return record && { partition, hash: joined(high, low), key: record.key, value: record.value };
  }

  /** Reads the current records of some entries, ordered by hash and key. */
  #readPage(
    partition: number,
    entries: Uint32Array,
    from: number,
    until: number,
    hashes: bigint[],
    purpose: ReadFor,
    done: (page: readonly StoredRecord[]) => void,
  ): void {
    const { index } = this.#parts;
    const page: StoredRecord[] = [];
    let waiting = 1;
    const one = (): void => {
      if (--waiting > 0) return;
      page.sort((a, b) => (a.hash === b.hash ? compareBytes(a.key, b.key) : a.hash < b.hash ? -1 : 1));
      done(page);
    };
    for (let at = from; at < until; at += ENTRY_WORDS) {
      const name = nameAt(entries, at);
      // Since the scan began, the record may have been moved, replaced or removed.
      const entry = index.find(partition, name);
      if (entry === undefined || this.#isInDoubt(partition, name)) continue;
      const hash = joined(name.high, name.low);
      waiting++;
      const take = (record: ReadRecord | undefined): void => {
        if (record === undefined) hashes.push(hash);
        else page.push({ partition, hash, key: record.key, value: record.value });
        one();
      };
      if (isDamaged(entry, 0)) take(undefined);
      else this.#readAgain(partition, name, entry, take, purpose);
    }
    one();
  }

  #readAgain(
    partition: number,
    name: Name,
    entry: Uint32Array,
    done: (record: ReadRecord | undefined) => void,
    purpose: ReadFor,
  ): void {
    const take = (record: ReadRecord | undefined): void => {
      if (record !== undefined || this.#foundDamage(partition, name, entry)) return done(record);
      const now = this.#parts.index.find(partition, name);
      if (now === undefined || isDamaged(now, 0)) return done(undefined);
      this.#readAgain(partition, name, now, done, purpose);
    };
    this.#parts.reader.read(entry, 0, take, purpose);
  }

  /**
   * Marks a record as damaged after a failed read. Returns false if the index points to another position by now: the
   * record was then moved or replaced during the read, and the failure does not mean damage.
   */
  #foundDamage(partition: number, name: Name, entry: Uint32Array): boolean {
    const { index } = this.#parts;
    const now = index.find(partition, name);
    if (now?.[word.offset] !== entry[word.offset] || now?.[word.slotAndSize] !== entry[word.slotAndSize]) return false;
    if (index.markDamaged(partition, name, entry)) this.#damagedRecords++;
    return true;
  }

  /**
   * Whether a failed fsync has left it unknown what the disk has for this key. Such keys read as damaged until a
   * restart.
   */
  #isInDoubt(partition: number, name: Name): boolean {
    const { doubtful } = this.#parts.writer;
    return doubtful.some((undo) => undo.touches(partition, name));
  }

  #doubtfulHashes(partition: number, fromHash: bigint, toHash: bigint): bigint[] {
    const hashes = new Set<bigint>();
    for (const undo of this.#parts.writer.doubtful) {
      for (const { high, low } of undo.namesOf(partition)) {
        const hash = joined(high, low);
        if (hash >= fromHash && hash <= toHash) hashes.add(hash);
      }
    }
    return [...hashes];
  }
}

function entryAt(entries: Uint32Array, at: number): IndexEntry {
  const marks = entries[at + word.marks] as number;
  return {
    hash: joined(entries[at + word.hashHigh] as number, entries[at + word.hashLow] as number),
    digest: joined(entries[at + word.digestHigh] as number, entries[at + word.digestLow] as number),
    mark: marks >>> 24,
    tag: marks & 0xffff,
  };
}

function scanned(hashes: readonly bigint[]): Scanned {
  return { damaged: hashes.length, hashes };
}

/**
 * Returns where the page of scanned entries that begins at `from` ends. Entries with the same hash stay on one page,
 * because they are sorted by key together.
 */
function endOfPage(entries: Uint32Array, from: number): number {
  let end = Math.min(entries.length, from + READS_AT_ONCE * ENTRY_WORDS);
  const isSame = (a: number, b: number): boolean => entries[a] === entries[b] && entries[a + 1] === entries[b + 1];
  while (end < entries.length && isSame(end - ENTRY_WORDS, end)) end += ENTRY_WORDS;
  return end;
}
