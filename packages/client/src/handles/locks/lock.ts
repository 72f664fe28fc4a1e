/// <reference lib="esnext.disposable" preserve="true" />
/**
 * A lock that this program holds: a key of a consistent bucket, which expires unless its holder renews it (decision
 * 70).
 */
import { markRaw } from "../../base/reactivity.js";
import { errorAt } from "../../base/error-at.js";
import { KvorumError, reasonOf } from "../../base/errors.js";
import { onEnd } from "../../base/waits/aborts.js";
import { unref, type Timer } from "../../base/waits/keep-alive.js";
import { Age } from "../../base/waits/time.js";
import type { LockKeys } from "./lock-keys.js";

/** @internal A holder's lease on a lock: the result of the write that last acquired or renewed it. */
export interface Lease {
  readonly locks: LockKeys;
  readonly name: string;
  readonly holder: string;
  readonly ttl: number;
  readonly version: string;
  /**
   * The time since the client began the write that last acquired or renewed the lock. The cluster counts the TTL from a
   * later moment, so by this measure the lease ends before the lock really expires.
   */
  readonly age: Age;
}

/**
 * A holder renews its lock when this fraction of the lock's TTL has passed since it began the last successful write of
 * the lock. It treats the lock as lost after the fraction `LAPSE`, and pauses for the fraction `RETRY` before it
 * retries a failed renewal. `RENEW` times the TTL is also an upper limit for the timeout of a renewal.
 */
const RENEW = 0.3;
const RETRY = 0.05;
const LAPSE = 0.9;
const RENEWAL_TIMEOUT_MAX_MS = 5_000;
/**
 * The longest interval, in milliseconds, between two checks of whether the holder's lease has expired. One long timer
 * would not do, because timers stand still while a laptop sleeps.
 */
const LAPSE_LOOK_MS = 1_000;

/**
 * @internal How long the holder may still rely on having the lock, in milliseconds, unless it renews its lease. As a
 * safety margin, the holder relies on only the fraction `LAPSE` of the TTL.
 */
export function leftOf({ ttl, age }: Lease): number {
  return ttl * 1000 * LAPSE - age.ms;
}

export class Lock implements AsyncDisposable {
  static {
    markRaw(this);
  }

  readonly name: string;
  /**
   * The fencing token. It is greater than that of every earlier holder, when they are compared as strings. Send it with
   * every change that the lock protects, and let the receiver reject a token below the greatest that it has seen. A
   * holder that was paused may not know yet that it has lost the lock.
   */
  readonly token: string;
  readonly #lost = new AbortController();
  #lease: Lease;
  #renewal: Timer | undefined;
  #lapse: Timer | undefined;
  /**
   * The running renewal of the lock's TTL, or else the last one. A release waits for it, because a renewal changes the
   * version that the release's conditional delete must name. This promise never rejects.
   */
  #renewing: Promise<void> = Promise.resolve();
  #trouble = "";
  #releasing: Promise<void> | undefined;
  #forgetClient = (): void => {};

  /** @internal */
  constructor(lease: Lease) {
    this.name = lease.name;
    this.token = lease.version;
    this.#lease = lease;
    this.#hold(lease);
    this.#forgetClient = onEnd({ closed: lease.locks.closed }, () => this.#lose("the client was closed"));
  }

  /**
   * Aborted when the lock is lost, with a KvorumError `lock-lost`. That happens if the lock could not be renewed in
   * time, if a renewal finds that the lock's key has expired or has another holder, if the client was closed, or if a
   * renewal failed permanently, as with a revoked token (that error is then the `cause`). Releasing the lock does not
   * abort the signal.
   */
  get signal(): AbortSignal {
    this.#noteLapse();
    return this.#lost.signal;
  }

  /**
   * Releases the lock, unless another holder has it by now. If this fails, the lock becomes free when its TTL has
   * passed.
   */
  release(): Promise<void> {
    this.#noteLapse();
    this.#stop();
    return (this.#releasing ??= this.#release());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  async #release(): Promise<void> {
    await this.#renewing;
    const { locks, name } = this.#lease;
    const released = this.#whileOwn((ifVersion) => locks.delete(name, ifVersion));
    // If the lock was already lost, ignore a failure to release it. The program knows of the loss through `signal`, and
    // the release has probably failed for the same reason as the renewal.
    await (this.signal.aborted ? released.catch(() => {}) : released);
  }

  #hold(lease: Lease): void {
    this.#watchLapse(lease);
    this.#renewAfter(lease.ttl * 1000 * RENEW - lease.age.ms);
  }

  #watchLapse(lease: Lease): void {
    const leftMs = leftOf(lease);
    const look = (): void => (leftMs <= LAPSE_LOOK_MS ? this.#lose() : this.#watchLapse(lease));
    clearTimeout(this.#lapse);
    this.#lapse = unref(setTimeout(look, Math.min(leftMs, LAPSE_LOOK_MS)));
  }

  #renewAfter(ms: number): void {
    // Renew in a microtask, and not inside the timer's callback. A test may be advancing fake timers by more than the
    // TTL in one call, to let the lock expire, and a renewal in the middle of that jump could prevent it.
    const renew = (): void => void (this.#renewing = Promise.resolve().then(() => this.#renew()));
    this.#renewal = unref(setTimeout(renew, Math.max(0, ms)));
  }

  async #renew(): Promise<void> {
    const { locks, name, holder, ttl } = this.#lease;
    const age = new Age();
    const isOver = (): boolean => this.signal.aborted || this.#releasing !== undefined;
    try {
      const isOwn = await this.#whileOwn(async (ifVersion) => {
        const timeout = Math.min(ttl * 1000 * RENEW, RENEWAL_TIMEOUT_MAX_MS);
        const version = await locks.put(name, holder, { ifVersion, ttl, timeout });
        if (version !== undefined) this.#lease = { ...this.#lease, version, age };
        return version !== undefined;
      });
      if (isOver()) return;
      if (isOwn) this.#hold(this.#lease);
      else this.#lose("its key has expired, or was changed");
    } catch (error) {
      this.#trouble = `: ${reasonOf(error)}`;
      if (isOver()) return;
      if (locks.isFinal(error)) this.#lose(`it cannot be renewed${this.#trouble}`, error);
      else this.#renewAfter(ttl * 1000 * RETRY);
    }
  }

  /**
   * Runs `write`, a conditional write of the lock's key, and returns false if this holder no longer has the lock. A
   * renewal whose response was lost may have changed the version. So if the condition fails, this reads the key, and
   * retries with the current version if the value is still this holder's ID.
   */
  async #whileOwn(write: (ifVersion: string) => Promise<boolean>): Promise<boolean> {
    const { locks, name, holder } = this.#lease;
    let { version } = this.#lease;
    while (!(await write(version))) {
      const found = await locks.get(name);
      if (found?.holder !== holder) return false;
      version = found.version;
    }
    return true;
  }

  /**
   * Marks the lock as lost if it has not been renewed in time, unless it is being released. A timer normally does that.
   * But after a pause of the process, the program may run before that timer fires, so `signal` and `release` call this
   * first.
   */
  #noteLapse(): void {
    if (this.#releasing === undefined && leftOf(this.#lease) <= 0) this.#lose();
  }

  #lose(why = `it was not renewed in time${this.#trouble}`, cause?: unknown): void {
    this.#stop();
    // Every call to which the program has passed the lock's `signal` rejects with this same error. `errorAt` prefixes
    // an error only once, so naming the lock here keeps those calls from adding their own keys to the message. The
    // `effect`, which says whether a failed call has written anything, is "unknown", because one of those calls may be
    // a write that has taken effect.
    const reason = new KvorumError("lock-lost", why, { effect: "unknown", cause });
    this.#lost.abort(errorAt(`the lock ${this.name} is lost`, reason));
  }

  #stop(): void {
    clearTimeout(this.#renewal);
    clearTimeout(this.#lapse);
    this.#forgetClient();
  }
}
