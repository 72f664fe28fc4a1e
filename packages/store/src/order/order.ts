/**
 * The *order*, or sorted index: a set of byte strings on disk, as a log-structured merge tree (O'Neil et al., 1996).
 * Its immutable sorted files are called *runs*, and its write-ahead log is the store's log. It is derived data, so
 * after any damage it is emptied, and the node builds it again (decision 72).
 */
import { run, wait, type EntryChanges, type Span, type Task } from "@kvorum/core";
import type { Disk, DiskError } from "../disk.js";
import type { Hash64 } from "../format/hash.js";
import type { Watermark } from "../format/order-manifest.js";
import type { Segment } from "../segment.js";
import { entryBytes } from "../space-budget.js";
import { TaskQueue } from "../task-queue.js";
import { BlockCache } from "./block-cache.js";
import { Cursor, WHOLE_ORDER } from "./cursor.js";
import { EmptySpans } from "./empty-spans.js";
import { Memtable } from "./memtable.js";
import { readRange } from "./read-range.js";
import { replay } from "./replay.js";
import { RunFiles } from "./run-files.js";
import { planRunMerge, removalsShareOf } from "./run-plan.js";
import type { Run } from "./run.js";

export interface OrderOptions {
  readonly disk: Disk;
  readonly hash64: Hash64;
  /** The memory budget for the memtables and the block cache together. */
  readonly memoryBytes: number;
  /** How many bytes a merge of the index's files may write now. */
  readonly roomBytes: () => number;
  /** Calls `go` after other pending events of the process have been handled. */
  readonly pause: (go: () => void) => void;
  /** Returns the position in the log after the last batch that was applied. */
  readonly logEnd: () => Watermark;
  /**
   * Calls `done` when all batches applied so far are on disk or have failed. It passes false if some of them were
   * undone.
   */
  readonly barrier: (done: (isWhole: boolean) => void) => void;
}

export interface OrderStats {
  readonly runs: number;
  readonly diskBytes: number;
  readonly memoryBytes: number;
  /** How often this process has found the sorted index damaged, and has had to empty it. */
  readonly losses: number;
}

const MEMTABLE_BYTES_MAX = 8 * 1024 * 1024;
/**
 * The fraction of the memory budget for one memtable. One is filled while another is written to disk, so both together
 * take at most half.
 */
const MEMTABLE_SHARE = 1 / 4;
const BLOCK_BYTES = 4096;
/**
 * Blocks are made small enough that a memtable fills at least this many. That matters only for the tiny memtables of
 * tests, whose files then also have trees of several levels.
 */
const BLOCKS_IN_MEMTABLE_MIN = 16;
/**
 * The limit on the number of sorted files. At the limit, writing the next memtable waits for a running merge, which
 * eventually makes writes wait too.
 */
const RUNS_MAX = 24;

export class Order {
  readonly #options: OrderOptions;
  readonly #files: RunFiles;
  readonly #memtableBytes: number;
  readonly #blockBytes: number;
  readonly #cache: BlockCache;
  readonly #empties = new EmptySpans();
  readonly #checkpoints = new TaskQueue();
  #memtable = new Memtable();
  /**
   * Full memtables that wait to be written to a file, the newest first. There are several only after the disk was full.
   */
  #frozen: readonly Memtable[] = [];
  /** The log segment that was active when the last checkpoint began. A checkpoint writes the memtables to a file. */
  #checkpointSegment = 0;
  #checkpointsDue = 0;
  #isWritingMemtable = false;
  #merges = 0;
  #isOpen = false;
  /**
   * Whether {@link begin} was called. Before that, changes are ignored: the only writer is recovery, which writes old
   * batches again, and `load` gets their changes by replaying the log.
   */
  #hasBegun = false;
  /** The total size of the entries that were removed since all files were last merged into one. */
  #removedBytes = 0;
  #isShrinking = false;
  /** Callbacks to run when the next checkpoint or merge ends. */
  #waiting: (() => void)[] = [];
  losses = 0;
  /**
   * Why the sorted index was emptied when the store was opened, if it existed and was: it was `damaged`, or it did not
   * match the log (`behind-log`).
   */
  lossAtStart: "damaged" | "behind-log" | undefined;

  constructor(options: OrderOptions) {
    this.#options = options;
    this.#files = new RunFiles(options.disk, options.hash64);
    this.#memtableBytes = Math.min(MEMTABLE_BYTES_MAX, options.memoryBytes * MEMTABLE_SHARE);
    this.#blockBytes = Math.min(BLOCK_BYTES, this.#memtableBytes / BLOCKS_IN_MEMTABLE_MIN);
    this.#cache = new BlockCache(options.memoryBytes - 2 * this.#memtableBytes);
  }

  /**
   * Opens the sorted index for reads, and replays the log's newer changes into it. This needs no free disk space. If
   * `hasLosses` says that the log has lost records, the index is emptied instead: older records may be current again,
   * and their entries were already removed.
   */
  *load(segments: readonly Segment[], hasLosses: boolean): Task<DiskError | undefined> {
    const { hash64, logEnd } = this.#options;
    const found = yield* this.#files.load();
    const hasStrayRuns = yield* this.#files.clean();
    const { watermark } = this.#files;
    const log = { hash64, segments, sequence: logEnd().sequence };
    if (hasLosses || !watermark || !(yield* replay(log, watermark, (changes) => this.#memtable.apply(changes)))) {
      if (found !== "absent") this.losses++;
      if (found !== "absent" || hasStrayRuns) this.lossAtStart = found === "whole" ? "behind-log" : "damaged";
      this.#empty();
      // Delete the old manifest now, before the log grows. Otherwise it might seem to match the log again at a later
      // start.
      return yield* this.#files.save();
    }
    this.#removedBytes = this.#memtable.changedBytes + this.diskBytes * removalsShareOf(this.#files.runs);
    return undefined;
  }

  /** Makes the sorted index accept changes. Call this when the log begins to accept writes. */
  *begin(): Task<void> {
    const { logEnd } = this.#options;
    if (this.#files.watermark === undefined) {
      this.#files.watermark = logEnd();
      this.#checkpointSegment = logEnd().segment;
      yield* this.#files.save();
    }
    this.#isOpen = this.#hasBegun = true;
  }

  get diskBytes(): number {
    return bytesOf(this.#files.runs);
  }

  /** An upper bound for the size of the file to which the current memtables will be written. */
  get unwrittenBytes(): number {
    return this.#frozen.reduce((sum, { changedBytes }) => sum + changedBytes, this.#memtable.changedBytes);
  }

  get isMerging(): boolean {
    return this.#merges > 0;
  }

  /**
   * Frees space on a full disk. Removing an entry makes the sorted index larger, until a merge brings the entry and its
   * removal marker together. So if more than `removedBytesMax` were removed, this merges all files, and then calls
   * `done`. Returns whether it has started doing so.
   */
  shrink(removedBytesMax: number, done: () => void): boolean {
    if (!this.#isOpen || this.#isShrinking || this.#removedBytes <= removedBytesMax) return false;
    this.#isShrinking = true;
    run(this.#shrink(), () => {
      this.#isShrinking = false;
      done();
    });
    return true;
  }

  *#shrink(): Task<void> {
    this.#removedBytes = 0;
    yield* wait<void>((done) => this.#checkpoint(done));
    while (this.#merges > 0) yield* this.#nextEnd();
    if (this.#isOpen && removalsShareOf(this.#files.runs) > 0) this.#startMerge(this.#files.runs);
    while (this.#merges > 0) yield* this.#nextEnd();
  }

  /**
   * The sequence number of the last batch whose changes are in the index's files. New batches must be numbered above
   * it, which the log alone cannot ensure, because compaction may have deleted that batch.
   */
  get sequence(): number {
    return this.#files.watermark?.sequence ?? 0;
  }

  /** Applies a batch's changes to the sorted index, and returns the function that undoes them. */
  apply(changes: EntryChanges): () => void {
    if (!this.#hasBegun) return () => {};
    const undo = this.#memtable.apply(changes);
    this.#removedBytes += entryBytes(changes.removed);
    this.#empties.added(changes.added);
    return () => {
      undo();
      this.#empties.clear();
    };
  }

  range(span: Span, limit: number, done: (entries: readonly Uint8Array[] | undefined) => void): void {
    const { losses } = this;
    const { runs } = this.#files;
    const holds = runs.map((each) => each.hold());
    const inMemory = [this.#memtable, ...this.#frozen].flatMap((table) => table.sources(limit));
    const cursor = new Cursor([...inMemory, ...runs.map((each) => each.cachedSource(this.#cache))], span);
    run(readRange(cursor, limit, this.#empties, this.#options.pause), (entries) => {
      if (cursor.isDamaged) this.#lose(losses);
      for (const end of holds) end();
      done(this.losses === losses ? entries : undefined);
    });
  }

  /**
   * Starts a checkpoint, which writes the memtable to a file, if the memtable is full or the log has begun a new
   * segment. One checkpoint for each segment bounds how much a restart must replay. Call this after each commit group.
   */
  look(): void {
    if (!this.#isOpen || this.#checkpointsDue > 0) return;
    if (this.#isFull || this.#options.logEnd().segment !== this.#checkpointSegment) this.#checkpoint(() => this.look());
  }

  /**
   * Calls `go` when the sorted index can take more changes. It makes a commit group wait while one memtable is being
   * written and the other is already full.
   */
  whenRoom(go: () => void): void {
    if (this.#isWritingMemtable && this.#isFull) this.#waiting.push(() => this.whenRoom(go));
    else go();
  }

  /**
   * Makes sure that the sorted index no longer depends on these log segments, by writing their changes to its own
   * files. It must succeed before the segments are deleted, or a restart would miss their changes.
   */
  *pass(segments: readonly Segment[]): Task<DiskError | undefined> {
    const files = this.#files;
    const isPassed = (): boolean => segments.every(({ id }) => id < (files.savedWatermark?.segment ?? 0));
    if (isPassed()) return undefined;
    yield* wait<void>((done) => this.#checkpoint(done));
    if (isPassed()) return undefined;
    // The checkpoint has failed: the disk has no space for it, and only deleting segments frees some. So delete the
    // index's manifest instead. A crash before the next checkpoint then means that the index is rebuilt.
    files.watermark = undefined;
    return yield* files.save();
  }

  /**
   * Closes the sorted index. It abandons running merges, and writes the memtable to a file, so that the next start has
   * nothing to replay.
   */
  *close(): Task<void> {
    this.#isOpen = false;
    if (this.#hasBegun) yield* wait<void>((done) => this.#checkpoint(done));
    while (this.#merges > 0) yield* this.#nextEnd();
    yield* this.#files.close();
  }

  stats(): OrderStats {
    const { runs } = this.#files;
    const inMemory = [this.#memtable, ...this.#frozen, this.#cache, this.#empties];
    return {
      runs: runs.length,
      diskBytes: bytesOf(runs),
      memoryBytes: inMemory.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0),
      losses: this.losses,
    };
  }

  get #isFull(): boolean {
    return this.#memtable.memoryBytes > this.#memtableBytes;
  }

  /**
   * Empties the sorted index after damage was found in one of its files. `losses` is the value of that counter when the
   * caller began to read. If it has changed, the index was already emptied since, and nothing is done.
   */
  #lose(losses: number): void {
    if (losses !== this.losses) return;
    this.losses++;
    this.#empty();
    if (this.#isOpen) this.#checkpoint(() => {});
  }

  #empty(): void {
    this.#files.replace(this.#files.runs, "empty");
    this.#files.watermark = undefined;
    this.#memtable = new Memtable();
    this.#frozen = [];
    this.#empties.clear();
  }

  #checkpoint(done: () => void): void {
    this.#checkpointsDue++;
    this.#checkpoints.run(
      () => this.#writeMemtables(),
      () => {
        this.#checkpointsDue--;
        this.#isWritingMemtable = false;
        this.#mergeIfDue();
        this.#wake();
        done();
      },
    );
  }

  /**
   * Performs a checkpoint: writes the current memtable, and any that are still waiting, to a new file. After a failure
   * they stay in `#frozen`, and the next checkpoint includes them.
   */
  *#writeMemtables(): Task<void> {
    const { logEnd, barrier } = this.#options;
    const files = this.#files;
    const watermark = logEnd();
    const losses = this.losses;
    const isWanted = (): boolean => losses === this.losses;
    this.#checkpointSegment = watermark.segment;
    this.#frozen = [this.#memtable, ...this.#frozen].filter(({ memoryBytes }) => memoryBytes > 0);
    this.#memtable = new Memtable();
    if (!(yield* wait<boolean>(barrier))) return;
    this.#isWritingMemtable = true;
    while (files.runs.length >= RUNS_MAX && this.#merges > 0) yield* this.#nextEnd();
    const cursor = new Cursor(
      this.#frozen.flatMap((table) => table.sources(Infinity)),
      WHOLE_ORDER,
    );
    const job = { cursor, keepsRemovals: files.runs.length > 0, isWanted };
    const written = this.#frozen.length === 0 ? "empty" : yield* files.write(job, this.#blockBytes);
    if (!isWanted() || (typeof written === "string" && written !== "empty")) return;
    files.replace([], written);
    files.watermark = watermark;
    this.#frozen = [];
    yield* files.save();
  }

  /**
   * Starts a merge of the index's files if one is worthwhile. Several merges may run at once, so that small files do
   * not pile up during a long merge.
   */
  #mergeIfDue(): void {
    const inputs = this.#isOpen ? planRunMerge(this.#files.runs) : [];
    if (inputs.length > 0) this.#startMerge(inputs);
  }

  #startMerge(inputs: readonly Run[]): void {
    this.#merges++;
    for (const input of inputs) input.isMerging = true;
    run(this.#merge(inputs), (isMerged) => {
      this.#merges--;
      for (const input of inputs) input.isMerging = false;
      if (isMerged) this.#mergeIfDue();
      this.#wake();
    });
  }

  *#merge(inputs: readonly Run[]): Task<boolean> {
    const { roomBytes } = this.#options;
    const files = this.#files;
    const losses = this.losses;
    const holds = inputs.map((input) => input.hold());
    const keepsRemovals = inputs.at(-1) !== files.runs.at(-1);
    const neededBytes = bytesOf(inputs) * (keepsRemovals ? 1 : 1 - 2 * removalsShareOf(inputs));
    const cursor = new Cursor(
      inputs.map((input) => input.streamedSource()),
      WHOLE_ORDER,
    );
    const job = { cursor, keepsRemovals, isWanted: () => this.#isOpen && losses === this.losses };
    const written = neededBytes > roomBytes() ? "full" : yield* files.write(job, this.#blockBytes);
    for (const end of holds) end();
    if (written === "damaged") this.#lose(losses);
    if (typeof written === "string" && written !== "empty") return false;
    files.replace(inputs, written);
    return (yield* files.save()) === undefined;
  }

  #nextEnd(): Task<void> {
    return wait((done) => this.#waiting.push(done));
  }

  #wake(): void {
    for (const go of this.#waiting.splice(0)) go();
  }
}

function bytesOf(runs: readonly Run[]): number {
  return runs.reduce((sum, { bytes }) => sum + bytes, 0);
}
