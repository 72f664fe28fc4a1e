/**
 * Decides whether the disk has room for a batch. No batch may use the space that a compaction needs. Above that space
 * lies a margin, and the less a batch adds to the live data, the more of the margin it may use. So deletes still work
 * when values are refused (I940; decision 13 has the argument).
 */
import { rankOf, type Batch, type WriteRank } from "@kvorum/core";
import type { Disk } from "./disk.js";
import { LISTED_BYTES } from "./format/entry-list.js";
import { recordBytes } from "./format/record.js";
import type { ReserveFile } from "./reserve-file.js";

/** The disk space that the parts of the store use or will need, in bytes. */
export interface SpaceUse {
  /** The size of the commit groups that are not on disk yet. */
  readonly unflushedBytes: number;
  /**
   * The space that earlier batches will still need: for the index files of open segments, and for the sorted index's
   * next file.
   */
  readonly owedBytes: number;
  /**
   * The most that one compaction of segments and one merge of the sorted index's files write before they delete their
   * inputs.
   */
  readonly mergeBytes: number;
  readonly storeBytes: number;
  readonly largestRecordBytes: number;
  /**
   * Whether a compaction or a merge of the sorted index is running, and so has temporary files on the disk or is about
   * to free space.
   */
  readonly isMerging: boolean;
}

export interface SpaceBudgetOptions {
  readonly disk: Disk;
  readonly reserve: ReserveFile;
  /**
   * The minimum size of the free margin above the space for compaction. With 0, the store keeps nothing free, and
   * writes until the disk refuses.
   */
  readonly reserveBytes: number;
  readonly use: () => SpaceUse;
}

/**
 * The free margin is at least this fraction of the store's size. A large store gets a larger margin, so that the number
 * of compaction passes needed to free space does not grow with its size.
 */
const MARGIN_SHARE = 1 / 32;
/** The free margin is divided into this many equal *steps*. The thresholds below are given in steps. */
const STEPS = 16;
/**
 * Steps (sixteenths of the free margin) that are set aside for a compaction's small files, for rounding to the file
 * system's blocks, and for the writes of a start.
 */
const SLACK_STEPS = 2;
/**
 * For each class of write, how many steps (sixteenths of the free margin) must remain free after it, in addition to the
 * space for compaction and `SLACK_STEPS`.
 */
const FLOORS: Readonly<Record<WriteRank, number>> = { start: -Infinity, removal: 0, fact: 3, tombstone: 6, value: 14 };
/**
 * While a compaction is freeing space, removals must leave this many steps (sixteenths of the free margin) instead of
 * none. They can wait for the compaction, which leaves room for facts.
 */
const PATIENT_REMOVAL_FLOOR = 4;
/**
 * With fewer free steps (sixteenths of the free margin) than this, writes are throttled to the pace of the compaction,
 * so that deletes slow down before they are refused.
 */
const PRESSED_FLOOR = 10;
/**
 * On a small disk, the reserve file occupies the space for compaction and this many steps (sixteenths of the free
 * margin). That is a little less than values must leave free anyway.
 */
const RESERVED_FLOOR = 12;
/**
 * When the free space is within this many steps (sixteenths of the free margin) of the point where values are refused,
 * cheap compactions start early, so that values still find room.
 */
const SHORT_STEPS = 32;
/**
 * A batch is charged this multiple of its size. It needs its own size, and as much again when recovery writes it once
 * more or its segment is compacted.
 */
const CHARGE = 2;

/**
 * A disk counts as small if its free space is less than this many times the store's free margin. The reserve file then
 * also protects the space for deletes and compaction. Otherwise it protects only the space for a start.
 */
const SMALL_DISK_MARGINS = 32;
/**
 * The reserve file is at most this many times as large as the store, so that an empty node does not write megabytes.
 */
const RESERVE_PER_STORE = 4;
const START_BYTES_MAX = 256 * 1024;

export class SpaceBudget {
  readonly #options: SpaceBudgetOptions;
  readonly #startBytes: number;
  /**
   * The free space beyond what compaction needs. It is the last measurement, minus the batches that were admitted
   * since.
   */
  #leftBytes = Infinity;
  /** The disk's free space when it was last measured, counting the reserve file as free. */
  #freeBytes = Infinity;
  #use: SpaceUse = {
    unflushedBytes: 0,
    owedBytes: 0,
    mergeBytes: 0,
    storeBytes: 0,
    largestRecordBytes: 0,
    isMerging: false,
  };
  /**
   * The part of {@link #leftBytes} that is in the reserve file, plus one step (a sixteenth of the free margin) for the
   * small files of a backup. Writes of values must leave this much free.
   */
  #reservedBytes = 0;
  #stepBytes = 0;
  #owedBytesMost = 0;
  /** The space that the last batch with values needed, if it was refused. It is 0 once such a batch is admitted. */
  #refusedBytes = 0;
  /**
   * If the space for compaction was already missing at the start: the free space that deletes must leave instead (see
   * {@link noteIdle}). It is undefined until that is decided, and Infinity if the normal limits apply.
   */
  #squeezedFloorBytes: number | undefined;
  #isAsking = false;
  /** Whether the disk has refused a write although it reports free space, as it does under a quota. */
  #isMisreported = false;

  constructor(options: SpaceBudgetOptions) {
    this.#options = options;
    this.#startBytes = Math.min(START_BYTES_MAX, options.reserveBytes / 4);
  }

  /** The most that a compaction can write now. */
  get freeBytes(): number {
    return this.#freeBytes - this.#startBytes / 2;
  }

  /** The free space that would remain after the largest possible compaction has written its output. */
  get spareBytes(): number {
    return this.freeBytes - this.#use.mergeBytes;
  }

  get isShort(): boolean {
    return this.#leftBytes - this.#refusedBytes < this.#floorOf("value") + SHORT_STEPS * this.#stepBytes;
  }

  /** Whether the disk is so full that writes of values are refused. */
  get isTight(): boolean {
    return this.#leftBytes - this.#refusedBytes < this.#floorOf("value");
  }

  /** Whether the disk is so full that even tombstones will soon be refused, or already are. */
  get isPressed(): boolean {
    return this.#leftBytes < this.#above(PRESSED_FLOOR);
  }

  /**
   * While values are refused for lack of space, compaction continues until less garbage than this is left. It is less
   * than the space set aside for removals, so removals never wait for garbage that compaction ignores.
   */
  get garbageBytesMax(): number {
    return this.isPressed ? this.#stepBytes : Math.max(this.#stepBytes, this.#use.storeBytes / 128);
  }

  /**
   * Whether the store would admit a value of this size, and also one of the size that it last refused. Undefined if the
   * disk's reported free space cannot be relied on, or is not tracked.
   */
  hasRoom(bytes: number): boolean | undefined {
    const cost = Math.max(this.#refusedBytes, this.#costOf("value", bytes));
    if (!this.#fits("value", cost)) this.measure();
    if (!this.#fits("value", cost)) return false;
    return this.#isMisreported || this.#options.reserveBytes === 0 ? undefined : true;
  }

  /** Whether the disk has room for the batch. If it has, the batch's space counts as used from now on. */
  admits(batch: Batch): boolean {
    if (this.#options.reserveBytes === 0) return true;
    const bytes = bytesOf(batch);
    if (bytes === 0) return true;
    const rank = rankOf(batch);
    const cost = this.#costOf(rank, bytes);
    // Measure again before refusing, so that the first write after space has been freed succeeds.
    if (!this.#fits(rank, cost)) this.measure();
    const isAdmitted = this.#fits(rank, cost);
    if (rank === "value") this.#refusedBytes = isAdmitted ? 0 : cost;
    if (isAdmitted) this.#leftBytes -= bytes * CHARGE;
    if (isAdmitted && this.#squeezedFloorBytes !== Infinity) this.#freeBytes -= bytes;
    return isAdmitted;
  }

  /**
   * Handles a commit group that was admitted, but that the disk has refused. It releases a part of the reserve file if
   * the group's class of write may use it, and tells `done` whether to retry.
   */
  makeRoom(rank: WriteRank, bytes: number, done: (isWorthRepeating: boolean) => void): void {
    const { disk, reserve } = this.#options;
    const freeBytes = disk.freeBytesNow();
    this.#take(freeBytes);
    this.#isMisreported = freeBytes === undefined || freeBytes > bytes + this.#startBytes;
    // Values get space only if they still fit. All other writes were already admitted under their own limits, and are
    // refused now only if they would take the space for compaction.
    const isEntitled =
      rank === "value" ? this.#fits(rank, 0) && !this.#isMisreported : this.#leftBytes >= 0 || this.#fits(rank, 0);
    if (isEntitled) reserve.release(bytes, rank === "start", done);
    else done(false);
  }

  /**
   * Call this when a commit group with values is on disk. That shows that the disk's reported free space can be trusted
   * again.
   */
  wroteValues(): void {
    this.#isMisreported = false;
  }

  measure(): void {
    this.#take(this.#options.disk.freeBytesNow());
  }

  /**
   * Like {@link measure}, but does not block. Its result is out of date when it arrives, so it is only used to notice
   * that space is short. In that case it measures again, and calls `onShort`.
   */
  measureLater(onShort: () => void): void {
    if (this.#isAsking || this.#options.reserveBytes === 0) return;
    this.#isAsking = true;
    this.#options.disk.freeBytes((bytes) => {
      this.#isAsking = false;
      if (!this.isShort) this.#take(bytes);
      if (!this.isShort) return;
      this.measure();
      onShort();
    });
  }

  /**
   * Call this when compaction has nothing to do. If the space for compaction is missing the first time that happens,
   * then other files or an earlier release have taken it. Refusing all deletes would then not help, so they may use
   * half of the free space.
   */
  noteIdle(): void {
    if (this.#squeezedFloorBytes === undefined)
      this.#squeezedFloorBytes = this.#leftBytes < 0 ? Math.max(this.freeBytes / 2, this.#startBytes / 2) : Infinity;
    this.#resizeReserve();
  }

  #resizeReserve(): void {
    const { reserve, reserveBytes } = this.#options;
    if (reserveBytes === 0) return;
    const { unflushedBytes, owedBytes, mergeBytes, storeBytes, largestRecordBytes } = this.#use;
    const isSmallDisk = this.#freeBytes < this.#stepBytes * STEPS * SMALL_DISK_MARGINS;
    const forDeletes = mergeBytes + SLACK_STEPS * this.#stepBytes + this.#above(RESERVED_FLOOR);
    const room = isSmallDisk ? Math.min(forDeletes, storeBytes * RESERVE_PER_STORE) : 0;
    const start = this.#startBytes;
    // Reserve enough for a start after a crash, which writes the last batches again, and also the index file of their
    // segment.
    const wanted = this.#owedBytesMost + Math.max(start + largestRecordBytes, room);
    // Leave room for pending writes, so that the reserve file does not take back the space that it has just released
    // for a retry.
    const target = Math.min(wanted, this.#freeBytes - unflushedBytes - owedBytes - start / 4);
    reserve.startBytes = start / 2;
    const isTooLarge = reserve.bytes > wanted + (this.isShort ? this.#stepBytes : wanted / 2);
    if (isTooLarge || target > reserve.bytes + start / 8) reserve.resize(Math.max(0, target));
  }

  #take(diskFreeBytes: number | undefined): void {
    const { reserve, reserveBytes } = this.#options;
    if (reserveBytes === 0) return;
    const use = this.#options.use();
    // A running compaction temporarily uses the space reserved for it, which makes the measurement too low. The running
    // estimate still holds then, because it has counted every admitted byte.
    const estimate = use.isMerging ? this.#leftBytes : -Infinity;
    this.#use = use;
    this.#stepBytes = Math.max(reserveBytes, use.storeBytes * MARGIN_SHARE) / STEPS;
    // Size the reserve file for the peak of `owedBytes`, so that it need not shrink with each new segment. Forget the
    // peak while values are refused, so that it does not cost them space.
    this.#owedBytesMost = Math.max(this.#refusedBytes > 0 ? 0 : this.#owedBytesMost, use.owedBytes);
    this.#freeBytes = (diskFreeBytes ?? Infinity) + reserve.bytes;
    const keptBytes = use.mergeBytes + SLACK_STEPS * this.#stepBytes;
    const measured = this.#freeBytes - CHARGE * use.unflushedBytes - use.owedBytes - keptBytes;
    this.#reservedBytes = reserve.bytes + this.#stepBytes - keptBytes;
    this.#leftBytes = Math.min(Math.max(measured, estimate), measured + use.mergeBytes);
    if (this.#squeezedFloorBytes !== undefined && !this.isPressed) this.#squeezedFloorBytes = Infinity;
  }

  #fits(rank: WriteRank, cost: number): boolean {
    if (this.#leftBytes - cost >= this.#floorOf(rank)) return true;
    if (rank === "value") return false;
    // The store's own batches never use this much of the space for compaction, so another program has taken it. Admit
    // facts anyway: without them, a member could not follow changes in its cluster.
    if (rank === "fact" && this.#leftBytes < -SLACK_STEPS * this.#stepBytes) return true;
    return !this.#use.isMerging && this.#freeBytes - cost >= (this.#squeezedFloorBytes ?? Infinity);
  }

  /**
   * The space to charge for a batch. Values and tombstones must always leave room for the largest record, because an
   * expired value is written once more before it is removed. So a value that is larger than all earlier ones is also
   * charged the difference.
   */
  #costOf(rank: WriteRank, bytes: number): number {
    return CHARGE * (bytes + (rank === "value" ? Math.max(0, bytes - this.#use.largestRecordBytes) : 0));
  }

  #floorOf(rank: WriteRank): number {
    if (rank === "value") return Math.max(this.#above(FLOORS.value), this.#reservedBytes);
    if (rank === "tombstone") return this.#above(FLOORS.tombstone);
    if (rank === "start") return FLOORS.start;
    return (rank === "removal" && this.#use.isMerging ? PATIENT_REMOVAL_FLOOR : FLOORS[rank]) * this.#stepBytes;
  }

  #above(steps: number): number {
    return steps * this.#stepBytes + CHARGE * this.#use.largestRecordBytes;
  }
}

/**
 * An entry of the sorted index is written twice: to the log, and to one of the index's files. Each copy has
 * `ENTRY_FRAME_BYTES` of framing.
 */
const ENTRY_COPIES = 2;
const ENTRY_FRAME_BYTES = 4;

/** How many bytes the batch adds to the store's files. */
function bytesOf({ records, entries, meta, drops, heard }: Batch): number {
  const empty = recordBytes(0, 0) + LISTED_BYTES;
  let bytes = ((drops?.length ?? 0) + (heard === true ? 1 : 0)) * empty;
  if (records !== undefined)
    for (const { key, value } of records) bytes += recordBytes(key.length, value?.length ?? 0) + LISTED_BYTES;
  // A fact counts twice, because the segment's index file repeats it.
  if (meta !== undefined) for (const { name, value } of meta) bytes += empty + 2 * (name.length + (value?.length ?? 0));
  if (entries === undefined) return bytes;
  return bytes + empty + ENTRY_COPIES * (entryBytes(entries.removed) + entryBytes(entries.added));
}

export function entryBytes(entries: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const { length } of entries) bytes += length + ENTRY_FRAME_BYTES;
  return bytes;
}
