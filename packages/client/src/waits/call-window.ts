/**
 * Limits how many requests a client has in flight (decision 80). Further ones wait in the client, in their order: the cluster would not
 * answer them sooner. The next step of a call that has begun passes them, so a call waits once, and what it has read stays fresh.
 */
import { OverloadedError } from "../errors.js";
import { onEnd, type CallEnds } from "./aborts.js";
import { now, timeOutAfter } from "./time.js";

/** Next steps have this share of further places, because all others may be held by requests for owners that are down. */
const RESERVE = 1 / 8;
/** A request is late in this last share of its time, but no sooner than so many milliseconds before its end. */
const LATE_SHARE = 1 / 5;
const LATE_MAX_MS = 1_000;

/** A linked list: taking the first of a long array or set takes time that grows with its length. */
interface Waiting {
  /** Undefined once the request has stopped waiting. */
  admit?: (() => void) | undefined;
  next?: Waiting;
}

class Queue {
  /** The entry before the first that waits. */
  head: Waiting = {};
  tail = this.head;
  /** When the time of the newest request ends. */
  endMs = 0;

  constructor(readonly runningMax: number) {}
}

export class CallWindow {
  #running = 0;
  /** Of next steps, and of new calls. */
  readonly #queues: readonly [Queue, Queue];

  constructor(readonly callsMax: number) {
    this.#queues = [new Queue(callsMax * (1 + RESERVE)), new Queue(callsMax)];
  }

  /** Returns whether the request may run now. If so, call {@link leave} at its end. */
  tryEnter(isNextStep?: boolean): boolean {
    if (this.#running >= this.#queues[isNextStep ? 0 : 1].runningMax) return false;
    this.#running++;
    return true;
  }

  /** After {@link tryEnter} has failed: waits until the request may run. @throws OverloadedError if `timeoutMs` is too short for that. */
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
          // If calls keep coming faster than answers, each would be sent just before its end, and none would succeed.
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
