/**
 * Writes the entries from a cursor into a new file (run) of the sorted index. It works in slices, between which the
 * node serves requests.
 */
import { noText, wait, Writer, type Task } from "@kvorum/core";
import type { DiskError, DiskFile } from "../disk.js";
import type { Hash64 } from "../format/hash.js";
import type { RunInfo } from "../format/order-manifest.js";
import { BlockEncoder, type BlockPlace } from "../format/run-block.js";
import { isRemoval, type Cursor } from "./cursor.js";

export interface RunJob {
  readonly cursor: Cursor;
  /**
   * Whether removal markers are written to the new file. False if there is no older file in which they could hide an
   * entry.
   */
  readonly keepsRemovals: boolean;
  readonly isWanted: () => boolean;
}

/**
 * Why no file was written. `empty` means that there was no entry to write, and `unwanted` that the job was cancelled.
 */
export type NoRun = "empty" | "unwanted" | "damaged" | DiskError;

/**
 * The writer appends to the file and lets other work run after this many entries or bytes, which takes a few
 * milliseconds.
 */
const SLICE = { entries: 8_192, bytes: 256 * 1024 };
/** The file is fsynced after this many bytes. A single fsync of much more would delay the fsyncs of the log. */
const UNFLUSHED_BYTES_MAX = 8 * 1024 * 1024;

export class RunWriter {
  readonly #levels: BlockEncoder[] = [];
  readonly #output = new Writer(noText);
  #written = 0;
  #flushed = 0;
  #lastBlock: BlockPlace | undefined;
  #entries = 0;
  #removals = 0;

  constructor(
    readonly hash64: Hash64,
    readonly id: number,
    readonly file: DiskFile,
    readonly blockBytes: number,
  ) {}

  /** Writes all of the cursor's entries to the file. The caller must fsync it afterwards. */
  *write({ cursor, keepsRemovals, isWanted }: RunJob): Task<RunInfo | NoRun> {
    yield* cursor.seek();
    for (let passed = 0; cursor.current !== undefined;) {
      passed += this.#copyLoaded(cursor, keepsRemovals);
      yield* cursor.load();
      if (passed < SLICE.entries && this.#output.length < SLICE.bytes) continue;
      passed = 0;
      const error = yield* this.#append();
      if (error !== undefined || !isWanted()) return error ?? "unwanted";
    }
    if (cursor.isDamaged) return "damaged";
    // Write the unfinished block of each level. The exception is the top level, which is left with one entry that
    // points to the root block.
    for (const { level, count } of this.#levels)
      if (count > (level > 0 && level === this.#levels.length - 1 ? 1 : 0)) this.#finish(level);
    const root = this.#lastBlock;
    if (root === undefined) return "empty";
    return (yield* this.#append()) ?? { id: this.id, root, entries: this.#entries, removals: this.#removals };
  }

  /**
   * Copies entries until the cursor must load a block. Returns how many entries it has read, including the removal
   * markers that it dropped.
   */
  #copyLoaded(cursor: Cursor, keepsRemovals: boolean): number {
    const leaves = this.#level(0);
    let passed = 0;
    for (let at = cursor.current; at !== undefined; at = cursor.step() ? cursor.current : undefined) {
      passed++;
      if (isRemoval(at) && !keepsRemovals) continue;
      const { bytes, starts } = at.block;
      leaves.add(bytes, starts[at.index] as number, starts[at.index + 1] as number, isRemoval(at));
      this.#entries++;
      if (isRemoval(at)) this.#removals++;
      if (leaves.isFull) this.#finish(0);
    }
    return passed;
  }

  #level(level: number): BlockEncoder {
    return (this.#levels[level] ??= new BlockEncoder(level, this.blockBytes));
  }

  #finish(level: number): void {
    const encoder = this.#level(level);
    const parent = this.#level(level + 1);
    const { last } = encoder;
    this.#lastBlock = encoder.finish(this.hash64, this.id, this.#written + this.#output.length, this.#output);
    parent.add(last, 0, last.length, false, this.#lastBlock);
    if (parent.isFull) this.#finish(level + 1);
  }

  *#append(): Task<DiskError | undefined> {
    const error = yield* wait<DiskError | undefined>((done) => this.file.append(this.#output.view(), done));
    this.#written += this.#output.length;
    this.#output.reset();
    if (error !== undefined || this.#written - this.#flushed < UNFLUSHED_BYTES_MAX) return error;
    this.#flushed = this.#written;
    return yield* wait<DiskError | undefined>((done) => this.file.flush(done));
  }
}
