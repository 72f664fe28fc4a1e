/**
 * The keys that the sending site has read from its members' change feeds, and that the other site has not confirmed
 * yet. A key has *crossed* once the other site has stored it. Keys cross in any order, but a feed's cursor moves past a
 * page of entries only when all keys of that page and of all earlier pages have crossed (I647).
 */
import { isRefusal } from "./arrival.js";
import { hasPassed, type Cursor, type FeedEntry, type FeedNumber } from "./feed.js";
import { linkLimits } from "./limits.js";
import type { Offered } from "./messages.js";
import { without, type Span } from "./spans.js";

interface Page {
  readonly cursor: Cursor;
  /**
   * If this page reached the end of the feed: the time at which it was read. It is 0 if the feed had further entries.
   */
  completeMs: number;
  /**
   * The number of this page's keys that the other site has not confirmed yet, plus one while the page is being added.
   */
  open: number;
}

/** Tracks how far one member's change feed of one bucket has been read, and how far the other site has confirmed it. */
export class FeedReading {
  #pages: Page[] = [];
  /** The other site has confirmed everything that the feed contained at this time. */
  completeMs = 0;

  /** The cursor up to which the other site has confirmed all entries. */
  crossed: Cursor;

  /** `resumed` is the cursor that the other site has saved, from which reading continues. */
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
      // Merge adjacent finished pages into one. Otherwise they would pile up behind a page with a key that keeps
      // failing.
      if (each.open === 0 && left.at(-1)?.open === 0)
        each.completeMs = Math.max(each.completeMs, (left.pop() as Page).completeMs);
      left.push(each);
    }
    const first = left[0]?.open === 0 ? left.shift() : undefined;
    this.#pages = left;
    this.crossed = first?.cursor ?? this.crossed;
    this.completeMs = Math.max(this.completeMs, first?.completeMs ?? 0);
  }

  /** Whether both pages are still tracked by this feed, and `a` is the same page as `b` or an earlier one. */
  isBefore(a: Page, b: Page): boolean {
    return this.#pages.includes(a) && this.#pages.includes(b, this.#pages.indexOf(a));
  }

  /**
   * Forgets the pages that are not fully confirmed, so that they are read again. This is needed when the member did not
   * deliver a state that its feed had listed.
   */
  rewind(): void {
    this.#pages = [];
  }
}

/**
 * Says that one member's change feed has listed a waiting key: on which page, under which number, and with which
 * digest.
 */
export interface Naming {
  readonly feed: FeedReading;
  readonly page: Page;
  /**
   * `number` is the feed number of the feed's last entry for the key, and `after` is that of the entry just before it.
   */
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
  /** Whether the key's state was refused, so that sending the same state again would fail again. */
  isRefused: boolean;
  dueMs: number;
  /**
   * `isAsked` is true if the key's current offer only asks whether the other site lacks the state, without sending it
   * in this batch. `isWanted` is true once the other site has said that it lacks the state.
   */
  isAsked: boolean;
  isWanted: boolean;
}

export interface BatchRule {
  /** The maximum size of the batch's keys and states together. A batch with a single key may exceed it. */
  readonly bytes: number;
  /** A state larger than this is not put into a batch with others, but sent by itself. */
  readonly stateBytes: number;
  /**
   * How many bytes the offer may spend on additional keys, for which it only asks whether the other site lacks them.
   */
  readonly askedBytes: number;
}

/** The bytes that a key takes in an offer, in addition to its id. */
const OFFERED_BYTES = 12;
/**
 * For each key that the backlog may hold, each generation of `#known` remembers this many digests of states that the
 * other site has.
 */
const REMEMBERED_DIGESTS = 4;
const RETRY_MS = { first: 100, last: 10_000 };
/**
 * The longest delay before a refused state is offered again. The delay grows by a millisecond for each byte of the
 * state, and ends early if the state changes.
 */
const REFUSED_MS_MAX = 6 * 3_600_000;

export class Backlog {
  readonly #waiting = new Map<string, WaitingKey>();
  readonly #crossing = new Set<WaitingKey>();
  readonly #crossingDigests = new Set<bigint>();
  /**
   * The digests of states that the other site is known to have, in a newer and an older generation. Every owner of a
   * key lists the same state in its feed, and this avoids offering it more than once.
   */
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

  /**
   * Returns each feed's confirmed cursor, with the spans beyond it that the other site has also confirmed. Those spans
   * cover all entries that were read, except the entries of keys that are still in the backlog.
   */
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

  /** Takes the keys for the next batch. The caller must later pass each of them to {@link crossed} or {@link retry}. */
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

  /**
   * Yields the waiting keys that may be offered now. While iterating, it also removes the keys whose states the other
   * site has got in the meantime.
   */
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

  /** Remembers that a majority of the other site's owners have the states with these digests, or newer states. */
  know(digests: readonly bigint[]): void {
    if (this.#known[0].size >= REMEMBERED_DIGESTS * this.keysMax) this.age();
    for (const digest of digests) this.#known[0].add(digest);
  }

  /** Forgets the older of the two generations of digests that the other site is known to have. */
  age(): void {
    this.#known = [new Set(), this.#known[0]];
  }

  crossed(key: WaitingKey, digests: readonly bigint[]): void {
    this.#land(key);
    this.know(digests);
    for (const { feed, page } of key.namings) feed.end(page);
  }

  /**
   * Puts a key back into the backlog. With a `problem`, the key is retried after a delay that grows with each failure.
   * Without one, it was only left out of its batch, and is not delayed.
   */
  retry(key: WaitingKey, nowMs: number, problem?: string): void {
    this.#land(key);
    if (problem !== undefined) {
      key.dueMs = nowMs + Math.min(RETRY_MS.last, RETRY_MS.first * 2 ** key.failures++);
      // The other site and the owners report a problem only as a text for each key. This is the only place that
      // interprets it.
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
    // Normally keep the largest size, because the merge of the owners' copies may be larger than the copy that was
    // listed last. But take the new size if the key has failed or was written again, since it may have shrunk.
    const isNewer = key.namings.some((a) => known.namings.some((b) => a.feed === b.feed && a.number > b.number));
    known.bytes = known.failures > 0 || isNewer ? key.bytes : Math.max(known.bytes, key.bytes);
    for (const naming of key.namings) {
      if (known.isRefused && known.namings.every(({ digest }) => digest !== naming.digest)) known.dueMs = 0;
      const other = known.namings.find(({ feed, page }) => feed === naming.feed && feed.isBefore(page, naming.page));
      if (other === undefined) known.namings.push(naming);
      else {
        // This feed already lists the key on an earlier page. That page holds the feed's cursor back until the key is
        // confirmed, so the later page need not wait for it too.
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

/**
 * Whether the key should be reported as failing. One or two failures are not, because they are normal while a
 * partition's owners change.
 */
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
