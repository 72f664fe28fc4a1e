/** The segments of a store in memory: their files, how much of each is live, and the 16-bit slots by which the index refers to them. */
import { assert } from "@kvorum/core";
import type { DiskFile } from "./disk.js";
import { EntryList, LISTED_BYTES } from "./format/entry-list.js";
import { UNIT_BYTES } from "./format/record.js";
import { SIZE_MAX } from "./index/entry-table.js";
import { SharedFile } from "./shared-file.js";

export class Segment extends SharedFile {
  /** The segment's length, including the commit groups that are not fsynced yet. The next group begins here. */
  end: number;
  /**
   * The number of records in this segment that the index points to, including facts. `liveUnits` is their size in units
   * of 16 bytes.
   */
  liveRecords = 0;
  liveUnits = 0;
  /**
   * The number of removal and drop records in this segment. They hold no live data, but must be kept while an older
   * segment may hold what they remove.
   */
  pinnedRecords = 0;
  pinnedUnits = 0;
  /** Whether a damaged record was found in this segment. */
  isDamaged = false;
  /** Whether the segment receives no more writes, and its index file is on disk. */
  isClosed = false;
  /** The size of the segment's index file, once there is one. */
  indexBytes = 0;
  /** The list of the segment's records for its index file. It is dropped once that file is written. */
  entries: EntryList | undefined;
  /** The size of the segment's largest record, live or not, in units of 16 bytes. */
  largestUnits = 0;
  /** The sizes of the records that are too large for the 16-bit size field of an index entry, by their offset. */
  #largeUnits: Map<number, number> | undefined;

  constructor(
    readonly id: number,
    readonly slot: number,
    file: DiskFile | undefined,
    end: number,
  ) {
    super(file);
    this.end = end;
  }

  /** The segment's size on disk, including its index file or the one that it will get. */
  get bytes(): number {
    return this.end + (this.entries === undefined ? this.indexBytes : this.entries.bytes);
  }

  /** The size of the segment's live records, including their entries in an index file. */
  get liveBytes(): number {
    return liveBytesOf(this.liveUnits, this.liveRecords);
  }

  get pinnedBytes(): number {
    return this.pinnedUnits * UNIT_BYTES + this.pinnedRecords * LISTED_BYTES;
  }

  /**
   * Notes the size of a record. Call this for each record before its entry is added to the index. `offset` and `units`
   * are both in units of 16 bytes.
   */
  noteRecord(offset: number, units: number): void {
    if (units > this.largestUnits) this.largestUnits = units;
    if (units >= SIZE_MAX) (this.#largeUnits ??= new Map()).set(offset, units);
  }

  /**
   * The real size of the record at `offset`. `indexedUnits` is the size in its index entry, which is capped for a large
   * record.
   */
  unitsAt(offset: number, indexedUnits: number): number {
    return indexedUnits < SIZE_MAX ? indexedUnits : (this.#largeUnits?.get(offset) ?? indexedUnits);
  }

  gain(units: number): void {
    this.liveRecords++;
    this.liveUnits += units;
  }

  lose(units: number): void {
    this.liveRecords--;
    this.liveUnits -= units;
    assert(this.liveRecords >= 0, "a segment has no fewer than no live records");
  }

  pin(units: number): void {
    this.pinnedRecords++;
    this.pinnedUnits += units;
  }
}

export function liveBytesOf(units: number, records: number): number {
  return units * UNIT_BYTES + records * LISTED_BYTES;
}

const SLOTS_MAX = 0xffff;

export class SegmentSet {
  readonly #bySlot: (Segment | undefined)[] = [undefined];
  /** Ordered by number, oldest first. */
  #ordered: Segment[] = [];
  /** The size of segments that are removed from the store but not deleted yet. */
  #leavingBytes = 0;

  get all(): readonly Segment[] {
    return this.#ordered;
  }

  /** The store's size on disk. */
  get totalBytes(): number {
    return this.#ordered.reduce((sum, { bytes }) => sum + bytes, this.#leavingBytes);
  }

  get liveBytes(): number {
    return this.#ordered.reduce((sum, { liveBytes }) => sum + liveBytes, 0);
  }

  at(slot: number): Segment {
    const segment = this.#bySlot[slot];
    assert(segment !== undefined, "the index names segments that are there");
    return segment;
  }

  add(id: number, file: DiskFile | undefined, end: number): Segment {
    let slot = 1;
    while (this.#bySlot[slot] !== undefined) slot++;
    assert(slot <= SLOTS_MAX, "a store has at most 65,535 segments");
    const segment = new Segment(id, slot, file, end);
    segment.entries = new EntryList();
    this.#bySlot[slot] = segment;
    this.#ordered.push(segment);
    this.#ordered.sort((a, b) => a.id - b.id);
    return segment;
  }

  remove(segment: Segment): void {
    assert(segment.liveRecords === 0, "a segment that goes holds nothing that is live");
    this.#bySlot[segment.slot] = undefined;
    this.#ordered = this.#ordered.filter((other) => other !== segment);
    this.#leavingBytes += segment.bytes;
  }

  /** Call this when the files of a removed segment are deleted. */
  gone(segment: Segment): void {
    this.#leavingBytes -= segment.bytes;
  }
}
