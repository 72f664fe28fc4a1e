/**
 * What a link has learnt from the ends of its connections: with which window to begin, and which states are too large for one
 * connection. Those wait, instead of using up each connection in vain (I1062).
 */
import { WINDOW_BYTES, type Pace } from "./pace.js";

/** A state above the window, on its way. */
export interface LargeState {
  readonly name: string;
  readonly bytes: number;
  readonly beganMs: number;
  confirmedBytes: number;
}

/** A connection, as far as it is known. */
export interface Quality extends Pick<Pace, "windowBytes" | "roundTripMs"> {
  readonly ageMs: number;
}

/** An idle connection does not show that it has become faster, so a waiting state is tried from time to time. */
const TRIAL_MS = { first: 60_000, last: 600_000 };

export class Cuts {
  windowBytes: number = WINDOW_BYTES.first;
  #lastName: string | undefined;
  /** States of this size did not fit into a connection of this quality. */
  #limit: (Quality & { readonly bytes: number; readonly trialMs: number }) | undefined;
  #trials = 0;

  /** `endMs`: when the other site was last heard. */
  ended(quality: Quality, endMs: number, wasBusy: boolean, large: LargeState | undefined): void {
    const windowBytes = Math.floor(quality.windowBytes / (wasBusy ? 2 : 1));
    this.windowBytes = Math.max(WINDOW_BYTES.least, Math.min(2 * WINDOW_BYTES.first, windowBytes));
    if (large === undefined) return;
    const neededMs = ((endMs - large.beganMs) * large.bytes) / Math.max(large.confirmedBytes, quality.windowBytes);
    // Otherwise it may only have begun late.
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

  /** The large state to send now. Trials take turns, because one state may compress far better than another. */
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
