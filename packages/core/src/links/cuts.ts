/**
 * What a link has learnt from its lost connections: the send window with which to begin the next one, and which states
 * are too large to arrive before a connection breaks. Such states wait for a better connection, instead of using up
 * each one in vain (I1062).
 */
import { WINDOW_BYTES, type Pace } from "./pace.js";

/** A state that is larger than the send window, and is being sent. */
export interface LargeState {
  readonly name: string;
  readonly bytes: number;
  readonly beganMs: number;
  confirmedBytes: number;
}

/** What has been measured of a connection: its send window, its round-trip time, and how long it has lasted. */
export interface Quality extends Pick<Pace, "windowBytes" | "roundTripMs"> {
  readonly ageMs: number;
}

/**
 * A link holds back states that were too large to arrive before its connection broke. This is the delay before it tries
 * one of them again, which doubles from `first` to `last`. Such trials are needed because an idle connection does not
 * show that it has become faster.
 */
const TRIAL_MS = { first: 60_000, last: 600_000 };

export class Cuts {
  windowBytes: number = WINDOW_BYTES.first;
  #lastName: string | undefined;
  /**
   * Set after a link's connection broke before a state of `bytes` had arrived. The other fields are that connection's
   * window, round-trip time and duration. States of that size or more are not sent until the time `trialMs`, or until a
   * connection is clearly better in any one of those three measures.
   */
  #limit: (Quality & { readonly bytes: number; readonly trialMs: number }) | undefined;
  #trials = 0;

  /**
   * Called when a link's connection has ended. Chooses the window with which the next connection begins, and decides
   * whether large states must wait for a better connection. `endMs` is when the other site was last heard from, and
   * `wasBusy` says whether batches were unconfirmed. `large` is the state larger than the window that was being sent,
   * if any.
   */
  ended(quality: Quality, endMs: number, wasBusy: boolean, large: LargeState | undefined): void {
    const windowBytes = Math.floor(quality.windowBytes / (wasBusy ? 2 : 1));
    this.windowBytes = Math.max(WINDOW_BYTES.least, Math.min(2 * WINDOW_BYTES.first, windowBytes));
    if (large === undefined) return;
    const neededMs = ((endMs - large.beganMs) * large.bytes) / Math.max(large.confirmedBytes, quality.windowBytes);
    // The link's connection has ended while a large state was being sent. Postpone states of that size until there is a
    // better connection, or a later trial. But do so only if this state would have needed longer than the whole
    // connection lasted, or has now failed twice in a row. Otherwise its transfer may just have begun shortly before
    // the end.
    if (neededMs > quality.ageMs || large.name === this.#lastName) {
      const trialMs = endMs + Math.min(TRIAL_MS.last, TRIAL_MS.first * 2 ** this.#trials++);
      this.#limit = { ...quality, bytes: Math.min(large.bytes, this.#limit?.bytes ?? Infinity), trialMs };
    }
    this.#lastName = large.name;
  }

  arrived(bytes: number): void {
    this.#lastName = undefined;
    if (this.isTooLarge(bytes)) {
      this.#limit = undefined;
      this.#trials = 0;
    }
  }

  get hasLimit(): boolean {
    return this.#limit !== undefined;
  }

  isTooLarge(bytes: number): boolean {
    return this.#limit !== undefined && bytes >= this.#limit.bytes;
  }

  /**
   * Chooses which of the `waiting` states, all larger than the window, to send now, if any. States of a size that an
   * earlier connection failed to carry are held back until another trial is due. Each trial then takes the next of them
   * in rotation, because one may compress far better than another.
   */
  choose<T extends { readonly bytes: number }>(waiting: readonly T[], now: Quality, nowMs: number): T | undefined {
    if (this.#limit !== undefined && isBetter(now, this.#limit)) this.#limit = undefined;
    const fitting = waiting.find(({ bytes }) => !this.isTooLarge(bytes));
    return fitting ?? (nowMs >= (this.#limit?.trialMs ?? 0) ? waiting[this.#trials % waiting.length] : undefined);
  }
}

function isBetter(now: Quality, then: Quality): boolean {
  return (
    now.ageMs > 1.5 * then.ageMs ||
    now.windowBytes > 4 * Math.max(then.windowBytes, WINDOW_BYTES.first) ||
    2 * now.roundTripMs + 100 < then.roundTripMs
  );
}
