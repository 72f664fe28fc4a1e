/**
 * Moves partitions to their new owners when the ring changes (decision 18). Its parts lead assignments through their
 * phases (assignment-driver.ts), learn the assignments that other members have made (assignment-sync.ts), merge the
 * data of new partitions (transfers.ts), delete the data of partitions that other members own now (sweeper.ts), and let
 * a member leave once it has handed everything over (departure.ts). This file creates those parts, and tells them of
 * each change.
 */
import type { Task } from "../../base/task.js";
import { STABLE, authorOf, isSameList } from "../../ring/assignment.js";
import type { Ring } from "../../ring/ring.js";
import type { MessageOf } from "../../wire/messages.js";
import type { Jobs } from "../jobs.js";
import { AssignmentDriver } from "./assignment-driver.js";
import { AssignmentSync } from "./assignment-sync.js";
import { Departure, type DepartureOptions } from "./departure.js";
import { Sweeper, type SweeperOptions } from "./sweeper.js";
import { TransferService, type TransferServiceOptions } from "./transfer-service.js";
import { TransferSource } from "./transfer-source.js";
import { Transfers, type TransfersOptions } from "./transfers.js";
import { awaitedMembers, type Awaited } from "./waiting.js";

export interface RebalancingOptions
  extends
    Omit<TransfersOptions, "onConfirmed">,
    TransferServiceOptions,
    Omit<SweeperOptions, "hints">,
    Omit<DepartureOptions, "sweeper"> {
  readonly jobs: Jobs;
  /** Called when partitions have new owners. */
  readonly onPlacements: (partitions: readonly number[]) => void;
}

export class Rebalancing {
  readonly transfers: Transfers;
  readonly transferService: TransferService;
  readonly assignmentSync: AssignmentSync;
  readonly sweeper: Sweeper;
  readonly departure: Departure;
  readonly #driver: AssignmentDriver;
  readonly #options: RebalancingOptions;
  #hasRing = false;

  constructor(options: RebalancingOptions) {
    const { jobs, table } = (this.#options = options);
    const onConfirmed = (partition: number): void => this.#confirmed(partition);
    const transfers = (this.transfers = new Transfers({ ...options, onConfirmed }, jobs.scope("partition transfers")));
    this.#driver = new AssignmentDriver({ ...options, transfers }, jobs.scope("changes of owners"));
    this.transferService = new TransferService(options, jobs.scope("partition sizes"));
    this.assignmentSync = new AssignmentSync({ ...options, transfers });
    this.sweeper = new Sweeper(options);
    this.departure = new Departure({ ...options, sweeper: this.sweeper }, jobs.scope("leaving the cluster"));
    table.onChange = (partitions) => this.#assignmentsChanged(partitions);
  }

  /**
   * Starts the background jobs that run as permanent loops. The other parts start tasks when the ring or an assignment
   * changes.
   */
  start(): void {
    const { jobs } = this.#options;
    jobs.add("assignment sync", this.assignmentSync.run(jobs.scope("assignment sync")));
    jobs.add("copy sweeper", this.sweeper.run());
    jobs.add("copy sweeper", this.sweeper.retry());
  }

  /**
   * Tells all parts of rebalancing about the current ring. Must be called at the start, and whenever the ring has
   * changed.
   */
  ringChanged(): void {
    const { environment, placements } = this.#options;
    this.#hasRing = true;
    placements.membersChanged();
    this.#driver.ringChanged();
    this.#apply(Array.from({ length: environment.identity.partitions }, (_, partition) => partition));
    this.departure.ringChanged();
  }

  /**
   * Merges a partition's data from one member, in a single attempt, and returns whether that succeeded. A proposer does
   * this to catch up, so that it can serve reads from its own copy (consensus/terms.ts).
   */
  mergeFrom(partition: number, from: string): Task<boolean> {
    return new TransferSource(this.#options, partition, from).run();
  }

  /**
   * Called when a member reports which assignments it has on disk, and which partitions it has finished fetching as a
   * new owner. The report is passed to the part that leads changes of owners, which may be waiting for it to take the
   * next step.
   */
  heard(instance: number, said: MessageOf<"owners-seen">): void {
    this.#driver.heard(instance, said);
  }

  /**
   * The number of partitions that are changing owners, or have yet to begin because the ring gives them other owners.
   */
  get partitionsChanging(): number {
    const { environment, membership, table } = this.#options;
    const { ring } = membership.memberTable;
    let count = 0;
    for (let partition = 0; partition < environment.identity.partitions; partition++) {
      const { phase, to } = table.record(partition);
      if (phase !== STABLE || !isSameList(to, ring.owners(partition))) count++;
    }
    return count;
  }

  /**
   * Returns the unreachable members without which partitions cannot move to their owners in `ring`. A member counts as
   * unreachable if it seems down or is listed in `silent`.
   */
  waitingFor(ring: Ring = this.#options.placements.ring, silent: readonly string[] = []): readonly Awaited[] {
    const { membership, table } = this.#options;
    const seemsDown = (name: string): boolean =>
      membership.memberTable.isMember(name) && (membership.seemsOf(name) === "down" || silent.includes(name));
    return awaitedMembers({ ring, table, seemsDown });
  }

  #assignmentsChanged(partitions: readonly number[]): void {
    if (!this.#hasRing) return;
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
