/** Opens a store: locks the folder, recovers the index, completes what the last process left unfinished, and starts a new segment. */
import { wait, type Batch, type EntryChanges, type Primitives, type Storage, type Task } from "@kvorum/core";
import type { Disk, DiskError, Unlock } from "./disk.js";
import { decodeEntryChanges } from "./format/entry-changes.js";
import { fingerprintOf } from "./format/fingerprint.js";
import { joined, seededHash } from "./format/hash.js";
import { decodeHead, keyOf, kinds, valueOf, type Head } from "./format/record.js";
import type { Predecessor } from "./format/predecessor.js";
import { Compactor } from "./compactor.js";
import { KeyIndex } from "./index/key-index.js";
import { LogStorage } from "./log-storage.js";
import { LogWriter } from "./log-writer.js";
import type { Pace } from "./merge-output.js";
import type { StoreMistake } from "./mistakes.js";
import { Order } from "./order/order.js";
import { RecordCache } from "./record-cache.js";
import { RecordReader } from "./record-reader.js";
import { recover, type ReadSegment, type Recovered, type RecoveryReport } from "./recovery/recover.js";
import { LISTED_WORDS, listed, EntryList } from "./format/entry-list.js";
import { SegmentSet, type Segment } from "./segment.js";
import { SegmentFiles } from "./segment-files.js";

export interface LogOptions {
  readonly disk: Disk;
  readonly primitives: Primitives;
  /** Draws an unpredictable number for a new store. */
  readonly salt: () => bigint;
  /** Runs `run` after the current turn of the event loop, or still later. All batches that arrive until then are flushed together. */
  readonly defer: (run: () => void, lastBatches: number) => void;
  /** Is told after each batch how many wait for the next flush, so that `defer` can end its wait. */
  readonly onBatch?: (batches: number) => void;
  readonly pace: Pace;
  readonly segmentBytes: number;
  /** The size of segments while the store is small. By default all have `segmentBytes`. */
  readonly segmentBytesMin?: number;
  readonly cacheBytes: number;
  /** The memory of the order. By default half of `segmentBytes`. */
  readonly orderBytes?: number;
  /** The memory in which a start keeps the lists of index files. By default it keeps all. */
  readonly listsBytesMax?: number;
  /** A merge starts when all bytes exceed the live bytes by this factor. */
  readonly spaceTarget: number;
  readonly reserveBytes: number;
  readonly mistake?: StoreMistake | undefined;
}

/** `locked`: another process uses the folder. */
export type OpenLog = LogStorage | "locked" | DiskError;

const NEW_REPORT: RecoveryReport = {
  ...{ segments: 0, scanned: 0, damagedIndexes: 0, tornBytes: 0, damagedRecords: 0, gaps: 0 },
  isAdopted: false,
};

export function* openLog(options: LogOptions): Task<OpenLog> {
  const unlock = yield* wait<Unlock | undefined>((done) => options.disk.lock(done));
  if (unlock === undefined) return "locked";
  const opened = yield* openLocked(options, unlock);
  if (typeof opened === "string") yield* wait<void>(unlock);
  return opened;
}

function* openLocked(options: LogOptions, unlock: Unlock): Task<OpenLog> {
  const { disk, primitives } = options;
  // A killed process may have left names that are only in the kernel's memory. Flush them, so that a power cut cannot take back what this start
  // relies on.
  const flushed = yield* wait<DiskError | undefined>((done) => disk.flushFolder(done));
  if (flushed !== undefined) return flushed;
  const found = yield* recover({ disk, primitives, listsBytesMax: options.listsBytesMax });
  if (found === "failed") return "failed";
  const state = found === "new" ? emptyStore(options.salt()) : found;
  const pause = (go: () => void): void => options.pace(0, 1, go);
  const files = new SegmentFiles(disk, primitives, state.salt, state.segments, state.nextSegment, pause);
  if (state.report.isAdopted || found === "new") {
    const error = yield* files.clean();
    if (error !== undefined) return error;
  }
  const active = state.empty ?? (yield* files.create());
  if (typeof active === "string") return active;
  yield* files.clean();
  const log = compose(options, state, files, active, unlock);
  const error =
    (yield* mend(options, state, files, log.writer)) ??
    (yield* log.order.open(state.segments.all, state.losses.records));
  if (error !== undefined) return error;
  log.writer.numberAbove(log.order.sequence);
  log.compactor.start(log.writer);
  return log.storage;
}

function emptyStore(salt: bigint): Recovered {
  const segments = new SegmentSet();
  return {
    ...{ salt, nextSegment: 1, segments, index: new KeyIndex(segments), sequence: 0, facts: 0, read: [] },
    ...{ losses: { records: false, facts: false }, empty: undefined, report: NEW_REPORT },
  };
}

interface Log {
  readonly storage: Storage & LogStorage;
  readonly writer: LogWriter;
  readonly compactor: Compactor;
  readonly order: Order;
}

function compose(options: LogOptions, state: Recovered, files: SegmentFiles, active: Segment, unlock: Unlock): Log {
  const { primitives, disk, pace, segmentBytes, spaceTarget, reserveBytes, defer, onBatch, mistake } = options;
  const { index, segments, salt } = state;
  const hash64 = seededHash(primitives, salt);
  const fingerprint = fingerprintOf(primitives, salt);
  const cache = new RecordCache(options.cacheBytes);
  const encodeName = (name: string): Uint8Array => {
    const room = new Uint8Array(name.length * 3);
    return room.subarray(0, primitives.text.encodeInto(name, room, 0));
  };
  const order: Order = new Order({
    ...{ disk, hash64, mistake, pause: files.pause, reserveBytes: reserveBytes / 2 },
    memoryBytes: options.orderBytes ?? segmentBytes / 2,
    logEnd: () => ({ segment: writer.active.id, offset: writer.active.end, sequence: writer.counts.sequence }),
    barrier: (done) => compactor.barrier(done),
  });
  const compactor = new Compactor({
    order,
    ...{ disk, hash64, encodeName, index, cache, segments, files, segmentBytes, spaceTarget, reserveBytes, pace },
    segmentBytesMin: options.segmentBytesMin ?? segmentBytes,
  });
  const writer: LogWriter = new LogWriter(
    {
      ...{ hash64, fingerprint, encodeName, index, cache, order, defer, onBatch },
      hasRoom: (bytes, hasValues, done) => order.whenRoom(() => compactor.hasRoom(bytes, hasValues, done)),
      onSettled: () => {
        compactor.look();
        order.look();
      },
      nextSegment: (current) => compactor.nextSegment(current),
      onSegmentFinished: (segment, counts) => compactor.segmentFinished(segment, counts),
    },
    active,
    predecessorOf(state),
    { sequence: state.sequence, facts: state.facts },
  );
  const unflushed = writer.unflushed.bind(writer);
  const reader = new RecordReader({ hash64, index, segments, cache, unflushed });
  const { losses, report } = state;
  const storage = new LogStorage({
    index,
    writer,
    reader,
    compactor,
    order,
    files,
    fingerprint,
    losses,
    report,
    unlock,
    mistake,
  });
  return { storage, writer, compactor, order };
}

/** The last segment that was written but not closed. Its end is known now and is recorded in the new segment. */
function predecessorOf({ read }: Recovered): Predecessor | undefined {
  const last = read.filter(({ verdict }) => !verdict.records.some(({ head }) => head.isMoved)).at(-1);
  return last === undefined ? undefined : { id: last.segment.id, end: last.verdict.proven };
}

/**
 * Completes recovery. Batches behind the last confirmed flush may exist only in the kernel's memory, or not even there after a failed flush, so they
 * are written again to the new segment. Then each scanned segment gets an index file and its torn end is cut off. If the process ends in between, the
 * next start finds the same data.
 */
function* mend(
  options: LogOptions,
  state: Recovered,
  files: SegmentFiles,
  writer: LogWriter,
): Task<DiskError | undefined> {
  // Keyed by batch number, because an earlier start that was interrupted here may have written some of them twice.
  const all = new Map<number, Batch>();
  for (const segment of state.read) {
    const batches = yield* unprovenBatches(options, state.salt, segment);
    if (batches === undefined) return "failed";
    for (const [sequence, batch] of batches) all.set(sequence, batch);
  }
  // All in one group, together with the record that names the end of their old segment: either both are on disk or neither.
  for (const sequence of [...all.keys()].toSorted((a, b) => a - b)) writer.replay(all.get(sequence) as Batch, sequence);
  const error = yield* wait<DiskError | undefined>((done) => writer.apply({}, done));
  if (error !== undefined) return error;
  for (const { segment, verdict, file } of state.read) {
    const entries = provenOnly(file.entries, verdict.proven);
    const length = verdict.proven;
    const failed = yield* files.alone(() => files.writeIndex({ ...file, entries, length }));
    if (failed !== undefined) return failed;
    segment.isClosed = true;
    segment.end = length;
    if (segment.file !== undefined && verdict.tornBytes + verdict.end - length > 0) {
      yield* wait<DiskError | undefined>((done) => segment.file?.truncate(length, done));
    }
  }
  return undefined;
}

function provenOnly(entries: EntryList, proven: number): EntryList {
  const { words, length, facts } = entries;
  let kept = 0;
  while (kept < length && (words[kept * LISTED_WORDS + listed.offset] as number) * 16 < proven) kept++;
  const list = new EntryList(words, kept);
  list.facts.push(...facts.filter(({ offset }) => offset * 16 < proven));
  return list;
}

/** Reads the complete batches behind the flushed part of a segment, by batch number. */
function* unprovenBatches(
  { primitives }: LogOptions,
  salt: bigint,
  { segment, verdict, unproven }: ReadSegment,
): Task<ReadonlyMap<number, Batch> | undefined> {
  const { proven, end } = verdict;
  if (unproven.length === 0 || segment.file === undefined) return new Map();
  const bytes = yield* wait<Uint8Array | undefined>((done) => segment.read(proven, end - proven, done));
  if (bytes === undefined) return undefined;
  const hash64 = seededHash(primitives, salt);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const batches = new Map<number, Batch>();
  let parts: BatchParts = newParts();
  for (const { offset } of unproven) {
    const at = offset - proven;
    const head = decodeHead(hash64, bytes, view, at, { segment: segment.id, offset });
    const value = head === undefined ? undefined : valueOf(hash64, bytes, view, at, head);
    // The scan has just read it intact, so the disk fails now.
    if (head === undefined || value === undefined) return undefined;
    addTo(parts, primitives, head, keyOf(bytes, at, head), value);
    if (!head.isLast) continue;
    if (head.kind !== kinds.opened) batches.set(head.sequence, parts);
    parts = newParts();
  }
  return batches;
}

type BatchParts = { [Part in "drops" | "records" | "meta"]: NonNullable<Batch[Part]>[number][] } & {
  heard?: true;
  entries?: EntryChanges;
};

function newParts(): BatchParts {
  return { drops: [], records: [], meta: [] };
}

function addTo(parts: BatchParts, primitives: Primitives, head: Head, key: Uint8Array, value: Uint8Array): void {
  const { partition, mark, tag } = head;
  const name = (): string => primitives.text.decode(key, 0, key.length);
  const record = { partition, hash: joined(head.hashHigh, head.hashLow), key };
  switch (head.kind) {
    case kinds.put:
      parts.records.push({ ...record, value, digest: joined(head.digestHigh, head.digestLow), mark, tag });
      break;
    case kinds.remove:
      parts.records.push({ ...record, value: undefined });
      break;
    case kinds.drop:
      parts.drops.push(partition);
      break;
    case kinds.putFact:
      parts.meta.push({ name: name(), value });
      break;
    case kinds.removeFact:
      parts.meta.push({ name: name(), value: undefined });
      break;
    case kinds.entries:
      parts.entries = decodeEntryChanges(value);
      break;
    case kinds.heard:
      parts.heard = true;
      break;
    default:
    // The opening record belongs to the segment, not to a batch.
  }
}
