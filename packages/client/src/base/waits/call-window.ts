/**
 * Limits how many requests a client has in flight (decision 80). Further requests are queued in the client, because the
 * cluster would not respond to them any sooner.
 *
 * A *next step* is a request that continues a call which has already begun, such as the write of an update. Next steps
 * go ahead of new calls, so a call is queued only once, and what it has read stays fresh.
 */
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
 * `LATE_MAX_MS`. Under sustained overload, late requests are rejected instead of sent, because they would time out
 * anyway.
 */
const LATE_SHARE = 1 / 5;
const LATE_MAX_MS = 1_000;

/**
 * One queued request. The queue is a linked list, because removing the first element of a long array or set takes time
 * that grows with its length.
 */
interface Waiting {
  /**
   * Called when a slot is free for this request. It is undefined once the request has stopped waiting, as after a
   * timeout.
   */
  admit?: (() => void) | undefined;
  next?: Waiting;
}

class Queue {
  /** The entry just before the first waiting request. It is a placeholder, or the entry that was admitted last. */
  head: Waiting = {};
  tail = this.head;
  /** The deadline of the request that was queued last, in milliseconds on the clock of `now()`. */
  endMs = 0;

  constructor(readonly runningMax: number) {}
}

export class CallWindow {
  #running = 0;
  /** The queue of requests that continue a call, which is served first, and the queue of new calls. */
  readonly #queues: readonly [Queue, Queue];

  constructor(readonly callsMax: number) {
    this.#queues = [new Queue(callsMax * (1 + RESERVE)), new Queue(callsMax)];
  }

  /**
   * Takes one of the slots for requests in flight if one is free, and returns whether it did. If so, call {@link leave}
   * when the request has ended. `isNextStep` says that the request continues a call, and so may use the reserved slots.
   */
  tryEnter(isNextStep?: boolean): boolean {
    if (this.#running >= this.#queues[isNextStep ? 0 : 1].runningMax) return false;
    this.#running++;
    return true;
  }

  /**
   * Queues a request for which {@link tryEnter} has failed, and resolves when it has a slot.
   * @throws OverloadedError if it gets no slot in time.
   */
  enter(timeoutMs: number, ends: CallEnds, isNextStep?: boolean): Promise<void> {
    const queue = this.#queues[isNextStep ? 0 : 1];
    const endMs = (queue.endMs = now() + timeoutMs);
    const lateMs = Math.min(LATE_MAX_MS, timeoutMs * LATE_SHARE);
    return new Promise((resolve, reject) => {
      const end = (settle: () => void): void => {
        waiting.admit = undefined;
        cancel();
        forget();
        settle();
      };
      const refuse = (): void =>
        end(() =>
          reject(new OverloadedError(`${this.callsMax} calls of this client are waiting for responses`, lateMs)),
        );
      const waiting: Waiting = {
        admit: () => {
          // Reject a request whose time is nearly up, if much newer ones are queued behind it. Otherwise, while calls
          // arrive faster than responses, each would be sent just before its deadline, and none would succeed.
          if (!isNextStep && now() > endMs - lateMs && queue.endMs > endMs + lateMs) return refuse();
          this.#running++;
          end(resolve);
        },
      };
      let forget = (): void => {};
      const cancel = timeOutAfter(timeoutMs, refuse);
      queue.tail = queue.tail.next = waiting;
      forget = onEnd(ends, (reason) => end(() => reject(reason)));
    });
  }

  leave(): void {
    this.#running--;
    for (const queue of this.#queues)
      while (queue.head.next !== undefined && this.#running < queue.runningMax) {
        queue.head = queue.head.next;
        queue.head.admit?.();
      }
  }
}
