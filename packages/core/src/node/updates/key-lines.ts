/**
 * Lets those that read a key in order to write it go one by one, the oldest first: transactions (I491) and clients' updates (I385).
 * If all ran at once, all but one would work in vain, and the unlucky would starve. A turn that waits for a client lapses, and
 * a line widens while its turns write nothing. A turn only delays a request, so no guarantee depends on it.
 *
 * Reservations have lines of their own. Their turns last as long as clients' functions, for which other transactions have no time.
 */
import { BusyKeys } from "../../base/busy-keys.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { Primitives } from "../../base/primitives.js";
import type { Clock } from "../../ports/clock.js";
import type { Got } from "../../wire/messages.js";
import type { Reply } from "../api/api.js";
import type { Request } from "../api/request.js";

/** A turn without a write suggests that the next ones will have none either. So this many more of them run together. */
const WIDENING = 3;
/** The part of its time for which a request waits. It needs the rest to run. */
const WAITING_SHARE = 0.8;
/** How long a reservation keeps its turn. Less than a line may stand still, so that a client that is gone does not dissolve it. */
const KEPT_MS = limits.transactionPatienceMs / 2;
/** How long an update keeps its turn. Its write may never come: a change can be slow, or decide against writing. */
const UPDATE_MS = 100;
/** How long the age of a transaction whose time has ended is kept for its retry. */
const RETRY_MS = 2_000;
/** Urgent transactions count as this much older. */
const HEAD_START_MS = 2 ** 32;

const TOO_LATE = fail(
  "overloaded",
  "the update timed out in the queue, because too many clients are updating this key",
);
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

/**
 * - `refused`: it has written nothing.
 * - `failed`: it has come to no decision.
 * - `unreadable`: those behind it are likely to fail too, and must hear why within their time.
 */
type Ending = "done" | "refused" | "failed" | "unreadable";

export interface Turn {
  readonly hasWaited: boolean;
  /** Whether its client has given a reservation up meanwhile. */
  isReleased(): boolean;
  end(ending: Ending): void;
  /** For a reservation that has succeeded: the turn lasts until its release, or lapses. */
  keep(): void;
}

/** The turn of an update that has lost, and cannot reserve its key. `onEnd` comes before the next turn. */
export interface LongTurn {
  readonly ms: number;
  readonly onEnd: () => void;
}

interface Line {
  readonly hash: bigint;
  /** Also those that run. */
  readonly places: Place[];
  /** So many of the first places may run. */
  width: number;
  /** When a turn last came to a decision, or else when the line began. */
  movedAtMs: number;
}

interface Place {
  readonly lines: readonly Line[];
  /** The hash of a transaction's name. */
  readonly hash?: bigint;
  readonly isReservation?: boolean;
  /** In every line, the places that wait are in this order, and then in that of their arrival. So no two wait for each other. */
  readonly sinceMs: number;
  readonly run: (turn: Outcome<Turn>) => void;
  readonly onEnd?: (() => void) | undefined;
  /** What an update has read. */
  got?: Got;
  state: "waiting" | "running" | "ended";
  cancel?: () => void;
}

export class KeyLines {
  readonly #lines = new BusyKeys<Line>();
  /** By the hash of their name. */
  readonly #places = new BusyKeys<Place>();
  /** Places whose turn may have come. Requests that fail at once would else nest as deep as their line is long. */
  readonly #due = new Set<Place>();
  #isPassing = false;

  constructor(
    readonly clock: Clock,
    readonly primitives: Pick<Primitives, "hash64">,
    readonly stats = { waits: 0 },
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
    const sinceMs = this.#places.get(hash)?.sinceMs ?? nowMs - (isUrgent ? HEAD_START_MS : 0);
    const place: Place = { lines, hash, isReservation, sinceMs, run, state: "waiting" };
    this.#places.set(hash, place);
    return this.#enter(place, deadlineAtMs);
  }

  /** Calls `read` in the update's turn, which lasts until {@link written}. Only an update that has lost begins a line. */
  update(
    { key: { hash }, deadlineAtMs }: Pick<Request, "key" | "deadlineAtMs">,
    lostForMs: number,
    read: (reply: Reply<Got>) => void,
    reply: Reply<Got>,
    long?: LongTurn,
  ): void {
    if (lostForMs === 0 && this.#lines.get(hash) === undefined) return read(reply);
    const nowMs = this.clock.monotonicMs();
    const answer: Reply<Got> = (outcome) => {
      if (outcome.ok) {
        place.got = outcome.value;
        const turnMs = Math.max(UPDATE_MS, long?.ms ?? 0);
        this.#lapse(place, turnMs, "refused");
        // Those behind it must not take the line for stuck.
        if (long !== undefined) line.movedAtMs = this.clock.monotonicMs() + Math.max(0, turnMs - KEPT_MS);
      }
      reply(outcome);
      if (!outcome.ok) this.#end(place, "unreadable");
    };
    const run: Place["run"] = (turn) => (turn.ok ? read(answer) : reply(TOO_LATE));
    const line = this.#lineOf(hash, nowMs);
    const place: Place = { lines: [line], sinceMs: nowMs - lostForMs, run, onEnd: long?.onEnd, state: "waiting" };
    this.#enter(place, deadlineAtMs);
  }

  /** A write has ended. The updates that have read what it was made from have won, or cannot win any more. */
  written(hash: bigint, isMadeFrom: (got: Got) => boolean): void {
    const over = this.#lines.get(hash)?.places.filter(({ got }) => got !== undefined && isMadeFrom(got));
    over?.forEach((place) => this.#end(place, "done"));
  }

  #enter(place: Place, deadlineAtMs: number): (() => void) | undefined {
    const { lines, sinceMs } = place;
    for (const { places } of lines) {
      const at = places.findIndex((other) => other.state === "waiting" && other.sinceMs > sinceMs);
      places.splice(at < 0 ? places.length : at, 0, place);
    }
    if (linesBefore(place).length === 0) {
      this.#run(place, false);
      return undefined;
    }
    this.stats.waits++;
    const nowMs = this.clock.monotonicMs();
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
      if (place.isReservation === true && place.state === "waiting") this.#dismiss(place, why);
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
    if (place.hash !== undefined) {
      this.#places.set(place.hash, place);
      this.clock.after(RETRY_MS, () => this.#forget(place));
    }
    place.run(why);
  }

  #forget(place: Place): void {
    if (place.hash !== undefined && this.#places.get(place.hash) === place) this.#places.delete(place.hash);
  }

  #run(place: Place, hasWaited = true): void {
    place.state = "running";
    place.cancel?.();
    const turn: Turn = {
      hasWaited,
      isReleased: () => place.state === "ended",
      end: (ending) => this.#end(place, ending),
      keep: () => this.#lapse(place, KEPT_MS, "done"),
    };
    place.run(ok(turn));
  }

  #lapse(place: Place, afterMs: number, ending: Ending): void {
    place.cancel = this.clock.after(afterMs, () => this.#end(place, ending));
  }

  #end(place: Place, ending: Ending): void {
    if (place.state === "ended") return;
    place.state = "ended";
    place.cancel?.();
    place.onEnd?.();
    this.#forget(place);
    for (const line of place.lines) {
      line.places.splice(line.places.indexOf(place), 1);
      if (line.places.length === 0) this.#lines.delete(line.hash);
      else if (ending === "unreadable") line.width = Infinity;
      else if (ending !== "failed") {
        line.movedAtMs = this.clock.monotonicMs();
        line.width = ending === "refused" ? line.width + WIDENING : 1;
      }
      for (const next of line.places.slice(0, line.width)) if (next.state === "waiting") this.#due.add(next);
    }
    if (this.#isPassing) return;
    this.#isPassing = true;
    try {
      for (const next of this.#due) {
        this.#due.delete(next);
        if (next.state === "waiting" && linesBefore(next).length === 0) this.#run(next);
      }
    } finally {
      this.#isPassing = false;
    }
  }
}

/** The lines in which it is not yet the place's turn. */
function linesBefore(place: Place): Line[] {
  return place.lines.filter(({ places, width }) => places.lastIndexOf(place, width - 1) < 0);
}
