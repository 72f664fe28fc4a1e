/**
 * A leader's view of the members. It reads each one's change feed into the backlog, and has each store how far the
 * workers have got in it. The same requests keep the members accepting this leader.
 */
import { namesOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import type { Task } from "../../base/task.js";
import { FeedReading, type Backlog, type Naming } from "../../feeds/backlog.js";
import { causeOf, further, hasPassed, type Cursor, type FeedEntry, type FeedNumber } from "../../feeds/feed.js";
import { covers } from "../../feeds/spans.js";
import { majority } from "../../quorum/needed.js";
import { NO_FAILURES, type Failures, type Lead, type Led } from "../../wire/leader-messages.js";
import type { FeedPage } from "../../wire/link-messages.js";
import type { MessageOf } from "../../wire/messages.js";
import type { SubscriptionRequest } from "../../wire/subscription-messages.js";
import { isWatched } from "../../wire/watch-messages.js";
import { FEED_WAIT_MS, type MemberCalls } from "../feeds/member-calls.js";
import { Poller, type PollerOptions, type Response, type Source as Member } from "../feeds/poller.js";
import type { Subscription } from "../membership/subscription-facts.js";
import { ACCEPT_MS } from "./leader-service.js";
import { isBefore } from "./places.js";

export type LeaderRequest = MessageOf<"lead" | "feed-places" | "subscription-status">;

export interface MemberFeedsOptions extends PollerOptions {
  readonly calls: MemberCalls<LeaderRequest | SubscriptionRequest>;
}

/** What the leader does when the members have responded, and what it tells them. */
export interface FeedListener {
  readonly idleMs: number;
  onNews(): void;
}

interface Source extends Member {
  /** Empty until the member has told its stored cursor. */
  feeds: readonly FeedReading[];
  mark: number;
  since: FeedNumber | undefined;
  /** How far the workers have got in the member's feed, and how much of that the member has stored. */
  done: Cursor | undefined;
  saved: { readonly cursor: Cursor | undefined; readonly failures: string };
  isSaving: boolean;
  /** The last entry that was added to the backlog, and how many were left out since the last save. */
  lastTaken: FeedNumber;
  leftOut: number;
  savedAtMs: number;
  /** Whether the last page has reached the feed's end, or the last request has failed. */
  isAtEnd: boolean;
  /** When the last request was sent that the member has accepted, on the monotonic clock. */
  acceptedAtMs: number;
  /** Another leader, to which the member keeps. */
  other: string | undefined;
  isResponding: boolean;
}

/**
 * A worker begins a change soon after it gets it. So a leader stops this much earlier than the members would accept
 * another, which then does not hand out a key that a worker is about to begin.
 */
export const HANDOVER_MS = 2_000;
/**
 * The pause before the next request to a member. `end` applies when its feed's end was reached, `full` while the backlog
 * has no room, `unread` if the member could not read its feed, and `idle` while no worker is there.
 */
const PAUSE_MS = { end: 15, full: 50, unread: 250, idle: 1_000 };
/**
 * Progress past keys that the subscription leaves out holds no tombstone, and only saves reading. So it is stored only
 * after this many entries, or this much time.
 */
const LEFT_OUT = { entries: 512, ms: 30_000 };

/** Whether a member has listed the key for another delivery, even if a worker has already handled its state. */
export function isRepeat({ digest, number }: Naming): boolean {
  return digest >> 64n !== 0n && causeOf(number) === "repeat";
}

/**
 * Gives an entry of the feed of the member `instance` a digest of its own, which no state has, so that the backlog does
 * not drop it for a state that was delivered.
 */
export function asNews(instance: number, entry: FeedEntry): FeedEntry {
  return { ...entry, digest: newsDigest(instance, entry.number) };
}

function newsDigest(instance: number, number: FeedNumber): bigint {
  return ((number << 48n) | BigInt(instance)) << 64n;
}

export class MemberFeeds {
  readonly run: number;
  readonly #poller: Poller<Source>;

  constructor(
    readonly options: MemberFeedsOptions,
    scope: Scope,
    readonly subscription: Subscription,
    readonly backlog: Backlog,
    readonly listener: FeedListener,
  ) {
    this.run = Math.floor(options.environment.rng.float() * 2 ** 32);
    this.#poller = new Poller(options, scope, backlog, {
      sourceOf: newSource,
      isDue: () => true,
      ask: (source, limit) => this.#read(source, backlog.isFull ? 0 : limit),
    });
  }

  /** Whether a majority of the members accepts this leader, and will for a while. */
  get isAccepted(): boolean {
    const sinceMs = this.options.environment.clock.monotonicMs() - (ACCEPT_MS - HANDOVER_MS);
    const sources = this.#poller.all;
    return sources.filter(({ acceptedAtMs }) => acceptedAtMs > sinceMs).length >= majority(sources.length);
  }

  /** Another leader that is up, if too many members keep to such leaders for this one to get a majority. */
  get rival(): string | undefined {
    const { environment, membership } = this.options;
    const rivals = this.#poller.all.flatMap(({ other }) =>
      other !== undefined && other !== environment.self && membership.seemsAlive(other) ? other : [],
    );
    return this.#poller.sources.size - rivals.length < majority(this.#poller.sources.size) ? rivals[0] : undefined;
  }

  /** Whether the backlog has all that the responding members have listed, or as much of it as fits. */
  get isRead(): boolean {
    return this.isAccepted && (this.backlog.isFull || this.#poller.all.every(({ isAtEnd }) => isAtEnd));
  }

  /** The digest with which the backlog has this entry of a member's feed, if it is an expiry or a repetition. */
  newsDigestOf(member: string, number: FeedNumber | undefined): bigint {
    return newsDigest(this.#sourceOf(member)?.instance ?? 0, number ?? 0n);
  }

  isResponding(member: string): boolean {
    return this.#sourceOf(member)?.isResponding === true;
  }

  /** The member that has listed a key. Undefined if it has left, or has restarted so that its feed is read again. */
  namerOf({ feed }: Naming): string | undefined {
    const source = this.#poller.sources.get(feed.resumed.instance);
    return source?.feeds[0] === feed ? source.name : undefined;
  }

  /** Whether a handler has finished the state that the member's feed lists under this number, or a later one. */
  isDelivered(member: string, number: FeedNumber | undefined): boolean {
    const source = this.#sourceOf(member);
    if (source === undefined || number === undefined || this.#isLeftOut(source, number)) return false;
    return hasPassed(source.done, number);
  }

  /** Begins to read the feeds of new members, and forgets those that are gone. */
  followMembers(): void {
    this.#poller.poll();
  }

  /** Has each member store the progress in its feed, if there is any. */
  save(failures: Failures): void {
    const text = JSON.stringify(failures);
    const nowMs = this.options.environment.clock.monotonicMs();
    this.#noteProgress();
    for (const source of this.#poller.all) {
      const { done, saved, lastTaken, leftOut, savedAtMs } = source;
      const isDue =
        lastTaken > (saved.cursor?.reached ?? 0n) || leftOut >= LEFT_OUT.entries || nowMs - savedAtMs >= LEFT_OUT.ms;
      const isNews = (isDue && isFurther(done, saved.cursor)) || saved.failures !== text;
      if (isNews && source.isResponding && !source.isSaving) source.scope.start(this.#save(source, failures, text));
    }
  }

  /** The last requests of this leader. The members accept another one after `graceMs`. */
  resignations(failures: Failures, graceMs: number): [member: string, Lead][] {
    this.#noteProgress();
    return this.#poller.all.map((source) => [
      source.name,
      { ...this.#request(source, "resign"), cursors: source.done ? [source.done] : [], failures, graceMs },
    ]);
  }

  #noteProgress(): void {
    const sources = this.#poller.all.filter(({ feeds }) => feeds.length > 0);
    this.backlog.dropKnown();
    const cursors = this.backlog.progress(sources.flatMap(({ feeds }) => feeds));
    for (const [at, source] of sources.entries()) source.done = further(source.done as Cursor, cursors[at] as Cursor);
  }

  *#save(source: Source, failures: Failures, text: string): Task {
    const { done: cursor, mark } = source;
    source.isSaving = true;
    source.leftOut = 0;
    source.savedAtMs = this.options.environment.clock.monotonicMs();
    const led = yield* this.#ask(source, {
      ...this.#request(source, "save"),
      cursors: cursor ? [cursor] : [],
      failures,
    });
    source.isSaving = false;
    if (led?.mark === mark) source.saved = { cursor, failures: text };
  }

  *#read(source: Source, limit: number): Task<Response | undefined> {
    const [reading] = source.feeds;
    const led = yield* this.#ask(source, { ...this.#request(source, "read"), limit });
    const [stored] = led?.cursors ?? [];
    const page = led?.page;
    source.isResponding = led !== undefined;
    if (led === undefined) source.isAtEnd = true;
    if (reading !== undefined && page !== undefined)
      return { pages: [page], take: () => this.#take(source, reading, page), pauseMs: PAUSE_MS.end };
    if (led !== undefined && stored !== undefined) this.#resume(source, led, stored);
    this.listener.onNews();
    const fullMs = this.listener.idleMs > PAUSE_MS.idle ? PAUSE_MS.idle : PAUSE_MS.full;
    return led && { pages: [], pauseMs: limit === 0 ? fullMs : stored === undefined ? PAUSE_MS.unread : 0 };
  }

  /** Returns the member's response if it accepts this leader. */
  *#ask(source: Source, request: Lead): Task<Led | undefined> {
    const { environment, calls } = this.options;
    const sentAtMs = environment.clock.monotonicMs();
    const reply = yield* calls.reply(source.name, request, FEED_WAIT_MS + limits.requestTimeoutMs / 2);
    source.other = reply.kind === "led" ? reply.other : undefined;
    if (reply.kind !== "led" || reply.other !== undefined) return undefined;
    source.acceptedAtMs = Math.max(source.acceptedAtMs, sentAtMs);
    return reply;
  }

  #request({ mark, feeds }: Source, step: Lead["step"]): Lead {
    const { bucket, name, pass } = this.subscription;
    const idleMs = Math.floor(this.listener.idleMs);
    const after = feeds[0]?.read.reached ?? 0n;
    const rest = { after, limit: 0, cursors: [], failures: NO_FAILURES, graceMs: 0 };
    return Object.assign({ kind: "lead", bucket, name, pass, run: this.run, step, mark, idleMs } as const, rest);
  }

  #resume(source: Source, { mark, since }: Led, stored: Cursor): void {
    source.feeds = [new FeedReading(stored)];
    source.mark = mark;
    source.isAtEnd = false;
    source.since = since;
    source.done = stored;
    source.saved = { cursor: stored, failures: "" };
  }

  /** Adds a page of a feed to the backlog. The cursor also passes the entries that the subscription leaves out. */
  #take(source: Source, reading: FeedReading, page: FeedPage): void {
    const { primitives } = this.options.environment;
    const last = page.entries.at(-1)?.number;
    const entries = page.entries
      .filter(
        ({ id, number }) => !this.#isLeftOut(source, number) && isWatched(this.subscription, namesOf(primitives, id)),
      )
      .map((entry) => {
        const cause = isBefore(source.since, entry.number) ? "backfill" : causeOf(entry.number);
        return cause === "expiry" || cause === "repeat" ? asNews(source.instance, entry) : entry;
      });
    source.isAtEnd = !page.hasMore;
    source.lastTaken = entries.at(-1)?.number ?? source.lastTaken;
    source.leftOut += page.entries.length - entries.length;
    if (last !== undefined) this.backlog.add(reading, entries, { ...reading.read, reached: last, end: last }, 0);
    this.listener.onNews();
  }

  #isLeftOut({ since }: Source, number: FeedNumber): boolean {
    return this.subscription.isFromNow && isBefore(since, number);
  }

  #sourceOf(member: string): Source | undefined {
    return this.#poller.sources.get(this.options.membership.memberTable.instanceOf(member) ?? 0);
  }
}

function newSource(member: Omit<Member, "feeds">): Source {
  return {
    ...member,
    feeds: [],
    mark: 0,
    since: undefined,
    done: undefined,
    saved: { cursor: undefined, failures: "" },
    isSaving: false,
    lastTaken: 0n,
    leftOut: 0,
    savedAtMs: 0,
    isAtEnd: false,
    acceptedAtMs: -Infinity,
    other: undefined,
    isResponding: false,
  };
}

function isFurther(cursor: Cursor | undefined, saved: Cursor | undefined): boolean {
  if (cursor === undefined || saved === undefined) return false;
  return cursor.reached > saved.reached || cursor.spans?.some((span) => !covers(saved.spans ?? [], span)) === true;
}
