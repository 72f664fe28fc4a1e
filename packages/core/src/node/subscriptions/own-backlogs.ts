/**
 * Counts what waits for each subscription in this member's feed. A count is repeated only after a change. Short counts
 * run at once, and long ones take turns, with one scan for all subscriptions of a bucket.
 */
import { stampMs } from "../../base/hlc.js";
import { namesOf } from "../../base/key-id.js";
import type { Scope } from "../../base/scope.js";
import { first, Signal, sleep, wait, type Task } from "../../base/task.js";
import type { FeedEntry, FeedNumber } from "../../feeds/feed.js";
import { feedLimits } from "../../feeds/limits.js";
import { newestStamp } from "../../versions/key-state.js";
import type { Waiting } from "../../wire/leader-messages.js";
import { isWatched } from "../../wire/watch-messages.js";
import { reachable, type Members } from "../admin/ask-members.js";
import { Tally, type OwnFeed } from "../feeds/own-feed.js";
import type { AssignmentTable } from "../membership/placement/assignment-table.js";
import { fullNameOf, type Subscription } from "../membership/subscription-facts.js";
import { isBefore, type PlacesOptions } from "./places.js";

export interface OwnBacklogsOptions extends Members, PlacesOptions {
  readonly scope: Scope;
  readonly ownFeed: OwnFeed;
  readonly assignments: Pick<AssignmentTable, "digest">;
}

export interface OwnBacklog {
  readonly keys: number;
  /** Since when the first waiting change has waited, in milliseconds since the epoch. */
  readonly oldestMs: number | undefined;
}

interface Count extends OwnBacklog {
  /** A summary of what the count depends on. */
  readonly basis: string;
  readonly beganMs: number;
  /** Undefined if there are more keys than a page has. */
  readonly waiting: Waiting | undefined;
}

interface Counted {
  readonly subscription: Subscription;
  last: Count | undefined;
  /** The count that is running, if any. */
  tally: Tally | undefined;
  /** The cursor with which a short count has last failed to reach the feed's end. */
  longFrom: string | undefined;
}

/** A report waits this long for a fresh count. A long feed takes more, and the last count is then reported. */
export const COUNT_WAIT_MS = 1_000;
const SHORT_PAGES = 4;
/** After a long count, the next one waits this long for each page that was read: for a report, and for the metrics. */
const REST_MS = { asked: 200, unasked: 500 };

export class OwnBacklogs {
  readonly #counted = new Map<string, Counted>();
  /** The last entry of each followed bucket's feed since this member has started. */
  readonly #ends = new Map<string, FeedNumber>();
  readonly #ended = new Signal();
  /** When the last long count has ended. Undefined while one is running. */
  #long: { readonly endedMs: number; readonly pages: number } | undefined = { endedMs: 0, pages: 0 };

  constructor(readonly options: OwnBacklogsOptions) {
    options.subscriptionFacts.listeners.add((name) => this.#counted.delete(fullNameOf(name)));
    options.feedNumbers.listeners.add((bucket, { number }) => void this.#ends.set(bucket, number));
  }

  /** The last count, or what a running one has found if that is more. */
  of(subscription: Subscription): OwnBacklog {
    const { last, tally } = this.#counted.get(fullNameOf(subscription)) ?? {};
    return { keys: Math.max(last?.keys ?? 0, tally?.keys ?? 0), oldestMs: last?.oldestMs };
  }

  /** The waiting keys, if they are few, and were counted after `sinceMs` or have not changed since their count. */
  waitingOf(subscription: Subscription, sinceMs: number): Waiting | undefined {
    const counted = this.#counted.get(fullNameOf(subscription));
    const isFresh = counted?.last !== undefined && (counted.last.beganMs >= sinceMs || !this.#isStale(counted));
    return isFresh ? counted.last?.waiting : undefined;
  }

  /** Counts again for a report, and waits a while for the results. */
  *refresh(subscriptions: readonly Subscription[]): Task {
    const what = "the count of a backlog";
    const counts = this.recount(subscriptions, "asked");
    yield* first(
      this.#ended.until(what, () => counts.every(({ tally }) => tally === undefined)),
      sleep(this.options.environment.clock, COUNT_WAIT_MS, what),
    );
  }

  /** Begins the counts that are outdated. */
  recount(subscriptions: readonly Subscription[], why: keyof typeof REST_MS): Counted[] {
    const counts = subscriptions.map((subscription) =>
      this.#counted.getOrInsert(fullNameOf(subscription), {
        subscription,
        last: undefined,
        tally: undefined,
        longFrom: undefined,
      }),
    );
    const stale = counts.filter((each) => each.tally === undefined && this.#isStale(each));
    const byBucket = Map.groupBy(stale, ({ subscription }) => subscription.bucket);
    // The bucket with the oldest count is the first to ask for a long one.
    const age = (own: Counted[]): number => Math.min(...own.map(({ last }) => last?.beganMs ?? -1));
    for (const own of [...byBucket.values()].sort((a, b) => age(a) - age(b)))
      this.options.scope.start(this.#recount(own, why), () => this.#ended.wake());
    return counts;
  }

  *#recount(counts: readonly Counted[], why: keyof typeof REST_MS): Task {
    const { clock } = this.options.environment;
    const isLong = (each: Counted): boolean => each.longFrom === this.#cursorOf(each);
    const short = counts.filter((each) => !isLong(each));
    for (const each of counts) each.tally = this.#tallyOf(each);
    for (const [cursor, same] of Map.groupBy(short, (each) => this.#cursorOf(each)))
      if ((yield* this.#count(same, SHORT_PAGES)) === undefined) for (const each of same) each.longFrom = cursor;
    const long = counts.filter(({ tally }) => tally !== undefined);
    const restedMs = this.#long === undefined ? Infinity : this.#long.endedMs + this.#long.pages * REST_MS[why];
    if (long.length > 0 && clock.monotonicMs() >= restedMs) {
      this.#long = undefined;
      const pages = (yield* this.#count(long, Infinity)) ?? 0;
      this.#long = { endedMs: clock.monotonicMs(), pages };
    }
    for (const each of long) {
      const keys = each.tally?.keys ?? 0;
      if (each.last !== undefined && keys > each.last.keys) each.last = { ...each.last, keys };
      each.tally = undefined;
    }
  }

  /** Counts for subscriptions of one bucket. Returns the number of pages, or undefined if it has not reached the end. */
  *#count(counts: readonly Counted[], pagesMax: number): Task<number | undefined> {
    const { environment, ownFeed, feedNumbers } = this.options;
    const { bucket } = (counts[0] as Counted).subscription;
    const bases = counts.map((each) => this.#basisOf(each));
    const beganMs = environment.clock.monotonicMs();
    const { end } = feedNumbers;
    const tallies = counts.map((each) => (each.tally = this.#tallyOf(each)));
    const pages = yield* ownFeed.count(bucket, tallies, pagesMax);
    for (const [at, counted] of pages === undefined ? [] : counts.entries()) {
      const { keys, entries } = counted.tally as Tally;
      const oldestMs = entries[0] && Math.max(counted.subscription.sinceMs, yield* this.#changedAtMs(entries[0]));
      const waiting = entries.length > feedLimits.batchKeysMax ? undefined : { end, keys: entries };
      counted.last = { basis: bases[at] as string, beganMs, keys, oldestMs, waiting };
      counted.tally = undefined;
    }
    this.#ended.wake();
    return pages;
  }

  #tallyOf({ subscription }: Counted): Tally {
    const { environment, progress } = this.options;
    const { cursor, since } = progress.of(subscription);
    const isWhole = subscription.key === "" && subscription.prefix === "";
    const counts = ({ id, number }: FeedEntry): boolean =>
      !(subscription.isFromNow && isBefore(since, number)) &&
      (isWhole || isWatched(subscription, namesOf(environment.primitives, id)));
    return new Tally(cursor, counts);
  }

  #isStale(counted: Counted): boolean {
    return counted.last?.basis !== this.#basisOf(counted);
  }

  /** A summary of the subscription's cursor. */
  #cursorOf({ subscription }: Counted): string {
    const { reached, spans = [] } = this.options.progress.of(subscription).cursor;
    return `${reached} ${spans.reduce((sum, { after, last }) => sum + last - after, 0n)}`;
  }

  #basisOf(counted: Counted): string {
    const { assignments, feedNumbers } = this.options;
    const feed = [this.#cursorOf(counted), this.#ends.get(counted.subscription.bucket), feedNumbers.gaveUpAtMs];
    return [...feed, assignments.digest, ...reachable(this.options)].join();
  }

  #changedAtMs({ id }: FeedEntry): Task<number> {
    const { environment, placements, replica, states, feedNumbers } = this.options;
    return wait((done) =>
      replica.read(placements.keyOf(id), (held) => {
        const body = held.kind === "absent" ? undefined : held.record?.body;
        if (body === undefined) return done(environment.clock.wallMs());
        done(Math.max(stampMs(newestStamp(states.decode(body))), feedNumbers.expiredAtMs(body)));
      }),
    );
  }
}
