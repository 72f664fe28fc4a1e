/**
 * Keeps a program that waits for a lock from starving. A holder that takes the lock again at once is quicker than any waiter. So the oldest waiter
 * names itself in a second key, the lock's *notice*, and the others leave the free lock to it. No guarantee depends on a notice, so its errors are ignored.
 */
import { createHash, randomUUID } from "node:crypto";
import type { Found, LockKeys } from "./lock-keys.js";

/** A waiter asks again after a random pause, which grows with its wait from the first to the second. */
const PAUSE_FIRST_MS = 4;
const PAUSE_MAX_MS = 250;
/** The pause of the waiter that is next, as a share of the time for which it has been. The lock lies idle for about that long. */
const NEXT_PAUSE_SHARE = 0.2;
/** Shorter waits are not worth the two writes of a notice. */
const NOTICE_AFTER_MS = 100;
const NOTICE_TTL_SECONDS = 60;
/** A waiter that leaves the lock free for so long is taken for dead. */
const ABSENT_MS = 2 * PAUSE_MAX_MS;
/** How long a request for the notice may delay the program. The notice has other owners than the lock, which may be down. */
const NOTICE_PATIENCE_MS = 100;

export class Waiter {
  /** The holders of earlier tries whose write has failed, and may still have taken the lock. */
  readonly unanswered = new Set<string>();
  readonly #key: string;
  readonly #begunMs = performance.now();
  /** Begins with the first version of the lock that it has seen. So an older waiter has a lesser rank, whatever the clocks say. */
  #rank: string | undefined;
  #notice: Found | undefined;
  /** The running request for the notice. It never rejects. */
  #request: Promise<void> | undefined;
  #nextSinceMs: number | undefined;
  /** The notice for which it has left the lock free, and since when. */
  #yielded: { readonly version: string; readonly sinceMs: number } | undefined;

  constructor(
    readonly locks: LockKeys,
    readonly name: string,
    readonly endMs: number,
  ) {
    // A hash, because the lock's name may be as long as a key can be.
    this.#key = `_next/${createHash("sha256").update(String(name)).digest("base64url")}`;
  }

  get pauseMs(): number {
    const nowMs = performance.now();
    const grown =
      this.#nextSinceMs === undefined ? nowMs - this.#begunMs : (nowMs - this.#nextSinceMs) * NEXT_PAUSE_SHARE;
    return Math.random() * Math.min(PAUSE_FIRST_MS + grown, PAUSE_MAX_MS);
  }

  /** Reads the lock and its notice. `promised`: the lock is free, but another waiter is next. */
  async look(signal: AbortSignal | undefined): Promise<Found | "promised" | undefined> {
    const reading = this.locks.get(this.name, signal);
    const noticed = this.#ask(() => this.locks.get(this.#key, signal));
    const found = await reading;
    await atMost(NOTICE_PATIENCE_MS, noticed);
    signal?.throwIfAborted();
    this.#rank ??= found && `${found.version} ${randomUUID()}`;
    const nowMs = performance.now();
    const isDue = this.#isNext && nowMs - this.#begunMs >= NOTICE_AFTER_MS;
    this.#nextSinceMs = isDue ? (this.#nextSinceMs ?? nowMs) : undefined;
    if (found === undefined) return this.#yields() ? "promised" : undefined;
    if (isDue) this.#giveNotice(this.#rank as string);
    return found;
  }

  /** Removes its own notice, or one whose waiter has not taken the free lock. If that one lives, it gives notice again. Never rejects. */
  async leave(): Promise<void> {
    await this.#request;
    const notice = this.#notice;
    if (notice !== undefined && (notice.holder === this.#rank || notice.version === this.#yielded?.version))
      await this.locks.delete(this.#key, notice.version).catch(() => {});
  }

  /** A program that gives up may end at once, before its notice is removed. So this waits briefly, until `lastMs` at most. */
  giveUp(lastMs: number): Promise<void> {
    return atMost(Math.min(NOTICE_PATIENCE_MS, lastMs - performance.now()), this.leave());
  }

  #yields(): boolean {
    const notice = this.#notice;
    const nowMs = performance.now();
    // The last try takes a free lock, as `tryLock` does.
    if (notice === undefined || this.#isNext || nowMs + PAUSE_FIRST_MS >= this.endMs) return false;
    if (this.#yielded?.version !== notice.version) this.#yielded = { version: notice.version, sinceMs: nowMs };
    return nowMs - this.#yielded.sinceMs < ABSENT_MS;
  }

  /** Whether no older waiter is known. */
  get #isNext(): boolean {
    return this.#rank !== undefined && this.#rank <= (this.#notice?.holder ?? this.#rank);
  }

  #giveNotice(rank: string): void {
    if (this.#notice?.holder === rank) return;
    const write = { ifVersion: this.#notice?.version, ttl: NOTICE_TTL_SECONDS };
    void this.#ask(async () => {
      const version = await this.locks.put(this.#key, rank, write);
      return version === undefined ? this.locks.get(this.#key) : { holder: rank, version };
    });
  }

  /** One request at a time, so that they do not pile up while the notice's owners are silent. */
  #ask(request: () => Promise<Found | undefined>): Promise<void> {
    return (this.#request ??= request()
      .then(
        (notice) => void (this.#notice = notice),
        () => {},
      )
      .finally(() => (this.#request = undefined)));
  }
}

async function atMost(ms: number, work: Promise<void>): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  await Promise.race([work, new Promise((wake) => (timer = setTimeout(wake, Math.max(0, ms))))]);
  clearTimeout(timer);
}
