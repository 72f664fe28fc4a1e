/**
 * Tracks the resources of this node that one user currently has: connections, watches, and running or waiting requests.
 */
import { limits } from "../../base/limits.js";
import type { Clock } from "../../ports/clock.js";
import type { Pool } from "../api/shares.js";
import { Lane } from "./lane.js";

/**
 * One user may take only a fraction of a node's connections, or of its watches. To track that fraction, this integer
 * stands for 100%. For example, on a port that allows 1,000 connections, each connection counts as `WHOLE_POOL / 1000`.
 * A plain count of connections would not do, because different ports allow different numbers. Integers, unlike floats,
 * add up without rounding errors.
 */
const WHOLE_POOL = 2 ** 40;
/**
 * How long a node keeps its record of a user's connections, watches and requests after that user's last activity. It is
 * also how long the node remembers a client whose last connection has closed, because a known client may reconnect even
 * if its user is slightly over the limit on connections.
 */
const PRESENT_MS = 15_000;

/**
 * A watch that counts against its user's limit on concurrent watches. It counts while it waits for a page of changes,
 * and for a short time between two pages.
 */
export interface HeldWatch {
  readonly release: () => void;
  /**
   * Ends the watch's current request for changes early. It is set only while such a request is waiting for a change.
   */
  end?: () => void;
  /**
   * A watch is a series of requests, each for a page of changes. Between two of them, it still counts against its
   * user's limit on watches until this time. Undefined while a request is running.
   */
  keptUntilMs?: number;
}

export class Account {
  readonly reads: Lane;
  readonly writes: Lane;
  /**
   * The user's current watches, each under the cursor that its client will send to ask for the next page of changes.
   */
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
   * Counts one more connection or watch (`pool` says which) against this user, and returns the function that releases
   * it. `placesMax` is how many of them the node allows for all users together, and one user may take the fraction
   * `limits.userShare` of that number. Returns undefined if the user would exceed that share by more than `spare`
   * connections or watches.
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
   * Stops counting the user's watches that have not asked for their next page in time, and forgets the user's clients
   * that have been disconnected for a while. Returns whether this record of the user's resources is still needed.
   */
  sweep(nowMs: number): boolean {
    for (const [cursor, { keptUntilMs = Infinity, release }] of this.watches) {
      if (keptUntilMs > nowMs) continue;
      this.watches.delete(cursor);
      release();
    }
    for (const [client, { open, closedAtMs }] of this.clients)
      if (open === 0 && closedAtMs <= nowMs - PRESENT_MS) this.clients.delete(client);
    const holdsAny = this.#held.values().some((held) => held > 0);
    return holdsAny || this.usedAtMs > nowMs - PRESENT_MS || !this.reads.isIdle || !this.writes.isIdle;
  }
}
