/**
 * Moves partitions to their new owners when the ring changes (decision 18). It leads assignments through their phases
 * (assignment-driver.ts) and learns those of other authors (assignment-sync.ts), merges the data of new partitions
 * (transfers.ts), and deletes that of partitions which other members own now (sweeper.ts).
 */
import { authorOf, isSameList } from "../../ring/assignment.js";
import type { Ring } from "../../ring/ring.js";
import type { MessageOf } from "../../wire/messages.js";
import type { Outbidding } from "../consensus/outbidding.js";
import type { AssignmentTable } from "../membership/assignment-table.js";
import type { StateFormat } from "../membership/state-format.js";
import { AssignmentDriver } from "./assignment-driver.js";
import { AssignmentSync } from "./assignment-sync.js";
import type { Checkpoints } from "./checkpoints.js";
import { Sweeper, type SweeperOptions } from "./sweeper.js";
import type { SyncedPartitions } from "./synced-partitions.js";
import type { TransferSourceParts } from "./transfer-source.js";
import { Transfers } from "./transfers.js";
import { awaitedMembers, type Awaited } from "./waiting.js";

export interface RebalancingOptions extends TransferSourceParts, SweeperOptions {
  readonly table: AssignmentTable;
  readonly stateFormat: StateFormat;
  readonly synced: SyncedPartitions;
  readonly checkpoints: Checkpoints;
  readonly outbidding: Pick<Outbidding, "run">;
  /** Called when partitions have new owners. */
  readonly onPlacements: (partitions: readonly number[]) => void;
  /**
   * Called when the other members should learn of this node's progress: its assignments, or the number of partitions
   * that it still has to move or receive.
   */
  readonly onProgress: () => void;
}

export class Rebalancing {
  readonly transfers: Transfers;
  readonly assignmentSync: AssignmentSync;
  readonly #driver: AssignmentDriver;
  readonly sweeper: Sweeper;
  readonly #options: RebalancingOptions;
  #started = false;

  constructor(options: RebalancingOptions) {
    const { environment, storage, peers, membership, placements, replica, states, budget, table } = options;
    const { memberTable } = membership;
    this.#options = options;
    this.transfers = new Transfers({
      journalCopies: options.journalCopies,
      environment,
      storage,
      peers,
      memberTable,
      placements,
      fence: options.fence,
      replica,
      states,
      budget,
      table,
      synced: options.synced,
      checkpoints: options.checkpoints,
      outbidding: options.outbidding,
      onProgress: options.onProgress,
      onConfirmed: (partition) => this.#confirmed(partition),
    });
    const { transfers } = this;
    this.assignmentSync = new AssignmentSync({ environment, peers, membership, table, transfers });
    this.#driver = new AssignmentDriver({
      environment,
      peers,
      membership,
      memberTable,
      table,
      transfers,
      needsAll: () => this.#needsAll,
    });
    this.sweeper = new Sweeper(options);
    table.onChange = (partitions) => this.#assignmentsChanged(partitions);
  }

  /** Must be called at the start, and when the ring has changed. */
  ringChanged(): void {
    const { environment, placements } = this.#options;
    this.#started = true;
    placements.membersChanged();
    this.#driver.ringChanged();
    this.#apply(Array.from({ length: environment.identity.partitions }, (_, partition) => partition));
  }

  /** A member reports which assignments it has and which partitions it has merged. */
  heard(instance: number, said: MessageOf<"owners-seen">): void {
    this.#driver.heard(instance, said);
  }

  /** The number of partitions that are changing owners or must do so. */
  get partitionsChanging(): number {
    const { environment, membership, table } = this.#options;
    const { ring } = membership.memberTable;
    let count = 0;
    for (let partition = 0; partition < environment.identity.partitions; partition++) {
      const { phase, to } = table.record(partition);
      if (phase !== 3 || !isSameList(to, ring.owners(partition))) count++;
    }
    return count;
  }

  /** The members that seem down, or are `silent`, and without which partitions cannot reach their owners in `ring`. */
  waitingFor(ring: Ring = this.#options.placements.ring, silent: readonly string[] = []): readonly Awaited[] {
    const { membership, table } = this.#options;
    const seemsDown = (name: string): boolean =>
      membership.memberTable.isMember(name) && (membership.seemsOf(name) === "down" || silent.includes(name));
    return awaitedMembers({ ring, table, needsAll: this.#needsAll, seemsDown });
  }

  /** Whether this node owns no partition and takes part in no change, so that it may leave. */
  get isEmpty(): boolean {
    const { environment, table } = this.#options;
    for (let partition = 0; partition < environment.identity.partitions; partition++) {
      const { from, to } = table.record(partition);
      if (from.includes(environment.self) || to.includes(environment.self)) return false;
    }
    return true;
  }

  stop(): void {
    this.transfers.stop();
    this.assignmentSync.stop();
    this.#driver.stop();
    this.sweeper.stop();
  }

  get #needsAll(): boolean {
    const { environment, stateFormat } = this.#options;
    return !stateFormat.isKnownToAll || environment.injectedBugs.has("step-waits-for-all");
  }

  #assignmentsChanged(partitions: readonly number[]): void {
    if (!this.#started) return;
    this.#driver.assignmentsChanged(partitions);
    this.#apply(partitions);
  }

  #apply(partitions: readonly number[]): void {
    this.transfers.placementsChanged(partitions);
    this.sweeper.placementsChanged(partitions);
    this.#options.onPlacements(partitions);
  }

  #confirmed(partition: number): void {
    const { environment, membership, table } = this.#options;
    const { memberTable } = membership;
    const target = memberTable.ring.owners(partition);
    const author = authorOf(table.record(partition), target, (name) => memberTable.isMember(name));
    if (author === environment.self) this.#driver.assignmentsChanged([partition]);
    else if (author !== undefined) this.assignmentSync.confirmed(partition, author);
  }
}
