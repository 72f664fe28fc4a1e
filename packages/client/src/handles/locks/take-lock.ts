/** Takes a lock by creating its key, and waits while another holder has it. */
import { sharedLimits } from "@kvorum/core/client";
import { randomUUID } from "#platform";
import { msOf, secondsOf, type Duration } from "../../base/durations.js";
import { KvorumError, TimeoutError, ValidationError } from "../../base/errors.js";
import { onEnd, pause } from "../../base/waits/aborts.js";
import { Age, timeOutAfter } from "../../base/waits/time.js";
import type { LockKeys } from "./lock-keys.js";
import { leftOf, Lock } from "./lock.js";
import { Waiter } from "./waiter.js";

export interface LockOptions {
  /**
   * Seconds after which the lock becomes free if its holder has died: a whole number from 1 to 86,400, by default 30.
   * While the holder is alive, it renews the lock.
   */
  readonly ttl?: Duration | undefined;
  /** The strongly consistent bucket that stores the lock. Default: `_locks`. */
  readonly bucket?: string | undefined;
  /** Aborts the wait for the lock. It has no effect once the lock is acquired. */
  readonly signal?: AbortSignal | undefined;
}

export interface LockWaitOptions extends LockOptions {
  /**
   * Milliseconds to wait for the lock; by default there is no limit. The last attempt may take up to 250 ms longer.
   * With 0 there is one attempt, as in `tryLock`, which only the client's usual request timeout limits.
   */
  readonly timeout?: Duration | undefined;
}

const TTL_DEFAULT_SECONDS = 30;
/**
 * How many milliseconds the last attempt to acquire a lock may run beyond the timeout of the wait for that lock. The
 * extra time lets the attempt finish. If the program gave up and exited during that attempt's write, the lock could
 * stay taken for a whole TTL.
 */
export const LOCK_GRACE_MS = 250;
/**
 * If the wait for a lock times out during an attempt to acquire it, the age of that attempt decides which error is
 * reported. An attempt that is younger than this many milliseconds may only have run out of time, so the error of the
 * previous attempt is reported, such as that another holder had the lock. For an older attempt, or the first one, the
 * error says that the cluster has not responded. A write of the lock that has had no response overrides both, and gives
 * a timeout with the effect "unknown", since it may have acquired the lock.
 */
const OBSTACLE_FRESH_MS = 1_000;
/** The longest delay, in milliseconds, that `setTimeout` supports. A timer with a longer one fires at once. */
const TIMER_MAX_MS = 2 ** 31 - 1;

/**
 * Tries to acquire a lock, and returns undefined if another holder has it. `waiter` is given if this is one attempt of
 * a longer wait. The result is then normally undefined too if another waiter is ahead in the lock's queue.
 *
 * If the write succeeds so late that the lock's TTL has nearly run out, the lock is released and acquired again. That
 * is repeated until the waiter's deadline, and at least for one default request timeout. After that, the call rejects
 * with `lock-lost`.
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
    // Read first, because a read costs less than a conditional write that fails.
    const found = await (waiter?.look(signal) ?? locks.get(name, signal));
    if (found === "promised" || (found !== undefined && !unanswered.has(found.holder))) return undefined;
    signal?.throwIfAborted();
    const holder = randomUUID();
    const age = new Age();
    unanswered.add(holder);
    // `signal` does not abort this write. An abandoned write could still succeed, and would then hold the lock for its
    // whole TTL.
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

/**
 * The wait for a lock has timed out, and at the last attempt another holder had the lock, or another waiter went first.
 */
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
  /**
   * The error that says why the last attempt has not acquired the lock, and is thrown if the wait times out. It is
   * undefined during the first attempt.
   */
  let obstacle: unknown;
  const tryInTime = (): Promise<Lock | undefined> =>
    new Promise((resolve, reject) => {
      const begunMs = performance.now();
      const over = new AbortController();
      const giveUp = (): void => {
        const isRecent = performance.now() - begunMs < OBSTACLE_FRESH_MS;
        if (unanswered.size > 0) reject(new TimeoutError("write", timeout, { effect: "unknown" }));
        else reject((isRecent ? obstacle : undefined) ?? new TimeoutError("read", timeout));
        // The attempt continues in the background. If its write still acquires the lock, `tryLock` sees this abort and
        // releases the lock.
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
      // A temporary error ends the wait only in the first attempt, when `obstacle` is still undefined. In later
      // attempts the program is already waiting for another holder. That holder may keep the lock through a short
      // outage, so the wait must survive the outage too.
      if (obstacle === undefined || !locks.isPassing(error)) throw error;
      obstacle = error;
    }
    const leftMs = endMs - performance.now();
    if (leftMs <= 0) throw obstacle;
    await pause(Math.min(leftMs, waiter.pauseMs), { signal, closed: locks.closed });
  }
}
