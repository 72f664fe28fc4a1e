/**
 * Opens a store: locks the directory, recovers the index, completes what the last process left unfinished, and starts a
 * new segment.
 */
import { wait, type Primitives, type Task } from "@kvorum/core";
import type { Disk, DiskError, Unlock } from "./disk.js";
import { fingerprintOf } from "./format/fingerprint.js";
import { seededHash } from "./format/hash.js";
import type { Predecessor } from "./format/predecessor.js";
import { Compactor } from "./compactor.js";
import { KeyIndex } from "./index/key-index.js";
import { LogStorage } from "./log-storage.js";
import { LogWriter } from "./log-writer.js";
import type { Pace } from "./merge-output.js";
import { Order } from "./order/order.js";
import { RecordCache } from "./record-cache.js";
import { RecordReader } from "./record-reader.js";
import { Mending } from "./recovery/mending.js";
import { recover, type Recovered, type RecoveryReport } from "./recovery/recover.js";
import { ReserveFile } from "./reserve-file.js";
import { SegmentSet } from "./segment.js";
import { SegmentFiles } from "./segment-files.js";
import { SpaceBudget } from "./space-budget.js";

export interface LogOptions {
  readonly disk: Disk;
  readonly primitives: Primitives;
  /** Draws the unpredictable number that seeds the checksums of a new store. */
  readonly salt: () => bigint;
  /**
   * Calls `run` after the current turn of the event loop, or later. All batches that arrive until then share one fsync.
   */
  readonly defer: (run: () => void, lastBatches: number) => void;
  /**
   * Called after each batch with the number of batches that wait for the next fsync, so that `defer` can end its wait
   * early.
   */
  readonly onBatch?: (batches: number) => void;
  readonly pace: Pace;
  readonly segmentBytes: number;
  /** The size of segments while the store is small. By default all have `segmentBytes`. */
  readonly segmentBytesMin?: number;
  readonly cacheBytes: number;
  /** The memory budget of the sorted index. By default it is half of `segmentBytes`. */
  readonly orderBytes?: number;
  /**
   * How much memory recovery may use to hold the contents of index files. Files beyond that are read a second time. By
   * default there is no limit.
   */
  readonly listsBytesMax?: number;
  /** A compaction starts when the store's size exceeds its live bytes by this factor. */
  readonly spaceTarget: number;
  /**
   * The minimum disk space that the store keeps free, in addition to the space that compaction needs. With 0, it keeps
   * nothing free.
   */
  readonly reserveBytes: number;
  /**
   * If true, and the disk has no space for the writes that recovery needs, the store still opens for reads. It accepts
   * writes as soon as there is space.
   */
  readonly opensWhenFull?: boolean;
}

/** The opened store, or why it could not be opened. `locked` means that another process is using the directory. */
export type OpenLog = LogStorage | "locked" | DiskError;

const NEW_REPORT: RecoveryReport = {
  segments: 0,
  scanned: 0,
  damagedIndexes: 0,
  tornBytes: 0,
  damagedRecords: 0,
  gaps: 0,
  missingSegments: 0,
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
  const { primitives } = options;
  const reserve = new ReserveFile(options.disk);
  const disk = reserve.guard();
  // A killed process may have created or renamed files without an fsync of the directory. Do that now, so that a power
  // cut cannot undo what this start relies on.
  const flushed = yield* wait<DiskError | undefined>((done) => disk.flushFolder(done));
  if (flushed !== undefined) return flushed;
  const found = yield* recover({ disk, primitives, listsBytesMax: options.listsBytesMax });
  if (found === "failed") return "failed";
  const state = found === "new" ? emptyStore(options.salt()) : found;
  const pause = (go: () => void): void => options.pace(0, 1, go);
  const files = new SegmentFiles(disk, primitives, state.salt, state.segments, state.nextSegment, pause);
  yield* files.clean();
  if (options.reserveBytes > 0) yield* reserve.open();
  const { storage, order, mending } = compose({ ...options, disk }, state, files, reserve, unlock);
  const unmended = yield* mending.write();
  const isReadOnly = unmended === "full" && options.opensWhenFull === true && found !== "new" && mending.isReadable;
  const error = (isReadOnly ? undefined : unmended) ?? (yield* order.load(state.segments.all, state.losses.records));
  if (error !== undefined) {
    yield* files.closeAll();
    yield* reserve.close();
    return error;
  }
  // Loading the sorted index has deleted any files that a crash left unfinished. So if the disk was full, there may be
  // space now.
  if (!isReadOnly || (yield* mending.write()) === undefined) yield* mending.finish();
  return storage;
}

function emptyStore(salt: bigint): Recovered {
  const segments = new SegmentSet();
  return {
    salt,
    nextSegment: 1,
    segments,
    index: new KeyIndex(segments),
    sequence: 0,
    facts: 0,
    read: [],
    losses: { records: false, facts: false },
    empty: undefined,
    report: NEW_REPORT,
  };
}

interface Log {
  readonly storage: LogStorage;
  readonly order: Order;
  readonly mending: Mending;
}

function compose(
  options: LogOptions,
  state: Recovered,
  files: SegmentFiles,
  reserve: ReserveFile,
  unlock: Unlock,
): Log {
  const { primitives, disk, pace, segmentBytes, spaceTarget, reserveBytes, defer, onBatch } = options;
  const { index, segments, salt } = state;
  const hash64 = seededHash(primitives, salt);
  const fingerprint = fingerprintOf(primitives, salt);
  const cache = new RecordCache(options.cacheBytes);
  const encodeName = (name: string): Uint8Array => {
    const room = new Uint8Array(name.length * 3);
    return room.subarray(0, primitives.text.encodeInto(name, room, 0));
  };
  const budget: SpaceBudget = new SpaceBudget({ disk, reserve, reserveBytes, use: () => compactor.spaceUse() });
  const order: Order = new Order({
    disk,
    hash64,
    pause: files.pause,
    roomBytes: () => compactor.roomForRuns(),
    memoryBytes: options.orderBytes ?? segmentBytes / 2,
    logEnd: () => ({ segment: writer.active.id, offset: writer.active.end, sequence: writer.counts.sequence }),
    barrier: (done) => compactor.barrier(done),
  });
  const compactor: Compactor = new Compactor({
    order,
    hash64,
    encodeName,
    index,
    cache,
    segments,
    files,
    segmentBytes,
    spaceTarget,
    budget,
    pace,
    segmentBytesMin: options.segmentBytesMin ?? segmentBytes,
  });
  const writer: LogWriter = new LogWriter(
    {
      hash64,
      fingerprint,
      encodeName,
      index,
      cache,
      order,
      budget,
      defer,
      onBatch,
      throttle: (bytes, rank, go) => compactor.throttle(bytes, rank, go),
      onSettled: () => {
        compactor.look();
        order.look();
      },
      nextSegment: (current) => compactor.nextSegment(current),
      onSegmentFinished: (segment, counts) => compactor.segmentFinished(segment, counts),
    },
    predecessorOf(state),
    { sequence: state.sequence, facts: state.facts },
  );
  const unflushed = writer.unflushed.bind(writer);
  const reader = new RecordReader({ hash64, index, segments, cache, unflushed });
  const { losses, report } = state;
  function* begin(): Task<void> {
    yield* order.begin();
    writer.numberAbove(order.sequence);
    compactor.start(writer);
  }
  const mending = new Mending({ state, files, writer, begin });
  const storage = new LogStorage({
    budget,
    reserve,
    mending,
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
  });
  return { storage, order, mending };
}

/**
 * The last segment that the previous process wrote to without closing it, ignoring the output of a compaction. Its
 * final length is known now, and is stored in the first record of the new segment.
 */
function predecessorOf({ read }: Recovered): Predecessor | undefined {
  const last = read.filter(({ verdict }) => !verdict.records.some(({ head }) => head.isMoved)).at(-1);
  return last === undefined ? undefined : { id: last.segment.id, end: last.verdict.proven };
}
