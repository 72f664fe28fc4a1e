/**
 * Tracks the resources of this node that one user currently has: connections, watches, and running or waiting requests.
 */
import { limits } from "../../base/limits.js";
import type { Clock } from "../../ports/clock.js";
import type { Pool } from "../api/shares.js";
import { Lane } from "./lane.js";

/**
 * The integer that stands for all of a pool of connections or watches. Each slot that a user holds counts as a fraction
 * of it, because slots of one pool can have different limits. Integers, unlike floats, add up without rounding errors.
 */
const WHOLE_POOL = 2 ** 40;
/**
 * How long a user's account is kept after the last request, and how long a client is remembered after its last
 * connection has closed.
 */
const PRESENT_MS = 15_000;

/**
 * A watch that occupies one of the user's watch slots. It keeps the slot while it waits for a page of changes, and for
 * a short time between two pages.
 */
export interface HeldWatch {
  readonly release: () => void;
  /** Ends the watch's wait. It is set only while the watch is waiting for a page. */
  end?: () => void;
  /** The time until which the slot is kept for the watch's next request. It is set only between two pages. */
  keptUntilMs?: number;
}

export class Account {
  readonly reads: Lane;
  readonly writes: Lane;
  /** The user's watches, by the cursor with which they ask for their next page. */
  readonly watches = new Map<string, HeldWatch>();
  /**
   * The user's clients, by the random number in their greetings: how many connections each has open, and when its last
   * one closed.
   */
  readonly clients = new Map<number, { open: number; closedAtMs: number }>();
  /** The memory taken by the user's request frames that are queued in `reads` and `writes`. */
  waitingBytes = 0;
  usedAtMs = 0;
  readonly #held = new Map<Pool, number>();

  constructor(
    readonly clock: Clock,
    isAlone: () => boolean,
  ) {
    this.reads = new Lane(clock, isAlone);
    this.writes = new Lane(clock, isAlone);
  }

  /**
   * Takes one of the `placesMax` slots of a pool, such as connections or watches. Returns the function that frees the
   * slot. Returns undefined if the user would then exceed the fair share of the pool by more than `spare` slots.
   */
  hold(pool: Pool, placesMax: number, spare: number): (() => void) | undefined {
    let part = Math.floor(WHOLE_POOL / placesMax);
    const held = this.#held.get(pool) ?? 0;
    if (held > 0 && held + (1 - spare) * part > WHOLE_POOL * limits.userShare) return undefined;
    this.#held.set(pool, held + part);
    return () => {
      this.#held.set(pool, (this.#held.get(pool) as number) - part);
      this.usedAtMs = this.clock.monotonicMs();
      part = 0;
    };
  }

  /**
   * Frees the watch slots and forgets the clients that have not been used for a while. Returns whether the account is
   * still needed.
   */
  sweep(nowMs: number): boolean {
    for (const [cursor, { keptUntilMs = Infinity, release }] of this.watches) {
      if (keptUntilMs > nowMs) continue;
      this.watches.delete(cursor);
      release();
    }
    for (const [client, { open, closedAtMs }] of this.clients)
      if (open === 0 && closedAtMs <= nowMs - PRESENT_MS) this.clients.delete(client);
    const holdsAny = [...this.#held.values()].some((held) => held > 0);
    return holdsAny || this.usedAtMs > nowMs - PRESENT_MS || !this.reads.isIdle || !this.writes.isIdle;
  }
}
