/**
 * Ends a member that was asked to leave (decision 20). When it owns no partition and has no hints or copies, and all members know
 * that, it lets its clients go and records its own removal. It waits until the others have learned of it, then ends its
 * process. If the process ends earlier, its next start tells the others: otherwise they would wait for this member forever.
 */

import type { Environment } from "../environment.js";
import type { Handoff } from "../handoff/handoff.js";
import type { Hints } from "../handoff/hints.js";
import type { Membership } from "../membership/membership.js";
import type { Rebalancing } from "./rebalancing.js";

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
  readonly rebalancing: Rebalancing;
  readonly dismissClients: DismissClients | undefined;
  /** Called when this member has left, so that the process may end. */
  readonly onDeparted: () => void;
  /**
   * Called when the data folder belongs to a member that had already left before this start, and the others know that.
   */
  readonly onLeftBefore: () => void;
}

interface Dismissal {
  isDone: boolean;
  takeBack?: () => void;
}

export class Departure {
  readonly #options: DepartureOptions;
  #cancel: (() => void) | undefined;
  #state: "staying" | "leaving" | "removed" | "gone" = "staying";
  #dismissal: Dismissal | undefined;
  /** Whether the removal is on this node's disk. */
  #isWritten = false;
  /** From this time on, it is enough if one other member knows of the removal. */
  #goneAtMs = Infinity;
  /** Whether the removal was recorded before this start. */
  #isResumed = false;
  /** Whether another member has refused this node because it has left. So that member knows of the removal. */
  #wasRefused = false;
  /** Whether the last sweep of this leave has begun. */
  #hasSwept = false;
  #stopped = false;

  constructor(options: DepartureOptions) {
    this.#options = options;
  }

  /** Whether this node has recorded its removal. It then expects to be refused by others. */
  get isRemoved(): boolean {
    return this.#state === "removed" || this.#state === "gone";
  }

  /** Must be called when the ring has changed. */
  ringChanged(): void {
    const { environment, membership, handoff } = this.#options;
    const { self, log } = environment;
    const isLeaving = membership.memberTable.members().some(({ name, leaving }) => name === self && leaving);
    if (this.isRemoved || isLeaving === (this.#state === "leaving")) return;
    log("info", isLeaving ? "leaving: what this member holds is moved to the others first" : "the leave was cancelled");
    this.#state = isLeaving ? "leaving" : "staying";
    handoff.isUrgent = isLeaving;
    this.#hasSwept = false;
    this.#cancel?.();
    this.#dismissal?.takeBack?.();
    this.#dismissal = undefined;
    if (isLeaving) this.#look();
  }

  /** This member recorded its removal before this start. Tells the other members, if they have not learned of it. */
  resume(): void {
    const { environment, hints } = this.#options;
    this.#state = "removed";
    this.#isWritten = true;
    this.#isResumed = true;
    this.#goneAtMs = environment.clock.monotonicMs();
    hints.isClosed = true;
    this.#look();
  }

  /** Another member has refused this node because it has left. */
  refused(): void {
    this.#wasRefused = true;
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel?.();
  }

  #look(): void {
    if (this.#stopped) return;
    if (this.#state === "leaving" && this.#isEmpty() && this.#haveClientsGone()) this.#remove();
    if (this.#state === "removed" && this.#isWritten && this.#isKnown()) return this.#depart();
    this.#cancel = this.#options.environment.clock.after(LOOK_MS, () => this.#look());
  }

  #isEmpty(): boolean {
    const { environment, membership, hints, rebalancing } = this.#options;
    if (!rebalancing.isEmpty || !membership.allKnowAssignments() || !hints.isEmpty) return false;
    // The sweeper may have passed over a copy for a hint that a full disk has refused afterwards.
    if (!this.#hasSwept) rebalancing.sweeper.placementsChanged(Array(environment.identity.partitions).keys());
    this.#hasSwept = true;
    return rebalancing.sweeper.isDone || environment.injectedBugs.has("leaves-with-copies");
  }

  /** The first call dismisses them. That must come before the removal, from which on most requests are refused. */
  #haveClientsGone(): boolean {
    const { dismissClients } = this.#options;
    if (dismissClients === undefined) return true;
    if (this.#dismissal !== undefined) return this.#dismissal.isDone;
    const dismissal: Dismissal = (this.#dismissal = { isDone: false });
    dismissal.takeBack = dismissClients(() => void (dismissal.isDone = true));
    return dismissal.isDone;
  }

  #remove(): void {
    const { environment, membership, hints } = this.#options;
    const { self, identity, clock } = environment;
    const stamp = membership.stamp(membership.memberTable.newestStamp);
    const { instance } = identity;
    // Set before the event is written: the event changes the ring, and `ringChanged` must then know that this node is
    // already removed.
    this.#state = "removed";
    this.#goneAtMs = clock.monotonicMs() + FAREWELL_MS;
    hints.isClosed = true;
    const event = { kind: "removed", stamp, by: instance, name: self, instance } as const;
    membership.memberTable.record(event, (kept) => {
      if (kept) {
        this.#isWritten = true;
        return;
      }
      this.#state = "leaving";
      hints.isClosed = false;
      // The leave may have been cancelled meanwhile.
      this.ringChanged();
    });
  }

  #isKnown(): boolean {
    const { environment, membership } = this.#options;
    membership.spread();
    const isLate = environment.clock.monotonicMs() >= this.#goneAtMs;
    return isLate ? this.#wasRefused || membership.someKnowRing() : membership.allKnowRing();
  }

  #depart(): void {
    this.#state = "gone";
    if (this.#isResumed) return this.#options.onLeftBefore();
    this.#options.environment.log("info", "left the cluster");
    this.#options.onDeparted();
  }
}
