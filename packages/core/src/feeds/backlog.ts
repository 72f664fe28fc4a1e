/**
 * The keys that a follower has read from the members' change feeds, and that its destination has not confirmed yet. The
 * destination of a link is the other site, and that of a subscription is its workers. A key has *crossed* once it is
 * confirmed. Keys cross in any order, but a feed's cursor moves past a page of entries only when all keys of that page
 * and of all earlier pages have crossed (I647).
 */
import { hasPassed, type Cursor, type FeedEntry, type FeedNumber } from "./feed.js";
import { feedLimits } from "./limits.js";
import { without, type Span } from "./spans.js";

interface Page {
  readonly cursor: Cursor;
  /**
   * If this page of a change feed reached the feed's end: the time at which the page was read. It is 0 if the feed had
   * further entries.
   */
  completeMs: number;
  /**
   * How many keys in this page of a change feed the destination has not confirmed yet. While the page's keys are being
   * added to the backlog, it is one higher, so that the page does not look finished too early.
   */
  open: number;
}

/** Tracks how far one member's change feed of one bucket has been read, and how far the destination has confirmed it. */
export class FeedReading {
  #pages: Page[] = [];
  /**
   * A point in time up to which this change feed is replicated: the destination has confirmed every entry that the feed
   * had then.
   */
  completeMs = 0;

  /** The cursor in this change feed up to which the destination has confirmed that it has stored all entries. */
  crossed: Cursor;

  /**
   * `resumed` is the cursor in this change feed that the destination had saved when the follower began. Reading
   * continues from there.
   */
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
      // A change feed is read in pages, each a batch of its entries, and the cursor passes them only in order. So a
      // page with a key that keeps failing holds up all later pages, and they would pile up in memory. To prevent that,
      // combine neighbouring pages whose keys the destination has all confirmed.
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
   * Goes back in the change feed to its confirmed cursor, so that all pages after that are read again. This is needed
   * when the feed's member did not deliver a state that its feed had listed.
   */
  rewind(): void {
    this.#pages = [];
  }
}

/**
 * Says where one member's change feed has listed a key that is waiting to be sent to the destination: in which page (a
 * batch of entries that were read together), under which feed number, and with which digest of the key's state.
 */
export interface Naming {
  readonly feed: FeedReading;
  readonly page: Page;
  /**
   * `number` is the feed number of this change feed's latest entry for the waiting key. `after` is the feed number of
   * the entry just before that one, so the range between them contains only this key.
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
  /**
   * Whether the key's last failure was a refusal of its state as too large or invalid, by the destination or by this
   * site's own check. Sending the same state again would then fail again.
   */
  isRefused: boolean;
  dueMs: number;
  /**
   * Offering a key normally reserves room for its state, which is sent in the same batch if the destination lacks it. If
   * the state does not fit into the batch, the key may still be listed, only to find out whether the destination lacks
   * it. `isAsked` is true if the current offer lists this key in that way. `isWanted` is true once the destination has
   * said that it lacks the state, which then goes into a later batch.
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
   * Besides the keys whose states fit into a batch, its offer may list further keys, only to ask whether the destination
   * lacks them. This is how many bytes those further keys may take.
   */
  readonly askedBytes: number;
  /** The most keys in the batch, if that is fewer than `batchKeysMax`. */
  readonly keys?: number;
  /** Selects the keys that the batch may have. */
  readonly only?: (key: WaitingKey) => boolean;
}

/** The bytes that each key takes in a link's `offer` message in addition to its id, for its digest and size. */
const OFFERED_BYTES = 12;
/**
 * The backlog remembers the digests of states that the destination is known to have, in two sets, and drops the older
 * set when the newer one is full. A set is full at this many digests for each key that the backlog may hold.
 */
const REMEMBERED_DIGESTS = 4;
const RETRY_MS = { first: 100, last: 10_000 };
/**
 * The longest delay before a link offers a state again that was refused, for example as too large. The delay is a
 * millisecond longer for each byte of the state, and ends early if the state changes.
 */
const REFUSED_MS_MAX = 6 * 3_600_000;

export interface BacklogOptions {
  /** If true, a key that has changed again is not taken while its earlier state is still crossing. */
  readonly isExclusive?: boolean;
  /** Whether a failure's text says that the state itself was refused, so that it would fail again. */
  readonly isRefusal?: (problem: string) => boolean;
}

export class Backlog {
  readonly #waiting = new Map<string, WaitingKey>();
  readonly #crossing = new Set<WaitingKey>();
  readonly #crossingDigests = new Set<bigint>();
  /** The names of the keys in `#crossing`, if a key may be there only once at a time. */
  readonly #crossingNames: Set<string> | undefined;
  /**
   * The digests of states that the destination is known to have, in a newer and an older generation. Every owner of a
   * key lists the same state in its feed, and this avoids offering it more than once.
   */
  #known = [new Set<bigint>(), new Set<bigint>()] as const;
  keysMax: number = feedLimits.backlogKeysMax;
  readonly #isRefusal: (problem: string) => boolean;
  /** Called with each key that a feed adds to the backlog. */
  onAdded: (key: WaitingKey) => void = () => {};

  constructor({ isExclusive = false, isRefusal = () => false }: BacklogOptions = {}) {
    this.#crossingNames = isExclusive ? new Set() : undefined;
    this.#isRefusal = isRefusal;
  }

  get size(): number {
    return this.#waiting.size + this.#crossing.size;
  }

  get isFull(): boolean {
    return this.#waiting.size >= this.keysMax;
  }

  get keys(): WaitingKey[] {
    return [...this.#crossing, ...this.#waiting.values()];
  }

  /** Returns the key if it is waiting, and not crossing. */
  find(id: Uint8Array): WaitingKey | undefined {
    return this.#waiting.get(nameOf(id));
  }

  /**
   * Returns how far each change feed is replicated: the cursor up to which the destination has confirmed all entries,
   * with `spans`, the ranges of feed numbers beyond that cursor which are confirmed too. Those ranges contain all
   * entries that were read, except those of keys that are still in the backlog.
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
      if (this.isKnown(digest) || (feed.resumed.spans !== undefined && hasPassed(feed.resumed, number))) continue;
      page.open++;
      this.#put({
        name: nameOf(id),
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
      if (rule.only?.(key) === false) continue;
      const isLarge = key.bytes > rule.stateBytes;
      const more = key.bytes + offerBytesOf(key);
      key.isAsked = isLarge || (bytes > 0 && bytes + more > rule.bytes);
      const mayAsk = askedBytes < rule.askedBytes;
      if (key.isAsked && !mayAsk && !isLarge) break;
      if (key.isAsked && (!mayAsk || key.isWanted)) continue;
      if (key.isAsked) askedBytes += offerBytesOf(key);
      else bytes += more;
      if (keys.push(key) === (rule.keys ?? feedLimits.batchKeysMax)) break;
    }
    for (const key of keys) this.#launch(key);
    return keys;
  }

  /**
   * Takes one waiting key from the backlog whose state is larger than `bytes`, to be sent in a batch of its own.
   * `choose` picks it from all such keys that are due. The caller must later pass the key to {@link crossed} or
   * {@link retry}.
   */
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
      if (this.#dropIfKnown(key) || key.dueMs > nowMs || this.#crossingNames?.has(key.name) === true) continue;
      if (!key.namings.every(({ digest }) => this.#crossingDigests.has(digest))) yield key;
    }
  }

  /** Removes the waiting keys whose states have crossed meanwhile. Taking keys does that too. */
  dropKnown(): void {
    for (const key of this.#waiting.values()) this.#dropIfKnown(key);
  }

  #dropIfKnown(key: WaitingKey): boolean {
    if (!key.namings.every(({ digest }) => this.isKnown(digest))) return false;
    this.#waiting.delete(key.name);
    this.crossed(key, []);
    return true;
  }

  #launch(key: WaitingKey): void {
    this.#waiting.delete(key.name);
    this.#crossing.add(key);
    this.#crossingNames?.add(key.name);
    for (const { digest } of key.namings) this.#crossingDigests.add(digest);
  }

  /** Remembers that a majority of the destination's replicas have the states with these digests, or newer states. */
  know(digests: readonly bigint[]): void {
    if (this.#known[0].size >= REMEMBERED_DIGESTS * this.keysMax) this.age();
    for (const digest of digests) this.#known[0].add(digest);
  }

  /**
   * The backlog remembers the digests of states that the destination is known to have, in a newer and an older set. This
   * forgets the older set, and starts a new one.
   */
  age(): void {
    this.#known = [new Set(), this.#known[0]];
  }

  crossed(key: WaitingKey, digests: readonly bigint[]): void {
    this.#land(key);
    this.know(digests);
    for (const { feed, page } of key.namings) feed.end(page);
  }

  /**
   * Puts a key that was taken for a batch, but not replicated, back into the backlog. If `problem` says why it has
   * failed, the key is retried after a delay that grows with each failure. Otherwise the key was only left out of its
   * batch, and is not delayed.
   */
  retry(key: WaitingKey, nowMs: number, problem?: string): void {
    this.#land(key);
    if (problem !== undefined) {
      key.dueMs = nowMs + Math.min(RETRY_MS.last, RETRY_MS.first * 2 ** key.failures++);
      key.isRefused = this.#isRefusal(problem);
      if (key.isRefused) key.dueMs = nowMs + Math.min(REFUSED_MS_MAX, RETRY_MS.last + key.bytes);
      key.problem = problem;
    }
    const later = this.#waiting.get(key.name);
    this.#waiting.set(key.name, key);
    if (later !== undefined) this.#put(later);
  }

  #put(key: WaitingKey): void {
    const known = this.#waiting.get(key.name);
    if (known === undefined) {
      this.#waiting.set(key.name, key);
      return this.onAdded(key);
    }
    // The key is in the backlog already, and a change feed has listed it again with a size for its state. That size
    // decides which batch the state fits into. Normally keep the larger size, because the merge of the owners' copies
    // may be larger than the copy that was listed last. But take the new size if the key was written again, or if
    // sending it has failed before, since the state may have shrunk.
    const isNewer = key.namings.some((a) => known.namings.some((b) => a.feed === b.feed && a.number > b.number));
    known.bytes = known.failures > 0 || isNewer ? key.bytes : Math.max(known.bytes, key.bytes);
    for (const naming of key.namings) {
      if (known.isRefused && known.namings.every(({ digest }) => digest !== naming.digest)) known.dueMs = 0;
      const other = known.namings.find(({ feed, page }) => feed === naming.feed && feed.isBefore(page, naming.page));
      if (other === undefined) known.namings.push(naming);
      else {
        // One change feed has listed this key twice, in two pages (batches of its entries). The feed's cursor passes a
        // page only when the destination has confirmed all keys in it. The earlier page already holds the cursor back
        // until this key is confirmed, so the key is counted as done in the later page.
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
    if (!this.#crossing.delete(key)) return;
    this.#crossingNames?.delete(key.name);
    for (const { digest } of key.namings) this.#crossingDigests.delete(digest);
  }

  isKnown(digest: bigint): boolean {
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

function nameOf(id: Uint8Array): string {
  return String.fromCharCode.apply(undefined, id as unknown as number[]);
}
