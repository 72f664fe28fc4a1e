/**
 * The keys that a sender has read from the feeds, until the other site has them. They cross in any order, but a feed's
 * cursor passes a page only when all keys of that page and of the earlier ones have (I647).
 */
import { isRefusal } from "./arrival.js";
import { hasPassed, type Cursor, type FeedEntry, type FeedNumber } from "./feed.js";
import { linkLimits } from "./limits.js";
import type { Offered } from "./messages.js";
import { without, type Span } from "./spans.js";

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

  /** The other site has all up to here. */
  crossed: Cursor;

  /** `resumed`: what the other site has saved. */
  constructor(readonly resumed: Cursor) {
    this.crossed = resumed.spans === undefined ? resumed : { ...resumed, spans: undefined };
  }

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
  /** Of the feed's last entry for the key, and of the entry before that one. */
  number: FeedNumber;
  after: FeedNumber;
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
  /** Whether its offer only asks if the other site lacks it, and whether that site has said so. */
  isAsked: boolean;
  isWanted: boolean;
}

export interface BatchRule {
  /** Of the keys and their states. One key may exceed it. */
  readonly bytes: number;
  /** Larger states are sent alone. */
  readonly stateBytes: number;
  /** Of the further keys that the offer only asks about. */
  readonly askedBytes: number;
}

/** What a key takes in an offer, beside its id. */
const OFFERED_BYTES = 12;
/** For each key that may wait. */
const REMEMBERED_DIGESTS = 4;
const RETRY_MS = { first: 100, last: 10_000 };
/** A refused state waits a millisecond for each byte, unless it changes. */
const REFUSED_MS_MAX = 6 * 3_600_000;

export class Backlog {
  readonly #waiting = new Map<string, WaitingKey>();
  readonly #crossing = new Set<WaitingKey>();
  readonly #crossingDigests = new Set<bigint>();
  /** States that the other site has, in two generations. Each owner names a state, and it should be offered once. */
  #known = [new Set<bigint>(), new Set<bigint>()] as const;
  keysMax: number = linkLimits.backlogKeys.most;

  get size(): number {
    return this.#waiting.size + this.#crossing.size;
  }

  get isFull(): boolean {
    return this.#waiting.size >= this.keysMax;
  }

  get keys(): WaitingKey[] {
    return [...this.#crossing, ...this.#waiting.values()];
  }

  /** For each feed its cursor, with the spans beyond it: all that was read, except the entries of the keys here. */
  progress(feeds: readonly FeedReading[]): Cursor[] {
    const holes = new Map(feeds.map((feed) => [feed, [] as Span[]]));
    for (const { namings } of this.keys)
      for (const { feed, after, number } of namings) holes.get(feed)?.push({ after, last: number });
    return [...holes].map(([{ crossed, read }, own]) => {
      const spans = without({ after: crossed.reached, last: read.reached }, own);
      return spans.length === 0 ? crossed : { ...crossed, end: read.end, mark: read.mark, spans };
    });
  }

  add(feed: FeedReading, entries: readonly FeedEntry[], cursor: Cursor, completeMs: number): void {
    const { reached } = feed.read;
    const page = feed.begin(cursor, completeMs);
    for (const [at, { number, id, digest, bytes }] of entries.entries()) {
      if (this.#isKnown(digest) || (feed.resumed.spans !== undefined && hasPassed(feed.resumed, number))) continue;
      page.open++;
      const name = String.fromCharCode.apply(undefined, id as unknown as number[]);
      this.#put({
        name,
        id: id.slice(),
        bytes,
        namings: [{ feed, page, number, digest, after: entries[at - 1]?.number ?? reached }],
        failures: 0,
        problem: "",
        isRefused: false,
        dueMs: 0,
        isAsked: false,
        isWanted: false,
      });
    }
    feed.end(page);
  }

  /** The next batch. Each of its keys must be given to {@link crossed} or {@link retry}. */
  take(nowMs: number, rule: BatchRule): WaitingKey[] {
    const keys: WaitingKey[] = [];
    let bytes = 0;
    let askedBytes = 0;
    for (const key of this.#due(nowMs)) {
      const isLarge = key.bytes > rule.stateBytes;
      const more = key.bytes + offerBytesOf(key);
      key.isAsked = isLarge || (bytes > 0 && bytes + more > rule.bytes);
      const mayAsk = askedBytes < rule.askedBytes;
      if (key.isAsked && !mayAsk && !isLarge) break;
      if (key.isAsked && (!mayAsk || key.isWanted)) continue;
      if (key.isAsked) askedBytes += offerBytesOf(key);
      else bytes += more;
      if (keys.push(key) === linkLimits.batchKeysMax) break;
    }
    for (const key of keys) this.#launch(key);
    return keys;
  }

  /** Like {@link take}, for a batch of one state that is larger than `bytes`. */
  takeLarge(
    nowMs: number,
    bytes: number,
    choose: (due: WaitingKey[]) => WaitingKey | undefined,
  ): WaitingKey | undefined {
    const key = choose([...this.#due(nowMs)].filter((each) => each.bytes > bytes));
    if (key === undefined) return undefined;
    key.isAsked = false;
    this.#launch(key);
    return key;
  }

  /** On the way, it ends the wait of the keys that the other site has meanwhile. */
  *#due(nowMs: number): Generator<WaitingKey> {
    for (const key of this.#waiting.values()) {
      if (key.namings.every(({ digest }) => this.#isKnown(digest))) {
        this.#waiting.delete(key.name);
        this.crossed(key, []);
      } else if (key.dueMs <= nowMs && !key.namings.every(({ digest }) => this.#crossingDigests.has(digest))) yield key;
    }
  }

  #launch(key: WaitingKey): void {
    this.#waiting.delete(key.name);
    this.#crossing.add(key);
    for (const { digest } of key.namings) this.#crossingDigests.add(digest);
  }

  /** A majority of the other site's owners has the states with these digests, or later ones. */
  know(digests: readonly bigint[]): void {
    if (this.#known[0].size >= REMEMBERED_DIGESTS * this.keysMax) this.age();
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
    // The merge of the copies may be larger than the last one that was named. A key that is refused or named anew may have shrunk.
    const isNewer = key.namings.some((a) => known.namings.some((b) => a.feed === b.feed && a.number > b.number));
    known.bytes = known.failures > 0 || isNewer ? key.bytes : Math.max(known.bytes, key.bytes);
    for (const naming of key.namings) {
      if (known.isRefused && known.namings.every(({ digest }) => digest !== naming.digest)) known.dueMs = 0;
      const other = known.namings.find(({ feed, page }) => feed === naming.feed && feed.isBefore(page, naming.page));
      if (other === undefined) known.namings.push(naming);
      else {
        // The earlier page holds the cursor back for both.
        if (naming.number > other.number) {
          other.number = naming.number;
          other.after = naming.after;
          other.digest = naming.digest;
        }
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

/** A single failure is usual while owners change. */
export function isFailing({ failures, isRefused }: WaitingKey): boolean {
  return failures > 2 || isRefused;
}

export function offerBytesOf({ id }: WaitingKey): number {
  return id.length + OFFERED_BYTES;
}

export function offerOf({ id, bytes, namings, isAsked }: WaitingKey): Offered {
  const digest = namings[0]?.digest ?? 0n;
  return { id, bytes: isAsked ? 0 : bytes, digest: namings.every((each) => each.digest === digest) ? digest : 0n };
}
