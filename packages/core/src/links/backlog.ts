/**
 * The keys that a sender has read from the feeds, until the other site has them. They cross in any order, but a feed's
 * cursor passes a page only when all keys of that page and of the earlier ones have (I647).
 */
import { isRefusal } from "./arrival.js";
import type { Cursor, FeedEntry, FeedNumber } from "./feed.js";
import { linkLimits } from "./limits.js";
import type { Offered } from "./messages.js";

interface Page {
  readonly cursor: Cursor;
  /** When the feed had no further entries; 0 if it had. */
  completeMs: number;
  open: number;
}

/** One member's feed of one bucket. */
export class FeedReading {
  #pages: Page[] = [];
  /** All that the feed had at this time has crossed. */
  completeMs = 0;

  /** `crossed`: the other site has all up to here. */
  constructor(public crossed: Cursor) {}

  get read(): Cursor {
    return this.#pages.at(-1)?.cursor ?? this.crossed;
  }

  begin(cursor: Cursor, completeMs: number): Page {
    const page = { cursor, completeMs, open: 1 };
    this.#pages.push(page);
    return page;
  }

  end(page: Page): void {
    if (--page.open > 0) return;
    const left: Page[] = [];
    for (const each of this.#pages) {
      // Finished pages behind a key that fails would pile up.
      if (each.open === 0 && left.at(-1)?.open === 0)
        each.completeMs = Math.max(each.completeMs, (left.pop() as Page).completeMs);
      left.push(each);
    }
    const first = left[0]?.open === 0 ? left.shift() : undefined;
    this.#pages = left;
    this.crossed = first?.cursor ?? this.crossed;
    this.completeMs = Math.max(this.completeMs, first?.completeMs ?? 0);
  }

  /** Whether both pages are unfinished, and `a` is not the later one. */
  isBefore(a: Page, b: Page): boolean {
    return this.#pages.includes(a) && this.#pages.includes(b, this.#pages.indexOf(a));
  }

  /** The member did not show a state that it had named. Its unfinished pages are read again when it answers. */
  rewind(): void {
    this.#pages = [];
  }
}

export interface Naming {
  readonly feed: FeedReading;
  readonly page: Page;
  /** Of the feed's last entry for the key. */
  number: FeedNumber;
  digest: bigint;
}

export interface WaitingKey {
  readonly name: string;
  readonly id: Uint8Array;
  bytes: number;
  namings: Naming[];
  failures: number;
  problem: string;
  /** Whether the same state would fail again. */
  isRefused: boolean;
  dueMs: number;
}

const REMEMBERED_DIGESTS = 16_384;
const RETRY_MS = { first: 100, last: 10_000 };
/** A refused state waits a millisecond for each byte, unless it changes. */
const REFUSED_MS_MAX = 6 * 3_600_000;

export class Backlog {
  readonly #waiting = new Map<string, WaitingKey>();
  readonly #crossing = new Set<WaitingKey>();
  readonly #crossingDigests = new Set<bigint>();
  /** States that the other site has, in two generations. Each owner names a state, and it should be offered once. */
  #known = [new Set<bigint>(), new Set<bigint>()] as const;

  get size(): number {
    return this.#waiting.size + this.#crossing.size;
  }

  get isFull(): boolean {
    return this.#waiting.size >= linkLimits.backlogKeysMax;
  }

  /** A single failure is usual while owners change. */
  get failing(): WaitingKey[] {
    return [...this.#waiting.values(), ...this.#crossing].filter(
      ({ failures, isRefused }) => failures > 2 || isRefused,
    );
  }

  add(feed: FeedReading, entries: readonly FeedEntry[], cursor: Cursor, completeMs: number): void {
    const page = feed.begin(cursor, completeMs);
    for (const { number, id, digest, bytes } of entries) {
      if (this.#isKnown(digest)) continue;
      page.open++;
      const name = String.fromCharCode.apply(undefined, id as unknown as number[]);
      this.#put({
        name,
        id: id.slice(),
        bytes,
        namings: [{ feed, page, number, digest }],
        failures: 0,
        problem: "",
        isRefused: false,
        dueMs: 0,
      });
    }
    feed.end(page);
  }

  /** The next batch. Each of its keys must be given to {@link crossed} or {@link retry}. */
  take(nowMs: number): WaitingKey[] {
    const keys: WaitingKey[] = [];
    let bytes = 0;
    for (const key of this.#waiting.values()) {
      const isKnown = key.namings.every(({ digest }) => this.#isKnown(digest));
      const isCrossing = key.namings.every(({ digest }) => this.#crossingDigests.has(digest));
      if (!isKnown && (isCrossing || key.dueMs > nowMs)) continue;
      bytes += isKnown ? 0 : key.bytes + key.id.length;
      if (keys.length === linkLimits.batchKeysMax || (keys.length > 0 && bytes > linkLimits.batchBytesMax)) break;
      this.#waiting.delete(key.name);
      if (isKnown) this.crossed(key, []);
      else keys.push(key);
    }
    for (const key of keys) {
      this.#crossing.add(key);
      for (const { digest } of key.namings) this.#crossingDigests.add(digest);
    }
    return keys;
  }

  /** A majority of the other site's owners has the states with these digests, or later ones. */
  know(digests: readonly bigint[]): void {
    if (this.#known[0].size >= REMEMBERED_DIGESTS) this.age();
    for (const digest of digests) this.#known[0].add(digest);
  }

  /** Forgets the older half of what the other site is known to have. */
  age(): void {
    this.#known = [new Set(), this.#known[0]];
  }

  crossed(key: WaitingKey, digests: readonly bigint[]): void {
    this.#land(key);
    this.know(digests);
    for (const { feed, page } of key.namings) feed.end(page);
  }

  /** Without a problem, the key was only left out of its batch. */
  retry(key: WaitingKey, nowMs: number, problem?: string): void {
    this.#land(key);
    if (problem !== undefined) {
      key.dueMs = nowMs + Math.min(RETRY_MS.last, RETRY_MS.first * 2 ** key.failures++);
      // The other site and the owners send only a text for each key. This is the one place that reads it.
      key.isRefused = isRefusal(problem);
      if (key.isRefused) key.dueMs = nowMs + Math.min(REFUSED_MS_MAX, RETRY_MS.last + key.bytes);
      key.problem = problem;
    }
    const later = this.#waiting.get(key.name);
    this.#waiting.set(key.name, key);
    if (later !== undefined) this.#put(later);
  }

  #put(key: WaitingKey): void {
    const known = this.#waiting.get(key.name);
    if (known === undefined) return void this.#waiting.set(key.name, key);
    // The merge of the copies may be larger than the last one that was named. A refused key may have shrunk.
    known.bytes = known.failures > 0 ? key.bytes : Math.max(known.bytes, key.bytes);
    for (const naming of key.namings) {
      if (known.isRefused && known.namings.every(({ digest }) => digest !== naming.digest)) known.dueMs = 0;
      const other = known.namings.find(({ feed, page }) => feed === naming.feed && feed.isBefore(page, naming.page));
      if (other === undefined) known.namings.push(naming);
      else {
        // The earlier page holds the cursor back for both.
        if (naming.number > other.number) [other.number, other.digest] = [naming.number, naming.digest];
        naming.feed.end(naming.page);
      }
    }
    known.namings = known.namings.filter(({ feed, page }) => feed.isBefore(page, page));
  }

  #land(key: WaitingKey): void {
    if (this.#crossing.delete(key)) for (const { digest } of key.namings) this.#crossingDigests.delete(digest);
  }

  #isKnown(digest: bigint): boolean {
    return this.#known[0].has(digest) || this.#known[1].has(digest);
  }
}

export function offerOf({ id, bytes, namings }: WaitingKey): Offered {
  const digest = namings[0]?.digest ?? 0n;
  return { id, bytes, digest: namings.every((each) => each.digest === digest) ? digest : 0n };
}
