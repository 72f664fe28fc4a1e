/**
 * The segment that a compaction writes. Copied records are collected in memory, and then appended and fsynced one slice
 * at a time. A final record seals the segment.
 */
import { assert, limits, wait, type Task } from "@kvorum/core";
import type { Counts } from "./batch-writer.js";
import type { DiskError } from "./disk.js";
import type { Hash64 } from "./format/hash.js";
import {
  emptyHead,
  encodeRecord,
  isFact,
  isPinned,
  kinds,
  markMoved,
  recordBytes,
  UNIT_BYTES,
  type Head,
} from "./format/record.js";
import type { KeyIndex } from "./index/key-index.js";
import { word } from "./index/entry-table.js";
import { listRecord } from "./list-record.js";
import type { Segment } from "./segment.js";
import type { SegmentFiles } from "./segment-files.js";
import { Slab } from "./slab.js";

/**
 * Throttles a compaction: calls `go`, at once or later, when it may copy this many bytes. `urgency` ranges from 0, when
 * there is plenty of space, to 1, when space is short and the compaction must not wait.
 */
export type Pace = (bytes: number, urgency: number, go: () => void) => void;

export interface OutputOptions {
  readonly hash64: Hash64;
  readonly index: KeyIndex;
  readonly files: SegmentFiles;
  readonly segmentBytes: number;
  readonly counts: () => Counts;
  readonly urgency: () => number;
  readonly pace: Pace;
  /** Called after each slice of the compaction with the bytes copied, and with 0 after a step that copied nothing. */
  readonly onStep: (bytes: number) => void;
}

/**
 * The state of a compaction's output segment as of its last fsync. The output is rolled back to it if a later slice
 * does not fit on the disk.
 */
interface Flushed {
  readonly end: number;
  readonly entries: number;
  readonly facts: number;
  readonly pinned: readonly [number, number];
}

/**
 * A compaction divides a segment into at least this many slices, so that writes can run in between even if segments are
 * small.
 */
const SLICES_LEAST = 4;

export const NOTHING = new Uint8Array(0);

export class MergeOutput {
  readonly #options: OutputOptions;
  readonly #slab = new Slab();
  readonly #onFlushed: () => void;
  /** How many bytes a compaction processes before it lets other work run. */
  readonly sliceBytes: number;
  #flushed: Flushed;
  copiedBytes = 0;

  /** `onFlushed` runs after each slice is on disk. */
  constructor(
    options: OutputOptions,
    readonly segment: Segment,
    onFlushed: () => void,
  ) {
    this.#options = options;
    this.#onFlushed = onFlushed;
    this.sliceBytes = Math.min(limits.mergeSliceBytes, options.segmentBytes / SLICES_LEAST);
    this.#flushed = flushedOf(segment);
  }

  /** The offset in the output segment at which the next record will be written. */
  get end(): number {
    return this.segment.end;
  }

  /** Whether a full slice has been collected. */
  get isSliceFull(): boolean {
    return this.#slab.used >= this.sliceBytes;
  }

  /** Encodes a new record. */
  add(head: Head, key: Uint8Array, value: Uint8Array, fingerprint: number): void {
    const length = recordBytes(key.length, value.length);
    const at = this.#slab.take(length);
    const { bytes, view } = this.#slab;
    bytes.fill(0, at, at + length);
    encodeRecord(this.#options.hash64, bytes, view, at, this.segment.id, this.end, head, key, value);
    this.#place(head, at, length, fingerprint);
  }

  /** Copies a record from another segment. Its checksums must already have been verified. */
  copy(head: Head, record: Uint8Array, fingerprint: number): void {
    const length = recordBytes(head.keyLength, head.valueLength);
    const at = this.#slab.take(length);
    this.#slab.bytes.set(record, at);
    this.#place(head, at, length, fingerprint);
  }

  /**
   * Makes the record at offset `at` of the buffer the segment's next record: updates its header for the new position,
   * and lists it for the index file.
   */
  #place(head: Head, at: number, length: number, fingerprint: number): void {
    const { segment } = this;
    const { hash64, counts } = this.#options;
    const offset = segment.end;
    const proven = this.#flushed.end;
    assert(proven + at === offset, "a copy lies in the file where the index will say");
    markMoved(hash64, this.#slab.bytes, this.#slab.view, at, {
      segment: segment.id,
      offset,
      proven,
      facts: counts().facts,
    });
    segment.end += length;
    if (isPinned(head.kind)) segment.pin(length / UNIT_BYTES);
    if (isFact(head.kind)) return;
    const { kind, partition, hashHigh: high, hashLow: low, digestHigh, digestLow, mark, tag } = head;
    listRecord(segment, { kind, partition, high, low, digestHigh, digestLow, mark, tag }, fingerprint, offset, length);
  }

  /** Flushes if a full slice has been collected. */
  *flushSlice(): Task<DiskError | undefined> {
    return this.isSliceFull ? yield* this.flush() : undefined;
  }

  *flush(): Task<DiskError | undefined> {
    const { used } = this.#slab;
    if (used === 0) return undefined;
    yield* this.breathe(used);
    const file = this.#file();
    let error = yield* wait<DiskError | undefined>((done) => file.append(this.#slab.written, done));
    error ??= yield* wait<DiskError | undefined>((done) => file.flush(done));
    if (error !== undefined) return error;
    this.#slab.reset();
    this.#flushed = flushedOf(this.segment);
    this.copiedBytes += used;
    this.#onFlushed();
    this.#options.onStep(used);
    return undefined;
  }

  /** Drops everything added since the last flush. */
  *cutBack(): Task<DiskError | undefined> {
    const { segment } = this;
    const { end, entries, facts, pinned } = this.#flushed;
    this.#slab.reset();
    segment.end = end;
    segment.entries?.cut(entries, facts);
    [segment.pinnedRecords, segment.pinnedUnits] = pinned;
    const file = this.#file();
    return yield* wait<DiskError | undefined>((done) => file.truncate(end, done));
  }

  /** Appends the record that marks the segment as complete, then writes its index file. */
  *seal(): Task<DiskError | undefined> {
    this.add(emptyHead(kinds.sealed), NOTHING, NOTHING, 0);
    const error = yield* this.flush();
    if (error !== undefined) return error;
    const { files, index } = this.#options;
    return yield* files.alone(() => files.close(this.segment, { sequence: 0, facts: 0 }, index));
  }

  /**
   * Waits until the compaction may write `bytes`, and lets other work run meanwhile. After a step that wrote nothing,
   * call it with 0.
   */
  *breathe(bytes: number): Task<void> {
    if (bytes === 0) this.#options.onStep(0);
    yield* wait<void>((done) => this.#options.pace(bytes, this.#options.urgency(), done));
  }

  #file(): NonNullable<Segment["file"]> {
    const { file } = this.segment;
    assert(file !== undefined, "a segment that is written to has its file");
    return file;
  }
}

function flushedOf({ end, entries, pinnedRecords, pinnedUnits }: Segment): Flushed {
  const pinned = [pinnedRecords, pinnedUnits] as const;
  return { end, entries: entries?.length ?? 0, facts: entries?.facts.length ?? 0, pinned };
}

/**
 * Builds a header for a record that replaces a damaged one. It takes the fields from the record's index entry at offset
 * `at` of `words`, which has the key's hash and fingerprint, but not the key itself.
 */
export function headFromWords(words: Uint32Array, at: number, kind: number, partition: number): Head {
  const head = emptyHead(kind);
  head.partition = partition;
  head.hashHigh = words[at + word.hashHigh] as number;
  head.hashLow = words[at + word.hashLow] as number;
  head.digestLow = words[at + word.fingerprint] as number;
  head.tag = (words[at + word.marks] as number) & 0xffff;
  return head;
}
