/** Takes a lock by creating its key, and waits while another holder has it. */
import { randomUUID } from "node:crypto";
import { sharedLimits } from "@kvorum/core/client";
import { KvorumError, TimeoutError, ValidationError } from "../errors.js";
import { pause } from "../waits/aborts.js";
import type { LockKeys } from "./lock-keys.js";
import { leftOf, Lock } from "./lock.js";

export interface LockOptions {
  /** Seconds after which the lock of a holder that has died is free: a whole number from 1 to 86,400, by default 30. A living holder renews it. */
  readonly ttl?: number | undefined;
  /** The consistent bucket of the lock; by default `_locks`. */
  readonly bucket?: string | undefined;
  /** Ends the wait for the lock. It does not concern a lock that was taken. */
  readonly signal?: AbortSignal | undefined;
}

export interface LockWaitOptions extends LockOptions {
  /** Milliseconds to wait while another holder has the lock; by default without end. A try that has begun may outlast it. */
  readonly timeout?: number | undefined;
}

const TTL_DEFAULT_SECONDS = 30;
/** A waiting program asks again after a random pause, which grows up to the second. */
const PAUSE_FIRST_MS = 10;
const PAUSE_MAX_MS = 250;

/**
 * Undefined if another holder has the lock. `unanswered`: the holders of earlier tries whose write has failed, and may still have taken the lock.
 * A write that is answered too late to rely on is repeated until `endMs`, and at least for the time of one request.
 */
export async function tryLock(
  locks: LockKeys,
  name: string,
  { ttl = TTL_DEFAULT_SECONDS, signal }: LockOptions,
  unanswered = new Set<string>(),
  endMs = 0,
): Promise<Lock | undefined> {
  const most = sharedLimits.lockTtlSecondsMax;
  if (!Number.isInteger(ttl) || ttl < 1 || ttl > most)
    throw new ValidationError(
      "bad-parameter",
      `a lock's ttl is a whole number of seconds from 1 to ${most}, not ${ttl}`,
    );
  const lastMs = Math.max(endMs, performance.now() + sharedLimits.requestTimeoutMs);
  for (;;) {
    // A read costs less than a write that fails.
    const found = await locks.get(name, signal);
    if (found !== undefined && !unanswered.has(found.holder)) return undefined;
    const [holder, sinceMs] = [randomUUID(), performance.now()];
    unanswered.add(holder);
    // Not aborted by `signal`: a write that was given up would hold the lock for its whole TTL.
    const version = await locks.put(name, holder, { ifVersion: found?.version, ttl });
    unanswered.delete(holder);
    if (version === undefined) return undefined;
    const lease = { locks, name, holder, ttl, version, sinceMs };
    if (leftOf(lease) > 0 && signal?.aborted !== true) return new Lock(lease);
    await locks.delete(name, version);
    signal?.throwIfAborted();
    if (performance.now() >= lastMs)
      throw new KvorumError(
        "lock-lost",
        `the lock ${name} was lost before it could be used: taking it lasts about as long as its ttl of ${ttl} s, so give it a longer one`,
      );
  }
}

export async function waitForLock(locks: LockKeys, name: string, options: LockWaitOptions): Promise<Lock> {
  const { timeout = Infinity, signal } = options;
  if (typeof timeout !== "number" || !(timeout >= 0))
    throw new ValidationError("bad-parameter", `a lock's timeout is a number of milliseconds, not ${timeout}`);
  const endMs = performance.now() + timeout;
  const unanswered = new Set<string>();
  let isWaiting = false;
  // Only the first try fails at once. A program that waits for a holder must outlast the outages that the holder does.
  const unlessPassing = (error: unknown): undefined => {
    if (!isWaiting || !locks.isPassing(error) || performance.now() >= endMs) throw error;
  };
  for (let pauseMs = PAUSE_FIRST_MS; ; pauseMs = Math.min(2 * pauseMs, PAUSE_MAX_MS)) {
    const lock = await tryLock(locks, name, options, unanswered, endMs).catch(unlessPassing);
    if (lock !== undefined) return lock;
    isWaiting = true;
    const leftMs = endMs - performance.now();
    if (leftMs <= 0) throw new TimeoutError(`another holder still had the lock after ${timeout} ms`, timeout);
    await pause(Math.min(leftMs, Math.random() * pauseMs), { signal, closed: locks.closed });
  }
}
