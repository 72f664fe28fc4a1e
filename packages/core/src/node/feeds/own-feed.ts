/** Reads this member's change feeds, for their followers. */
import { countedAs, idPrefixOf } from "../../base/key-id.js";
import { first, IDLE, sleep, wait, waitFor, type Task } from "../../base/task.js";
import { hasPassed, type Cursor, type FeedEntry, type FeedNumber } from "../../feeds/feed.js";
import { feedLimits } from "../../feeds/limits.js";
import { feedIn, feedSpan } from "../../ordering/feed-entries.js";
import type { MetaWrite } from "../../ports/storage.js";
import type { FeedPage } from "../../wire/link-messages.js";
import type { Message } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { OwnOrder } from "../order/own-order.js";
import type { FeedNumbers } from "../replica/feed-numbers.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import { DISK_FULL, FEED_WAIT_MS, refusal } from "./member-calls.js";
import type { Numbering } from "./numbering.js";
import { beforeRead, type DiskParts } from "./on-disk.js";

export interface OwnFeedOptions extends DiskParts {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly placements: Placements;
  readonly order: OwnOrder;
  readonly stats: PartitionStats;
  readonly buckets: Buckets;
  readonly feedNumbers: FeedNumbers;
  readonly numbering: Numbering;
}

/** A follower's request for what is new in some of this member's feeds. */
export interface Poll {
  readonly feeds: readonly { readonly bucket: string; readonly after: FeedNumber }[];
  /** The most entries of all feeds together. */
  readonly limit: number;
  /** If given, the request waits as long as the feeds have only other keys, unless they have many. */
  readonly isWanted?: (id: Uint8Array) => boolean;
  /** If the request has had to wait for a change, it waits this much longer for further ones. */
  readonly gatherMs?: number;
  /** What to store before entries are served. `end` is the last number that the feeds had when they were read. */
  readonly meta?: (end: FeedNumber) => MetaWrite[];
}

export interface Polled {
  readonly kind: "polled";
  /** One for each feed of the request. */
  readonly pages: readonly FeedPage[];
  readonly end: FeedNumber;
  /** How long after the request the pages were read. */
  readonly waitedMs: number;
}

/** Counts the entries of a feed that `cursor` has not passed, and that `counts` selects. */
export class Tally {
  /** If n owners of a key are up, each counts the key as 1/n, so that the counts of all members add up to the total. */
  keys = 0;
  /** The first of the counted entries. It is full at one more than a page. */
  readonly entries: FeedEntry[] = [];

  constructor(
    readonly cursor: Cursor | undefined,
    readonly counts: (entry: FeedEntry) => boolean,
  ) {}

  /** The number up to which the cursor has passed all entries after `after`. */
  passedAfter(after: FeedNumber): FeedNumber {
    const { reached = 0n, spans = [] } = this.cursor ?? {};
    const from = after > reached ? after : reached;
    return spans.find((span) => span.after <= from && from < span.last)?.last ?? from;
  }
}

/** The pause after each full page of a change feed, so that counting a long feed takes little of the member's time. */
const COUNT_PAUSE_MS = 20;

export class OwnFeed {
  constructor(readonly options: OwnFeedOptions) {}

  /** Returns the next page of each feed, or a refusal. If all are empty, it waits a while for a change (a long poll). */
  *poll(poll: Poll): Task<Polled | Message> {
    const { environment, feedNumbers } = this.options;
    const askedMs = environment.clock.monotonicMs();
    const { end } = feedNumbers;
    const read = yield* this.#pages(poll, askedMs);
    const isNews = ({ entries, hasMore }: FeedPage): boolean =>
      entries.some(({ id }) => hasMore || (poll.isWanted?.(id) ?? true));
    if (read.kind !== "polled" || read.pages.some(isNews)) return read;
    if (feedNumbers.end === end) yield* this.#awaitChange(poll);
    if (poll.gatherMs !== undefined) yield* sleep(environment.clock, poll.gatherMs, "further changes");
    return yield* this.#pages(poll, askedMs);
  }

  *#pages({ feeds, limit, meta }: Poll, askedMs: number): Task<Polled | Message> {
    const { environment, feedNumbers } = this.options;
    const untilOnDisk = beforeRead(this.options);
    const waitedMs = Math.floor(environment.clock.monotonicMs() - askedMs);
    const pages: FeedPage[] = [];
    let left = limit;
    for (const { bucket, after } of feeds) {
      // Each bucket but the last may use only half of what is left of the limit, so that a busy bucket cannot starve
      // the buckets after it.
      const page = yield* this.#page(bucket, after, Math.max(1, left >> (pages.length + 1 < feeds.length ? 1 : 0)));
      if (page === undefined) return refusal("is building its order");
      pages.push(page);
      left -= page.entries.length;
    }
    const { end } = feedNumbers;
    // The listed writes must be on disk. Otherwise a crash could undo one, and bring back the key's previous entry at a
    // number that the follower's cursor has already passed (I645).
    if (left < limit && !(yield* untilOnDisk(meta && (() => meta(end))))) return DISK_FULL;
    return { kind: "polled", pages, end, waitedMs };
  }

  /**
   * Reads up to `limit` entries of a bucket's change feed after the number `after`. A key that changes during the read
   * moves beyond the range being read, so such changes are collected and appended. Returns undefined while the sorted
   * index is being built.
   */
  *#page(bucket: string, after: FeedNumber, limit: number): Task<FeedPage | undefined> {
    const { environment, order, stats, buckets, feedNumbers, numbering } = this.options;
    const kind = buckets.kindOf(bucket);
    const isNumbered = numbering.isDone(bucket);
    const span = feedSpan(idPrefixOf(environment.primitives, bucket, "", kind), after, feedNumbers.end);
    const meanwhile: FeedEntry[] = [];
    const hear = (changed: string, entry: FeedEntry): void => {
      if (changed === bucket && meanwhile.length < limit && !buckets.isStray(entry.id))
        meanwhile.push({ ...entry, id: entry.id.slice() });
    };
    feedNumbers.listeners.add(hear);
    try {
      const found = yield* wait<readonly Uint8Array[] | undefined>((done) => order.read(order.base, span, limit, done));
      const entries = found && [...found.map(feedIn), ...meanwhile].slice(0, limit);
      const hasMore = entries?.length === limit || !isNumbered;
      const keys = hasMore ? stats.liveByBucket(() => true).get(countedAs(bucket, kind)) : 0;
      return entries && { entries, hasMore, keys: Math.max(0, keys ?? 0) };
    } finally {
      feedNumbers.listeners.delete(hear);
    }
  }

  /**
   * Adds this member's part of a bucket's feed to each of the tallies, in one scan. Returns how many pages it has read,
   * or undefined if that would be more than `pagesMax`, or if the sorted index is being built.
   */
  *count(bucket: string, tallies: readonly Tally[], pagesMax = Infinity): Task<number | undefined> {
    const { environment, membership, placements } = this.options;
    const isUp = (name: string): boolean => name === environment.self || membership.seemsAlive(name);
    let after = 0n;
    for (let pages = 1; pages <= pagesMax; pages++, yield* sleep(environment.clock, COUNT_PAUSE_MS, "its turn")) {
      const passed = tallies.map((tally) => tally.passedAfter(after));
      after = passed.reduce((least, each) => (each < least ? each : least));
      const page = yield* this.#page(bucket, after, feedLimits.batchKeysMax);
      if (page === undefined) return undefined;
      for (const entry of page.entries) {
        after = entry.number;
        const counting = tallies.filter((tally) => !hasPassed(tally.cursor, entry.number) && tally.counts(entry));
        if (counting.length === 0) continue;
        const owners = placements.of(placements.keyOf(entry.id).partition).all.filter(isUp);
        for (const tally of owners.includes(environment.self) ? counting : []) {
          tally.keys += 1 / owners.length;
          if (tally.entries.length <= feedLimits.batchKeysMax) tally.entries.push(entry);
        }
      }
      if (page.entries.length < feedLimits.batchKeysMax) return pages;
    }
    return undefined;
  }

  /** Waits until the feed of one of the request's buckets gets a wanted entry, or for `FEED_WAIT_MS`. */
  #awaitChange({ feeds, isWanted }: Poll): Task {
    const { environment, feedNumbers } = this.options;
    const change = waitFor(undefined, (done) => {
      const end = (): void => void feedNumbers.listeners.delete(hear);
      const hear = (bucket: string, { id }: FeedEntry): void => {
        if (!feeds.some((feed) => feed.bucket === bucket) || isWanted?.(id) === false) return;
        end();
        done();
      };
      feedNumbers.listeners.add(hear);
      return end;
    });
    return first(sleep(environment.clock, FEED_WAIT_MS, IDLE), change);
  }
}
