/**
 * Lets the transactions of this node that need the same key run one after the other, in the order of their arrival. A crowd that runs at
 * once spends the members' time on claims and aborts. A turn only delays a transaction, so no guarantee depends on it (I491).
 */
import { BusyKeys } from "../../base/busy-keys.js";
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

export interface Wish {
  readonly ids: readonly Uint8Array[];
  /** Of the transaction's record. */
  readonly name: Uint8Array;
  readonly isReservation: boolean;
}

/** `failed`: it has come to no decision. */
type Ending = "done" | "refused" | "failed";

export interface Turn {
  readonly hasWaited: boolean;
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
  readonly run: (turn: Turn | undefined) => void;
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

  /** `run` gets undefined if the time is over first. */
  join({ ids, name, isReservation }: Wish, deadlineAtMs: number, run: Place["run"]): void {
    const nowMs = this.clock.monotonicMs();
    const lines = [...new Set(ids.map((id) => this.#lineOf(id, nowMs)))];
    const hash = this.primitives.hash64(name);
    const ticket = this.#places.get(hash)?.ticket ?? this.#tickets++;
    const place: Place = { lines, hash, isReservation, ticket, run, state: "waiting" };
    this.#places.set(hash, place);
    for (const { places } of lines) {
      const at = places.findIndex((other) => other.state === "waiting" && other.ticket > ticket);
      places.splice(at < 0 ? places.length : at, 0, place);
    }
    if (linesBefore(place).length === 0) return this.#run(place, false);
    this.stats.waits++;
    const leftMs = deadlineAtMs - nowMs;
    this.#wait(place, nowMs + leftMs * WAITING_SHARE, Math.min(limits.transactionPatienceMs, leftMs / 2));
  }

  /** Ends a reservation's turn. A client that gives up may release it before the turn has come. */
  release(reservation: Uint8Array): void {
    const place = this.#places.get(this.primitives.hash64(reservation));
    if (place?.state === "waiting") this.#dismiss(place);
    else if (place !== undefined) this.#end(place, "done");
  }

  #lineOf(id: Uint8Array, nowMs: number): Line {
    const hash = this.primitives.hash64(id);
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

  #dismiss(place: Place): void {
    this.#end(place, "failed");
    this.#places.set(place.hash, place);
    this.clock.after(RETRY_MS, () => this.#forget(place));
    place.run(undefined);
  }

  #forget(place: Place): void {
    if (this.#places.get(place.hash) === place) this.#places.delete(place.hash);
  }

  #run(place: Place, hasWaited = true): void {
    place.state = "running";
    place.cancel?.();
    place.run({
      hasWaited,
      end: (ending) => this.#end(place, ending),
      keep: () => void (place.cancel = this.clock.after(KEPT_MS, () => this.#end(place, "done"))),
    });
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

/** The lines in which it is not yet the place's turn. A reservation has no condition that could be outdated, so it always goes alone. */
function linesBefore(place: Place): Line[] {
  return place.lines.filter(({ places, width }) => places.lastIndexOf(place, place.isReservation ? 0 : width - 1) < 0);
}
