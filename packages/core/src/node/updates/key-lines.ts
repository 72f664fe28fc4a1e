/**
 * Queues for requests that read a key in order to write it: transactions (I491) and clients' updates (I385). They run
 * one at a time, the oldest first. If all ran at once, all but one would work in vain, and the unlucky would starve. A
 * queue only delays requests, so no guarantee depends on it.
 *
 * A `Line` is the queue of one key, a `Place` is a request in it, and a `Turn` is the time in which that request may
 * run. An update's turn lasts from its read until its client sends the write. That write may never come, so the turn
 * times out.
 *
 * Requests that write nothing cannot conflict with each other. So while turns end without a write, a queue lets more
 * and more requests run together.
 *
 * A transaction that has lost a race may first *reserve* its keys. Reservations have queues of their own, because their
 * turns last as long as the client's function runs, and other transactions cannot wait that long.
 */
import { BusyKeys } from "../../base/busy-keys.js";
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { Primitives } from "../../base/primitives.js";
import type { Clock } from "../../ports/clock.js";
import type { Got } from "../../wire/messages.js";
import type { Reply } from "../api/api.js";
import type { Request } from "../api/request.js";

/**
 * The requests in a key's queue normally run one at a time. Each time one of them ends without a write, this many more
 * may run together. The next ones probably will not write either, and so cannot conflict.
 */
const WIDENING = 3;
/** The fraction of its remaining time for which a request waits in a queue. It needs the rest to run. */
const WAITING_SHARE = 0.8;
/**
 * A client whose transaction has lost a race may *reserve* its keys for its next attempt. This is how long such a
 * reservation may stay at the head of the keys' queues. It is shorter than `transactionPatienceMs`, after which all
 * waiting requests give up queuing and run at once. So one client that has disappeared does not cause that.
 */
const KEPT_MS = limits.transactionPatienceMs / 2;
/**
 * After a client's update has read a contended key, the other requests in that key's queue wait for the update's write
 * for at most this long. The write may never come: the client's function can be slow, or decide against writing.
 */
const UPDATE_MS = 100;
/**
 * How long a transaction that has timed out in its keys' queues is remembered, so that its retry keeps its position in
 * those queues.
 */
const RETRY_MS = 2_000;
/**
 * A transaction is urgent if its client has lost a race even though it had reserved its keys. It is queued as if it had
 * arrived this much earlier, which puts it ahead of all transactions that are not urgent.
 */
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
  /**
   * Identifies the transaction: the name of the record in which two-phase commit stores its outcome. A retry has the
   * same name, and so keeps its position in the keys' queues.
   */
  readonly name: Uint8Array;
  readonly isReservation: boolean;
  readonly isUrgent: boolean;
}

/**
 * How a request at the head of a key's queue has ended, which decides how many of the waiting requests may run next.
 * The next requests are expected to behave like this one, and only requests that write can conflict.
 *
 * - `done`: the request has succeeded. The next ones probably write too, so they run one at a time.
 * - `refused`: it has written nothing. The next ones probably will not either, so more of them may run together.
 * - `failed`: it has neither succeeded nor been refused, for example because it timed out. The number stays as it is.
 * - `unreadable`: the key could not be read. All waiting requests run at once, because they are likely to fail too, and
 *   should report that cause instead of a timeout.
 */
type Ending = "done" | "refused" | "failed" | "unreadable";

export interface Turn {
  readonly hasWaited: boolean;
  /**
   * A client whose transaction has lost a race may *reserve* its keys: it reads them, and stays at the head of their
   * queues until it sends the transaction again. For such a read, this says whether the reservation has been released
   * while the read was running, for example because the client has stopped retrying.
   */
  isReleased(): boolean;
  end(ending: Ending): void;
  /**
   * Call this when a client has reserved a transaction's keys for its next attempt. The reservation then stays at the
   * head of the keys' queues until the client releases it, or until `KEPT_MS` have passed.
   */
  keep(): void;
}

/**
 * Lets an update stay at the head of its key's queue for `ms`, which may be longer than usual. It is for an update of a
 * document that has lost a race against another write, and needs that time to run its function again. `onEnd` is called
 * when the update leaves the head, before the next request runs.
 */
export interface LongTurn {
  readonly ms: number;
  readonly onEnd: () => void;
}

interface Line {
  readonly hash: bigint;
  /** The requests in the queue, in order. Those that are running are at its head. */
  readonly places: Place[];
  /** How many requests at the head of the queue may run at the same time. */
  width: number;
  /**
   * When a request of this queue last succeeded or was refused, or else when the queue was created. A request that
   * failed, as by a timeout or an unreadable key, does not count. If this time is long ago, the queue is stuck, and the
   * waiting requests run without waiting any longer.
   */
  movedAtMs: number;
}

interface Place {
  readonly lines: readonly Line[];
  /** Set if this queued request is a transaction: the hash of the name that identifies it across its retries. */
  readonly hash?: bigint;
  readonly isReservation?: boolean;
  /**
   * When the request first arrived, on the monotonic clock. Every queue orders its waiting requests by this time, and
   * equal ones by their arrival in it. All queues agree on that order, so two transactions never wait for each other.
   */
  readonly sinceMs: number;
  readonly run: (turn: Outcome<Turn>) => void;
  readonly onEnd?: (() => void) | undefined;
  /**
   * Set if this queued request is a client's update that has read its key: the response to that read. The update leaves
   * the queue when any write replaces the version in this response. Either that was the update's own write, or the
   * update can no longer succeed, so the next request need not wait for it.
   */
  got?: Got;
  state: "waiting" | "running" | "ended";
  cancel?: () => void;
}

export class KeyLines {
  readonly #lines = new BusyKeys<Line>();
  /**
   * The transactions that are in the keys' queues, each under the hash of the name that identifies it across its
   * retries.
   */
  readonly #places = new BusyKeys<Place>();
  /**
   * Requests that may have reached the head of their keys' queues, and so may be able to run now. A loop starts them.
   * If each were started directly by the one before it, requests that fail synchronously would nest calls as deep as
   * their queue is long.
   */
  readonly #due = new Set<Place>();
  #isPassing = false;

  constructor(
    readonly clock: Clock,
    readonly primitives: Pick<Primitives, "hash64">,
    readonly stats = { waits: 0 },
  ) {}

  /**
   * Queues a transaction at all its keys, and calls `run` once: when it may run, or with a failure if it has waited too
   * long. If it has to wait, returns a function that lets it run at once.
   */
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

  /**
   * Puts a client's update into its key's queue, and calls `read` to read the key when the update is at the head. The
   * update stays there until its write has ended ({@link written}), or its time is up. A key gets a queue only once an
   * update of it has lost a race against another write (`lostForMs` above 0), so that keys without contention cost
   * nothing.
   */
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
        // If a key's queue makes no progress for a while after `movedAtMs`, it counts as stuck, and all its waiting
        // requests run at once. `long` is given for an update that has lost a race before, and lets it stay at the head
        // of the queue while its client runs its function again. That may take so long that the queue would seem stuck.
        // To prevent that, set `movedAtMs` to a time in the future.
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

  /**
   * Called when a write of the key has ended. Removes from the key's queue each update that has read the version which
   * that write replaced. Such an update has either made this write, or can no longer succeed, so the next request need
   * not wait for it.
   */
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

  /**
   * Removes a reservation, by which a client holds a transaction's keys for its next attempt, from those keys' queues.
   * A client that gives up may release it while it is still waiting there.
   */
  release(reservation: Uint8Array): void {
    const place = this.#places.get(this.primitives.hash64(reservation));
    if (place?.state === "waiting") this.#dismiss(place);
    else if (place !== undefined) this.#end(place, "done");
  }

  /**
   * Called when this node is stopping. Fails with `why` all waiting requests to reserve a transaction's keys, so that
   * their clients turn to another node. This node would refuse the transactions for which they reserve the keys.
   */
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
   * Lets a request wait in its keys' queues, and fails it at `untilMs`. If those queues make no progress for
   * `patienceMs`, the request runs without waiting for the ones ahead of it. There are two reasons. The transaction at
   * the head may be stuck at another key. And if no majority is reachable, each client should get that error, and not a
   * timeout.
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

/**
 * A request waits in one queue for each of its keys. Returns those queues in which it is not yet far enough ahead to
 * run.
 */
function linesBefore(place: Place): Line[] {
  return place.lines.filter(({ places, width }) => places.lastIndexOf(place, width - 1) < 0);
}
