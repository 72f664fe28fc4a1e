/** Takes a lock by creating its key, and waits while another holder has it. */
import { sharedLimits } from "@kvorum/core/client";
import { randomUUID } from "#platform";
import { msOf, secondsOf, type Duration } from "../buckets/durations.js";
import { KvorumError, TimeoutError, ValidationError } from "../errors.js";
import { onEnd, pause } from "../waits/aborts.js";
import { Age, timeOutAfter } from "../waits/time.js";
import type { LockKeys } from "./lock-keys.js";
import { leftOf, Lock } from "./lock.js";
import { Waiter } from "./waiter.js";

export interface LockOptions {
  /** Seconds after which the lock of a holder that has died is free: a whole number from 1 to 86,400, by default 30. A living holder renews it. */
  readonly ttl?: Duration | undefined;
  /** The consistent bucket of the lock; by default `_locks`. */
  readonly bucket?: string | undefined;
  /** Ends the wait for the lock. It does not concern a lock that was taken. */
  readonly signal?: AbortSignal | undefined;
}

export interface LockWaitOptions extends LockOptions {
  /** Milliseconds to wait for the lock; by default without end. The last try gets up to 250 ms more. With 0 there is one try, as in `tryLock`. */
  readonly timeout?: Duration | undefined;
}

const TTL_DEFAULT_SECONDS = 30;
/** How long the last try may outlast the timeout. A program that ended during its write would leave the lock taken for a whole TTL. */
export const LOCK_GRACE_MS = 250;
/** If the last try has had no answer for longer, the error blames the silence, and not what the try before has met. */
const OBSTACLE_FRESH_MS = 1_000;
/** A timer with a longer delay fires at once. */
const TIMER_MAX_MS = 2 ** 31 - 1;

/**
 * Undefined if another holder has the lock. With a `waiter`, also if another one is next.
 * A write that is answered too late to rely on is repeated until the wait ends, and at least for the time of one request.
 */
export async function tryLock(
  locks: LockKeys,
  name: string,
  { ttl: given = TTL_DEFAULT_SECONDS, signal }: LockOptions,
  waiter?: Waiter,
): Promise<Lock | undefined> {
  const ttl = secondsOf(given);
  const most = sharedLimits.lockTtlSecondsMax;
  if (!Number.isInteger(ttl) || ttl < 1 || ttl > most)
    throw new ValidationError(
      "bad-parameter",
      `a lock's ttl is a whole number of seconds from 1 to ${most}, not ${given}`,
    );
  const { unanswered = new Set<string>(), endMs = 0 } = waiter ?? {};
  const lastMs = Math.max(endMs, performance.now() + sharedLimits.requestTimeoutMs);
  for (;;) {
    // A read costs less than a write that fails.
    const found = await (waiter?.look(signal) ?? locks.get(name, signal));
    if (found === "promised" || (found !== undefined && !unanswered.has(found.holder))) return undefined;
    signal?.throwIfAborted();
    const holder = randomUUID();
    const age = new Age();
    unanswered.add(holder);
    // Not aborted by `signal`: a write that was given up would hold the lock for its whole TTL.
    const version = await locks.put(name, holder, { ifVersion: found?.version, ttl });
    unanswered.delete(holder);
    if (version === undefined) return undefined;
    const lease = { locks, name, holder, ttl, version, age };
    if (leftOf(lease) > 0 && signal?.aborted !== true) return new Lock(lease);
    await locks.delete(name, version);
    signal?.throwIfAborted();
    if (performance.now() >= lastMs)
      throw new KvorumError(
        "lock-lost",
        `the lock ${name} was lost before it could be used: acquiring it takes about as long as its ttl of ` +
          `${ttl} s, so give it a longer one`,
      );
  }
}

/** The time is over, and the lock was last seen with another holder. */
export class LockHeldError extends TimeoutError {
  constructor(timeoutMs: number) {
    super(`another holder still had the lock after ${timeoutMs} ms`, timeoutMs);
  }
}

export async function waitForLock(locks: LockKeys, name: string, options: LockWaitOptions): Promise<Lock> {
  const { timeout: given = Infinity } = options;
  const timeout = msOf(given);
  if (typeof timeout !== "number" || !(timeout >= 0))
    throw new ValidationError("bad-parameter", `a lock's timeout is a number of milliseconds, not ${timeout}`);
  if (timeout === 0) return (await tryLock(locks, name, options)) ?? Promise.reject(new LockHeldError(timeout));
  const waiter = new Waiter(locks, name, performance.now() + timeout);
  try {
    const lock = await keepTrying(waiter, timeout, options);
    void waiter.leave();
    return lock;
  } catch (error) {
    await waiter.giveUp(waiter.endMs + LOCK_GRACE_MS);
    throw error;
  }
}

async function keepTrying(waiter: Waiter, timeout: number, { ttl, signal }: LockOptions): Promise<Lock> {
  const { locks, name, endMs, unanswered } = waiter;
  /** Why the last try has not taken the lock; undefined during the first. */
  let obstacle: unknown;
  const tryInTime = (): Promise<Lock | undefined> =>
    new Promise((resolve, reject) => {
      const begunMs = performance.now();
      const over = new AbortController();
      const giveUp = (): void => {
        const isRecent = performance.now() - begunMs < OBSTACLE_FRESH_MS;
        if (unanswered.size > 0) reject(new TimeoutError("write", timeout, { effect: "unknown" }));
        else reject((isRecent ? obstacle : undefined) ?? new TimeoutError("read", timeout));
        // The try goes on without its caller, to free the lock if its write takes it.
        over.abort();
      };
      const leftMs = Math.min(endMs + LOCK_GRACE_MS - begunMs, TIMER_MAX_MS);
      const cancel = timeOutAfter(leftMs, giveUp);
      const forget = onEnd({ signal, closed: locks.closed }, (reason) => over.abort(reason));
      void tryLock(locks, name, { ttl, signal: over.signal }, waiter)
        .then(resolve, reject)
        .finally(() => {
          cancel();
          forget();
        });
    });
  for (;;) {
    try {
      const lock = await tryInTime();
      if (lock !== undefined) return lock;
      obstacle = new LockHeldError(timeout);
    } catch (error) {
      // Only the first try fails at once. A program that waits for a holder must outlast the outages that the holder does.
      if (obstacle === undefined || !locks.isPassing(error)) throw error;
      obstacle = error;
    }
    const leftMs = endMs - performance.now();
    if (leftMs <= 0) throw obstacle;
    await pause(Math.min(leftMs, waiter.pauseMs), { signal, closed: locks.closed });
  }
}
