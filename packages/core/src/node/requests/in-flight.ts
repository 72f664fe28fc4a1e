/**
 * Limits how many client requests a node works on at once (admission control, Dynamo §6.5). Requests that exceed the
 * limit wait briefly in a queue. That is faster for them than a refusal, because a refused client backs off for longer
 * than the wait would take.
 *
 * The limit rises while the node has spare CPU time, and falls while it is overloaded. Otherwise requests would delay
 * each other until their clients give up, and the work for them would be wasted. A node notices overload by its own
 * timers, which then fire late. The limit stays high enough for one client's burst, unless the node is flooded: its
 * timers are late, and its unfinished requests time out or keep growing in number (decision 115).
 */
import { assert } from "../../base/assert.js";
import { fail, type Outcome } from "../../base/failure.js";
import { FloodLimit } from "../../base/flood-limit.js";
import { FloodWatch } from "../../base/flood-watch.js";
import { limits } from "../../base/limits.js";
import type { Clock } from "../../ports/clock.js";
import type { PortQueue } from "../../ports/network.js";
import type { Reply } from "../api/api.js";
import type { RequestSource } from "../api/request.js";

const RETRY_AFTER_MS = 1_000;
const CHECK_MS = 50;
/** A timer that fires later than this shows that the event loop is overloaded. */
const LATE_MS = 50;
/**
 * A periodic timer that fires late shows that the node is overloaded. The limit on concurrent requests falls only after
 * this many late firings in a row, because a single one may just be a pause of the process.
 */
const LATE_CHECKS = 3;
/**
 * The limit on concurrent requests is adjusted periodically. It rises by this many requests if it was too low for the
 * demand since the last adjustment, while the node's timers fired on time and so showed no overload.
 */
const RISE = 16;
const FALL = 0.7;
/**
 * Unfinished requests are a sign of a flood only for this long after a late timer. A node with spare CPU time may have
 * many that wait for members which are down, and they must not crowd out the others. But a flooded node also has
 * moments to spare, in which its requests wait for other flooded nodes.
 */
const BUSY_MS = 2_000;
/**
 * A flood has ended when no request was refused for this long. A flooded node can take over a second for one turn of its
 * event loop, in which it refuses nothing.
 */
const CALM_MS = 3_000;

/** A client's request that waits to start, because the node is at its limit on concurrent requests. */
interface Waiting {
  readonly sinceMs: number;
  readonly begin: () => void;
  readonly refuse: () => void;
}

export class InFlight {
  #count = 0;
  #limit: number;
  /** Whether a request has exceeded the limit on concurrent requests since that limit was last adjusted. */
  #isShort = false;
  /**
   * The requests that wait because the node is at its limit on concurrent requests, in the order of their
   * arrival.
   */
  readonly #waiting = new Set<Waiting>();
  #isAdmitting = false;
  #lateChecks = 0;
  #isChecking = false;
  #lateAtMs = -Infinity;
  /** How many checks were late since the node has become busy, in a row or not. */
  #busyChecks = 0;
  /**
   * How many more requests have come over plain HTTP than from client libraries since the node has become busy. If most
   * have, the node does what a library does for its own calls: it lowers the limit as soon as it suspects a flood, and
   * sheds after a shorter wait. Either would only make a library's attempts fail, and move to other nodes.
   */
  #plainLead = 0;
  readonly #watch = new FloodWatch(CALM_MS);
  /** The least that the limit may fall to. */
  readonly #floor: FloodLimit;

  /**
   * `max` is the upper bound for the requests that are running or waiting, taken together. `onIdle` is called when the
   * last running request ends, before its response is sent.
   */
  constructor(
    readonly max: number,
    readonly clock: Clock,
    private readonly onIdle?: () => void,
    private readonly portQueue?: PortQueue,
  ) {
    this.#limit = Math.min(limits.requestsInFlightMin, max);
    this.#floor = new FloodLimit(this.#limit, (nowMs) =>
      this.#plainLead > 0 ? this.#watch.isSuspected(nowMs) : this.#watch.isFlooded(nowMs),
    );
  }

  /** How many requests may be in flight now. */
  get limit(): number {
    return this.#limit;
  }

  get count(): number {
    return this.#count;
  }

  /**
   * Counts a request as in flight, and returns the function that sends its response and ends the count. Above the
   * limit, it responds "overloaded" and returns undefined.
   */
  enter<T>(reply: Reply<T>): Reply<T> | undefined {
    if (this.#count >= this.#limit) {
      this.#isShort = true;
      this.#refuse(reply);
      return undefined;
    }
    this.#count++;
    if (!this.#isChecking) this.#checkLater();
    const sinceMs = this.clock.monotonicMs();
    let isAnswered = false;
    return (outcome) => {
      assert(!isAnswered, "a request is answered once");
      isAnswered = true;
      this.#count--;
      if (this.#isWatching) this.#ended(sinceMs, outcome);
      if (this.#count === 0) this.onIdle?.();
      reply(outcome);
      if (this.#waiting.size > 0) this.#admit();
    };
  }

  /**
   * Like {@link enter}, but a request above the limit waits in the queue. `begin` is called when it may start, with the
   * function that sends its response. If the wait takes too long, or the queue is full, the response is "overloaded".
   */
  enterInTurn<T>(reply: Reply<T>, begin: (answer: Reply<T>) => void): void {
    if (this.#isWatching) this.#watch.arrived(this.clock.monotonicMs(), false);
    const isFree = this.#count < this.#limit && this.#waiting.size === 0;
    if (isFree || this.#count + this.#waiting.size >= this.max) return this.#begin(reply, begin);
    this.#isShort = true;
    this.#waiting.add({
      sinceMs: this.clock.monotonicMs(),
      begin: () => this.#begin(reply, begin),
      refuse: () => this.#refuse(reply),
    });
  }

  /** Says where a request that is about to enter comes from. */
  comesFrom(via: RequestSource): void {
    if (via !== "node") this.#plainLead += via === "http" || via === "dynamodb" ? 1 : -1;
  }

  /** Whether the node is busy or flooded. Otherwise its requests need not read the clock for {@link FloodWatch}. */
  get #isWatching(): boolean {
    return this.#lateAtMs > -Infinity || this.#floor.isActive;
  }

  /** Whether several checks were late, the last of them within {@link BUSY_MS}. */
  get #isBusy(): boolean {
    return this.#lateAtMs > -Infinity && this.#busyChecks >= LATE_CHECKS;
  }

  /**
   * Whether the limit is that of a flood. Client libraries lower their own limits, and a second one as low would leave
   * capacity unused. So while most requests come from those, the limit falls only as long as timers are late.
   */
  get #keepsFloodLimit(): boolean {
    return this.#isBusy && this.#floor.isActive && this.#plainLead >= 0;
  }

  #ended(sinceMs: number, outcome: Outcome<unknown>): void {
    const nowMs = this.clock.monotonicMs();
    const hasTimedOut = !outcome.ok && outcome.failure.code === "quorum-not-met";
    if (!hasTimedOut) this.#watch.served();
    const isOverloaded = this.#lateChecks >= LATE_CHECKS;
    // A node that works in vain would not let a burst complete either. And a flood lasts until its requests have drained.
    const isDraining = this.#watch.isFlooded(nowMs) && this.#count > this.#floor.limit;
    if ((isOverloaded && hasTimedOut) || (this.#isBusy && isDraining)) this.#watch.confirm(nowMs);
    this.#floor.ended(nowMs, sinceMs, this.#count, hasTimedOut);
    // The next periodic check may be seconds late, so a flood's limit applies at once.
    const { limit } = this.#floor;
    this.#limit = this.#keepsFloodLimit ? limit : Math.max(this.#limit, limit);
  }

  #begin<T>(reply: Reply<T>, begin: (answer: Reply<T>) => void): void {
    const answer = this.enter(reply);
    if (answer !== undefined) begin(answer);
  }

  /** Starts waiting requests, the oldest first, until the node is at its limit on concurrent requests again. */
  #admit(): void {
    // Guard against recursion. A request that ends synchronously calls this method again to start the next one, so a
    // long queue of such requests would overflow the stack.
    if (this.#isAdmitting) return;
    this.#isAdmitting = true;
    try {
      for (const waiting of this.#waiting) {
        if (this.#count >= this.#limit) return;
        this.#waiting.delete(waiting);
        waiting.begin();
      }
    } finally {
      this.#isAdmitting = false;
    }
  }

  #refuseLate(): void {
    const nowMs = this.clock.monotonicMs();
    const isFlooded = this.#watch.isFlooded(nowMs);
    // A suspicion lowers the limit, but is too little to refuse a request.
    if (this.#floor.isActive && !isFlooded) return;
    for (const waiting of this.#waiting) {
      const waitedMs = nowMs - waiting.sinceMs;
      const isShed = isFlooded && this.#plainLead > 0 && this.#watch.sheds(nowMs, waitedMs, limits.requestTimeoutMs);
      if (!isShed && waitedMs < limits.requestWaitMs) return;
      this.#waiting.delete(waiting);
      waiting.refuse();
    }
  }

  #refuse<T>(reply: Reply<T>): void {
    const nowMs = this.clock.monotonicMs();
    const isFlooded = this.#watch.isFlooded(nowMs);
    if (isFlooded) {
      this.#watch.confirm(nowMs);
      this.portQueue?.shed();
    }
    const detail = `this node works on ${this.#count} requests already; try again shortly, or ask another node`;
    reply(fail("overloaded", detail, "none", { retryAfterMs: RETRY_AFTER_MS, ...(isFlooded && { reason: "flood" }) }));
  }

  #checkLater(): void {
    this.#isChecking = true;
    const dueAtMs = this.clock.monotonicMs() + CHECK_MS;
    this.clock.after(CHECK_MS, () => {
      this.#isChecking = false;
      this.#check(this.clock.monotonicMs() - dueAtMs > LATE_MS);
      this.#refuseLate();
      if (this.#waiting.size > 0) this.#admit();
      if (this.#count === 0) this.#lateAtMs = -Infinity;
      else if (!this.#isChecking) this.#checkLater();
    });
  }

  #check(isLate: boolean): void {
    this.#lateChecks = isLate ? this.#lateChecks + 1 : 0;
    this.#watchForFlood(isLate);
    if (this.#keepsFloodLimit) {
      this.#limit = this.#floor.limit;
    } else if (this.#lateChecks >= LATE_CHECKS) {
      this.#limit = Math.max(this.#floor.limit, Math.floor(Math.min(this.#limit, this.#count) * FALL));
    } else if (!isLate && this.#isShort) {
      this.#limit = Math.min(this.max, this.#limit + RISE);
    }
    this.#isShort = this.#waiting.size > 0;
  }

  #watchForFlood(isLate: boolean): void {
    const nowMs = this.clock.monotonicMs();
    this.#watch.adjust(this.portQueue?.withheld ?? 0);
    if (isLate) {
      if (this.#lateAtMs === -Infinity) {
        this.#watch.arrived(nowMs, true);
        this.#busyChecks = this.#plainLead = 0;
      }
      this.#lateAtMs = nowMs;
      this.#busyChecks++;
      this.#floor.overloaded();
    } else if (nowMs - this.#lateAtMs > BUSY_MS) {
      this.#lateAtMs = -Infinity;
    }
    if (this.#lateAtMs > -Infinity && this.#watch.isGrowing(nowMs) && this.#isBusy) this.#watch.confirm(nowMs);
  }
}
