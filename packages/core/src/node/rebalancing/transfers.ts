/**
 * Fetches whole partitions from other members, and merges their states into this node's records. This is called
 * *merging* a partition, and each member that it is fetched from is a *source*.
 *
 * There are two reasons for it. Either this node becomes an owner, and then confirms the merge to the member that leads
 * the change of owners (I58). Or it is an owner but may have lost data, because its disk was replaced or records are
 * unreadable (I27). The progress for each partition and source is stored on disk, so that a transfer continues after a
 * crash.
 */
import { assert } from "../../base/assert.js";
import type { Scope } from "../../base/scope.js";
import { noteFailure, Signal, sleep, wait, waitFor, type Task } from "../../base/task.js";
import type { MetaWrite } from "../../ports/storage.js";
import { sourcesOf } from "../../ring/assignment-step.js";
import { COPYING } from "../../ring/assignment.js";
import type { TransferView } from "../api/api.js";
import type { Outbidden, Outbidding } from "../consensus/outbidding.js";
import type { AssignmentTable } from "../membership/placement/assignment-table.js";
import type { MemberTable } from "../membership/members/member-table.js";
import type { JournalCopies } from "../receipts/journal-copies.js";
import { ENDED, type Checkpoints } from "./checkpoints.js";
import type { SyncedPartitions } from "./synced-partitions.js";
import { RETRY_MS, TransferQueue } from "./transfer-queue.js";
import { TransferSource, type TransferSourceParts } from "./transfer-source.js";

/**
 * When this node refills partitions after a loss of data, it stores the set of merged partitions only after this many,
 * and after the last one.
 */
const SYNCED_AT_ONCE = 16;

/** A partition whose data this node is copying from other members, and merging into its own. */
interface Merge {
  readonly partition: number;
  /**
   * The epoch of the assignment that makes this node an owner of the partition. 0 if it is an owner already, and
   * fetches the partition only because it may have lost data.
   */
  readonly epoch: number;
  /**
   * Whether this node is already one of the owners that reads ask, although it is still fetching the partition and may
   * lack writes. Its responses do not count toward a read quorum until it has finished.
   */
  readonly isSyncing: boolean;
  /** The members from which this node has yet to fetch the whole partition, by name, each with its transfer. */
  readonly missing: Map<string, { readonly source: TransferSource; readonly scope: Scope }>;
  /**
   * `missing` has the members from which the partition must still be fetched. This signal wakes the task that waits
   * until none is left. It fires when a member's transfer has finished, or is no longer needed, for example because the
   * member has left the cluster.
   */
  readonly fewerMissing: Signal;
  readonly sinceMs: number;
  /**
   * The handle (`Scope`) by which the fetching of this partition can be cancelled. Stopping it also cancels the
   * transfers from the individual members, which run in its child scopes.
   */
  readonly scope: Scope;
}

export interface TransfersOptions extends TransferSourceParts {
  readonly memberTable: MemberTable;
  readonly table: AssignmentTable;
  readonly synced: SyncedPartitions;
  readonly journalCopies: JournalCopies;
  readonly checkpoints: Checkpoints;
  readonly outbidding: Pick<Outbidding, "run">;
  /** Called when the assignments, or the number of partitions that this node still has to receive, may have changed. */
  readonly onProgress: () => void;
  /**
   * Called when this node has finished copying a partition for a change of its owners, from all the old owners that it
   * had to copy from.
   */
  readonly onConfirmed: (partition: number) => void;
}

export class Transfers {
  /** The number of states received by transfers. */
  keysReceived = 0;
  readonly #options: TransfersOptions;
  readonly #merges = new Map<number, Merge>();
  /**
   * For each partition that this node has completely fetched for a change of owners, the epoch of the assignment that
   * required it.
   */
  readonly #confirmed = new Map<number, number>();
  readonly #scope: Scope;
  readonly #queue: TransferQueue;

  constructor(options: TransfersOptions, scope: Scope) {
    this.#options = options;
    this.#scope = scope;
    this.#queue = new TransferQueue(scope);
  }

  /**
   * The number of partitions that this node is still fetching although it is already one of the owners that reads ask,
   * for example after it has lost data. Its responses for them do not count toward a read quorum yet.
   */
  get partitionsSyncing(): number {
    let count = 0;
    for (const { isSyncing } of this.#merges.values()) if (isSyncing) count++;
    return count;
  }

  get oldestSinceMs(): number | undefined {
    let oldest: number | undefined;
    for (const { sinceMs } of this.#merges.values()) oldest = Math.min(oldest ?? sinceMs, sinceMs);
    return oldest;
  }

  views(): readonly TransferView[] {
    const { self } = this.#options.environment;
    return [...this.#merges.values()].flatMap(({ partition, missing }) =>
      [...missing.values()].map(({ source: { from, done, total } }) => ({ partition, from, to: self, done, total })),
    );
  }

  /**
   * Called when the owners of these partitions may have changed. For each one that this node owns but has not
   * completely fetched from the other owners, it starts or adjusts the transfers. For each one that it no longer owns,
   * it cancels them, and forgets that it had the data.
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
    this.#queue.admit();
    this.#options.onProgress();
  }

  /**
   * Called when this node may have lost keys of the partition, and cannot tell which. Fetches the partition from the
   * other owners again. Until that is done, this node's "not found" for a key does not count in a quorum.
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
   * Starts to fetch a partition of which this node becomes an owner, when the member that drives the change says so. By
   * then all old and new owners have stored the assignment, and refuse writes that go only to the old owners. So
   * whatever is fetched from now on includes all earlier writes. This node has the same membership log as that member,
   * so it knows every old owner that is left.
   */
  begin(partition: number, epoch: number): void {
    const { environment, memberTable, table, synced } = this.#options;
    const { self } = environment;
    const record = table.record(partition);
    if (record.epoch !== epoch || record.phase !== COPYING || this.hasConfirmed(partition, epoch)) return;
    if (this.#merges.get(partition)?.epoch === epoch) return;
    const isSyncing = record.from.includes(self) && !synced.has(partition);
    const sources = sourcesOf(record, self, (name) => memberTable.isMember(name));
    this.#dropMerge(partition, epoch);
    this.#addMerge(partition, epoch, isSyncing ? this.#others(partition) : sources, isSyncing);
    this.#queue.admit();
  }

  hasConfirmed(partition: number, epoch: number): boolean {
    const { environment, table, synced } = this.#options;
    const record = table.record(partition);
    if (record.epoch !== epoch || record.phase !== COPYING) return false;
    // Whether this node has fetched the partition for the current change of owners. For a new owner, it is enough to
    // look in `synced`, the set of partitions that this node has completely fetched. A partition leaves that set when
    // the node stops owning it, so a new owner cannot have it there from an earlier time. An old owner can, so for it
    // the epoch of its last fetch is compared.
    const isNew = !record.from.includes(environment.self);
    return isNew ? synced.has(partition) : this.#confirmed.get(partition) === epoch;
  }

  /**
   * Waits until this node has fetched a partition from all members that it must copy it from, and then records and
   * reports that it has the data. Meanwhile a change of the ring may add or remove such members, or cancel this task.
   */
  *#merge(merge: Merge): Task {
    const { synced, checkpoints, onConfirmed, onProgress } = this.#options;
    const { partition, epoch } = merge;
    yield* untilMerged(merge);
    if (merge.isSyncing) yield* this.#voidLostVotes(merge);

    // From here on this node has all of the partition's data, so its "not found" for a key counts in a quorum.
    const isComplete = this.#merges.get(partition) === merge && merge.missing.size === 0;
    assert(isComplete, "a partition is synced after it was merged from every source");
    this.#merges.delete(partition);
    const wasSynced = synced.has(partition);
    synced.add(partition);
    if (epoch > 0) this.#confirmed.set(partition, epoch);
    const forgotten = checkpoints.forgotten(partition);

    // Record on disk that this node has the whole partition, before it tells the member that leads the change of
    // owners. That member relies on the report, so this node must not forget it in a restart.
    //
    // An `epoch` of 0 means that the owners are not changing, and that this node has fetched the partition because it
    // may have lost data. Several such partitions share one write.
    if (!wasSynced && (epoch > 0 || this.#merges.size === 0 || synced.size % SYNCED_AT_ONCE === 0))
      yield* wait<void>((done) => this.#writeSynced(forgotten, done));
    if (this.hasConfirmed(partition, epoch)) onConfirmed(partition);
    onProgress();
  }

  /**
   * A node that has lost data may also have forgotten its consensus votes in the partition. To make them harmless, it
   * has all other owners promise a new term, which ends the terms in which it may have voted (consensus/outbidding.ts).
   *
   * That needs all other owners to be up, so it is done after the partition's data has been copied. The partition is
   * then fetched once more, to get what was written between that copy and the new term. The second fetch is skipped if
   * no owner had ever promised a term, because there can then have been no votes.
   */
  *#voidLostVotes(merge: Merge): Task {
    const { environment, outbidding, checkpoints } = this.#options;
    const { partition } = merge;
    for (let result: Outbidden = "failed"; result === "failed";) {
      result = yield* waitFor<Outbidden>("the other owners' promises", (done) =>
        outbidding.run(partition, this.#others(partition), done),
      );
      if (result === "failed") {
        yield* noteFailure(`partition ${partition}: not all owners have promised a new term`);
        yield* sleep(environment.clock, RETRY_MS, "the next attempt to get the other owners' promises");
      } else if (result === "outbid") {
        for (const from of merge.missing.keys()) endSource(merge, from);
        checkpoints.forget(partition);
        for (const from of this.#others(partition)) this.#addSource(merge, from);
      }
      this.#queue.admit();
      yield* untilMerged(merge);
    }
  }

  /** Merges the partition from one source, and tries again until that succeeds. */
  *#transfer(merge: Merge, source: TransferSource): Task {
    yield* this.#queue.enter(source);
    while (!(yield* source.run())) {
      this.#checkpoint(merge, source.from, source.fromHash);
      yield* this.#queue.retry(source);
    }
    if (merge.missing.size > 1) this.#checkpoint(merge, source.from, ENDED);
    this.#narrow(merge.partition, (name) => name !== source.from);
    this.#queue.admit();
  }

  /**
   * Starts, cancels or adjusts the transfers by which this node fetches a partition that it owns, so that they match
   * the partition's current assignment.
   */
  #reconsider(partition: number): void {
    const { environment, memberTable, table, synced } = this.#options;
    const record = table.record(partition);
    const merge = this.#merges.get(partition);
    if (record.phase === COPYING && !record.from.includes(environment.self)) {
      // This node is becoming an owner. It does not start to fetch the partition here, but in `begin`, when the member
      // that leads the change of owners says so. If it has started already, it stops waiting for old owners that were
      // removed from the cluster.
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
   * Returns the members from which this node must merge a partition that it owns, if it may have lost data. In the
   * phase `COPYING` the new owners are left out, because they may not have the data yet. From `SWITCHING` on they are
   * included: they have it, and the old owners may soon delete theirs.
   */
  #others(partition: number): readonly string[] {
    const { environment, placements } = this.#options;
    const { phase, reads, all } = placements.of(partition);
    return (phase === COPYING ? reads : all).filter((name) => name !== environment.self);
  }

  #addMerge(partition: number, epoch: number, sources: readonly string[], isSyncing: boolean): void {
    const sinceMs = this.#options.environment.clock.wallMs();
    const scope = this.#scope.child();
    const merge: Merge = {
      partition,
      epoch,
      isSyncing,
      missing: new Map(),
      fewerMissing: new Signal(),
      sinceMs,
      scope,
    };
    this.#merges.set(partition, merge);
    for (const from of sources) this.#addSource(merge, from);
    scope.start(this.#merge(merge), () => scope.stop());
  }

  /**
   * Stops fetching a partition from other members, and removes the saved progress of its transfers, except of those for
   * the epoch `except`.
   */
  #dropMerge(partition: number, except?: number): void {
    this.#merges.get(partition)?.scope.stop();
    this.#merges.delete(partition);
    this.#options.checkpoints.forget(partition, except);
  }

  #addSource(merge: Merge, from: string): void {
    const { partition, epoch } = merge;
    const fromHash = this.#options.checkpoints.get({ partition, epoch, from });
    if (fromHash === ENDED) return;
    const source: TransferSource = new TransferSource(this.#options, partition, from, {
      journalCopies: this.#options.journalCopies,
      onPage: () => this.#checkpoint(merge, from, source.fromHash),
      onState: () => this.keysReceived++,
    });
    source.fromHash = fromHash;
    const scope = merge.scope.child();
    merge.missing.set(from, { source, scope });
    scope.onStop(() => this.#queue.remove(source));
    scope.start(this.#transfer(merge, source));
  }

  /**
   * Cancels the transfers of a partition from the members for which `isNeeded` is false. If no transfer is left, the
   * partition is complete, and the task that waits for that (`#merge`) continues synchronously, within this call.
   */
  #narrow(partition: number, isNeeded: (name: string) => boolean): void {
    const merge = this.#merges.get(partition);
    if (merge === undefined) return;
    for (const name of merge.missing.keys()) if (!isNeeded(name)) endSource(merge, name);
    merge.fewerMissing.wake();
  }

  #checkpoint({ partition, epoch }: Merge, from: string, fromHash: bigint | typeof ENDED): void {
    this.#options.checkpoints.keep({ partition, epoch, from, fromHash });
  }

  /**
   * Stores the set of partitions that this node has completely fetched, and retries if the disk is full. `more` are
   * further metadata writes for the same batch. This uses callbacks and not a task, because tasks are cancelled when
   * the node stops, and a stopping node must still record that it lacks a partition.
   */
  #writeSynced(more: readonly MetaWrite[] = [], done: () => void = () => {}): void {
    const { environment, storage, synced } = this.#options;
    const meta = [synced.encode(environment.primitives, environment.identity.partitions), ...more];
    storage.apply({ meta }, (error) => {
      if (error === undefined) return done();
      if (error !== "full") return;
      this.#scope.noteFailure("the disk is too full to record which partitions are merged");
      this.#scope.after(RETRY_MS, () => this.#writeSynced(more, done));
    });
  }
}

/**
 * Waits until the partition has been merged from all its sources. This wait has no description for operators, because
 * the task of each source already says what it is waiting for.
 */
function* untilMerged({ missing, fewerMissing }: Merge): Task {
  while (missing.size > 0) yield* fewerMissing.wait(undefined);
}

function endSource({ missing }: Merge, from: string): void {
  missing.get(from)?.scope.stop();
  missing.delete(from);
}
