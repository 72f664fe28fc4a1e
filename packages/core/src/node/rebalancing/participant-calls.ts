/**
 * Sends the messages of the member that leads a partition's change of owners (assignment-driver.ts). Each step of the
 * change needs the old and new owners to store the current assignment, or the one that is proposed to follow it. This
 * class sends these to the owners that have not confirmed them yet, and records their responses.
 */
import type { Scope } from "../../base/scope.js";
import { noteFailure, wait, type Task } from "../../base/task.js";
import { decodeAssignments, encodeAssignments } from "../../ring/assignment-codec.js";
import type { AssignmentStep } from "../../ring/assignment-step.js";
import { compareAssignments, type Assignment, type PartitionAssignment } from "../../ring/assignment.js";
import type { MessageOf } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { AssignmentTable } from "../membership/placement/assignment-table.js";
import type { MemberTable } from "../membership/members/member-table.js";
import type { Peers } from "../rpc/peers.js";
import { ask } from "../rpc/waits.js";
import type { Transfers } from "./transfers.js";

const ANSWER_TIMEOUT_MS = 2_000;
/**
 * If a new owner was told to fetch a partition and has not confirmed that it has the data, it is asked again after this
 * time.
 */
const ASK_AGAIN_MS = 1_000;
const ASSIGNMENTS_AT_ONCE = 256;

/**
 * What the members have responded about one assignment of a partition. They are identified by instance id, because a
 * new instance that replaces a member under the same name has stored nothing yet.
 */
export interface Progress {
  readonly epoch: number;
  /** Members that have the assignment on disk. */
  readonly seen: Set<number>;
  /**
   * The instance ids of the assignment's new owners that have finished copying the partition's data from the old
   * owners.
   */
  readonly confirmed: Set<number>;
  /** When each new owner, by instance id, was last told to start fetching the partition from the old owners. */
  readonly begunAtMs: Map<number, number>;
  /**
   * The instance ids of the members that have stored the assignment that this node proposes as the partition's next
   * one.
   */
  readonly accepted: Set<number>;
  /**
   * An assignment that another member has stored as proposed to follow the current one. It may come from a member that
   * led this change of owners before this node did.
   */
  reported: Assignment | undefined;
}

/**
 * A partition whose change of owners cannot take its next `step` until a certain member has responded. `record` is the
 * partition's current assignment.
 */
export interface ToTell {
  readonly partition: number;
  readonly record: Assignment;
  readonly step: AssignmentStep;
}

export interface ParticipantCallsParts {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly memberTable: MemberTable;
  readonly table: AssignmentTable;
  readonly transfers: Transfers;
}

export class ParticipantCalls {
  readonly #parts: ParticipantCallsParts;
  readonly #scope: Scope;
  readonly #onEnded: (isNews: boolean) => void;
  readonly #progress = new Map<number, Progress>();
  /**
   * The members to which this node has sent assignments or proposals, and whose response is outstanding. They get no
   * further message meanwhile. Any other assignments and proposals for them are sent when that request has ended.
   */
  readonly #asking = new Set<string>();

  /**
   * `onEnded` is called whenever a request that sends assignments to a member has ended. Its argument says whether this
   * node should check at once if the partitions' changes of owners can advance. It is false if the member did not
   * respond, or has a different ring.
   */
  constructor(parts: ParticipantCallsParts, scope: Scope, onEnded: (isNews: boolean) => void) {
    this.#parts = parts;
    this.#scope = scope;
    this.#onEnded = onEnded;
  }

  progressOf(partition: number, epoch: number): Progress {
    const known = this.#progress.get(partition);
    if (known?.epoch === epoch) return known;
    const sets = { seen: new Set<number>(), confirmed: new Set<number>(), accepted: new Set<number>() };
    const progress: Progress = { epoch, ...sets, begunAtMs: new Map(), reported: undefined };
    this.#progress.set(partition, progress);
    return progress;
  }

  /**
   * Called when the ring has changed. Forgets which members have confirmed that they have stored each partition's
   * current assignment and its proposed next one. Such a confirmation is valid only for the ring for which it was
   * given.
   */
  ringChanged(): void {
    for (const { seen, accepted } of this.#progress.values()) {
      seen.clear();
      accepted.clear();
    }
  }

  /** Stores this node's own proposals, and returns whether they are on disk. */
  *propose(proposed: readonly PartitionAssignment[]): Task<boolean> {
    const { environment, memberTable, table } = this.#parts;
    const { version } = memberTable.ring;
    const isKept = yield* wait<boolean>((done) => table.proposals.keep(proposed, done));
    if (isKept && version === memberTable.ring.version) this.#accepted(environment.identity.instance, proposed);
    return isKept;
  }

  tell(name: string, told: readonly ToTell[]): void {
    const { environment, memberTable, transfers } = this.#parts;
    const instance = memberTable.instanceOf(name);
    if (name === environment.self) {
      for (const { partition, record } of told) transfers.begin(partition, record.epoch);
    } else if (instance !== undefined && !this.#asking.has(name)) {
      const due = told.filter((each) => this.#isDue(instance, each)).slice(0, ASSIGNMENTS_AT_ONCE);
      if (due.length > 0) this.#scope.start(this.#ask(name, instance, due), this.#onEnded);
    }
  }

  heard(instance: number, said: MessageOf<"owners-seen">): void {
    const { memberTable, table } = this.#parts;
    const isOfThisRing = said.ring === memberTable.ring.version;
    const proposals = this.#decode(said.proposed);
    for (const { partition, epoch, confirmed } of said.seen) {
      if (epoch !== table.record(partition).epoch) continue;
      const progress = this.progressOf(partition, epoch);
      if (isOfThisRing) progress.seen.add(instance);
      if (confirmed) progress.confirmed.add(instance);
      const proposal = proposals.get(partition);
      if (isOfThisRing && proposal?.epoch === epoch + 1) progress.reported = proposal;
    }
  }

  /**
   * Sends assignments and proposals to a member, and records its response. Returns whether this node should check at
   * once if the partitions' changes of owners can advance. That is so if the member has responded, has the same ring,
   * and knows no newer assignments.
   */
  *#ask(name: string, instance: number, told: readonly ToTell[]): Task<boolean> {
    const { environment, peers, memberTable, table } = this.#parts;
    const { primitives, clock } = environment;
    const ring = memberTable.ring.version;
    const current = told.map(({ partition, record }) => ({ partition, assignment: record }));
    const begun = told.filter(({ step }) => step.kind === "unconfirmed");
    const proposed = told.flatMap(({ partition, step }) =>
      step.kind === "unaccepted" ? { partition, assignment: step.next } : [],
    );
    const message = {
      kind: "owners",
      ring,
      records: encodeAssignments(primitives.text, current),
      begin: begun.map(({ partition }) => partition),
      proposed: encodeAssignments(primitives.text, proposed),
    } as const;
    this.#asking.add(name);
    const reply = yield* ask(peers, name, message, ANSWER_TIMEOUT_MS);
    this.#asking.delete(name);
    if (reply.kind !== "owners-seen") {
      yield* noteFailure(`${name} has not confirmed its assignments (${reply.kind})`);
      return false;
    }
    const newer = decodeAssignments(primitives.text, reply.newer);
    if (newer.length > 0) table.take(newer, () => this.#onEnded(true));
    if (reply.ring !== ring || ring !== memberTable.ring.version) {
      yield* noteFailure(`${name} has answered for another version of the ring`);
      return false;
    }
    for (const { partition, record } of begun)
      this.#progressAt(partition, record.epoch)?.begunAtMs.set(instance, clock.monotonicMs());
    this.heard(instance, reply);
    const stored = this.#decode(reply.proposed);
    const isStored = ({ partition, assignment }: PartitionAssignment): boolean => {
      const theirs = stored.get(partition);
      return theirs !== undefined && compareAssignments(theirs, assignment) === 0;
    };
    this.#accepted(instance, proposed.filter(isStored));
    return newer.length === 0;
  }

  #accepted(instance: number, proposed: readonly PartitionAssignment[]): void {
    for (const { partition, assignment } of proposed)
      this.#progressAt(partition, assignment.epoch - 1)?.accepted.add(instance);
  }

  #isDue(instance: number, { partition, record, step }: ToTell): boolean {
    const atMs =
      step.kind === "unconfirmed" ? this.#progressAt(partition, record.epoch)?.begunAtMs.get(instance) : undefined;
    return atMs === undefined || this.#parts.environment.clock.monotonicMs() - atMs >= ASK_AGAIN_MS;
  }

  /**
   * Returns the members' responses about the partition's assignment with this epoch. Returns undefined if the partition
   * has another assignment by now.
   */
  #progressAt(partition: number, epoch: number): Progress | undefined {
    const known = this.#progress.get(partition);
    return known?.epoch === epoch ? known : undefined;
  }

  #decode(records: Uint8Array | undefined): ReadonlyMap<number, Assignment> {
    const placed = records === undefined ? [] : decodeAssignments(this.#parts.environment.primitives.text, records);
    return new Map(placed.map(({ partition, assignment }) => [partition, assignment]));
  }
}
