/**
 * Tells whether states that were in flight at some moment still are: sent and possibly not arrived, or read and possibly
 * about to be written. Tombstones are only removed when no older state can arrive any more (decision 23). All this
 * ends within a bound. Hints do not, so hint-queue.ts counts them for each partition, by the numbers of these epochs.
 *
 * No clocks are compared. Each unit of work joins the current epoch; a question from another member ends that epoch and
 * begins the next. An epoch has drained when all work that joined it or an earlier one has ended.
 */

import { assert } from "../base/assert.js";

/** The time between two questions. */
export interface InFlightEpoch {
  readonly number: number;
  /** Work that joined and has not ended. */
  open: number;
  /** When its last message without a reply was given up, on the monotonic clock. That message may still arrive. */
  givenUpAtMs: number;
}

export type EpochState = "drained" | "open" | "given-up";

const NEVER = -Infinity;

export class InFlightEpochs {
  /** Earlier epochs that have not drained, oldest first. */
  readonly #earlier: InFlightEpoch[] = [];
  readonly #narrowed = new Set<{ readonly number: number; readonly partitions: ReadonlySet<number> }>();
  #now: InFlightEpoch;

  /**
   * `messageLifeMs`: the longest time after which a message that was given up may still arrive. It also applies to
   * messages that the previous process of this member may have sent, hence `startedAtMs`.
   */
  constructor(
    readonly messageLifeMs: number,
    startedAtMs: number,
  ) {
    this.#now = { number: 0, open: 0, givenUpAtMs: startedAtMs };
  }

  /** The number of units of work in flight. */
  get open(): number {
    return this.#earlier.reduce((sum, epoch) => sum + epoch.open, this.#now.open);
  }

  /** The number of the current epoch. */
  get current(): number {
    return this.#now.number;
  }

  /** Joins the current epoch. Pass the result to {@link leave} or {@link giveUp} once. */
  enter(): InFlightEpoch {
    this.#now.open++;
    return this.#now;
  }

  leave(epoch: InFlightEpoch): void {
    assert(epoch.open > 0, "work in flight ends once");
    epoch.open--;
  }

  /** Like {@link leave}, but the work goes on in these partitions until the result is called. */
  narrow(epoch: InFlightEpoch, partitions: readonly number[]): () => void {
    const work = { number: epoch.number, partitions: new Set(partitions) };
    this.#narrowed.add(work);
    this.leave(epoch);
    return () => void this.#narrowed.delete(work);
  }

  /** Whether narrowed work of epoch `upTo` or an earlier one goes on in the partition. */
  holds(partition: number, upTo: number): boolean {
    for (const { number, partitions } of this.#narrowed) if (number <= upTo && partitions.has(partition)) return true;
    return false;
  }

  /** Ends the work without having seen a reply: its message may still arrive. */
  giveUp(epoch: InFlightEpoch, nowMs: number): void {
    this.leave(epoch);
    epoch.givenUpAtMs = nowMs;
  }

  /** To be called after this process was stalled: messages sent to it earlier may still be waiting in its sockets. */
  stalled(nowMs: number): void {
    for (const epoch of [...this.#earlier, this.#now]) epoch.givenUpAtMs = nowMs;
  }

  /** Ends the current epoch and returns its number. */
  turn(): number {
    const { number } = this.#now;
    this.#earlier.push(this.#now);
    this.#now = { number: number + 1, open: 0, givenUpAtMs: NEVER };
    return number;
  }

  /** Whether all work that joined epoch `number` or an earlier one has ended. */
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
