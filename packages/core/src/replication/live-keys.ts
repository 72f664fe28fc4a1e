/** Counts a replica's live keys as time goes on: a key stops being live when its last value expires, which no write marks. */

/**
 * When the last value of a key expires: milliseconds since the epoch, {@link NEVER_EXPIRES} for never, {@link NO_VALUE} for a key
 * without values.
 */
export type ExpiryTime = number;

export const NEVER_EXPIRES: ExpiryTime = Infinity;
export const NO_VALUE: ExpiryTime = 0;

/** The part of a state that `peekLive` reads. */
interface Values {
  readonly valued: number;
  /** In ascending order. */
  readonly expiries: readonly number[];
}

export function expiryOf({ valued, expiries }: Values): ExpiryTime {
  if (valued === 0) return NO_VALUE;
  return valued > expiries.length ? NEVER_EXPIRES : (expiries.at(-1) as number);
}

const SECOND_MS = 1_000;

/**
 * Groups keys by the second in which they expire. A key counts as live until that second is over, and never becomes
 * live again, even if the clock is set back. After a full disk has undone changes, the numbers are wrong until the next
 * count, but never negative.
 */
export class LiveKeys {
  #live = 0;
  #dead = 0;
  /** By second, the number of keys that expire then; only seconds after `#lastSecond`. */
  readonly #ending = new Map<number, number>();
  #lastSecond = 0;

  get isEmpty(): boolean {
    return this.#live === 0 && this.#dead === 0;
  }

  get hasExpiring(): boolean {
    return this.#ending.size > 0;
  }

  /** Adds `by` keys that expire at `end`; `by` may be negative. */
  add(end: ExpiryTime, by: number): void {
    const second = Math.ceil(end / SECOND_MS);
    if (end === NEVER_EXPIRES) {
      this.#live += by;
    } else if (second <= this.#lastSecond) {
      this.#dead += by;
    } else {
      this.#live += by;
      const count = (this.#ending.get(second) ?? 0) + by;
      if (count === 0) this.#ending.delete(second);
      else this.#ending.set(second, count);
    }
  }

  liveAt(nowMs: number): number {
    this.#goTo(Math.floor(nowMs / SECOND_MS));
    return Math.max(0, this.#live);
  }

  deadAt(nowMs: number): number {
    this.#goTo(Math.floor(nowMs / SECOND_MS));
    return Math.max(0, this.#dead);
  }

  #goTo(second: number): void {
    const passed = second - this.#lastSecond;
    if (passed <= 0) return;
    if (passed < this.#ending.size) for (let at = this.#lastSecond + 1; at <= second; at++) this.#end(at);
    else for (const at of this.#ending.keys()) if (at <= second) this.#end(at);
    this.#lastSecond = second;
  }

  #end(second: number): void {
    const count = this.#ending.get(second) ?? 0;
    this.#ending.delete(second);
    this.#live -= count;
    this.#dead += count;
  }
}
