/**
 * The hybrid logical clock (Kulkarni et al., "Logical Physical Clocks", 2014): its stamps are close to wall time, never
 * go backwards, and exceed every stamp seen before.
 */

import { assert } from "./assert.js";
import { MalformedError, type Reader } from "./bytes.js";

/** A timestamp of the hybrid logical clock: milliseconds since the epoch × 1024, plus a logical counter. */
export type Stamp = number & { readonly __stamp: unique symbol };

const TICKS_PER_MS = 1024;

export const NO_STAMP = 0 as Stamp;
/**
 * The latest wall time that is used for timestamps: the year 2200. A clock beyond it must be wrong, and is treated as
 * showing this time.
 */
const WALL_MS_MAX = 7_258_118_400_000;
/** The highest valid timestamp. Decoders refuse higher ones, because a later write might not be able to exceed them. */
export const STAMP_MAX = 2 ** 53 - 2 ** 40;

export function stampAt(wallMs: number): Stamp {
  return (Math.min(wallMs, WALL_MS_MAX) * TICKS_PER_MS) as Stamp;
}

/**
 * The highest timestamp that a gossiped fact may have at the wall time `wallMs`. No clock gives a higher one, however
 * wrong it is. The limit rises with every millisecond, so a later fact can always exceed one that was accepted earlier.
 */
export function factStampMax(wallMs: number): Stamp {
  return (stampAt(WALL_MS_MAX) + wallMs) as Stamp;
}

export function stampMs(stamp: Stamp): number {
  return Math.floor(stamp / TICKS_PER_MS);
}

/**
 * Decodes a timestamp of the hybrid logical clock.
 * @throws MalformedError if it is cut off, or above {@link STAMP_MAX}
 */
export function readStamp(reader: Reader): Stamp {
  const stamp = reader.uvarint();
  if (stamp > STAMP_MAX) throw new MalformedError(`a stamp of ${stamp}`);
  return stamp as Stamp;
}

export class HybridClock {
  #last: Stamp;

  /** `skewMaxMs`: stamps further ahead of the wall clock than this are considered wrong. */
  constructor(
    readonly skewMaxMs: number,
    last: Stamp = NO_STAMP,
  ) {
    this.#last = last;
  }

  get last(): Stamp {
    return this.#last;
  }

  /**
   * Returns the next timestamp. It is at least the wall time, and greater than `floor`. It is also greater than every
   * timestamp that this clock has returned or observed, with one exception.
   *
   * The exception is a timestamp more than `skewMaxMs` ahead of the wall clock, which must come from a clock that was
   * wrong. This clock does not remember such a timestamp, so that one wrong clock does not push all later timestamps
   * into the future.
   *
   * A stored value may still have such a timestamp. A write that must be newer than that value passes the value's
   * timestamp as `floor`, and gets one just above it. Only {@link STAMP_MAX} itself, which no clock gives, cannot be
   * exceeded.
   */
  next(wallMs: number, floor: Stamp = NO_STAMP): Stamp {
    const last = this.#isBeyond(wallMs, this.#last) ? NO_STAMP : this.#last;
    const stamp = Math.min(Math.max(stampAt(wallMs), last + 1, floor + 1), STAMP_MAX) as Stamp;
    assert(Number.isSafeInteger(stamp), "a stamp is an integer");
    this.#last = this.#isBeyond(wallMs, stamp) ? last : stamp;
    return stamp;
  }

  /**
   * Advances this clock to another member's timestamp, so that later ones exceed it. Returns false, and ignores the
   * timestamp, if it is more than `skewMaxMs` ahead of the wall clock.
   */
  observe(wallMs: number, stamp: Stamp): boolean {
    if (this.#isBeyond(wallMs, stamp)) return false;
    if (stamp > this.#last || this.#isBeyond(wallMs, this.#last)) this.#last = stamp;
    return true;
  }

  #isBeyond(wallMs: number, stamp: Stamp): boolean {
    return stampMs(stamp) - wallMs > this.skewMaxMs;
  }
}
