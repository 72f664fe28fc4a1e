/**
 * Tells whether any key state that was *in flight* at some earlier moment still is. A state is in flight if it was sent
 * and may not have arrived, or was read and may be about to be written. A tombstone is removed only when no older state
 * can arrive any more (decision 23).
 *
 * No clocks are compared. Instead, each unit of work joins the current *in-flight epoch*. A quiescence check
 * (quiescence-check.ts) makes each member end its epoch and begin the next. An epoch has *drained* when all work that
 * joined it or an earlier epoch has ended.
 *
 * All work that is tracked here ends within a bounded time. A hint can stay indefinitely, so hint-queue.ts counts hints
 * separately for each partition, using the numbers of these epochs.
 */

import { assert } from "../base/assert.js";

/**
 * A numbered period in which this member began work that carries key states, such as requests, repairs and messages.
 * Before tombstones are removed, a quiescence check ends the current period, and waits until all work that began in it
 * has ended.
 */
export interface InFlightEpoch {
  readonly number: number;
  /** The number of units of work that began in this epoch and have not ended. */
  open: number;
  /**
   * When the sender last stopped waiting for the reply to a message of this epoch, on the monotonic clock. That message
   * may still arrive for some time.
   */
  givenUpAtMs: number;
}

export type EpochState = "drained" | "open" | "given-up";

const NEVER = -Infinity;

export class InFlightEpochs {
  /** The epochs before the current one that still have work or messages in flight, oldest first. */
  readonly #earlier: InFlightEpoch[] = [];
  readonly #narrowed = new Set<{ readonly number: number; readonly partitions: ReadonlySet<number> }>();
  #now: InFlightEpoch;

  /**
   * `messageLifeMs` is the longest time for which a message may still arrive after its sender has stopped waiting for
   * the reply. Messages that this member sent before its restart may still arrive too. So the first in-flight epoch
   * counts as having messages in flight until `messageLifeMs` after `startedAtMs`.
   */
  constructor(
    readonly messageLifeMs: number,
    startedAtMs: number,
  ) {
    this.#now = { number: 0, open: 0, givenUpAtMs: startedAtMs };
  }

  /** The number of this member's requests, repairs and messages that carry key states, and have not ended yet. */
  get open(): number {
    return this.#earlier.reduce((sum, epoch) => sum + epoch.open, this.#now.open);
  }

  /**
   * The number of the current in-flight epoch: the period to which requests and messages that begin now are assigned,
   * so that a quiescence check can later wait for them.
   */
  get current(): number {
    return this.#now.number;
  }

  /**
   * Registers a unit of work as in flight in the current epoch. When the work ends, pass the result exactly once to
   * {@link leave} or {@link giveUp}.
   */
  enter(): InFlightEpoch {
    this.#now.open++;
    return this.#now;
  }

  leave(epoch: InFlightEpoch): void {
    assert(epoch.open > 0, "work in flight ends once");
    epoch.open--;
  }

  /**
   * Restricts a unit of work that is in flight to the given partitions. Call it instead of {@link leave}. The work then
   * delays the garbage collection of tombstones only in these partitions, until the returned function is called.
   */
  narrow(epoch: InFlightEpoch, partitions: readonly number[]): () => void {
    const work = { number: epoch.number, partitions: new Set(partitions) };
    this.#narrowed.add(work);
    this.leave(epoch);
    return () => void this.#narrowed.delete(work);
  }

  /**
   * Whether work that began in epoch `upTo` or earlier, and was restricted to some partitions by {@link narrow}, is
   * still in flight for this partition.
   */
  holds(partition: number, upTo: number): boolean {
    for (const { number, partitions } of this.#narrowed) if (number <= upTo && partitions.has(partition)) return true;
    return false;
  }

  /**
   * Ends a unit of work that has sent a message and got no reply. That message may still arrive, so the epoch in which
   * the work began counts as in flight for another `messageLifeMs`.
   */
  giveUp(epoch: InFlightEpoch, nowMs: number): void {
    this.leave(epoch);
    epoch.givenUpAtMs = nowMs;
  }

  /**
   * Call this after this node's process was paused. Messages that were sent to the node earlier may still be waiting in
   * its sockets, and may carry old states. So the work of all epochs counts as in flight for another `messageLifeMs`.
   */
  stalled(nowMs: number): void {
    for (const epoch of [...this.#earlier, this.#now]) epoch.givenUpAtMs = nowMs;
  }

  /**
   * Ends the current in-flight epoch, begins the next, and returns the number of the one that has ended. A quiescence
   * check can then wait for the work that began before this call, without waiting for newer work.
   */
  turn(): number {
    const { number } = this.#now;
    this.#earlier.push(this.#now);
    this.#now = { number: number + 1, open: 0, givenUpAtMs: NEVER };
    return number;
  }

  /**
   * Whether all work that began in epoch `number` or earlier has ended (`drained`), some is still running (`open`), or
   * a message that got no reply may still arrive (`given-up`).
   */
  stateOf(number: number, nowMs: number): EpochState {
    this.#forgetDrained(nowMs);
    let state: EpochState = number >= this.#now.number ? "open" : "drained";
    for (const epoch of this.#earlier) {
      if (epoch.number > number || state === "open") break;
      state = epoch.open > 0 ? "open" : "given-up";
    }
    return state;
  }

  #forgetDrained(nowMs: number): void {
    const isDrained = (epoch: InFlightEpoch): boolean =>
      epoch.open === 0 && epoch.givenUpAtMs + this.messageLifeMs <= nowMs;
    for (let i = this.#earlier.length - 1; i >= 0; i--)
      if (isDrained(this.#earlier[i] as InFlightEpoch)) this.#earlier.splice(i, 1);
  }
}
