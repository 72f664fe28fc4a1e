/**
 * Keeps this node's assignments up to date (I57). It learns of newer ones in three ways: the member that drives a
 * change of owners sends them to the old and new owners, gossip shows that another member has different assignments, or
 * a replica refuses a request (membership/placement/fence.ts). All of them are stored in the assignment table.
 */
import type { Scope } from "../../base/scope.js";
import { noteFailure, Signal, sleep, wait, type Task } from "../../base/task.js";
import { decodeAssignments, encodeAssignments } from "../../ring/assignment-codec.js";
import { compareAssignments, type PartitionAssignment } from "../../ring/assignment.js";
import type { Message, MessageOf } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { AssignmentTable } from "../membership/placement/assignment-table.js";
import type { Membership } from "../membership/membership.js";
import type { Peers } from "../rpc/peers.js";
import { ask } from "../rpc/waits.js";
import type { Transfers } from "./transfers.js";

/**
 * If gossip shows that another member has different assignments, this node waits this long before it asks for them,
 * because they are usually on their way already.
 */
const SYNC_DELAY_MS = 200;
const SYNC_TIMEOUT_MS = 2_000;
/**
 * This node fetches assignments from the members whose assignments differ from its own. If all of those members seem
 * down, it waits this long before it looks again whether one is up.
 */
const SYNC_DOWN_MS = 2_000;

type Answer = (message: Message) => void;

export interface AssignmentSyncOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly membership: Membership;
  readonly table: AssignmentTable;
  readonly transfers: Transfers;
}

export class AssignmentSync {
  readonly #options: AssignmentSyncOptions;
  /** The members whose gossiped digest of their assignments differs from this node's, with that digest. */
  readonly #differing = new Map<string, bigint>();
  /**
   * Whether `run` must look again for a member to ask for its assignments, because gossip has shown a difference, or a
   * request has ended, since it last chose one.
   */
  #isDue = false;
  readonly #becameDue = new Signal();

  constructor(options: AssignmentSyncOptions) {
    this.#options = options;
  }

  /**
   * The background task that fetches newer assignments. It asks each member whose gossiped digest of its assignments
   * differs from this node's, one after the other, until none is left. Asking one member is not enough: each may know
   * assignments that the others lack, and responses can be lost.
   */
  *run(scope: Scope): Task {
    const { environment, membership } = this.#options;
    const isUp = ([name]: [string, bigint]): boolean => membership.seemsOf(name) !== "down";
    for (;;) {
      while (!this.#isDue) yield* this.#becameDue.wait(undefined);
      yield* sleep(environment.clock, SYNC_DELAY_MS, "assignments that may be on their way");
      let members;
      while ((members = this.#stillDiffering()).length > 0 && !members.some(isUp))
        yield* sleep(environment.clock, SYNC_DOWN_MS, "members with other assignments, which seem down");
      this.#isDue = false;
      const next = members.find(isUp);
      // The request for the member's assignments runs as a separate task, so that a member that does not respond delays
      // no request to the others.
      if (next !== undefined) scope.start(this.#fetch(...next), () => this.#syncSoon());
    }
  }

  /**
   * Handles a message from the member that drives a change of owners. Stores the assignments and proposals in it,
   * starts the transfers that it asks for, and responds when everything is on disk.
   */
  told(message: MessageOf<"owners">, answer: Answer): void {
    const { membership, table, transfers } = this.#options;
    const told = this.#decode(message.records);
    // The sender leads a change of owners, and proposes the partitions' next assignments. Accept those proposals only
    // if the sender has the same ring as this node. A sender with an outdated ring may have been replaced as the
    // leader. The new leader may already have asked this node for its proposals, and would not learn of one that is
    // stored now.
    const isHeeded = message.proposed !== undefined && message.ring === membership.memberTable.ring.version;
    const proposed = (isHeeded ? this.#decode(message.proposed) : []).filter(
      ({ partition, assignment }) => assignment.epoch === table.record(partition).epoch + 1,
    );
    // If this node's disk refuses the assignments or the proposals, no response is sent, so the sender asks again. The
    // sender takes a response to mean that they are on disk.
    table.proposals.keep(proposed, (isProposed) =>
      table.take(told, (kept) => {
        if (!isProposed || !kept) return;
        const epochs = new Map(told.map(({ partition, assignment }) => [partition, assignment.epoch]));
        const begin = message.ring === membership.memberTable.ring.version ? message.begin : [];
        for (const partition of begin) transfers.begin(partition, epochs.get(partition) ?? 0);
        answer(this.#seen(told));
      }),
    );
  }

  /**
   * Called when this node, as a new owner, has received a partition's data from all old owners. Tells `author`, the
   * member that drives the change, at once, so that it need not poll.
   */
  confirmed(partition: number, author: string): void {
    const { peers, table } = this.#options;
    const placed = { partition, assignment: table.record(partition) };
    peers.tell(author, this.#seen([placed]));
  }

  /**
   * Responds to a member that has sent digests of its assignments, with this node's assignments for the partitions
   * whose digests differ.
   */
  synced(message: MessageOf<"owners-sync">, answer: Answer): void {
    answer({ kind: "owners-synced", records: this.#encode(this.#options.table.differing(message.digests)) });
  }

  /**
   * Called when a member has gossiped the digest of its assignments. If that differs from this node's, the member will
   * be asked for its assignments.
   */
  gossiped(name: string, digest: bigint): void {
    if (digest === this.#options.table.digest) return void this.#differing.delete(name);
    this.#differing.set(name, digest);
    this.#syncSoon();
  }

  #seen(told: readonly PartitionAssignment[]): Message {
    const { membership, table, transfers } = this.#options;
    const newer: PartitionAssignment[] = [];
    const proposed: PartitionAssignment[] = [];
    const seen = told.map(({ partition, assignment }) => {
      const own = table.record(partition);
      if (compareAssignments(own, assignment) > 0) newer.push({ partition, assignment: own });
      const proposal = table.proposals.after(partition, own.epoch);
      if (proposal !== undefined) proposed.push({ partition, assignment: proposal });
      const confirmed = transfers.hasConfirmed(partition, own.epoch);
      return { partition, epoch: own.epoch, confirmed };
    });
    const ring = membership.memberTable.ring.version;
    return { kind: "owners-seen", ring, seen, newer: this.#encode(newer), proposed: this.#encode(proposed) };
  }

  #syncSoon(): void {
    this.#isDue = true;
    this.#becameDue.wake();
  }

  #stillDiffering(): [string, bigint][] {
    const { membership, table } = this.#options;
    for (const [name, digest] of this.#differing)
      if (digest === table.digest || !membership.memberTable.isMember(name)) this.#differing.delete(name);
    return [...this.#differing];
  }

  /** Asks a member for the assignments that differ, and stores the newer ones. */
  *#fetch(name: string, digest: bigint): Task {
    const { peers, table } = this.#options;
    // Members are asked for their assignments in the order of the map `#differing`. Move this member to the end of the
    // map, so that all others are asked before it is asked again.
    this.#differing.delete(name);
    this.#differing.set(name, digest);
    const reply = yield* ask(peers, name, { kind: "owners-sync", digests: table.blockDigests() }, SYNC_TIMEOUT_MS);
    if (reply.kind !== "owners-synced") return yield* noteFailure(`no assignments from ${name} (${reply.kind})`);
    const isKept = yield* wait<boolean>((done) => table.take(this.#decode(reply.records), done));
    if (!isKept) return yield* noteFailure(`the assignments from ${name} could not be stored`);
    // The member has sent all assignments that this node lacked, so it need not be asked again, unless it has gossiped
    // a different digest of its assignments meanwhile.
    if (this.#differing.get(name) === digest) this.#differing.delete(name);
  }

  #encode(placed: readonly PartitionAssignment[]): Uint8Array {
    return encodeAssignments(this.#options.environment.primitives.text, placed);
  }

  #decode(bytes: Uint8Array): PartitionAssignment[] {
    return decodeAssignments(this.#options.environment.primitives.text, bytes);
  }
}
