/**
 * Serves the programs that wait for a lock in the order of their arrival. A holder that takes the lock again at once is quicker than any waiter. So
 * waiters enter their names in a second key, the lock's *queue*, and leave the free lock to the first. No guarantee depends on the queue, so its
 * errors are ignored.
 */
import { createHash, randomBytes } from "node:crypto";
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
/** A first waiter that leaves the lock free for so long is taken for dead. */
const ABSENT_MS = 2 * PAUSE_MAX_MS;
/** How long a request for the queue may delay the program. The queue has other owners than the lock, which may be down. */
const QUEUE_PATIENCE_MS = 100;

/** A waiter's name and its ticket. The queue is a JSON object of these. */
type Entry = readonly [id: string, ticket: number];

export class Waiter {
  /** The holders of earlier tries whose write has failed, and may still have taken the lock. */
  readonly unanswered = new Set<string>();
  readonly #key: string;
  readonly #id = `w${randomBytes(6).toString("base64url")}`;
  /** Above all that were in the queue when it first joined. It keeps it, and so its place, if its entry expires or is removed. */
  #ticket: number | undefined;
  #isListed = false;
  /** The waiters before it, the first one first. */
  #ahead: readonly Entry[] = [];
  /** When it last moved up, or else when it began. */
  #movedMs = performance.now();
  /** How long a place is likely to take. It rises slowly: after one long hold, all would else sleep through their turns. */
  #placeMs = 2 * PAUSE_FIRST_MS;
  /** Since when it has left the lock free for the same first waiter. */
  #yieldedMs: number | undefined;
  #hasTried = false;
  /** The running request for the queue. It never rejects. */
  #request: Promise<void> | undefined;

  constructor(
    readonly locks: LockKeys,
    readonly name: string,
    readonly endMs: number,
  ) {
    // A hash, because the lock's name may be as long as a key can be.
    this.#key = `_queue/${createHash("sha256").update(String(name)).digest("base64url")}`;
  }

  get pauseMs(): number {
    const expectedMs = this.#ahead.length * this.#placeMs * EXPECTED_SHARE;
    const grownMs = this.#stillMs * (this.#ticket === undefined ? 1 : STILL_SHARE);
    const longestMs = Math.min(PAUSE_FIRST_MS + expectedMs + grownMs, PAUSE_MAX_MS);
    return (longestMs * (1 + Math.random())) / 2;
  }

  /** Reads the queue and the lock. `promised`: it is another waiter's turn. */
  async look(signal: AbortSignal | undefined): Promise<Found | "promised" | undefined> {
    // The last try takes a free lock, as `tryLock` does.
    const isLast = performance.now() + PAUSE_FIRST_MS >= this.endMs;
    const read = this.#ask(() => this.locks.get(this.#key, signal));
    if (this.#ahead.length > 0 && !isLast) {
      await atMost(QUEUE_PATIENCE_MS, read);
      signal?.throwIfAborted();
      // While the queue moves, the lock concerns only the first. Reads of a whole crowd would slow its holder.
      if (this.#ahead.length > 0 && this.#stillMs < SHORT_WAIT_MS) return this.#wait("promised");
    }
    const found = await this.locks.get(this.name, signal);
    await atMost(QUEUE_PATIENCE_MS, read);
    signal?.throwIfAborted();
    if (found !== undefined) this.#yieldedMs = undefined;
    if (isLast) return found;
    if (found !== undefined) return this.#wait(found);
    if (this.#ahead.length > 0 && performance.now() - (this.#yieldedMs ??= performance.now()) < ABSENT_MS)
      return this.#wait("promised");
    // It may find the lock free each time, and each time another one is quicker.
    if (this.#hasTried) this.#join();
    this.#hasTried = true;
    return undefined;
  }

  /** Removes its entry, and those before it if the first has not taken the free lock. The living ones among them join again. Never rejects. */
  async leave(): Promise<void> {
    await this.#request;
    if (this.#ticket === undefined) return;
    const gone = [this.#id, ...(this.#yieldedMs === undefined ? [] : this.#ahead.map(([id]) => id))];
    try {
      const left = await this.#patch(Object.fromEntries(gone.map((id) => [id, null])));
      if (entriesIn(left).length === 0) await this.locks.delete(this.#key, left.version);
    } catch {
      // The next waiter removes the entry, or else it expires.
    }
  }

  /** A program that gives up may end at once, before its entry is removed. So this waits briefly, until `lastMs` at most. */
  giveUp(lastMs: number): Promise<void> {
    return atMost(Math.min(QUEUE_PATIENCE_MS, lastMs - performance.now()), this.leave());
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

  #see(entries: readonly Entry[]): void {
    const own: Entry = [this.#id, this.#ticket ?? Infinity];
    const ahead = entries.filter((entry) => compareEntries(entry, own) < 0).sort(compareEntries);
    const places = this.#ahead.length - ahead.length;
    if (places > 0) this.#placeMs = Math.min(2 * this.#placeMs, Math.max(1, this.#stillMs / places));
    if (ahead[0]?.[0] !== this.#ahead[0]?.[0]) [this.#movedMs, this.#yieldedMs] = [performance.now(), undefined];
    this.#ahead = ahead;
    this.#isListed = entries.some(([id]) => id === this.#id);
  }
}

/** Waiters that join at the same time may draw the same ticket. */
function compareEntries([a, aTicket]: Entry, [b, bTicket]: Entry): number {
  return aTicket - bTicket || Number(a > b) - Number(a < b);
}

/** @throws if the key holds no JSON. */
function entriesIn(queue: Found | undefined): Entry[] {
  const entries = Object.entries(JSON.parse(queue?.holder ?? "{}") as object);
  return entries.filter(([, ticket]) => Number.isSafeInteger(ticket));
}

async function atMost(ms: number, work: Promise<void>): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  await Promise.race([work, new Promise((wake) => (timer = setTimeout(wake, Math.max(0, ms))))]);
  clearTimeout(timer);
}
