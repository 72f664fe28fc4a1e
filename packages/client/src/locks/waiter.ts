/**
 * Serves the programs that wait for a lock in the order of their arrival. A holder that takes the lock again at once is quicker than any waiter. So
 * waiters enter their names in a second key, the lock's *queue*, and leave the free lock to the first. No guarantee depends on the queue, so its
 * errors are ignored.
 */
import { hashOfText } from "../base/primitives.js";
import { timeOutAfter } from "../waits/time.js";
import type { Found, LockKeys } from "./lock-keys.js";

/** A waiter asks again after a random pause, which lies between these. */
const PAUSE_FIRST_MS = 3;
const PAUSE_MAX_MS = 250;
/** The pause is a share of the time that the waiters ahead are likely to take, and of the time for which the queue has stood still. */
const EXPECTED_SHARE = 0.35;
const STILL_SHARE = 0.2;
/** Shorter waits are not worth the writes of a new queue. */
const SHORT_WAIT_MS = 100;
const QUEUE_TTL_SECONDS = 60;
/** How long a request for the queue may delay the program. The queue has other owners than the lock, which may be down. */
const QUEUE_PATIENCE_MS = 100;

/** A waiter's name and its ticket. The queue is a JSON object of these. */
type QueuedWaiter = readonly [id: string, ticket: number];

export class Waiter {
  /** The holders of earlier tries whose write has failed, and may still have taken the lock. */
  readonly unanswered = new Set<string>();
  readonly #key: string;
  readonly #id = Math.random().toString(36).slice(2, 12);
  /** Above all that were in the queue when it first joined. It keeps it, and so its place, if its entry expires or is removed. */
  #ticket: number | undefined;
  #isListed = false;
  /** The waiters before it, the first one first. */
  #ahead: readonly QueuedWaiter[] = [];
  /** When it last moved up, or else when it began. */
  #movedMs = performance.now();
  /** How long a place is likely to take. It rises slowly: after one long hold, all would else sleep through their turns. */
  #placeMs = 2 * PAUSE_FIRST_MS;
  /** For about how long it has left the lock free for the same first waiter. Calls that ignore the queue may have held it in between. */
  #idleMs = 0;
  #lookedMs = 0;
  /** Whether it has seen the lock held, or the queue move. */
  #hasSeenLife = false;
  #hasTried = false;
  /** The running request for the queue. It never rejects. */
  #request: Promise<void> | undefined;

  constructor(
    readonly locks: LockKeys,
    readonly name: string,
    readonly endMs: number,
  ) {
    // A hash, because the lock's name may be as long as a key can be.
    this.#key = `_queue/${hashOfText(String(name))}`;
  }

  get pauseMs(): number {
    const expectedMs = this.#ahead.length * this.#placeMs * EXPECTED_SHARE;
    const grownMs = this.#stillMs * (this.#ticket === undefined ? 1 : STILL_SHARE);
    const longestMs = Math.min(PAUSE_FIRST_MS + expectedMs + grownMs, PAUSE_MAX_MS);
    return (longestMs * (1 + Math.random())) / 2;
  }

  /** Reads the queue and the lock. `promised`: it is another waiter's turn. */
  async look(signal: AbortSignal | undefined): Promise<Found | "promised" | undefined> {
    const read = this.#ask(() => this.locks.get(this.#key, signal));
    if (this.#ahead.length > 0) {
      await atMost(QUEUE_PATIENCE_MS, read);
      signal?.throwIfAborted();
      // While the queue moves, the lock concerns only the first. Reads of a whole crowd would slow its holder.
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
    // It may find the lock free each time, and each time another one is quicker.
    if (this.#hasTried) this.#join();
    this.#hasTried = true;
    return undefined;
  }

  /**
   * After it has taken the lock: also removes the waiters that it has passed, if they seem dead. The living ones among them join again. A short
   * timeout allows only a guess, but without one each such call would wait in vain. Never rejects.
   */
  leave(): Promise<void> {
    const seemDead = this.#idleMs >= patienceMsAt(1) || !this.#hasSeenLife;
    return this.#remove([this.#id, ...(seemDead ? this.#ahead.map(([id]) => id) : [])]);
  }

  /** A program that gives up may end at once, before its entry is removed. So this waits briefly, until `lastMs` at most. */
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
      // The next waiter removes the entries, or else they expire.
    }
  }

  /** The last try takes a free lock, as `tryLock` does. */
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

  /** One request at a time, so that they do not pile up while the queue's owners are silent. */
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
 * How long the lock must lie free before so many waiters ahead are taken for dead. The first may need a whole pause to notice it, and this waiter
 * may count a pause too much. The second and third in the queue get the same lead over those behind them, so that the order survives two deaths.
 */
function patienceMsAt(ahead: number): number {
  return ahead === 0 ? 0 : PAUSE_MAX_MS * (0.5 + 2 * Math.min(ahead, 3));
}

/** Waiters that join at the same time may draw the same ticket. */
function compareEntries([a, aTicket]: QueuedWaiter, [b, bTicket]: QueuedWaiter): number {
  return aTicket - bTicket || Number(a > b) - Number(a < b);
}

/** @throws if the key holds no JSON. */
function entriesIn(queue: Found | undefined): QueuedWaiter[] {
  const entries = Object.entries(JSON.parse(queue?.holder ?? "{}") as object);
  return entries.filter(([, ticket]) => Number.isSafeInteger(ticket));
}

async function atMost(ms: number, work: Promise<void>): Promise<void> {
  let cancel = (): void => {};
  await Promise.race([work, new Promise<void>((wake) => (cancel = timeOutAfter(Math.max(0, ms), wake)))]);
  cancel();
}
