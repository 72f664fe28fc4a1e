/**
 * Shares a node fairly between the users who authenticate with grants. It keeps an account for each user, which all
 * APIs consult (decision 93). The accounts are only in memory, and are neither stored nor gossiped.
 */
import { refusalText, type Caller } from "../../access/rights.js";
import { CLIENT_GONE, fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import { Hangup } from "../../ports/hangup.js";
import { ThrottledLog } from "../../ports/log.js";
import type { Remote } from "../../wire/handshake.js";
import type { ClientWatched } from "../../wire/watch-messages.js";
import type { Reply } from "../api/api.js";
import { pools, type Demand, type Pool, type Share, type Shares, type ShareStats } from "../api/shares.js";
import type { WatchApi, WatchQuery } from "../api/watch.js";
import type { Environment } from "../environment.js";
import { Account, type HeldWatch } from "./account.js";
import type { Turn } from "./lane.js";

const SWEEP_MS = 1_000;
const RETRY_AFTER_MS = 100;
/**
 * A queued request is refused when only this much of its timeout is left: the fraction `share`, but at most `msMax`. A
 * write that began just before its deadline would time out with an unknown effect, whereas a refused one has none.
 */
const LEFT = { share: 1 / 4, msMax: 1_000 };
/**
 * The weight of a write, where a small read has the weight 1. Each `BYTES_PER_WEIGHT` bytes of a request add 1 more.
 */
const WRITE_WEIGHT = 4;
const BYTES_PER_WEIGHT = 4 * 1024;
/** The estimated memory of a queued request frame, in addition to its values. */
const FRAME_BYTES = 2 * 1024;
/**
 * A watch is a series of requests, each for a page of changes. This is how long it still counts against its user's
 * limit on watches after a page, if the next request does not come. The time is shorter after the `first` page, because
 * most short watches end there, and a client cannot report that a watch has ended at that point.
 */
const KEPT_MS = { first: 1_000, later: limits.watchWaitMs };
/**
 * A user may hold only a share of the node's connections. Clients of that user which are already connected may exceed
 * the share by this many, because a client that renews its grant opens a new connection before it closes the old one.
 */
const RENEWALS_MAX = 8;

interface Waiting extends Turn {
  refuse(why: Outcome<never>): void;
}

export class UserShares implements Shares {
  readonly #environment: Pick<Environment, "clock" | "faults" | "settings">;
  readonly #log: ThrottledLog;
  /**
   * For each user, the record of the connections and watches that the user has open at this node, and the queues of the
   * user's requests. The key is `Caller.name`, which stays the same when a grant is renewed.
   */
  readonly #accounts = new Map<string, Account>();
  readonly #waiting = new Set<Waiting>();
  readonly #refused = Object.fromEntries(
    [...Object.keys(pools), "requests", "writes"].map((share) => [share, 0]),
  ) as Record<Share, number>;
  #delayed = 0;
  #waitingBytes = 0;
  #cancelSweep: (() => void) | undefined;
  #stopped: Outcome<never> | undefined;

  constructor(environment: Pick<Environment, "clock" | "faults" | "settings" | "log">) {
    this.#environment = environment;
    this.#log = new ThrottledLog(environment.log, () => environment.clock.monotonicMs());
  }

  get stats(): ShareStats {
    return {
      users: this.#accounts.size,
      waiting: this.#waiting.size,
      delayed: this.#delayed,
      refused: { ...this.#refused },
    };
  }

  hold(user: Caller, pool: Pool, placesMax: number, spare = 0): Outcome<() => void> {
    const release = this.#accountOf(user).hold(pool, placesMax, spare);
    if (release !== undefined) return ok(release);
    return this.#refusal(
      user,
      pool,
      `one user gets a quarter of its ${placesMax} ${pools[pool]}; end those that are not needed`,
    );
  }

  /**
   * Counts a new connection against the user's share until it closes. Returns why it is refused if the share is used
   * up, and otherwise undefined. `client` is the random number in the client's greeting, or 0.
   */
  refusalOfConnection(user: Caller, client: number, remote: Remote): string | undefined {
    const { hangup, isWebSocket, connectionsMax = limits.peerConnectionsMax } = remote;
    if (hangup === undefined) return undefined;
    const { clients } = this.#accountOf(user);
    const pool = isWebSocket === true ? "web-connections" : "peer-connections";
    const place = this.hold(user, pool, connectionsMax, clients.has(client) ? RENEWALS_MAX : 0);
    if (!place.ok) return place.failure.detail;
    const known = clients.get(client) ?? { open: 0, closedAtMs: 0 };
    known.open++;
    if (client !== 0) clients.set(client, known);
    hangup.watch(() => {
      place.value();
      known.open--;
      known.closedAtMs = this.#environment.clock.monotonicMs();
    });
    return undefined;
  }

  watch(user: Caller, watches: WatchApi, query: WatchQuery, reply: Reply<ClientWatched>, hangup?: Hangup): void {
    if (hangup?.hasHappened === true) return reply(CLIENT_GONE);
    const { cursor } = query;
    const held = this.#accountOf(user).watches;
    const before = held.get(cursor);
    const place =
      before?.keptUntilMs === undefined ? this.hold(user, "watches", limits.watchersMax) : ok(before.release);
    if (!place.ok) return reply(place);
    const release = place.value;
    const keptMs = cursor === "" ? KEPT_MS.first : KEPT_MS.later;
    const over = new Hangup();
    const watch: HeldWatch = { release, end: () => over.happen() };
    const forget = hangup?.watch(() => over.happen());
    if (cursor !== "") held.set(cursor, watch);
    const answered: Reply<ClientWatched> = (outcome) => {
      forget?.();
      if (held.get(cursor) === watch) held.delete(cursor);
      if (outcome.ok && !over.hasHappened && !held.has(outcome.value.cursor))
        held.set(outcome.value.cursor, { release, keptUntilMs: this.#environment.clock.monotonicMs() + keptMs });
      else release();
      // If the client has ended the watch itself but is still connected, respond with an empty page. It would treat a
      // failure as a reason to switch to another node.
      const isEnded = over.hasHappened && hangup?.hasHappened !== true;
      reply(isEnded ? ok({ kind: "client-watched", isReset: false, changes: [], cursor }) : outcome);
    };
    watches.watch(query, answered, over);
  }

  /**
   * Handles a client's notice that it has ended the watch with this cursor. The watch then stops counting against the
   * limit on how many watches one user may have at once.
   */
  unwatch(user: Caller, cursor: string): void {
    const held = this.#accounts.get(user.name)?.watches;
    const watch = held?.get(cursor);
    held?.delete(cursor);
    (watch?.end ?? watch?.release)?.();
  }

  inTurn<T>(user: Caller, demand: Demand, reply: Reply<T>, run: (reply: Reply<T>, waitedMs: number) => void): void {
    if (this.#stopped !== undefined) return reply(this.#stopped);
    const { clock, settings } = this.#environment;
    const { writes, hangup } = demand;
    const account = this.#accountOf(user);
    const lane = writes > 0 ? account.writes : account.reads;
    const rate = user.limits?.writesPerSecond ?? Infinity;
    const timeoutMs = Math.min(demand.timeoutMs, limits.requestTimeoutMaxMs);
    const sinceMs = clock.monotonicMs();
    const tooLate = (): Outcome<never> => this.#refusalOfTurn(user, lane.isOverRate(turn));
    let isAnswered = false;
    const answer: Reply<T> = (outcome) => {
      if (isAnswered) return;
      isAnswered = true;
      try {
        reply(outcome);
      } finally {
        lane.leave(turn);
      }
    };
    const turn: Waiting = {
      weight: demand.weight + (WRITE_WEIGHT - 1) * writes + Math.floor(demand.bytes / BYTES_PER_WEIGHT),
      costMs: (1_000 * writes) / rate,
      sinceMs,
      timeoutMs,
      shed: () => turn.refuse(tooLate()),
      begin: () => {
        endWait();
        const waitedMs = Math.floor(clock.monotonicMs() - sinceMs);
        if (!user.isValid) return answer(fail("unauthorized", refusalText("unauthorized", "credential", user)));
        // The process may have been paused, so that the request's time is up although its timer has not fired yet.
        if (waitedMs >= timeoutMs) return answer(tooLate());
        try {
          run(answer, waitedMs);
        } catch (error) {
          // Starting the queued request has thrown an exception. Turn it into that request's response. This code was
          // called by a timer or by the completion of another request, and neither could handle the exception.
          answer(this.#mistaken(error));
        }
      },
      refuse: (why) => {
        endWait();
        lane.remove(turn);
        reply(why);
      },
    };
    if (lane.tryEnter(turn)) {
      try {
        return run(answer, 0);
      } catch (error) {
        if (!isAnswered) lane.leave(turn);
        isAnswered = true;
        throw error;
      }
    }
    if (hangup?.hasHappened === true) return reply(CLIENT_GONE);

    const bytes = demand.isInFrame === true ? FRAME_BYTES + demand.bytes : 0;
    const isFull =
      account.waitingBytes + bytes > settings.peerWritesBytesMax * limits.userShare ||
      this.#waitingBytes + bytes > settings.peerWritesBytesMax;
    if (isFull && bytes > 0 && account.waitingBytes > 0) return reply(tooLate());
    const cancel = clock.after(timeoutMs - Math.min(timeoutMs * LEFT.share, LEFT.msMax), () => turn.refuse(tooLate()));
    const forget = hangup?.watch(() => turn.refuse(CLIENT_GONE));
    const endWait = (): void => {
      cancel();
      forget?.();
      this.#waiting.delete(turn);
      account.waitingBytes -= bytes;
      this.#waitingBytes -= bytes;
    };
    this.#delayed++;
    this.#waiting.add(turn);
    account.waitingBytes += bytes;
    this.#waitingBytes += bytes;
    lane.add(turn);
  }

  /** Refuses all queued and future requests with the failure `why`, so that their clients retry at other nodes. */
  stop(why: Outcome<never>): void {
    this.#stopped = why;
    this.#cancelSweep?.();
    for (const turn of this.#waiting) turn.refuse(why);
  }

  #accountOf({ name }: Caller): Account {
    const { clock } = this.#environment;
    const account = this.#accounts.getOrInsertComputed(name, () => new Account(clock, () => this.#accounts.size === 1));
    account.usedAtMs = clock.monotonicMs();
    if (this.#stopped === undefined) this.#cancelSweep ??= clock.after(SWEEP_MS, () => this.#sweep());
    return account;
  }

  #sweep(): void {
    const { clock } = this.#environment;
    const nowMs = clock.monotonicMs();
    for (const [name, account] of this.#accounts) if (!account.sweep(nowMs)) this.#accounts.delete(name);
    this.#cancelSweep = this.#accounts.size === 0 ? undefined : clock.after(SWEEP_MS, () => this.#sweep());
  }

  #mistaken(error: unknown): Outcome<never> {
    const why = error instanceof Error ? error.stack : error;
    const id = this.#environment.faults.report("request-failed", "request failed", { why });
    return fail("bad-parameter", `the request could not be handled; search the node's log for ${id}`, "unknown");
  }

  #refusalOfTurn(user: Caller, isOverRate: boolean): Outcome<never> {
    const why = isOverRate
      ? `the grant allows ${user.limits?.writesPerSecond} writes per second; slow down, or give a longer timeout`
      : "too many of the user's own requests wait before this one; send fewer at once";
    return this.#refusal(user, isOverRate ? "writes" : "requests", why);
  }

  #refusal(user: Caller, share: Share, why: string): Outcome<never> {
    this.#refused[share]++;
    this.#log.write("warn", "a user's share is used up", { by: user.name, share });
    return fail("overloaded", `this user's share of the node is used up: ${why}`, "none", {
      reason: "user-share",
      retryAfterMs: RETRY_AFTER_MS,
    });
  }
}
