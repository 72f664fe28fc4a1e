/**
 * Merges partitions from other members, for two reasons: this node becomes an owner, and then confirms the merge to the
 * author of the assignment (I58), or it is an owner but may have lost data, because its disk was replaced or records
 * are unreadable (I27). The progress for each partition and source is stored on disk, so that it continues after a
 * crash.
 */
import { assert } from "../../base/assert.js";
import type { MetaWrite } from "../../ports/storage.js";
import { sourcesOf } from "../../ring/assignment-step.js";
import type { TransferView } from "../api/api.js";
import type { Outbidding } from "../consensus/outbidding.js";
import type { AssignmentTable } from "../membership/assignment-table.js";
import type { MemberTable } from "../membership/member-table.js";
import type { JournalCopies } from "../receipts/journal-copies.js";
import { ENDED, type Checkpoints } from "./checkpoints.js";
import type { SyncedPartitions } from "./synced-partitions.js";
import { TransferSource, type TransferSourceParts } from "./transfer-source.js";

const SOURCES_AT_ONCE = 8;
const RETRY_MS = 500;
/** Merged partitions are recorded on disk after this many, and after the last one. */
const SYNCED_AT_ONCE = 16;

/** A partition that is being merged. */
interface Merge {
  readonly partition: number;
  /**
   * The epoch of the assignment that makes this node an owner. 0 if the partition is merged only because data may be
   * lost.
   */
  readonly epoch: number;
  /** Whether reads already use this node for the partition, although it may lack writes. */
  readonly isSyncing: boolean;
  /** The members from which the partition is not merged yet. */
  readonly missing: Map<string, TransferSource>;
  readonly sinceMs: number;
  /** Whether the terms have ended in which this node may have given votes that it has lost (consensus/outbidding.ts). */
  lostVotes: "open" | "outbidding" | "void";
}

export interface TransfersOptions extends TransferSourceParts {
  readonly memberTable: MemberTable;
  readonly table: AssignmentTable;
  readonly synced: SyncedPartitions;
  readonly journalCopies: JournalCopies;
  readonly checkpoints: Checkpoints;
  readonly outbidding: Pick<Outbidding, "run">;
  /** Called when a partition was merged or confirmed, or must be. */
  readonly onProgress: () => void;
  /** Called when this node has merged everything that the assignment with this epoch requires. */
  readonly onConfirmed: (partition: number, epoch: number) => void;
}

export class Transfers {
  readonly #options: TransfersOptions;
  readonly #merges = new Map<number, Merge>();
  /** For each partition, the epoch of the assignment for which it was merged from all sources. */
  readonly #confirmed = new Map<number, number>();
  readonly #queue: TransferSource[] = [];
  readonly #running = new Set<TransferSource>();
  /** The partitions of the running sources. */
  readonly #busy = new Set<number>();
  /** Sources that did not answer. They are asked again after a pause. */
  readonly #later: TransferSource[] = [];
  #retry: (() => void) | undefined;
  #stopped = false;
  #keysReceived = 0;

  constructor(options: TransfersOptions) {
    this.#options = options;
  }

  /** The number of partitions for which reads use this node although it may lack writes. */
  get partitionsSyncing(): number {
    let count = 0;
    for (const { isSyncing } of this.#merges.values()) if (isSyncing) count++;
    return count;
  }

  /** The number of states received by transfers. */
  get keysReceived(): number {
    let received = this.#keysReceived;
    for (const { keysMoved } of this.#running) received += keysMoved;
    return received;
  }

  get oldestSinceMs(): number | undefined {
    let oldest: number | undefined;
    for (const { sinceMs } of this.#merges.values()) oldest = Math.min(oldest ?? sinceMs, sinceMs);
    return oldest;
  }

  views(): readonly TransferView[] {
    const { self } = this.#options.environment;
    return [...this.#merges.values()].flatMap(({ partition, missing }) =>
      [...missing.values()].map(({ from, done, total }) => ({ partition, from, to: self, done, total })),
    );
  }

  /**
   * The owners of these partitions may have changed: starts to merge those that this node owns and has not merged, and
   * forgets those that it does not own any more.
   */
  placementsChanged(partitions: Iterable<number>): void {
    const { placements, synced } = this.#options;
    let isLost = false;
    for (const partition of partitions) {
      if (!placements.isOwner(partition)) {
        isLost = synced.delete(partition) || isLost;
        this.#confirmed.delete(partition);
        this.#dropMerge(partition);
      } else {
        this.#reconsider(partition);
      }
    }
    if (isLost) this.#writeSynced();
    this.#start();
    this.#options.onProgress();
  }

  /**
   * Any key of this partition may be lost on this node. So it proves no key absent until it has merged the partition
   * from the other owners again.
   */
  resync(partition: number): void {
    const { placements, synced } = this.#options;
    if (!placements.isOwner(partition)) return;
    synced.delete(partition);
    this.#confirmed.delete(partition);
    this.#dropMerge(partition);
    this.#writeSynced();
    this.placementsChanged([partition]);
  }

  /**
   * The author of an assignment tells this new owner to start. By now every participant has seen the assignment, and
   * refuses writes that go only to the old owners. So what is merged from now on includes all earlier writes. This node
   * has the author's membership log, so it knows every old owner that is left.
   */
  begin(partition: number, epoch: number): void {
    const { environment, memberTable, table, synced } = this.#options;
    const { self, injectedBugs } = environment;
    const record = table.record(partition);
    if (record.epoch !== epoch || record.phase !== 1 || this.hasConfirmed(partition, epoch)) return;
    if (this.#merges.get(partition)?.epoch === epoch) return;
    const isSyncing = record.from.includes(self) && !synced.has(partition);
    const sources = sourcesOf(record, self, (name) => memberTable.isMember(name));
    this.#dropMerge(partition, epoch);
    if (injectedBugs.has("serves-before-data")) return this.#addMerge(partition, epoch, [], isSyncing);
    this.#addMerge(partition, epoch, isSyncing ? this.#others(partition) : sources, isSyncing);
    this.#start();
  }

  hasConfirmed(partition: number, epoch: number): boolean {
    const { environment, table, synced } = this.#options;
    const record = table.record(partition);
    if (record.epoch !== epoch || record.phase !== 1) return false;
    // A new owner had not merged the partition before. So if it has now, it was for this assignment.
    const isNew = !record.from.includes(environment.self);
    return isNew ? synced.has(partition) : this.#confirmed.get(partition) === epoch;
  }

  stop(): void {
    this.#stopped = true;
    this.#retry?.();
    for (const source of this.#running) source.stop();
  }

  /** Adapts the merge of an owned partition to its current assignment. */
  #reconsider(partition: number): void {
    const { environment, memberTable, table, synced } = this.#options;
    const record = table.record(partition);
    const merge = this.#merges.get(partition);
    if (record.phase === 1 && !record.from.includes(environment.self)) {
      // A new owner waits until the author tells it to start. If it has started, it no longer waits for sources that
      // were removed from the cluster.
      if (merge !== undefined && merge.epoch !== record.epoch) this.#dropMerge(partition);
      this.#narrow(partition, memberTable.isCounted);
    } else if (!synced.has(partition)) {
      const others = this.#others(partition);
      if (merge === undefined || (merge.epoch !== 0 && merge.epoch !== record.epoch)) {
        this.#dropMerge(partition, 0);
        this.#addMerge(partition, 0, others, true);
        return;
      }
      for (const name of others) if (!merge.missing.has(name)) this.#addSource(merge, name);
      this.#narrow(partition, (name) => others.includes(name));
    } else if (merge !== undefined) {
      if (merge.epoch !== record.epoch) this.#dropMerge(partition);
      else this.#narrow(partition, memberTable.isCounted);
    }
  }

  /**
   * The members from which an owner that may have lost data merges the partition. New owners don't count in phase 1: they
   * may lack it themselves. From phase 2 on they have it, and the old owners may delete theirs soon.
   */
  #others(partition: number): readonly string[] {
    const { environment, placements } = this.#options;
    const { phase, reads, all } = placements.of(partition);
    return (phase === 1 ? reads : all).filter((name) => name !== environment.self);
  }

  #addMerge(partition: number, epoch: number, sources: readonly string[], isSyncing: boolean): void {
    const sinceMs = this.#options.environment.clock.wallMs();
    const lostVotes = isSyncing ? "open" : "void";
    const merge: Merge = { partition, epoch, isSyncing, missing: new Map(), sinceMs, lostVotes };
    this.#merges.set(partition, merge);
    for (const from of sources) this.#addSource(merge, from);
    if (merge.missing.size === 0) this.#merged(merge);
  }

  #addSource(merge: Merge, from: string): void {
    const { checkpoints } = this.#options;
    const { partition, epoch } = merge;
    const fromHash = checkpoints.get({ partition, epoch, from });
    if (fromHash === ENDED) return;
    const source = new TransferSource(this.#options, {
      partition,
      from,
      fromHash,
      journalCopies: this.#options.journalCopies,
      onPage: (nextHash) => checkpoints.keep({ partition, epoch, from, fromHash: nextHash }),
      onEnd: (isMerged) => this.#ended(merge, source, isMerged),
    });
    merge.missing.set(from, source);
    this.#queue.push(source);
  }

  /** Ends the merge from sources that are no longer needed. */
  #narrow(partition: number, isNeeded: (name: string) => boolean): void {
    const merge = this.#merges.get(partition);
    if (merge === undefined) return;
    for (const [name, source] of merge.missing) {
      if (isNeeded(name)) continue;
      this.#endSource(source);
      merge.missing.delete(name);
    }
    if (merge.missing.size === 0) this.#merged(merge);
  }

  /** Checkpoints of the epoch `except` are kept. */
  #dropMerge(partition: number, except?: number): void {
    const merge = this.#merges.get(partition);
    for (const source of merge?.missing.values() ?? []) this.#endSource(source);
    this.#merges.delete(partition);
    this.#options.checkpoints.forget(partition, except);
  }

  #endSource(source: TransferSource): void {
    source.stop();
    if (!this.#running.delete(source)) return;
    this.#busy.delete(source.partition);
    this.#keysReceived += source.keysMoved;
  }

  #start(): void {
    while (!this.#stopped && this.#running.size < SOURCES_AT_ONCE) {
      // One source at a time for each partition: the later ones need not send what the first has sent.
      const at = this.#queue.findIndex(({ partition }) => !this.#busy.has(partition));
      const [next] = at < 0 ? [] : this.#queue.splice(at, 1);
      if (next === undefined) return;
      if (this.#merges.get(next.partition)?.missing.get(next.from) !== next) continue;
      this.#running.add(next);
      this.#busy.add(next.partition);
      next.run();
    }
  }

  #ended(merge: Merge, source: TransferSource, isMerged: boolean): void {
    const { environment, checkpoints } = this.#options;
    this.#endSource(source);
    const isNeeded = merge.missing.get(source.from) === source && this.#merges.get(merge.partition) === merge;
    if (isNeeded && isMerged) {
      merge.missing.delete(source.from);
      const { partition, epoch } = merge;
      if (merge.missing.size > 0) checkpoints.keep({ partition, epoch, from: source.from, fromHash: ENDED });
      if (environment.injectedBugs.has("one-source-is-enough")) {
        merge.lostVotes = "void";
        this.#narrow(partition, () => false);
      } else if (merge.missing.size === 0) this.#merged(merge);
    } else if (isNeeded) {
      this.#askLater(merge, source);
    }
    this.#start();
  }

  /** The partition was merged from all sources. From now on, a key that this node lacks is proven absent. */
  #merged(merge: Merge): void {
    const { partition, epoch, missing } = merge;
    const isCurrent = this.#merges.get(partition) === merge;
    assert(isCurrent && missing.size === 0, "a partition is synced after it was merged from every source");
    if (merge.lostVotes !== "void") return this.#outbid(merge);
    const { synced, checkpoints, onConfirmed, onProgress } = this.#options;
    this.#merges.delete(partition);
    const wasSynced = synced.has(partition);
    synced.add(partition);
    if (epoch > 0) this.#confirmed.set(partition, epoch);
    const forgotten = checkpoints.forgotten(partition);
    const confirm = (): void => {
      if (this.hasConfirmed(partition, epoch)) onConfirmed(partition, epoch);
      onProgress();
    };
    // Confirm only when the result is on disk, because it must still be true after a restart.
    if (!wasSynced && (epoch > 0 || this.#merges.size === 0 || synced.size % SYNCED_AT_ONCE === 0))
      this.#writeSynced(forgotten, confirm);
    else confirm();
  }

  /**
   * This needs all other owners, so it comes after the merge, which copies from those that are up. Afterwards the
   * partition is merged once more, for the little that has changed meanwhile.
   */
  #outbid(merge: Merge): void {
    const { environment, outbidding, checkpoints } = this.#options;
    const { partition } = merge;
    if (merge.lostVotes !== "open") return;
    merge.lostVotes = "outbidding";
    const goOn = (lostVotes: "open" | "void", isRepeated = false): void => {
      if (this.#stopped || this.#merges.get(partition) !== merge) return;
      merge.lostVotes = lostVotes;
      if (isRepeated) {
        for (const source of merge.missing.values()) this.#endSource(source);
        merge.missing.clear();
        checkpoints.forget(partition);
        for (const from of this.#others(partition)) this.#addSource(merge, from);
      }
      if (merge.missing.size === 0) this.#merged(merge);
      this.#start();
    };
    outbidding.run(partition, this.#others(partition), (result) => {
      if (result === "failed") environment.clock.after(RETRY_MS, () => goOn("open"));
      else goOn("void", result === "outbid");
    });
  }

  #writeSynced(more: readonly MetaWrite[] = [], done: () => void = () => {}): void {
    const { environment, storage, synced } = this.#options;
    const { primitives, identity, clock } = environment;
    const meta = [synced.encode(primitives, identity.partitions), ...more];
    storage.apply({ meta }, (error) => {
      if (error === undefined) return done();
      // Disk full: retry. The confirmation must not be sent before this write is durable.
      if (error === "full") clock.after(RETRY_MS, () => void (this.#stopped || this.#writeSynced(more, done)));
    });
  }

  /** The source did not answer. Asks it again after a pause, starting after the last merged page. */
  #askLater(merge: Merge, source: TransferSource): void {
    if (this.#stopped) return;
    const { environment, checkpoints } = this.#options;
    const { partition, epoch } = merge;
    const { from } = source;
    checkpoints.keep({ partition, epoch, from, fromHash: source.fromHash });
    this.#addSource(merge, from);
    const renewed = this.#queue.pop();
    if (renewed === undefined) return;
    renewed.done = source.done;
    this.#later.push(renewed);
    this.#retry ??= environment.clock.after(RETRY_MS, () => {
      this.#retry = undefined;
      this.#queue.push(...this.#later.splice(0));
      this.#start();
    });
  }
}
