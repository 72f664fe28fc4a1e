/**
 * Keeps the turns of the event loop short while clients ask for more than the node can do (I1100 to I1102, decision
 * 80).
 *
 * Node.js accepts one connection on each port in a turn, but reads all open ones. If every request began as it was
 * read, a few hundred connections would make a turn last 300 ms, and the node would accept three connections a second.
 * So only a few requests begin in one turn, and for a limited time none while connections wait to be accepted. The
 * others wait here, where their waiting time is known. Health checks and the messages of members do not go through this
 * queue.
 */
import { performance } from "node:perf_hooks";
import { setImmediate } from "node:timers";
import { FloodWatch, limits, type Failure, type PortQueue } from "@kvorum/core";

/**
 * The accept backlog for `listen`, in place of Node's default of 511. A client that finds the backlog full retries only
 * after a second. The operating system may lower the number.
 */
export const LISTEN_BACKLOG = limits.httpConnectionsMax;

/**
 * How many HTTP requests, or connections of peer-protocol clients, may begin their work in one turn of the event loop.
 * It is small, to keep the turns short, so that new connections are accepted quickly. It is well above one, because the
 * requests of one turn can share their messages to other members.
 */
export const BEGUN_IN_A_TURN = 16;
/**
 * How many requests that have waited too long in the queue may be refused in one turn of the event loop. Refusals have
 * a quota of their own, so that clients which retry at once cannot displace all useful work.
 */
const REFUSED_IN_A_TURN = 48;
/**
 * Queued requests are held back while new connections keep being accepted, because Node.js accepts only one on each
 * port in a turn of the event loop, and requests make the turns long. They are held for at most this long at a time, so
 * that a steady stream of connections cannot starve them.
 */
const ACCEPTING_MS = 250;
/**
 * If the process has been accepting connections for longer than this, a connection on which another member sends
 * anything but gossip is not read for a while. Such requests bypass the queue of requests, and could alone keep the
 * process too busy to accept.
 */
const CROWDED_MS = 10;
/**
 * A wait in the queue of requests up to this long is not taken as a sign of overload. No request is refused for it,
 * however short its timeout is.
 */
const BRIEF_MS = 100;

export const WAITED_TOO_LONG = {
  code: "overloaded",
  detail: "this node is overloaded and could not start the request in time; retry shortly, or use another node",
  effect: "none",
  retryAfterMs: 1_000,
} as const satisfies Failure;

/** {@link WAITED_TOO_LONG} for a client library. It says whether there is a flood, in which the library sheds too. */
export function refusalForLibrary(): Failure {
  return requestQueue.watch.isFlooded(performance.now()) ? { ...WAITED_TOO_LONG, reason: "flood" } : WAITED_TOO_LONG;
}

/**
 * Whether a request has waited so long that it is refused. One that has used up half of its timeout would probably time
 * out after its work was done. During a flood, when requests keep arriving faster than they are served, a much shorter
 * wait is too long (decision 115). A wait of at most `BRIEF_MS` never is.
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

class RequestQueue implements PortQueue {
  /**
   * A counter that rises at the end of each turn of the event loop in which the queue was used. By it, a connection can
   * tell whether it was already let through in the current turn, so that its further requests of that turn begin
   * without using more of the turn's quota.
   */
  turn = 0;
  /**
   * How many connections were accepted, plus how many requests have begun after waiting in this queue, since the start.
   * After a pause of the process, the node watches this count to tell whether it is still working through the backlog.
   */
  taken = 0;
  readonly watch = new FloodWatch();
  readonly #waiting = new Set<Waiter>();
  readonly #late = new Set<Waiter>();
  readonly #afterAccepting: (() => void)[] = [];
  #places = BEGUN_IN_A_TURN;
  #hasAccepted = false;
  #acceptingSinceMs: number | undefined;
  /**
   * Since when, without a break, connections have been accepted or requests have been waiting. Undefined while neither
   * is so.
   */
  #busySinceMs: number | undefined;
  #endComes = false;
  #refused = 0;

  get withheld(): number {
    return this.#waiting.size + this.#refused;
  }

  shed(): void {
    this.watch.confirm(performance.now());
  }

  /**
   * Whether the queue has been busy for so long that a client which closes its connection before its request begins has
   * probably given up. Such a request is then not run. The request's own time in this queue would understate the
   * client's wait, because the operating system does not say how long the connection had waited to be accepted.
   */
  get isBehind(): boolean {
    return this.#busySinceMs !== undefined && performance.now() - this.#busySinceMs > BRIEF_MS;
  }

  /**
   * Whether the process has been accepting new connections in every turn of the event loop for longer than
   * {@link CROWDED_MS}, which shows that many are waiting. The reading of other members' requests then pauses, to leave
   * time for accepting.
   */
  get isCrowded(): boolean {
    return this.#acceptingSinceMs !== undefined && performance.now() - this.#acceptingSinceMs > CROWDED_MS;
  }

  /**
   * The listener for a server's `connection` event. It keeps queued requests from beginning until a turn of the event
   * loop passes without a new connection, or `ACCEPTING_MS` are over, so that the turns stay short and the waiting
   * connections are accepted quickly. Only a turn without a new connection shows that no further connection is waiting
   * to be accepted.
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
   * Whether a request may begin at once: none is waiting before it, and the quota for this turn of the event loop has
   * room, which it then takes. If this returns false, the caller must {@link add} the request to the queue.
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
   * Runs `step` now or, while new connections keep being accepted, once queued requests may begin again. It is for work
   * other than requests that would make the turns of the event loop long, and so slow down the accepting.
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
      if (waiter.isLate()) {
        this.#late.add(waiter);
        this.#refused++;
      } else {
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
