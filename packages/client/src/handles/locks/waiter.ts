/**
 * Gives a lock to the waiting programs, normally in the order of their arrival. Without this, a holder that releases
 * the lock and acquires it again at once would always beat the waiters, which poll. So waiters enter their IDs in a
 * second key, the lock's *queue*, and leave a free lock to the first in the queue. Mutual exclusion does not depend on
 * the queue, so errors of its requests are ignored.
 */
import { hashOfText } from "../../base/primitives.js";
import { timeOutAfter } from "../../base/waits/time.js";
import type { Found, LockKeys } from "./lock-keys.js";

/**
 * A program that waits for a lock polls it with random pauses. Their upper bound starts at this many milliseconds, and
 * grows with the number of waiters ahead and with the time in which the lock's queue has not advanced, up to
 * `PAUSE_MAX_MS`. A waiter whose deadline is at most this far away makes its last attempt.
 */
const PAUSE_FIRST_MS = 3;
const PAUSE_MAX_MS = 250;
/**
 * A waiter's pause between two polls of a lock includes this fraction of the time that the waiters ahead of it are
 * expected to take, so that waiters far back in the queue poll less often. The pause also includes the time since the
 * head of the queue last changed: all of it until the waiter has joined the queue, and then the fraction `STILL_SHARE`.
 */
const EXPECTED_SHARE = 0.35;
const STILL_SHARE = 0.2;
/**
 * A program that waits for a lock, and sees no other waiters in the lock's queue, joins that queue only after it has
 * waited for this many milliseconds, because a shorter wait is not worth the writes. Also, if the head of the queue has
 * changed within this time, the waiters behind the head poll only the queue, and not the lock.
 */
const SHORT_WAIT_MS = 100;
const QUEUE_TTL_SECONDS = 60;
/**
 * The longest that a waiter waits at a time, in milliseconds, for a request on the key that stores the lock's queue.
 * That key may have other replicas than the lock's own key, and their being down must not keep the waiter from the
 * lock.
 */
const QUEUE_PATIENCE_MS = 100;

/**
 * An entry in the queue of those who wait for a lock: a waiter's ID and its ticket, a number that gives its position.
 * The queue is stored as a JSON object that maps IDs to tickets.
 */
type QueuedWaiter = readonly [id: string, ticket: number];

export class Waiter {
  /**
   * Each attempt to acquire the lock writes a new random ID as the lock's value. These are the IDs of this waiter's
   * attempts whose write is pending or has ended with an error. Such a write may still have acquired the lock, so a
   * lock with one of these IDs is this waiter's own.
   */
  readonly unanswered = new Set<string>();
  readonly #key: string;
  readonly #id = Math.random().toString(36).slice(2, 12);
  /**
   * This waiter's position number in the lock's queue: one more than the highest that the queue had when the waiter
   * first joined. If its entry expires or is removed, it joins again with the same ticket, and so keeps its position.
   */
  #ticket: number | undefined;
  #isListed = false;
  /** The waiters ahead of this one when it last saw the lock's queue, starting with the head of the queue. */
  #ahead: readonly QueuedWaiter[] = [];
  /**
   * When this waiter last saw the head of the lock's queue change, or else when it began to wait. The longer ago that
   * is, the less often it polls the lock.
   */
  #movedMs = performance.now();
  /**
   * The estimated time for the lock's queue to advance by one position, from which the pause between polls is computed.
   * It at most doubles with each observation. Otherwise, after one holder has had the lock for long, all waiters would
   * pause for so long that they are late when the lock is free for them.
   */
  #placeMs = 2 * PAUSE_FIRST_MS;
  /**
   * For about how long this waiter has seen the lock free, while the same other waiter was at the head of the queue. A
   * long time suggests that the other waiter is dead, since it would have taken the lock. It is only an estimate,
   * because calls that ignore the queue, such as `tryLock`, may have held the lock between two polls.
   */
  #idleMs = 0;
  #lookedMs = 0;
  /**
   * Whether this waiter has ever seen the lock held, or the lock's queue advance. If it acquires the lock without
   * having seen either, it takes the waiters ahead of it for dead, and removes them from the queue.
   */
  #hasSeenLife = false;
  #hasTried = false;
  /**
   * The pending request, if any, that reads or joins the lock's queue of waiters. No second one is sent meanwhile, so
   * that requests do not pile up while the owners of the queue's key are down. This promise never rejects.
   */
  #request: Promise<void> | undefined;

  constructor(
    readonly locks: LockKeys,
    readonly name: string,
    readonly endMs: number,
  ) {
    // The lock's queue of waiters is stored under a key of its own. That key contains a hash of the lock's name,
    // because the name itself may already have the maximum length of a key.
    this.#key = `_queue/${hashOfText(String(name))}`;
  }

  get pauseMs(): number {
    const expectedMs = this.#ahead.length * this.#placeMs * EXPECTED_SHARE;
    const grownMs = this.#stillMs * (this.#ticket === undefined ? 1 : STILL_SHARE);
    const longestMs = Math.min(PAUSE_FIRST_MS + expectedMs + grownMs, PAUSE_MAX_MS);
    return (longestMs * (1 + Math.random())) / 2;
  }

  /**
   * Polls the lock and its queue of waiters. Returns `"promised"` if another waiter goes first, the lock's value if the
   * lock was read and is held, and undefined if this waiter may try to acquire the lock. A waiter that has to wait
   * joins the queue, but an empty queue only after `SHORT_WAIT_MS`. To spare the lock's replicas, it does not read the
   * lock while the queue ahead is advancing. The last attempt before the deadline ignores the queue.
   */
  async look(signal: AbortSignal | undefined): Promise<Found | "promised" | undefined> {
    const read = this.#ask(() => this.locks.get(this.#key, signal));
    if (this.#ahead.length > 0) {
      await atMost(QUEUE_PATIENCE_MS, read);
      signal?.throwIfAborted();
      // While the queue is advancing, a waiter that has others ahead of it does not read the lock, except in its last
      // attempt. Reads by all waiters would slow down the holder's requests.
      if (this.#ahead.length > 0 && this.#stillMs < SHORT_WAIT_MS && !this.#isLastTry) return this.#wait("promised");
    }
    const found = await this.locks.get(this.name, signal);
    await atMost(QUEUE_PATIENCE_MS, read);
    signal?.throwIfAborted();
    const nowMs = performance.now();
    if (found === undefined) this.#idleMs += nowMs - Math.max(this.#lookedMs, this.#movedMs);
    else this.#hasSeenLife = true;
    this.#lookedMs = nowMs;
    if (this.#isLastTry) return found;
    if (found !== undefined || this.#idleMs < patienceMsAt(this.#ahead.length)) return this.#wait(found ?? "promised");
    // The lock is free, and this waiter may try to acquire it. If it has tried before, someone else was faster then, so
    // it also joins the queue (an empty one only after `SHORT_WAIT_MS`). Without that, a slow waiter might find the
    // lock free at every poll, never join the queue, and always be too late.
    if (this.#hasTried) this.#join();
    this.#hasTried = true;
    return undefined;
  }

  /**
   * Removes this waiter from the lock's queue after it has acquired the lock. It does nothing if the waiter has never
   * joined the queue, and never rejects.
   *
   * It also removes the waiters that were still ahead of it, if they seem dead; any that are alive join again. They
   * seem dead if they have left the lock free for too long. A waiter with a short timeout cannot watch them for that
   * long, so they also seem dead if it has never seen the lock held or the queue advance. Otherwise the dead entries
   * would stay, and every call with a short timeout would wait for them in vain.
   */
  leave(): Promise<void> {
    const seemDead = this.#idleMs >= patienceMsAt(1) || !this.#hasSeenLife;
    return this.#remove([this.#id, ...(seemDead ? this.#ahead.map(([id]) => id) : [])]);
  }

  /**
   * Removes this waiter from the queue after it has failed to acquire the lock. The program may exit right afterwards,
   * so this waits briefly for the removal, until `lastMs` (a value of `performance.now()`) at the latest.
   */
  giveUp(lastMs: number): Promise<void> {
    return atMost(Math.min(QUEUE_PATIENCE_MS, lastMs - performance.now()), this.#remove([this.#id]));
  }

  async #remove(ids: readonly string[]): Promise<void> {
    await this.#request;
    if (this.#ticket === undefined) return;
    try {
      const left = await this.#patch(Object.fromEntries(ids.map((id) => [id, null])));
      if (entriesIn(left).length === 0) await this.locks.delete(this.#key, left.version);
    } catch {
      // Ignore the error. The next waiter removes the stale entries, or else they expire with the queue.
    }
  }

  /**
   * Whether the deadline is so near that this is the last attempt. That attempt ignores the queue, and takes the lock
   * if it is free, as `tryLock` does.
   */
  get #isLastTry(): boolean {
    return performance.now() + PAUSE_FIRST_MS >= this.endMs;
  }

  get #stillMs(): number {
    return performance.now() - this.#movedMs;
  }

  #wait<Obstacle>(obstacle: Obstacle): Obstacle {
    this.#join();
    return obstacle;
  }

  #join(): void {
    const last = this.#ahead.at(-1);
    if (this.#isListed || (last === undefined && this.#ticket === undefined && this.#stillMs < SHORT_WAIT_MS)) return;
    void this.#ask(() => this.#patch({ [this.#id]: (this.#ticket ??= (last?.[1] ?? 0) + 1) }));
  }

  #patch(entries: Record<string, number | null>): Promise<Found> {
    return this.locks.patch(this.#key, JSON.stringify(entries), QUEUE_TTL_SECONDS);
  }

  /**
   * Sends a request on the key that stores the lock's queue of waiters, and notes from the response which waiters are
   * ahead of this one. Errors are ignored. If such a request is already pending, it returns that instead, so that
   * requests do not pile up while the key's owners are down.
   */
  #ask(request: () => Promise<Found | undefined>): Promise<void> {
    return (this.#request ??= request()
      .then((queue) => this.#see(entriesIn(queue)))
      .catch(() => {})
      .finally(() => (this.#request = undefined)));
  }

  #see(entries: readonly QueuedWaiter[]): void {
    const own: QueuedWaiter = [this.#id, this.#ticket ?? Infinity];
    const ahead = entries.filter((entry) => compareEntries(entry, own) < 0).sort(compareEntries);
    const places = this.#ahead.length - ahead.length;
    this.#hasSeenLife ||= places > 0;
    if (places > 0) this.#placeMs = Math.min(2 * this.#placeMs, Math.max(1, this.#stillMs / places));
    if (ahead[0]?.[0] !== this.#ahead[0]?.[0]) {
      this.#movedMs = performance.now();
      this.#idleMs = 0;
    }
    this.#ahead = ahead;
    this.#isListed = entries.some(([id]) => id === this.#id);
  }
}

/**
 * How many milliseconds a lock must stay free before a waiter assumes that the `ahead` waiters before it in the lock's
 * queue are dead, and takes the lock. The time is a margin of half the longest polling pause, plus two such pauses for
 * each position: a waiter ahead may need one to notice the free lock, and this waiter may overestimate by another how
 * long the lock has been free. It stops growing after three positions. That is enough for the waiters to get the lock
 * in their order if the first one or two are dead.
 */
function patienceMsAt(ahead: number): number {
  return ahead === 0 ? 0 : PAUSE_MAX_MS * (0.5 + 2 * Math.min(ahead, 3));
}

/**
 * Orders waiters by their tickets, and then by their IDs, because waiters that join concurrently may take the same
 * ticket.
 */
function compareEntries([a, aTicket]: QueuedWaiter, [b, bTicket]: QueuedWaiter): number {
  return aTicket - bTicket || Number(a > b) - Number(a < b);
}

/**
 * Parses the stored queue of a lock's waiters, a JSON object that maps each waiter's ID to its ticket (its position
 * number). A missing queue is empty.
 * @throws if the value is not JSON.
 */
function entriesIn(queue: Found | undefined): QueuedWaiter[] {
  const entries = Object.entries(JSON.parse(queue?.holder ?? "{}") as object);
  return entries.filter(([, ticket]) => Number.isSafeInteger(ticket));
}

async function atMost(ms: number, work: Promise<void>): Promise<void> {
  let cancel = (): void => {};
  await Promise.race([work, new Promise<void>((wake) => (cancel = timeOutAfter(Math.max(0, ms), wake)))]);
  cancel();
}
