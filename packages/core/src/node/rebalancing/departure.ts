/**
 * Ends a member that was asked to leave (decision 20). When it owns no partition and has no hints or copies, and all members know
 * that, it lets its clients go and records its own removal. It waits until the others have learned of it, then ends its
 * process. If the process ends earlier, its next start tells the others: otherwise they would wait for this member forever.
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
 * For this time the member waits until all others have learned of its removal. After that one is enough, because it
 * will tell those that return.
 */
const FAREWELL_MS = 5_000;

/**
 * Sends clients to other members, and calls `done` when they have gone. The result is called if the member stays after
 * all, before or after `done`.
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
   * Called when the data folder belongs to a member that had already left before this start, and the others know that.
   */
  readonly onLeftBefore: () => void;
}

export class Departure {
  /** Whether this node has recorded its removal. It then expects to be refused by others. */
  isRemoved = false;
  readonly #options: DepartureOptions;
  readonly #scope: Scope;
  /** Owns the task of the leave. Undefined while this member stays. */
  #leaving: Scope | undefined;
  #recallClients: (() => void) | undefined;
  /** Whether another member has refused this node because it has left. So that member knows of the removal. */
  #wasRefused = false;

  constructor(options: DepartureOptions, scope: Scope) {
    this.#options = options;
    this.#scope = scope;
  }

  /** Begins or cancels the leave, as the ring says. */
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

  /** This member recorded its removal before this start. Tells the other members, if they have not learned of it. */
  resume(): void {
    const { environment, hints, onLeftBefore } = this.#options;
    this.isRemoved = hints.isClosed = true;
    this.#leaving?.stop();
    this.#scope.start(this.#announce(environment.clock.monotonicMs()), onLeftBefore);
  }

  /** Another member has refused this node because it has left. */
  refused(): void {
    this.#wasRefused = true;
  }

  *#leave(): Task {
    const { environment, sweeper, dismissClients, onDeparted } = this.#options;
    yield* this.#until("its partitions and hints to reach other members", () => this.#ownsNothing());

    // The sweeper may have passed over a copy for a hint that a full disk has refused afterwards.
    sweeper.placementsChanged(Array(environment.identity.partitions).keys());
    const isEmpty = (): boolean => this.#ownsNothing() && sweeper.isDone;
    yield* this.#until("other members to confirm its copies", isEmpty);

    // Clients go before the removal, because from then on most requests are refused. Their last writes may leave new hints.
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

  /** Whether this node has no hints and is in no assignment, and all members know those assignments. */
  #ownsNothing(): boolean {
    const { environment, membership, table, hints } = this.#options;
    for (let partition = 0; partition < environment.identity.partitions; partition++) {
      const { from, to } = table.record(partition);
      if (from.includes(environment.self) || to.includes(environment.self)) return false;
    }
    return membership.allKnowAssignments() && hints.isEmpty;
  }

  /** Gives whether the removal is on this node's disk. */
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
        // The leave may have been cancelled meanwhile.
        this.ringChanged();
      },
    );
    // This sleeps at least once, so that a disk that refuses at once is not asked again without a pause.
    do yield* sleep(environment.clock, LOOK_MS, "the disk");
    while (isKept === undefined);
    if (!isKept) yield* noteFailure("its removal could not be stored");
    return isKept;
  }

  /** Spreads the removal until all other members know of it. From `lateAtMs` on, one is enough. */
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
