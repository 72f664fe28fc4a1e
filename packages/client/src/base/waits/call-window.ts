/**
 * Limits how many requests a client has in flight (decision 80). Further requests are queued in the client, because the
 * cluster would not respond to them any sooner.
 *
 * A *next step* is a request that continues a call which has already begun, such as the write of an update. Next steps
 * go ahead of new calls, so a call waits behind new calls only once, and what it has read stays fresh.
 *
 * While new calls keep arriving faster than the cluster responds, the oldest of them are rejected unsent (*shed*). Fewer
 * requests are in flight as soon as that is suspected (decision 115). A next step can time out in the queue, but is
 * never shed, because that would waste the work of the steps before it.
 */
import { FloodLimit, FloodWatch } from "@kvorum/core/client";
import { OverloadedError } from "../errors.js";
import { onEnd, type CallEnds } from "./aborts.js";
import { now, timeOutAfter } from "./time.js";

/**
 * Requests that continue a call, such as the write of an update, may exceed the client's limit on requests in flight by
 * this fraction. They need this reserve because all regular slots may be held by requests that wait for owners which
 * are down.
 */
const RESERVE = 1 / 8;
/**
 * A request in the client's queue counts as late once only this fraction of its timeout is left, and at most
 * `LATE_MAX_MS`. If much newer requests wait behind it, it is then rejected instead of sent, because it would probably
 * time out anyway. This rule matters only until the queue is found to keep growing (a *flood*), after which requests
 * are rejected much earlier.
 */
const LATE_SHARE = 1 / 5;
const LATE_MAX_MS = 1_000;
/**
 * While calls arrive faster than the cluster responds (a flood), the client lowers its limit on requests in flight.
 * Only this many requests of one bulk call, such as `getMany`, count toward that lowered limit. A large bulk call would
 * otherwise fill it alone, and all other calls would be rejected until the bulk call ends.
 */
const BULK_COUNTED_MAX = 8;
/** Calls that a program makes within this time count as one burst. */
const BURST_MS = 50;
/** A program that has made no call for this long does not flood the cluster, however long its burst has taken to begin. */
const STOPPED_MS = 500;

/**
 * One queued request. The queue is a linked list, because removing the first element of a long array or set takes time
 * that grows with its length.
 */
interface Waiting {
  /** Undefined once the request has stopped waiting, as after a timeout. */
  request?: Queued | undefined;
  next?: Waiting;
}

/**
 * The properties of a queued call that decide when it is rejected unsent (*shed*) during a *flood*, that is, while the
 * client's queue keeps growing because calls arrive faster than the cluster responds.
 */
export interface Patience {
  /**
   * The call's timeout. While the client's queue keeps growing, the call is rejected unsent once it has waited there
   * for a fraction of this time, which `FloodWatch` sets.
   */
  readonly timeoutMs: number;
  readonly bulk?: Bulk | undefined;
}

/**
 * Shared by the requests of one bulk call, such as `getMany`. While its queue keeps growing, the client rejects
 * requests that have waited only briefly. Once one request of a bulk call was sent (`hasBegun`), the others are exempt
 * from that. Otherwise nearly every bulk call would lose some of its keys.
 */
export interface Bulk {
  hasBegun: boolean;
  running: number;
}

interface Queued {
  readonly sinceMs: number;
  readonly endMs: number;
  readonly patience: Patience;
  readonly lateMs: number;
  admit(): void;
  refuse(): void;
}

class Queue {
  /** The entry just before the first waiting request. It is a placeholder, or the entry that has left last. */
  head: Waiting = {};
  tail = this.head;
  /**
   * The deadline of the request that was queued last, in milliseconds on the clock of `now()`. If the oldest request is
   * about to time out, this shows whether much newer ones wait behind it. In the queue of new calls, the oldest is then
   * rejected, and leaves its slot to one that can still finish in time.
   */
  endMs = 0;

  /** The oldest request that still waits. */
  get first(): Queued | undefined {
    while (this.head.next !== undefined && this.head.next.request === undefined) this.head = this.head.next;
    return this.head.next?.request;
  }
}

export class CallWindow {
  /** When the program has last made a call. */
  newestCallMs = -Infinity;
  #running = 0;
  /**
   * How many running requests do not count toward the lowered limit that applies while calls arrive faster than the
   * cluster responds. These are the requests that each bulk call has in flight beyond `BULK_COUNTED_MAX`. If they
   * counted, one large bulk call could fill that limit alone.
   */
  #uncounted = 0;
  /** When a request was last served while new calls were queued, or the limit was lowered. */
  #drainedAtMs = -Infinity;
  readonly #nextSteps = new Queue();
  readonly #newCalls = new Queue();
  readonly #watch = new FloodWatch();
  readonly #flood: FloodLimit;

  constructor(readonly callsMax: number) {
    this.#flood = new FloodLimit(callsMax, (nowMs) => this.#watch.isSuspected(nowMs));
  }

  get isFlooded(): boolean {
    return this.#watch.isFlooded(now());
  }

  /** Whether there is a flood, and far more requests are in flight than its limit allows. */
  get isCongested(): boolean {
    return this.isFlooded && this.#flood.isFarExceededBy(this.#running - this.#uncounted);
  }

  /**
   * Whether the cluster is working off a burst: within the last `withinMs` it has served a request while calls were
   * queued, and the queue does not grow. A request that fails then has met a busy cluster, and no outage or flood.
   */
  isDraining(withinMs: number): boolean {
    const nowMs = now();
    return nowMs - this.#drainedAtMs < withinMs && !this.#watch.isSuspected(nowMs);
  }

  /**
   * Takes one of the slots for requests in flight if one is free, and returns whether it did. If so, call {@link leave}
   * when the request has ended. `isNextStep` says that the request continues a call, and so may use the reserved slots.
   */
  tryEnter(isNextStep?: boolean): boolean {
    if (!this.#hasRoom(isNextStep)) return false;
    this.#running++;
    return true;
  }

  /**
   * Queues a request for which {@link tryEnter} has failed, and resolves when it has a slot. It waits for at most
   * `queueMs`. It also rejects if the call is aborted or the client is closed.
   * @throws OverloadedError if it gets no slot in time, or earlier if it is a new call that is rejected in favor of
   * newer ones.
   */
  enter(
    queueMs: number,
    ends: CallEnds,
    isNextStep?: boolean,
    patience: Patience = { timeoutMs: queueMs },
  ): Promise<void> {
    const queue = isNextStep ? this.#nextSteps : this.#newCalls;
    const sinceMs = now();
    const endMs = (queue.endMs = sinceMs + queueMs);
    const lateMs = Math.min(LATE_MAX_MS, queueMs * LATE_SHARE);
    // While calls arrive faster than the cluster responds (a flood), reject the queued calls that have waited too long.
    // `leave` does that too, but only when a request ends. A flood counts as over after a second without such a
    // rejection, so without this line the flood would seem to end whenever no response comes for that long. A flood
    // that is only suspected must be confirmed without responses too.
    if (this.#watch.isSuspected(sinceMs)) this.#admitNewCalls(sinceMs);
    this.#countHeldBack();
    if (!isNextStep) this.#watch.arrived(sinceMs, queue.first === undefined);
    return new Promise((resolve, reject) => {
      const end = (settle: () => void): void => {
        waiting.request = undefined;
        cancel();
        forget();
        settle();
      };
      const admit = (): void => {
        this.#running++;
        end(resolve);
      };
      const refuse = (): void => end(() => reject(this.#overloaded(lateMs)));
      const waiting: Waiting = { request: { sinceMs, endMs, patience, lateMs, admit, refuse } };
      let forget = (): void => {};
      const cancel = timeOutAfter(queueMs, refuse);
      queue.tail = queue.tail.next = waiting;
      forget = onEnd(ends, (reason) => end(() => reject(reason)));
    });
  }

  /**
   * Records that a bulk call has begun, so that its other requests are not rejected early when the queue keeps growing,
   * and counts its requests in flight. Call this when a request of a bulk call has got its slot, and pass the same
   * `bulk` to {@link leave}.
   */
  began(bulk: Bulk): void {
    bulk.hasBegun = true;
    if (++bulk.running > BULK_COUNTED_MAX) this.#uncounted++;
  }

  /**
   * Frees the slot that a request has held since `sinceMs`, and lets queued requests start. `hasFailed` says that an
   * attempt has ended with a temporary error, such as a timeout, and `wasServed` that the request has got its result all
   * the same. If it has not, it counts as still waiting when the client judges whether the cluster keeps up.
   */
  leave(sinceMs: number, hasFailed = false, bulk?: Bulk, wasServed = !hasFailed): void {
    if (bulk !== undefined && bulk.running-- > BULK_COUNTED_MAX) this.#uncounted--;
    this.#running--;
    if (!this.#flood.isActive && this.#newCalls.first === undefined) return this.#admitNextSteps();
    const nowMs = now();
    if (wasServed) this.#drainedAtMs = nowMs;
    else this.#watch.failed();
    this.#flood.ended(nowMs, sinceMs, this.#running, hasFailed);
    this.#admitNextSteps();
    this.#admitNewCalls(nowMs);
    this.#countHeldBack();
  }

  /**
   * Call this when a flooded node has refused a call that began at `begunMs`. Each of many clients may send too few
   * calls to fill its window, and so never sees its queue grow. It then takes the node's word for the flood, unless the
   * program has made no call since, or has stopped making calls: a burst ends by itself.
   */
  refusedInFlood(begunMs: number): void {
    if (this.#newCalls.first !== undefined || this.newestCallMs <= begunMs + BURST_MS) return;
    const nowMs = now();
    if (nowMs - this.newestCallMs > STOPPED_MS) return;
    this.#watch.confirm(nowMs);
    this.#flood.ended(nowMs, begunMs, this.#running, true);
  }

  /** The calls that wait only because the limit was lowered are no growth, or a suspicion would confirm itself. */
  #countHeldBack(): void {
    this.#watch.adjust(Math.min(0, this.#running - this.callsMax));
  }

  #admitNewCalls(nowMs: number): void {
    const newCalls = this.#newCalls;
    const watch = this.#watch;
    for (let call = newCalls.first; call !== undefined; call = newCalls.first) {
      const { sinceMs, endMs, patience, lateMs } = call;
      const isSpared = patience.bulk?.hasBegun === true;
      if (!isSpared && watch.sheds(nowMs, nowMs - sinceMs, patience.timeoutMs)) call.refuse();
      // A request that is not shed must not wait for the flood's limit either, or it would hold up all behind it.
      else if (!this.#hasRoom(isSpared && watch.isFlooded(nowMs))) return;
      else if (nowMs > endMs - lateMs && newCalls.endMs > endMs + lateMs) call.refuse();
      else {
        watch.served();
        call.admit();
      }
    }
  }

  #admitNextSteps(): void {
    for (let step = this.#nextSteps.first; step !== undefined && this.#hasRoom(true); step = this.#nextSteps.first)
      step.admit();
  }

  #hasRoom(isNextStep: boolean | undefined): boolean {
    if (isNextStep) return this.#running < this.callsMax * (1 + RESERVE);
    return this.#running < this.callsMax && this.#running - this.#uncounted < this.#flood.limit;
  }

  #overloaded(retryAfterMs: number): OverloadedError {
    const why = this.isFlooded
      ? "this client makes calls faster than the cluster responds, so it has not sent this one; slow down"
      : `${this.callsMax} calls of this client are waiting for responses`;
    return new OverloadedError(why, retryAfterMs);
  }
}
