/**
 * Makes a request count only at replicas with its own epoch (I59). Members that take no part in a change may miss any
 * number of its steps, so the replicas must stop them: a replica refuses another epoch and returns its assignment, and
 * the side that is behind takes the newer one.
 */
import { decodeAssignments, encodeAssignments } from "../../../ring/assignment-codec.js";
import { compareAssignments, type AssignmentEpoch } from "../../../ring/assignment.js";
import type { Fenced } from "../../../wire/ring-messages.js";
import type { Environment } from "../../environment.js";
import type { Gathered, Peers } from "../../rpc/peers.js";
import type { AssignmentTable } from "./assignment-table.js";
import type { Placements } from "./placements.js";

const LESSON_TIMEOUT_MS = 2_000;

export interface FenceOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly table: AssignmentTable;
  readonly placements: Placements;
  /** The partitions that this instance has merged from every other owner. */
  readonly synced: Pick<ReadonlySet<number>, "has">;
}

export class Fence {
  readonly #options: FenceOptions;
  /** Partitions for which another owner has shown the same epoch since this start. */
  readonly #vouched = new Set<number>();

  constructor(options: FenceOptions) {
    this.#options = options;
  }

  /**
   * Whether this node has the assignment by which the request was made. A replica that has waited for its disk asks
   * again before it answers: a transfer may have passed the key meanwhile, or the sweeper may have deleted it.
   */
  serves(partition: number, by: Pick<AssignmentEpoch, "epoch">): boolean {
    return this.#options.table.record(partition).epoch === by.epoch;
  }

  /** Whether this node may store a state that `member` has sent as to an owner, and acknowledge it. */
  admits(partition: number, by: Pick<AssignmentEpoch, "epoch">, member: string): boolean {
    if (!this.#options.placements.isOwner(partition) || !this.serves(partition, by)) return false;
    if (this.isVouchedFor(partition)) return true;
    this.vouch(partition, member);
    return this.isVouchedFor(partition);
  }

  /** The answer to a request that this node does not serve. */
  refusal(partition: number): Fenced {
    return { kind: "fenced", records: this.#own(partition) };
  }

  /**
   * `member` has refused a request: this node stores its assignment, or sends it the newer one. `done` receives false if
   * that failed. The asker plans again if its own epoch has changed, and else asks again.
   */
  reconcile(member: string, partition: number, { records }: Fenced, done: (isLevel: boolean) => void): void {
    const { environment, peers, table, placements } = this.#options;
    const theirs = decodeAssignments(environment.primitives.text, records).find((each) => each.partition === partition);
    if (theirs === undefined) return done(false);
    if (compareAssignments(theirs.assignment, table.record(partition)) >= 0) return table.take([theirs], done);
    const lesson = { kind: "owners", ring: placements.ring.version, records: this.#own(partition), begin: [] } as const;
    peers.askWithin(member, lesson, LESSON_TIMEOUT_MS, ({ kind }) => done(kind === "owners-seen"));
  }

  /** The same with the first of several members that has refused. `done` also receives false if none has. */
  reconcileFirst(partition: number, replies: Gathered, done: (isLevel: boolean) => void): void {
    for (const [member, reply] of replies)
      if (reply.kind === "fenced") return this.reconcile(member, partition, reply, done);
    done(false);
  }

  /**
   * Whether this owner may acknowledge writes (I312). A new instance has its assignments from the member that admitted
   * it, which may have been out of date. So until it has merged the partition, another owner must have shown its epoch.
   */
  isVouchedFor(partition: number): boolean {
    const { placements, synced } = this.#options;
    return synced.has(partition) || this.#vouched.has(partition) || !placements.isOwner(partition);
  }

  /** `member` has sent or served a request with this node's epoch. */
  vouch(partition: number, member: string): void {
    if (this.#options.placements.of(partition).all.includes(member)) this.#vouched.add(partition);
  }

  #own(partition: number): Uint8Array {
    const { environment, table } = this.#options;
    return encodeAssignments(environment.primitives.text, [{ partition, assignment: table.record(partition) }]);
  }
}
