/**
 * Keeps the turns of the event loop short while clients ask for more than the node can do (I1100 to I1102, decision 80).
 *
 * Node.js accepts one connection on each port in a turn, but reads all open ones. If every request began as it was read,
 * a few hundred connections would make a turn last 300 ms, and the node would accept three connections a second. So only
 * a few requests begin in one turn, and none while connections wait to be accepted. The others wait here, where their
 * waiting time is known. Health checks and the messages of members do not queue.
 */
import { performance } from "node:perf_hooks";
import { setImmediate } from "node:timers";
import { limits, type Failure } from "@kvorum/core";

/** For `listen`, in place of Node's 511. A client that finds the backlog full tries again only after a second. The system may lower it. */
export const LISTEN_BACKLOG = limits.httpConnectionsMax;

/** The number of connections whose requests begin in one turn. A larger number would save no more messages to members. */
export const BEGUN_IN_A_TURN = 16;
/** Refusals have their own number, so that clients which retry at once cannot displace all useful work. */
const REFUSED_IN_A_TURN = 48;
/** A stream of new connections holds requests back for at most this long. */
const ACCEPTING_MS = 250;
/** Accepting that takes longer than this also holds back the requests of members. */
const CROWDED_MS = 10;
/** A shorter wait is no sign of overload. */
const BRIEF_MS = 100;

export const WAITED_TOO_LONG = {
  code: "overloaded",
  detail: "this node is overloaded and could not start the request in time; retry shortly, or use another node",
  effect: "none",
  retryAfterMs: 1_000,
} as const satisfies Failure;

/** A request that has used up half of its time would probably time out after its work was done. */
export function isTooLate(waitedMs: number, timeoutMs: number): boolean {
  return waitedMs > BRIEF_MS && waitedMs > timeoutMs / 2;
}

/** What one connection has sent. */
export interface Waiter {
  /** Whether {@link proceed} would only refuse it. */
  isLate(): boolean;
  /** Begins it or refuses it. Must not throw. */
  proceed(): void;
}

class RequestQueue {
  /** Changes at the end of each turn in which the queue was used. */
  turn = 0;
  /** Counts the connections that were accepted, and the requests that have begun after waiting here. */
  taken = 0;
  readonly #waiting = new Set<Waiter>();
  readonly #late = new Set<Waiter>();
  readonly #afterAccepting: (() => void)[] = [];
  #places = BEGUN_IN_A_TURN;
  #hasAccepted = false;
  #acceptingSinceMs: number | undefined;
  /** Since when connections or requests have been waiting without a break. */
  #busySinceMs: number | undefined;
  #endComes = false;

  /**
   * Whether a client that closes its connection before its request begins has probably given up. The request's own wait
   * does not tell, because the system does not say how long it was in the backlog.
   */
  get isBehind(): boolean {
    return this.#busySinceMs !== undefined && performance.now() - this.#busySinceMs > BRIEF_MS;
  }

  /** Whether connections have been waiting to be accepted for more than a moment. */
  get isCrowded(): boolean {
    return this.#acceptingSinceMs !== undefined && performance.now() - this.#acceptingSinceMs > CROWDED_MS;
  }

  /** Listens for a server's connections. Only a turn without one shows that no further connection waits. */
  readonly accepted = (): void => {
    this.taken++;
    this.#hasAccepted = true;
    this.#places = 0;
    this.#acceptingSinceMs ??= performance.now();
    this.#busySinceMs ??= this.#acceptingSinceMs;
    this.#awaitEnd();
  };

  /** Takes one of this turn's places. If it returns false, the caller must {@link add} its request. */
  pass(): boolean {
    if (this.#places === 0 || this.#waiting.size > 0) return false;
    this.#places--;
    this.#awaitEnd();
    return true;
  }

  add(waiter: Waiter): void {
    this.#waiting.add(waiter);
    this.#busySinceMs ??= performance.now();
    this.#awaitEnd();
  }

  /** Returns whether it was waiting. */
  remove(waiter: Waiter): boolean {
    return this.#waiting.delete(waiter) || this.#late.delete(waiter);
  }

  /** For other work that would make the turns long. */
  afterAccepting(step: () => void): void {
    if (this.#acceptingSinceMs === undefined) step();
    else this.#afterAccepting.push(step);
  }

  #awaitEnd(): void {
    if (this.#endComes) return;
    this.#endComes = true;
    setImmediate(this.#endTurn);
  }

  readonly #endTurn = (): void => {
    const hasAccepted = this.#hasAccepted;
    this.#hasAccepted = this.#endComes = false;
    this.turn++;
    if (hasAccepted && performance.now() - (this.#acceptingSinceMs ?? 0) < ACCEPTING_MS) return this.#awaitEnd();
    this.#acceptingSinceMs = undefined;
    this.#places = BEGUN_IN_A_TURN;
    if (this.#busySinceMs === undefined) return;
    this.#serve();
    if (!hasAccepted && this.#waiting.size + this.#late.size === 0) this.#busySinceMs = undefined;
    this.#awaitEnd();
    for (const step of this.#afterAccepting.splice(0)) step();
  };

  #serve(): void {
    for (const waiter of this.#waiting) {
      if (this.#places === 0) break;
      this.#waiting.delete(waiter);
      if (waiter.isLate()) this.#late.add(waiter);
      else {
        this.#places--;
        this.taken++;
        waiter.proceed();
      }
    }
    let refusals = REFUSED_IN_A_TURN;
    for (const waiter of this.#late) {
      if (refusals-- === 0) break;
      this.#late.delete(waiter);
      waiter.proceed();
    }
  }
}

/** All ports and nodes of a process share it, as they share the event loop. */
export const requestQueue = new RequestQueue();
