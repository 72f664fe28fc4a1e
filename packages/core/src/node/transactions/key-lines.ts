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

export interface Wish {
  readonly ids: readonly Uint8Array[];
  /** The name of its record, if the transaction is a reservation. */
  readonly reservation?: Uint8Array | undefined;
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
  /** The hash of a reservation's name. */
  readonly name: bigint | undefined;
  readonly run: (turn: Turn | undefined) => void;
  state: "waiting" | "running" | "ended";
  cancel?: () => void;
}

export class KeyLines {
  readonly #lines = new BusyKeys<Line>();
  readonly #reservations = new BusyKeys<Place>();
  /** Places whose turn may have come. Transactions that fail at once would else nest as deep as their line is long. */
  readonly #due: Place[] = [];

  constructor(
    readonly clock: Clock,
    readonly primitives: Pick<Primitives, "hash64">,
    readonly stats: { waits: number },
  ) {}

  /** Joins the lines of all keys in one step, so that no two places wait for each other. `run` gets undefined if the time is over first. */
  join({ ids, reservation }: Wish, deadlineAtMs: number, run: Place["run"]): void {
    const nowMs = this.clock.monotonicMs();
    const lines = [...new Set(ids.map((id) => this.#lineOf(id, nowMs)))];
    const name = reservation && this.primitives.hash64(reservation);
    const place: Place = { lines, name, run, state: "waiting" };
    if (name !== undefined) this.#reservations.set(name, place);
    for (const line of lines) line.places.push(place);
    if (linesBefore(place).length === 0) return this.#run(place, false);
    this.stats.waits++;
    const leftMs = deadlineAtMs - nowMs;
    this.#wait(place, nowMs + leftMs * WAITING_SHARE, Math.min(limits.transactionPatienceMs, leftMs / 2));
  }

  /** Ends a reservation's turn. A client that gives up may release it before the turn has come. */
  release(reservation: Uint8Array): void {
    const place = this.#reservations.get(this.primitives.hash64(reservation));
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
    place.run(undefined);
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
    if (place.name !== undefined && this.#reservations.get(place.name) === place) this.#reservations.delete(place.name);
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
