/**
 * Fencing by epoch: a request counts only at replicas that have the same version (epoch) of the partition's assignment
 * as its coordinator (I59). A member that is neither an old nor a new owner may miss any number of changes, so the
 * replicas must stop its outdated requests. A replica refuses a request with a different epoch and returns its own
 * assignment. Whichever side is behind then adopts the newer one.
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
  /**
   * The partitions for which another owner has used the same epoch as this node since this node's start, which shows
   * that this node's assignment is not outdated.
   */
  readonly #vouched = new Set<number>();

  constructor(options: FenceOptions) {
    this.#options = options;
  }

  /**
   * Whether a request was made with the same epoch of the partition's assignment that this node has. A replica that has
   * waited for its disk checks this again before it responds, because the owners may have changed meanwhile. A new
   * owner may then already have copied the key without this write, or this node may have deleted its copy.
   */
  serves(partition: number, by: Pick<AssignmentEpoch, "epoch">): boolean {
    return this.#options.table.record(partition).epoch === by.epoch;
  }

  /**
   * Whether this node, as an owner of the partition, may store and acknowledge a state that `member` has sent. This
   * node must own the partition, have the same epoch as the request, and know that its assignment is not outdated
   * ({@link isVouchedFor}). If `member` is an owner too, its request with the same epoch is enough evidence of that.
   */
  admits(partition: number, by: Pick<AssignmentEpoch, "epoch">, member: string): boolean {
    if (!this.#options.placements.isOwner(partition) || !this.serves(partition, by)) return false;
    if (this.isVouchedFor(partition)) return true;
    this.vouch(partition, member);
    return this.isVouchedFor(partition);
  }

  /** Returns the response to a request with a different epoch. It contains this node's assignment of the partition. */
  refusal(partition: number): Fenced {
    return { kind: "fenced", records: this.#own(partition) };
  }

  /**
   * Called when `member` has refused a request because it has a different epoch of the partition's assignment. If the
   * member's assignment is newer, this node stores it. Otherwise this node sends its own assignment to the member.
   * `done` receives false if that has failed.
   *
   * After a success, the caller chooses the request's replicas anew if this node's epoch has changed, and otherwise
   * just sends the request again.
   */
  reconcile(member: string, partition: number, { records }: Fenced, done: (isLevel: boolean) => void): void {
    const { environment, peers, table, placements } = this.#options;
    const theirs = decodeAssignments(environment.primitives.text, records).find((each) => each.partition === partition);
    if (theirs === undefined) return done(false);
    if (compareAssignments(theirs.assignment, table.record(partition)) >= 0) return table.take([theirs], done);
    const lesson = { kind: "owners", ring: placements.ring.version, records: this.#own(partition), begin: [] } as const;
    peers.askWithin(member, lesson, LESSON_TIMEOUT_MS, ({ kind }) => done(kind === "owners-seen"));
  }

  /**
   * Finds the first of `replies` in which a member has refused a request because it has a different epoch of the
   * partition's assignment. Then it brings whichever side is behind, this node or that member, up to the newer
   * assignment ({@link reconcile}). `done` receives false if that update fails, or if there is no such reply.
   */
  reconcileFirst(partition: number, replies: Gathered, done: (isLevel: boolean) => void): void {
    for (const [member, reply] of replies)
      if (reply.kind === "fenced") return this.reconcile(member, partition, reply, done);
    done(false);
  }

  /**
   * Whether this node can trust its assignment of the partition enough to acknowledge writes as an owner (I312). A node
   * that has just joined got its assignments from the member that admitted it, and they may be outdated. So until it
   * has copied the partition's data from the other owners, it must have seen another owner use the same epoch.
   */
  isVouchedFor(partition: number): boolean {
    const { placements, synced } = this.#options;
    return synced.has(partition) || this.#vouched.has(partition) || !placements.isOwner(partition);
  }

  /**
   * Called when `member` has sent or served a request with this node's epoch of the partition. If it is an owner, that
   * confirms this node's assignment.
   */
  vouch(partition: number, member: string): void {
    if (this.#options.placements.of(partition).all.includes(member)) this.#vouched.add(partition);
  }

  #own(partition: number): Uint8Array {
    const { environment, table } = this.#options;
    return encodeAssignments(environment.primitives.text, [{ partition, assignment: table.record(partition) }]);
  }
}
