/** What one user has of this node at the moment. */
import { limits } from "../../base/limits.js";
import type { Clock } from "../../ports/clock.js";
import type { Pool } from "../api/shares.js";
import { Lane } from "./lane.js";

/** The places of a pool differ in size, so each counts as a part of this. Whole numbers add up without an error. */
const WHOLE_POOL = 2 ** 40;
/** How long a user still counts as present after the last request, and a client as known after its last connection. */
const PRESENT_MS = 15_000;

/** A watch, which has a place while it waits for a page and between two pages. */
export interface HeldWatch {
  readonly release: () => void;
  /** Set while it waits. */
  end?: () => void;
  /** Set between two pages. */
  keptUntilMs?: number;
}

export class Account {
  readonly reads: Lane;
  readonly writes: Lane;
  /** By the cursor of their next page. */
  readonly watches = new Map<string, HeldWatch>();
  /** By the number in their greetings: how many connections each has, and when the last one has closed. */
  readonly clients = new Map<number, { open: number; closedAtMs: number }>();
  /** Of the frames that wait in the lanes. */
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

  /** Returns the function that gives the place back, or undefined if the user would have more than the share and `spare` places. */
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

  /** Frees what has not been used for a while. Returns whether the account is still needed. */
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
