/**
 * Keeps a Merkle tree for each partition that this node owns (I45, decision 21). Trees are built from the store's
 * index, one after the other, while the node serves requests. Trees that may be wrong, or have become too small, are
 * built again. This reads no values.
 */
import { IDLE, Signal, type Task } from "../../base/task.js";
import type { Forest } from "../../merkle/forest.js";
import { hashesUnder, ROOT, type Prefix } from "../../merkle/prefix.js";
import type { Clock } from "../../ports/clock.js";
import type { IndexEntry, Storage } from "../../ports/storage.js";
import type { Log } from "../environment.js";
import { INDEX_PACE } from "../replica/scan-step.js";
import { Pacing } from "../replica/pacing.js";
import type { TreesToKeep } from "../replica/trees-to-keep.js";

/** The log line for a tree that did not match its store. The simulator reports a violation when a node writes it. */
export const WRONG_TREE = "a Merkle tree did not match the store; it was rebuilt";

/**
 * A Merkle tree that may no longer match the records in the store is discarded, and built anew after this delay,
 * together with any others that are discarded by then.
 */
const REBUILD_DELAY_MS = 100;
/**
 * A node of a Merkle tree looks wrong if its sum differs from another replica's although the keys below it have the
 * same digests. The tree is then checked against the store's index: completely if it has up to this many keys, and
 * otherwise only below that node.
 */
const SMALL_TREE_KEYS = 5_000;

export interface TreeKeeperOptions {
  readonly clock: Clock;
  readonly storage: Storage;
  readonly forest: Forest;
  readonly log: Log;
  readonly isOwned: (partition: number) => boolean;
}

/** A scan of the store's index that builds a partition's whole Merkle tree, or only the part below `node`. */
interface Build {
  readonly partition: number;
  readonly node?: Prefix;
}

export class TreeKeeper implements TreesToKeep {
  readonly #due = new Set<number>();
  /**
   * The partitions in which part of the Merkle tree must be rebuilt from the index: a leaf that has too many keys, or a
   * tree node that looks wrong. `#doubted` has that tree node for each partition.
   */
  readonly #deepening = new Set<number>();
  readonly #doubted = new Map<number, Prefix>();
  readonly #options: TreeKeeperOptions;
  readonly #pacing: Pacing;
  readonly #hasWork = new Signal();
  #delayMs = 0;
  #building: number | undefined;
  /** The number of Merkle trees that were found not to match the digests in the storage engine's index by hash. */
  mismatches = 0;

  constructor(options: TreeKeeperOptions) {
    this.#options = options;
    this.#pacing = new Pacing(options.clock, INDEX_PACE);
  }

  /** The background task that builds the trees, one at a time. It must be started before any tree is requested. */
  *run(): Task {
    for (;;) {
      yield* this.#hasWork.wait(IDLE);
      yield* this.#pacing.rest(this.#delayMs, "further trees to build");
      for (let build; (build = this.#takeNext());) yield* this.#build(build);
    }
  }

  get forest(): Forest {
    return this.#options.forest;
  }

  /**
   * Whether an owned partition has no usable Merkle tree at the moment. An anti-entropy exchange that began now would
   * leave that partition out.
   */
  get lacksTrees(): boolean {
    const { forest } = this.#options;
    if (this.#building !== undefined && !forest.has(this.#building)) return true;
    for (const partition of this.#due) if (!forest.has(partition)) return true;
    return false;
  }

  /**
   * Called when the owners of partitions may have changed. Builds the missing trees, and drops those of partitions that
   * this node no longer owns.
   */
  placementsChanged(partitions: number): void {
    const { forest, isOwned } = this.#options;
    for (let partition = 0; partition < partitions; partition++) {
      if (!isOwned(partition)) this.#drop(partition);
      else if (!forest.has(partition) && !forest.isBuilding(partition)) this.#due.add(partition);
    }
    this.#wake(0);
  }

  changed(partition: number, hash: bigint, before: bigint, after: bigint): void {
    const { forest } = this.#options;
    const tree = forest.changed(partition, hash, before, after);
    // If the partition has outgrown its Merkle tree (`isCrowded`), build a deeper tree. If only some leaves have too
    // many keys, rebuild just those.
    if (tree?.isCrowded === true && !forest.isBuilding(partition)) this.check(partition);
    else if (tree?.hasFullLeaves === true) this.#deepen(partition);
  }

  /**
   * Called when an anti-entropy exchange needs the tree of an owned partition. Starts to build it, unless it exists or
   * is being built.
   */
  want(partition: number): void {
    const { forest } = this.#options;
    if (!forest.has(partition) && !forest.isBuilding(partition)) this.check(partition);
  }

  /** Drops a tree that may differ from the store, and builds it again. */
  doubt(partition: number): void {
    this.#options.forest.forget(partition);
    if (!this.#options.isOwned(partition)) return;
    this.#due.add(partition);
    this.#wake(REBUILD_DELAY_MS);
  }

  /**
   * Builds the partition's Merkle tree again from the store's index, while the existing tree stays in use. The new tree
   * then replaces the old. If the two differ, the old one was wrong, which is logged as an error and counted in
   * `mismatches`.
   */
  check(partition: number): void {
    if (this.#options.isOwned(partition)) this.#due.add(partition);
    this.#wake(0);
  }

  /**
   * Rebuilds the part of a Merkle tree below `node` from the store's index. It is called if that node's sum differs
   * from another replica's although the keys below it have the same digests, so that the tree may be wrong.
   *
   * A small tree is rebuilt completely, as by {@link check}. That would cost too much for a large tree, because
   * concurrent writes cause such a difference somewhere in every anti-entropy exchange.
   */
  checkNode(partition: number, node: Prefix): void {
    if (this.#options.forest.keysOf(partition) <= SMALL_TREE_KEYS) return this.check(partition);
    this.#doubted.set(partition, node);
    this.#deepen(partition);
  }

  #drop(partition: number): void {
    this.#due.delete(partition);
    this.#options.forest.forget(partition);
  }

  /**
   * Wakes the task that builds trees, if it has work. The task first waits for `delayMs`, unless it is already building
   * or about to begin.
   */
  #wake(delayMs: number): void {
    this.#delayMs = delayMs;
    if (this.#due.size + this.#deepening.size > 0) this.#hasWork.wake();
  }

  #deepen(partition: number): void {
    this.#deepening.add(partition);
    this.#wake(0);
  }

  #takeNext(): Build | undefined {
    const { forest } = this.#options;
    for (const partition of this.#due) {
      this.#due.delete(partition);
      return { partition };
    }
    for (const partition of this.#deepening) {
      const doubted = this.#doubted.get(partition);
      this.#doubted.delete(partition);
      const tree = forest.has(partition) ? forest.treeOf(partition) : undefined;
      // `doubted` is a node of the Merkle tree that looked wrong, and is to be rebuilt first. It is skipped if the tree
      // has since been replaced by one that is not deep enough to contain it.
      const node = tree && (doubted && doubted.level <= tree.levelAt(doubted) ? doubted : tree.takeFullLeaf());
      if (node !== undefined) return { partition, node };
      this.#deepening.delete(partition);
    }
    return undefined;
  }

  *#build(build: Build): Task {
    const { forest, storage } = this.#options;
    const { partition, node } = build;
    const { from, to } = hashesUnder(node ?? ROOT);
    const walk = this.#pacing.byHash<IndexEntry>(
      (first, visit, done) => storage.scanIndex(partition, first, to, visit, done),
      ({ hash, digest }) => forest.isBuilding(partition) && forest.found(partition, hash, digest),
      from,
    );
    this.#building = partition;
    forest.begin(partition, node);
    let damaged = 0;
    // Stop if the tree was dropped during a step. Either it will be built again from the beginning, or this node no
    // longer owns the partition.
    for (let step; (step = yield* walk.next()) && forest.isBuilding(partition);) {
      damaged += step.damage.damaged;
      if (step.next === undefined) this.#finish(build, damaged);
      else forest.pause(partition, step.next);
    }
    yield* walk.end();
    this.#building = undefined;
  }

  /**
   * Puts a newly built tree, or part of a tree, in place of the old one. If the two differ, the old one was wrong,
   * unless the scan could not read some records (`damaged`) that the old one includes.
   */
  #finish({ partition, node }: Build, damaged: number): void {
    const { forest, log } = this.#options;
    const wasRight = forest.finish(partition);
    // Build the whole Merkle tree again in two cases. Either it has turned out too shallow for the partition's number
    // of keys, which is only known after the first scan. Or only a part was rebuilt and the old part was wrong, so
    // other parts may be wrong too.
    if (forest.isCrowded(partition) || (node !== undefined && !wasRight)) this.#due.add(partition);
    if (forest.hasFullLeaves(partition)) this.#deepening.add(partition);
    if (wasRight || damaged > 0 || node !== undefined) return;
    this.mismatches++;
    log("error", WRONG_TREE, { partition });
  }
}
