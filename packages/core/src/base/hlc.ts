/**
 * The hybrid logical clock (Kulkarni et al., "Logical Physical Clocks", 2014): its stamps are close to wall time, never
 * go backwards, and exceed every stamp seen before.
 */

import { assert } from "./assert.js";
import { MalformedError, type Reader } from "./bytes.js";

/** Milliseconds since the epoch * 1024 + counter. */
export type Stamp = number & { readonly __stamp: unique symbol };

const TICKS_PER_MS = 1024;

export const NO_STAMP = 0 as Stamp;
/** The year 2200. A wall clock beyond it is wrong, and gives the stamps of that year. */
const WALL_MS_MAX = 7_258_118_400_000;
/** Higher stamps are refused when they are read: a later write could not exceed them. */
export const STAMP_MAX = 2 ** 53 - 2 ** 40;

export function stampAt(wallMs: number): Stamp {
  return (Math.min(wallMs, WALL_MS_MAX) * TICKS_PER_MS) as Stamp;
}

/**
 * The highest stamp that a gossiped fact may have at this time. No clock gives a higher one, however wrong it is. The limit
 * rises with every millisecond, so a later fact can exceed each one that was accepted.
 */
export function factStampMax(wallMs: number): Stamp {
  return (stampAt(WALL_MS_MAX) + wallMs) as Stamp;
}

export function stampMs(stamp: Stamp): number {
  return Math.floor(stamp / TICKS_PER_MS);
}

/** @throws MalformedError */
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
   * Returns the next stamp: above `floor`, and above every stamp given or observed that was not too far ahead.
   *
   * A stamp too far ahead comes from a clock that was wrong. This clock forgets it, so that it is right again as soon
   * as the wall clock is. A write that must follow such a stamp (`floor`) gets one just above it: causality outranks
   * clocks, so wrong stamps can't prevent later writes. Only {@link STAMP_MAX} itself, which no clock gives, has no
   * higher one.
   */
  next(wallMs: number, floor: Stamp = NO_STAMP): Stamp {
    const last = this.#isBeyond(wallMs, this.#last) ? NO_STAMP : this.#last;
    const stamp = Math.min(Math.max(stampAt(wallMs), last + 1, floor + 1), STAMP_MAX) as Stamp;
    assert(Number.isSafeInteger(stamp), "a stamp is an integer");
    this.#last = this.#isBeyond(wallMs, stamp) ? last : stamp;
    return stamp;
  }

  /** Takes note of another member's stamp. Returns false, and ignores it, if it is too far ahead. */
  observe(wallMs: number, stamp: Stamp): boolean {
    if (this.#isBeyond(wallMs, stamp)) return false;
    if (stamp > this.#last || this.#isBeyond(wallMs, this.#last)) this.#last = stamp;
    return true;
  }

  #isBeyond(wallMs: number, stamp: Stamp): boolean {
    return stampMs(stamp) - wallMs > this.skewMaxMs;
  }
}
