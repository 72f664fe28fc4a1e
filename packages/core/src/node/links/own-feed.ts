/** Reads this member's change feeds, for links and subscriptions. */
import { countedAs, idPrefixOf } from "../../base/key-id.js";
import { first, IDLE, sleep, wait, waitFor, type Task } from "../../base/task.js";
import { hasPassed, type Cursor, type FeedEntry, type FeedNumber } from "../../links/feed.js";
import { linkLimits } from "../../links/limits.js";
import { feedIn, feedSpan } from "../../ordering/feed-entries.js";
import type { FeedPage } from "../../wire/link-messages.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { OwnOrder } from "../order/own-order.js";
import type { FeedNumbers } from "../replica/feed-numbers.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Numbering } from "./numbering.js";

export interface OwnFeedOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly placements: Placements;
  readonly order: OwnOrder;
  readonly stats: PartitionStats;
  readonly buckets: Buckets;
  readonly feedNumbers: FeedNumbers;
  readonly numbering: Numbering;
}

/** The entries that a count has found so far. */
export interface Tally {
  keys: number;
  first: FeedEntry | undefined;
}

/** The pause after each full page of a change feed, so that counting a long feed takes little of the member's time. */
const COUNT_PAUSE_MS = 20;
/** How long a request for a change feed that has nothing new waits for a change. */
export const FEED_WAIT_MS = 1_000;

export class OwnFeed {
  constructor(readonly options: OwnFeedOptions) {}

  /**
   * Reads up to `limit` entries of a bucket's change feed after the number `after`. A key that changes during the read
   * moves beyond the range being read, so such changes are collected and appended. Returns undefined while the sorted
   * index is being built.
   */
  *page(bucket: string, after: FeedNumber, limit: number): Task<FeedPage | undefined> {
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
   * Adds this member's part of the entries that `cursor` has not passed, and that `counts` selects, to `tally`. If n
   * owners of a key are up, each counts the key as 1/n, so that the counts of all members add up to the total. Returns
   * false while the sorted index is being built.
   */
  *count(
    bucket: string,
    cursor: Cursor | undefined,
    counts: (entry: FeedEntry) => boolean,
    tally: Tally,
  ): Task<boolean> {
    const { environment, membership, placements } = this.options;
    const isUp = (name: string): boolean => name === environment.self || membership.seemsAlive(name);
    for (let after = cursor?.reached ?? 0n; ; yield* sleep(environment.clock, COUNT_PAUSE_MS, "its turn")) {
      const page = yield* this.page(bucket, after, linkLimits.batchKeysMax);
      if (page === undefined) return false;
      for (const entry of page.entries) {
        after = entry.number;
        if (hasPassed(cursor, entry.number) || !counts(entry)) continue;
        const owners = placements.of(placements.keyOf(entry.id).partition).all.filter(isUp);
        if (!owners.includes(environment.self)) continue;
        tally.keys += 1 / owners.length;
        tally.first ??= entry;
      }
      if (page.entries.length < linkLimits.batchKeysMax) return true;
    }
  }

  /** Waits until the feed of one of these buckets gets an entry, or for `FEED_WAIT_MS`. */
  awaitChange(buckets: readonly string[]): Task {
    const { environment, feedNumbers } = this.options;
    const change = waitFor(undefined, (done) => {
      const end = (): void => void feedNumbers.listeners.delete(hear);
      const hear = (bucket: string): void => {
        if (!buckets.includes(bucket)) return;
        end();
        done();
      };
      feedNumbers.listeners.add(hear);
      return end;
    });
    return first(sleep(environment.clock, FEED_WAIT_MS, IDLE), change);
  }
}
