/**
 * The order: a set of byte strings on disk, as a log-structured merge tree (O'Neil et al., 1996). Its write-ahead log is the
 * store's log. It is derived data, so after any damage it is emptied, and the node builds it again (decision 72).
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
  /** For memtables and cached blocks together. */
  readonly memoryBytes: number;
  /** How much a merge of runs may write now. */
  readonly roomBytes: () => number;
  /** Calls `go` after other events of the process had their turn. */
  readonly pause: (go: () => void) => void;
  /** The position behind the last batch that was applied. */
  readonly logEnd: () => Watermark;
  /** Calls `done` when all batches applied so far have settled; with false if some were undone. */
  readonly barrier: (done: (isWhole: boolean) => void) => void;
}

export interface OrderStats {
  readonly runs: number;
  readonly diskBytes: number;
  readonly memoryBytes: number;
  /** How often this process has found it damaged. */
  readonly losses: number;
}

const MEMTABLE_BYTES_MAX = 8 * 1024 * 1024;
/** One memtable is filled while another is written, and both together take at most half of the memory. */
const MEMTABLE_SHARE = 1 / 4;
const BLOCK_BYTES = 4096;
/** The tiny memtables of tests get blocks so small that their runs have several levels too. */
const BLOCKS_IN_MEMTABLE_MIN = 16;
/** With more runs, the next one waits for a merge, and so at last do writes. */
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
  /** Memtables that wait to become a run, the newest first. There are several only after a full disk. */
  #frozen: readonly Memtable[] = [];
  /** The segment in which the last checkpoint began. */
  #checkpointSegment = 0;
  #checkpointsDue = 0;
  #isWritingMemtable = false;
  #merges = 0;
  #isOpen = false;
  /** Before {@link begin}, only recovery writes. It repeats batches, and the replay decides about those. */
  #hasBegun = false;
  /** The size of the entries that were removed since all runs were last merged. */
  #removedBytes = 0;
  #isShrinking = false;
  /** Each is called when a checkpoint or a merge ends. */
  #waiting: (() => void)[] = [];
  losses = 0;
  /** Why the start has emptied the order, if it had one. */
  lossAtStart: "damaged" | "behind-log" | undefined;

  constructor(options: OrderOptions) {
    this.#options = options;
    this.#files = new RunFiles(options.disk, options.hash64);
    this.#memtableBytes = Math.min(MEMTABLE_BYTES_MAX, options.memoryBytes * MEMTABLE_SHARE);
    this.#blockBytes = Math.min(BLOCK_BYTES, this.#memtableBytes / BLOCKS_IN_MEMTABLE_MIN);
    this.#cache = new BlockCache(options.memoryBytes - 2 * this.#memtableBytes);
  }

  /** Makes the order readable, and needs no space. `hasLosses`: the log has lost records. Older ones may be current again, whose entries were removed. */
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
      // Before the log grows: then the old manifest might seem to fit it again.
      return yield* this.#files.save();
    }
    this.#removedBytes = this.#memtable.changedBytes + this.diskBytes * removalsShareOf(this.#files.runs);
    return undefined;
  }

  /** Call this when the log takes writes. */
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

  /** The most that the next run takes. */
  get unwrittenBytes(): number {
    return this.#frozen.reduce((sum, { changedBytes }) => sum + changedBytes, this.#memtable.changedBytes);
  }

  get isMerging(): boolean {
    return this.#merges > 0;
  }

  /**
   * For a full disk. A removal enlarges the order until it meets its entry in a merge. So if entries of more than this size
   * were removed, this merges everything, and then calls `done`. Returns whether it does.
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

  /** The number of the last batch that the runs contain. The log forgets it if a merge deletes that batch. */
  get sequence(): number {
    return this.#files.watermark?.sequence ?? 0;
  }

  /** Returns the function that undoes the changes. */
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

  /** Call this after each group. A checkpoint in each segment bounds what a start must replay. */
  look(): void {
    if (!this.#isOpen || this.#checkpointsDue > 0) return;
    if (this.#isFull || this.#options.logEnd().segment !== this.#checkpointSegment) this.#checkpoint(() => this.look());
  }

  /** Lets a group wait while both memtables are full. */
  whenRoom(go: () => void): void {
    if (this.#isWritingMemtable && this.#isFull) this.#waiting.push(() => this.whenRoom(go));
    else go();
  }

  /** Must succeed before these segments are deleted: a start would else miss their changes. */
  *pass(segments: readonly Segment[]): Task<DiskError | undefined> {
    const files = this.#files;
    const isPassed = (): boolean => segments.every(({ id }) => id < (files.savedWatermark?.segment ?? 0));
    if (isPassed()) return undefined;
    yield* wait<void>((done) => this.#checkpoint(done));
    if (isPassed()) return undefined;
    // The disk has no room for a run, and only deleting segments makes some. A crash before the next checkpoint costs a build.
    files.watermark = undefined;
    return yield* files.save();
  }

  /** Gives up running merges, and leaves the next start nothing to replay. */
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

  /** `losses`: as it was when the damaged run was chosen. Others may have found the damage since. */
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

  /** After a failure the memtables stay frozen, and the next checkpoint takes them along. */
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

  /** Several merges may run at once, so that small runs do not pile up behind a long one. */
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
