/** Opens a store: locks the folder, recovers the index, completes what the last process left unfinished, and starts a new segment. */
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
  /** The least margin that the store keeps free above the space for merging. With 0 it keeps nothing free. */
  readonly reserveBytes: number;
  /** If the disk has no room for the writes of a start, the store opens for reads, and takes writes as soon as there is room. */
  readonly opensWhenFull?: boolean;
}

/** `locked`: another process uses the folder. */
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
  // A killed process may have left names that are only in the kernel's memory. Flush them, so that a power cut cannot take back what this start
  // relies on.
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
  // The order has deleted the runs that a crash left unfinished, so there may be room now.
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

/** The last segment that was written but not closed. Its end is known now and is recorded in the new segment. */
function predecessorOf({ read }: Recovered): Predecessor | undefined {
  const last = read.filter(({ verdict }) => !verdict.records.some(({ head }) => head.isMoved)).at(-1);
  return last === undefined ? undefined : { id: last.segment.id, end: last.verdict.proven };
}
