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
import { FloodWatch, limits, type Failure } from "@kvorum/core";

/**
 * The accept backlog for `listen`, in place of Node's default of 511. A client that finds the backlog full retries only
 * after a second. The operating system may lower the number.
 */
export const LISTEN_BACKLOG = limits.httpConnectionsMax;

/**
 * The number of connections whose requests may begin in one turn of the event loop. Requests of one turn share their
 * messages to other members, but a larger number would save no further ones.
 */
export const BEGUN_IN_A_TURN = 16;
/**
 * The number of late requests that are refused in one turn. Refusals have a quota of their own, so that clients which
 * retry at once cannot displace all useful work.
 */
const REFUSED_IN_A_TURN = 48;
/** A continuous stream of new connections holds waiting requests back for at most this long. */
const ACCEPTING_MS = 250;
/** If accepting connections has gone on for longer than this, the requests of other members are held back too. */
const CROWDED_MS = 10;
/** A wait up to this long is not taken as a sign of overload. */
const BRIEF_MS = 100;

export const WAITED_TOO_LONG = {
  code: "overloaded",
  detail: "this node is overloaded and could not start the request in time; retry shortly, or use another node",
  effect: "none",
  retryAfterMs: 1_000,
} as const satisfies Failure;

/**
 * Whether a request has waited so long that it is refused. One that has used up half of its timeout would probably time
 * out after its work was done. During a flood, a much shorter wait is too long (decision 115).
 */
export function isTooLate(waitedMs: number, timeoutMs: number): boolean {
  if (waitedMs <= BRIEF_MS) return false;
  return requestQueue.watch.sheds(performance.now(), waitedMs, timeoutMs) || waitedMs > timeoutMs / 2;
}

/** An entry of the queue: the request or requests that one connection has sent, and that have not begun yet. */
export interface Waiter {
  /** Whether the request has waited too long, so that {@link proceed} would only refuse it. */
  isLate(): boolean;
  /** Begins the request, or refuses it if it is late. Must not throw. */
  proceed(): void;
}

class RequestQueue {
  /** A counter that rises at the end of each turn of the event loop in which the queue was used. */
  turn = 0;
  /** Counts the connections that were accepted, and the requests that have begun after waiting here. */
  taken = 0;
  readonly watch = new FloodWatch();
  readonly #waiting = new Set<Waiter>();
  readonly #late = new Set<Waiter>();
  readonly #afterAccepting: (() => void)[] = [];
  #places = BEGUN_IN_A_TURN;
  #hasAccepted = false;
  #acceptingSinceMs: number | undefined;
  /** Since when there have been connections or requests waiting at all times. Undefined while none waits. */
  #busySinceMs: number | undefined;
  #endComes = false;

  /**
   * Whether the queue has been busy for so long that a client which closes its connection before its request begins has
   * probably given up. The request's own wait does not show that, because the operating system does not say how long
   * the connection was in its backlog.
   */
  get isBehind(): boolean {
    return this.#busySinceMs !== undefined && performance.now() - this.#busySinceMs > BRIEF_MS;
  }

  /** Whether connections have been waiting to be accepted for longer than {@link CROWDED_MS}. */
  get isCrowded(): boolean {
    return this.#acceptingSinceMs !== undefined && performance.now() - this.#acceptingSinceMs > CROWDED_MS;
  }

  /**
   * The listener for a server's `connection` event. It holds requests back, because only a turn without a new
   * connection shows that no further one is waiting to be accepted.
   */
  readonly accepted = (): void => {
    this.taken++;
    this.#hasAccepted = true;
    this.#places = 0;
    this.#acceptingSinceMs ??= performance.now();
    this.#busySinceMs ??= this.#acceptingSinceMs;
    this.#awaitEnd();
  };

  /**
   * Tries to begin a request at once, within this turn's quota. If it returns false, the caller must {@link add} the
   * request to the queue.
   */
  pass(): boolean {
    if (this.#places === 0 || this.#waiting.size > 0) return false;
    this.#places--;
    this.#awaitEnd();
    return true;
  }

  add(waiter: Waiter): void {
    if (!this.#waiting.has(waiter)) this.watch.arrived(performance.now(), this.#waiting.size === 0);
    this.#waiting.add(waiter);
    this.#busySinceMs ??= performance.now();
    this.#awaitEnd();
  }

  /** Takes a request out of the queue. Returns whether it was still waiting. */
  remove(waiter: Waiter): boolean {
    if (!this.#waiting.delete(waiter)) return this.#late.delete(waiter);
    this.watch.served();
    return true;
  }

  /**
   * Runs `step` now, or, while connections are being accepted, once that has ended. It is for other work that would
   * make the turns long.
   */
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
        this.watch.served();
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

/** The queue that all ports and nodes of a process share, because they share its event loop. */
export const requestQueue = new RequestQueue();
