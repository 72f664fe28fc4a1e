/**
 * Lets the transactions of this node that need the same key run one after the other, in the order of their arrival. A crowd that runs at
 * once spends the members' time on claims and aborts. A turn only delays a transaction, so no guarantee depends on it (I491).
 *
 * Reservations have lines of their own. Their turns last as long as clients' functions, for which other transactions have no time.
 */
import { BusyKeys } from "../../base/busy-keys.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { Primitives } from "../../base/primitives.js";
import type { Clock } from "../../ports/clock.js";

/** A refusal suggests that the conditions of the next transactions are outdated too. So this many more of them run together. */
const WIDENING = 3;
/** The part of its time for which a transaction waits. It needs the rest to run. */
const WAITING_SHARE = 0.8;
/** How long a reservation keeps its turn. Less than a line may stand still, so that a client that is gone does not dissolve it. */
const KEPT_MS = limits.transactionPatienceMs / 2;
/** How long the ticket of a transaction whose time has ended is kept for its retry. */
const RETRY_MS = 2_000;
/** The tickets of urgent transactions are this much lower than all others. */
const HEAD_START = 2 ** 50;

export const CONFLICT = fail(
  "transaction-conflict",
  "other transactions held a key until the request's time was over; try again",
  "none",
  { retryAfterMs: limits.writeRetryMs },
);

export interface Wish {
  readonly ids: readonly Uint8Array[];
  /** Of the transaction's record. */
  readonly name: Uint8Array;
  readonly isReservation: boolean;
  readonly isUrgent: boolean;
}

/** `failed`: it has come to no decision. */
type Ending = "done" | "refused" | "failed";

export interface Turn {
  readonly hasWaited: boolean;
  /** Whether its client has given a reservation up meanwhile. */
  isReleased(): boolean;
  end(ending: Ending): void;
  /** For a reservation that has succeeded: the turn lasts until its release, or lapses. */
  keep(): void;
}

interface Line {
  readonly hash: bigint;
  /** Also of the transactions that run. */
  readonly places: Place[];
  /** So many of the first places may run. */
  width: number;
  /** When a transaction of the line was last decided, or else when the line began. */
  movedAtMs: number;
}

interface Place {
  readonly lines: readonly Line[];
  /** The hash of its name. */
  readonly hash: bigint;
  readonly isReservation: boolean;
  /** In every line, the places that wait are in the order of their tickets. So no two wait for each other. */
  readonly ticket: number;
  readonly run: (turn: Outcome<Turn>) => void;
  state: "waiting" | "running" | "ended";
  cancel?: () => void;
}

export class KeyLines {
  readonly #lines = new BusyKeys<Line>();
  /** By the hash of their name. */
  readonly #places = new BusyKeys<Place>();
  #tickets = 0;
  /** Places whose turn may have come. Transactions that fail at once would else nest as deep as their line is long. */
  readonly #due: Place[] = [];

  constructor(
    readonly clock: Clock,
    readonly primitives: Pick<Primitives, "hash64">,
    readonly stats: { waits: number },
  ) {}

  /** Calls `run` once. If the transaction has to wait, returns a function that lets it run out of turn. */
  join(
    { ids, name, isReservation, isUrgent }: Wish,
    deadlineAtMs: number,
    run: Place["run"],
  ): (() => void) | undefined {
    const nowMs = this.clock.monotonicMs();
    const lines = [...new Set(ids.map((id) => this.#lineOf(this.primitives.hash64(id, BigInt(isReservation)), nowMs)))];
    const hash = this.primitives.hash64(name);
    const ticket = this.#places.get(hash)?.ticket ?? this.#tickets++ - (isUrgent ? HEAD_START : 0);
    const place: Place = { lines, hash, isReservation, ticket, run, state: "waiting" };
    this.#places.set(hash, place);
    for (const { places } of lines) {
      const at = places.findIndex((other) => other.state === "waiting" && other.ticket > ticket);
      places.splice(at < 0 ? places.length : at, 0, place);
    }
    if (linesBefore(place).length === 0) {
      this.#run(place, false);
      return undefined;
    }
    this.stats.waits++;
    const leftMs = deadlineAtMs - nowMs;
    this.#wait(place, nowMs + leftMs * WAITING_SHARE, Math.min(limits.transactionPatienceMs, leftMs / 2));
    return () => (place.state === "waiting" ? this.#run(place) : undefined);
  }

  /** Ends a reservation's turn. A client that gives up may release it before the turn has come. */
  release(reservation: Uint8Array): void {
    const place = this.#places.get(this.primitives.hash64(reservation));
    if (place?.state === "waiting") this.#dismiss(place);
    else if (place !== undefined) this.#end(place, "done");
  }

  /** A node that stops would refuse the commits that follow its reservations. So it sends those that wait elsewhere. */
  stop(why: Outcome<never>): void {
    for (const place of this.#places.values())
      if (place.isReservation && place.state === "waiting") this.#dismiss(place, why);
  }

  #lineOf(hash: bigint, nowMs: number): Line {
    const line = this.#lines.get(hash) ?? { hash, places: [], width: 1, movedAtMs: nowMs };
    this.#lines.set(hash, line);
    return line;
  }

  /**
   * A line that stands still for `patienceMs` holds no one back. Its first transaction may be stuck at another key, and
   * without a majority each client must hear that reason.
   */
  #wait(place: Place, untilMs: number, patienceMs: number): void {
    const nowMs = this.clock.monotonicMs();
    const stillAtMs = Math.max(...linesBefore(place).map(({ movedAtMs }) => movedAtMs)) + patienceMs;
    if (nowMs >= untilMs) this.#dismiss(place);
    else if (nowMs >= stillAtMs) this.#run(place);
    else {
      const pauseMs = Math.ceil(Math.min(untilMs, stillAtMs) - nowMs);
      place.cancel = this.clock.after(pauseMs, () => this.#wait(place, untilMs, patienceMs));
    }
  }

  #dismiss(place: Place, why: Outcome<never> = CONFLICT): void {
    this.#end(place, "failed");
    this.#places.set(place.hash, place);
    this.clock.after(RETRY_MS, () => this.#forget(place));
    place.run(why);
  }

  #forget(place: Place): void {
    if (this.#places.get(place.hash) === place) this.#places.delete(place.hash);
  }

  #run(place: Place, hasWaited = true): void {
    place.state = "running";
    place.cancel?.();
    const turn: Turn = {
      hasWaited,
      isReleased: () => place.state === "ended",
      end: (ending) => this.#end(place, ending),
      keep: () => void (place.cancel = this.clock.after(KEPT_MS, () => this.#end(place, "done"))),
    };
    place.run(ok(turn));
  }

  #end(place: Place, ending: Ending): void {
    if (place.state === "ended") return;
    place.state = "ended";
    place.cancel?.();
    this.#forget(place);
    const isNested = this.#due.length > 0;
    for (const line of place.lines) {
      line.places.splice(line.places.indexOf(place), 1);
      if (line.places.length === 0) this.#lines.delete(line.hash);
      else if (ending !== "failed") {
        line.movedAtMs = this.clock.monotonicMs();
        line.width = ending === "refused" ? line.width + WIDENING : 1;
      }
      this.#due.push(...line.places.slice(0, line.width));
    }
    if (isNested) return;
    try {
      for (const next of this.#due) if (next.state === "waiting" && linesBefore(next).length === 0) this.#run(next);
    } finally {
      this.#due.length = 0;
    }
  }
}

/** The lines in which it is not yet the place's turn. */
function linesBefore(place: Place): Line[] {
  return place.lines.filter(({ places, width }) => places.lastIndexOf(place, width - 1) < 0);
}
