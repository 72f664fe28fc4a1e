/**
 * Decides whether the disk has room for a batch. No batch may use the space that a merge needs. Above that space lies a
 * margin, and the less a batch adds to the live data, the deeper it may reach into it (I940; decision 13 has the argument).
 */
import { rankOf, type Batch, type WriteRank } from "@kvorum/core";
import type { Disk } from "./disk.js";
import { LISTED_BYTES } from "./format/entry-list.js";
import { recordBytes } from "./format/record.js";
import type { ReserveFile } from "./reserve-file.js";

/** What the store's parts say of themselves, in bytes. */
export interface SpaceUse {
  /** The groups that are not on disk yet. */
  readonly unflushedBytes: number;
  /** What follows from earlier batches: the index files of open segments, and the order's next run. */
  readonly owedBytes: number;
  /** The most that one merge of segments and one merge of runs write before they delete their inputs. */
  readonly mergeBytes: number;
  readonly storeBytes: number;
  readonly largestRecordBytes: number;
  /** Whether a merge has files on the disk now, or is about to free space. */
  readonly isMerging: boolean;
}

export interface SpaceBudgetOptions {
  readonly disk: Disk;
  readonly reserve: ReserveFile;
  /** The least size of the margin. With 0 the store keeps nothing free, and writes until the disk refuses. */
  readonly reserveBytes: number;
  readonly use: () => SpaceUse;
}

/** A large store gets a larger margin, so that the number of passes which merging needs does not grow with its size. */
const MARGIN_SHARE = 1 / 32;
/** The margin is divided into this many steps, in which the following numbers are given. */
const STEPS = 16;
/** For a merge's small files, for the rounding to blocks, and for starts. */
const SLACK_STEPS = 2;
/** How much a batch must leave above the merges' space and the slack. */
const FLOORS: Readonly<Record<WriteRank, number>> = { start: -Infinity, removal: 0, fact: 3, tombstone: 6, value: 14 };
/** While merging frees space, removals can wait for it, and leave room to facts. */
const PATIENT_REMOVAL_FLOOR = 4;
/** Below this, writes wait for the merge, so that deletes are slowed down before they are refused. */
const PRESSED_FLOOR = 10;
/** The reserve file holds the space up to here, which is a little less than values must leave anyway. */
const RESERVED_FLOOR = 12;
/** Within this distance of the values' floor, merging frees what is cheap to free, so that values find room before they are refused. */
const SHORT_STEPS = 32;
/** A batch takes its own size, and as much again when a start after a crash writes it once more, or its segment is merged. */
const CHARGE = 2;

/** With fewer free margins than this, the reserve file protects deleting and merging too. Otherwise it only protects a start. */
const SMALL_DISK_MARGINS = 32;
/** The reserve file is at most so many times as large as the store, so that an empty node does not write megabytes. */
const RESERVE_PER_STORE = 4;
const START_BYTES_MAX = 256 * 1024;

export class SpaceBudget {
  readonly #options: SpaceBudgetOptions;
  readonly #startBytes: number;
  /** The free space above what merges need: as last measured, less the batches admitted since. */
  #leftBytes = Infinity;
  /** As last measured, with the reserve file. */
  #freeBytes = Infinity;
  #use: SpaceUse = {
    unflushedBytes: 0,
    owedBytes: 0,
    mergeBytes: 0,
    storeBytes: 0,
    largestRecordBytes: 0,
    isMerging: false,
  };
  /** The part of {@link #leftBytes} that lies in the reserve file. Values get none of it, and leave a little more for the small files of a backup. */
  #reservedBytes = 0;
  #stepBytes = 0;
  #owedBytesMost = 0;
  /** The cost of the last value, if it was refused. */
  #refusedBytes = 0;
  /** See {@link noteIdle}. Undefined until that has decided; infinite if the normal floors apply. */
  #squeezedFloorBytes: number | undefined;
  #isAsking = false;
  /** The disk has refused a write although it reports free space, as under a quota. */
  #isMisreported = false;

  constructor(options: SpaceBudgetOptions) {
    this.#options = options;
    this.#startBytes = Math.min(START_BYTES_MAX, options.reserveBytes / 4);
  }

  /** The most that a merge can write now. */
  get freeBytes(): number {
    return this.#freeBytes - this.#startBytes / 2;
  }

  /** How much more is free than the largest merge writes. */
  get spareBytes(): number {
    return this.freeBytes - this.#use.mergeBytes;
  }

  get isShort(): boolean {
    return this.#leftBytes - this.#refusedBytes < this.#floorOf("value") + SHORT_STEPS * this.#stepBytes;
  }

  /** Values are refused. */
  get isTight(): boolean {
    return this.#leftBytes - this.#refusedBytes < this.#floorOf("value");
  }

  /** Tombstones will be refused soon, or are already. */
  get isPressed(): boolean {
    return this.#leftBytes < this.#above(PRESSED_FLOOR);
  }

  /**
   * On a tight disk, merging goes on until less garbage than this is left. It is less than the room of removals, so they
   * never wait for garbage that merging leaves alone.
   */
  get garbageBytesMax(): number {
    return this.isPressed ? this.#stepBytes : Math.max(this.#stepBytes, this.#use.storeBytes / 128);
  }

  /** Whether a value of this size, or of the size that was last refused, would be admitted. Undefined if the disk does not tell. */
  hasRoom(bytes: number): boolean | undefined {
    const cost = Math.max(this.#refusedBytes, this.#costOf("value", bytes));
    if (!this.#fits("value", cost)) this.measure();
    if (!this.#fits("value", cost)) return false;
    return this.#isMisreported || this.#options.reserveBytes === 0 ? undefined : true;
  }

  /** If the batch is admitted, its space counts as used. */
  admits(batch: Batch): boolean {
    if (this.#options.reserveBytes === 0) return true;
    const bytes = bytesOf(batch);
    if (bytes === 0) return true;
    const rank = rankOf(batch);
    const cost = this.#costOf(rank, bytes);
    // Only a fresh measurement refuses, so the first write after space has returned succeeds.
    if (!this.#fits(rank, cost)) this.measure();
    const isAdmitted = this.#fits(rank, cost);
    if (rank === "value") this.#refusedBytes = isAdmitted ? 0 : cost;
    if (isAdmitted) this.#leftBytes -= bytes * CHARGE;
    if (isAdmitted && this.#squeezedFloorBytes !== Infinity) this.#freeBytes -= bytes;
    return isAdmitted;
  }

  /** The disk has refused an admitted group. Releases a part of the reserve file if the group has a right to it. */
  makeRoom(rank: WriteRank, bytes: number, done: (isWorthRepeating: boolean) => void): void {
    const { disk, reserve } = this.#options;
    const freeBytes = disk.freeBytesNow();
    this.#take(freeBytes);
    this.#isMisreported = freeBytes === undefined || freeBytes > bytes + this.#startBytes;
    // Other writes were admitted at their own floors. They are undone only if the room for merging is at stake.
    const isEntitled =
      rank === "value" ? this.#fits(rank, 0) && !this.#isMisreported : this.#leftBytes >= 0 || this.#fits(rank, 0);
    if (isEntitled) reserve.release(bytes, rank === "start", done);
    else done(false);
  }

  /** Call this when a group with values is on disk. */
  wroteValues(): void {
    this.#isMisreported = false;
  }

  measure(): void {
    this.#take(this.#options.disk.freeBytesNow());
  }

  /** Like {@link measure}, but does not block. The answer is older than the store's own numbers, so it only serves to notice that space is short. */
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
   * Call this when merging has nothing to do. If its space is missing at the first such moment, then other files or an
   * earlier release have taken it. To refuse all deletes would then help nothing, so they may use half of what is free.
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
    // A start after a crash also writes the last batches again, and the index file of their segment.
    const wanted = this.#owedBytesMost + Math.max(start + largestRecordBytes, room);
    // It must not take back what it has just released for a write that is being repeated.
    const target = Math.min(wanted, this.#freeBytes - unflushedBytes - owedBytes - start / 4);
    reserve.startBytes = start / 2;
    const isTooLarge = reserve.bytes > wanted + (this.isShort ? this.#stepBytes : wanted / 2);
    if (isTooLarge || target > reserve.bytes + start / 8) reserve.resize(Math.max(0, target));
  }

  #take(diskFreeBytes: number | undefined): void {
    const { reserve, reserveBytes } = this.#options;
    if (reserveBytes === 0) return;
    const use = this.#options.use();
    // Each admitted byte was counted, so the estimate still holds while a merge has borrowed the space that is kept for it.
    const estimate = use.isMerging ? this.#leftBytes : -Infinity;
    this.#use = use;
    this.#stepBytes = Math.max(reserveBytes, use.storeBytes * MARGIN_SHARE) / STEPS;
    // The peak spares the reserve file from shrinking with each segment, but must not cost values their room.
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
    // The store's own batches never go so far below the floors. Without facts, a member could not follow its cluster.
    if (rank === "fact" && this.#leftBytes < -SLACK_STEPS * this.#stepBytes) return true;
    return !this.#use.isMerging && this.#freeBytes - cost >= (this.#squeezedFloorBytes ?? Infinity);
  }

  /** An expired value is written once more before it is removed. So values and tombstones leave room for the largest one. */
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

/** An entry of the order is written to the log and to a run. Each has a few bytes of framing. */
const ENTRY_COPIES = 2;
const ENTRY_FRAME_BYTES = 4;

/** What the batch adds to the store's files. */
function bytesOf({ records, entries, meta, drops, heard }: Batch): number {
  const empty = recordBytes(0, 0) + LISTED_BYTES;
  let bytes = ((drops?.length ?? 0) + (heard === true ? 1 : 0)) * empty;
  if (records !== undefined)
    for (const { key, value } of records) bytes += recordBytes(key.length, value?.length ?? 0) + LISTED_BYTES;
  // The index file repeats a fact.
  if (meta !== undefined) for (const { name, value } of meta) bytes += empty + 2 * (name.length + (value?.length ?? 0));
  if (entries === undefined) return bytes;
  return bytes + empty + ENTRY_COPIES * (entryBytes(entries.removed) + entryBytes(entries.added));
}

export function entryBytes(entries: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const { length } of entries) bytes += length + ENTRY_FRAME_BYTES;
  return bytes;
}
