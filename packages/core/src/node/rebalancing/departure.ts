/**
 * Takes this member out of the cluster when it was asked to leave (decision 20). Once it owns no partition, has no
 * hints or copies, and all members know its last assignments, it sends its clients elsewhere and records its own
 * removal. It waits until the others have learned of the removal, and then exits. If the process ends before that, it
 * tells them at its next start. Otherwise they would wait for this member forever.
 */
import type { Scope } from "../../base/scope.js";
import { noteFailure, sleep, type Task } from "../../base/task.js";
import type { Environment } from "../environment.js";
import type { Handoff } from "../handoff/handoff.js";
import type { Hints } from "../handoff/hints.js";
import type { AssignmentTable } from "../membership/placement/assignment-table.js";
import type { Membership } from "../membership/membership.js";
import type { Sweeper } from "./sweeper.js";

const LOOK_MS = 100;
/**
 * For this long after recording its removal, a leaving member waits until all reachable members have learned of it.
 * After that, one member is enough, because it will tell the others.
 */
const FAREWELL_MS = 5_000;

/**
 * Tells the clients to use other members, and calls `done` when they have disconnected. It returns a function that is
 * called if the member stays after all, which may be before or after `done`.
 */
export type DismissClients = (done: () => void) => () => void;

export interface DepartureOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly hints: Hints;
  readonly handoff: Handoff;
  readonly table: AssignmentTable;
  readonly sweeper: Sweeper;
  readonly dismissClients: DismissClients | undefined;
  /** Called when this member has left, so that the process may end. */
  readonly onDeparted: () => void;
  /**
   * Called when the data directory belongs to a member that had already left before this start, and the others know
   * that.
   */
  readonly onLeftBefore: () => void;
}

export class Departure {
  /**
   * Whether this node has recorded its own removal from the cluster in the membership log. It then expects other
   * members to refuse its connections.
   */
  isRemoved = false;
  readonly #options: DepartureOptions;
  readonly #scope: Scope;
  /**
   * The handle (`Scope`) by which the task that takes this member out of the cluster can be cancelled. Undefined unless
   * the member is leaving.
   */
  #leaving: Scope | undefined;
  #recallClients: (() => void) | undefined;
  /**
   * Whether another member has refused this node's connection because this node has left. That shows that the other
   * member knows of the removal.
   */
  #wasRefused = false;

  constructor(options: DepartureOptions, scope: Scope) {
    this.#options = options;
    this.#scope = scope;
  }

  /** Starts or cancels this member's departure, depending on whether the new ring shows it as leaving. */
  ringChanged(): void {
    const { environment, membership, handoff } = this.#options;
    const { self, log } = environment;
    const isLeaving = membership.memberTable.members().some(({ name, leaving }) => name === self && leaving);
    if (this.isRemoved || isLeaving === (this.#leaving !== undefined)) return;
    log("info", isLeaving ? "leaving: what this member holds is moved to the others first" : "the leave was cancelled");
    handoff.isUrgent = isLeaving;
    this.#leaving?.stop();
    this.#recallClients?.();
    this.#recallClients = undefined;
    this.#leaving = isLeaving ? this.#scope.child() : undefined;
    this.#leaving?.start(this.#leave());
  }

  /**
   * Called at the node's start if it had already recorded its own removal from the cluster before it stopped. Tells the
   * other members of the removal, in case they have not learned of it.
   */
  resume(): void {
    const { environment, hints, onLeftBefore } = this.#options;
    this.isRemoved = hints.isClosed = true;
    this.#leaving?.stop();
    this.#scope.start(this.#announce(environment.clock.monotonicMs()), onLeftBefore);
  }

  /** Called when another member has refused this node's connection because this node has left the cluster. */
  refused(): void {
    this.#wasRefused = true;
  }

  *#leave(): Task {
    const { environment, sweeper, dismissClients, onDeparted } = this.#options;
    yield* this.#until("its partitions and hints to reach other members", () => this.#ownsNothing());

    // Make the sweeper, which deletes this node's copies of keys that it does not own, check all partitions again. The
    // sweeper may have kept a copy because a hint for it was being written, and handoff would deliver it. If a full
    // disk has then refused that hint, nothing would pass the copy on to the owners before this member leaves.
    sweeper.placementsChanged(Array(environment.identity.partitions).keys());
    const isEmpty = (): boolean => this.#ownsNothing() && sweeper.isDone;
    yield* this.#until("other members to confirm its copies", isEmpty);

    // The clients are told to use other nodes before this member's removal is recorded, because most requests are
    // refused afterwards. Their last writes may leave new hints on this node, so it waits once more until it has none.
    let haveClientsGone = dismissClients === undefined;
    this.#recallClients = dismissClients?.(() => void (haveClientsGone = true));
    let removedAtMs;
    do {
      yield* this.#until("its clients to go", () => haveClientsGone && isEmpty());
      removedAtMs = environment.clock.monotonicMs();
    } while (!(yield* this.#recordRemoval()));

    yield* this.#announce(removedAtMs + FAREWELL_MS);
    environment.log("info", "left the cluster");
    onDeparted();
  }

  /**
   * Whether this node has no hints left to deliver, is neither an old nor a new owner of any partition, and all
   * reachable members have the assignments that say so.
   */
  #ownsNothing(): boolean {
    const { environment, membership, table, hints } = this.#options;
    for (let partition = 0; partition < environment.identity.partitions; partition++) {
      const { from, to } = table.record(partition);
      if (from.includes(environment.self) || to.includes(environment.self)) return false;
    }
    return membership.allKnowAssignments() && hints.isEmpty;
  }

  /** Records this member's own removal as a membership event, and returns whether it is on disk. */
  *#recordRemoval(): Task<boolean> {
    const { environment, membership, hints } = this.#options;
    const { instance } = environment.identity;
    const stamp = membership.stamp(membership.memberTable.newestStamp);
    // Set before the event is written: the event changes the ring, and `ringChanged` must then know that this node is
    // already removed.
    this.isRemoved = hints.isClosed = true;
    let isKept: boolean | undefined;
    membership.memberTable.record(
      { kind: "removed", stamp, by: instance, name: environment.self, instance },
      (kept) => {
        isKept = kept;
        if (kept) return;
        this.isRemoved = hints.isClosed = false;
        // The disk has refused the membership event that removes this node from the cluster, so the node is still a
        // member. The request to leave may have been cancelled while that event was being written, so check the ring
        // again.
        this.ringChanged();
      },
    );
    // This loop sleeps at least once, so that a disk that refuses immediately is not retried in a busy loop.
    do yield* sleep(environment.clock, LOOK_MS, "the disk");
    while (isKept === undefined);
    if (!isKept) yield* noteFailure("its removal could not be stored");
    return isKept;
  }

  /**
   * Gossips that this member has left the cluster, and waits until all reachable members know it. Once the monotonic
   * clock has reached `lateAtMs`, it stops waiting for all of them: one member that knows is then enough, because that
   * member will tell the others.
   */
  #announce(lateAtMs: number): Task {
    const { environment, membership } = this.#options;
    return this.#until("other members to learn of its removal", () => {
      membership.spread();
      const isLate = environment.clock.monotonicMs() >= lateAtMs;
      return isLate ? this.#wasRefused || membership.someKnowRing() : membership.allKnowRing();
    });
  }

  *#until(what: string, holds: () => boolean): Task {
    while (!holds()) yield* sleep(this.#options.environment.clock, LOOK_MS, what);
  }
}
