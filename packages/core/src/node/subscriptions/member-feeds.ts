/**
 * A leader's view of the members. It reads each one's change feed into the backlog, and has each store how far the
 * workers have got in it. The same requests keep the members accepting this leader.
 */
import { namesOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { IDLE, sleep, type Task } from "../../base/task.js";
import { FeedReading, type Backlog, type Naming } from "../../links/backlog.js";
import { causeOf, further, hasPassed, type Cursor, type FeedEntry, type FeedNumber } from "../../links/feed.js";
import { linkLimits } from "../../links/limits.js";
import { covers } from "../../links/spans.js";
import { majority } from "../../quorum/needed.js";
import { NO_FAILURES, type Failures, type Lead, type Led } from "../../wire/leader-messages.js";
import type { FeedPage } from "../../wire/link-messages.js";
import type { Message } from "../../wire/messages.js";
import { isWatched } from "../../wire/watch-messages.js";
import type { Environment } from "../environment.js";
import { FEED_WAIT_MS } from "../links/own-feed.js";
import type { Membership } from "../membership/membership.js";
import type { Subscription } from "../membership/subscription-facts.js";
import type { NoReply } from "../rpc/calls.js";
import { ACCEPT_MS } from "./leader-service.js";
import { isBefore } from "./places.js";

export interface MemberFeedsOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  /** Sends a request to a member, which may be this one. */
  readonly ask: (member: string, message: Message, timeoutMs: number) => Task<Message | NoReply>;
}

/** What the leader does when the members have responded, and what it tells them. */
export interface FeedListener {
  readonly idleMs: number;
  onNews(): void;
}

interface Source {
  readonly name: string;
  readonly scope: Scope;
  /** Undefined until the member has told its stored cursor. */
  reading: FeedReading | undefined;
  mark: number;
  since: FeedNumber | undefined;
  /** How far the workers have got in the member's feed, and how much of that the member has stored. */
  done: Cursor | undefined;
  saved: { readonly cursor: Cursor | undefined; readonly failures: string };
  isSaving: boolean;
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
const RETRY_MS = 250;
/** The pause after a feed's end was reached, so that a busy feed is not read one write at a time. */
const PAUSE_MS = 15;

/** Whether a member has listed the key for another delivery, even if a worker has already handled its state. */
export function isRepeat({ digest, number }: Naming): boolean {
  return digest >> 64n !== 0n && causeOf(number) === "repeat";
}

/** Gives an entry a digest that no state has, so that the backlog does not drop it for a state that was delivered. */
export function asNews(entry: FeedEntry): FeedEntry {
  return { ...entry, digest: entry.number << 64n };
}

export class MemberFeeds {
  readonly run: number;
  readonly #sources = new Map<number, Source>();

  constructor(
    readonly options: MemberFeedsOptions,
    readonly scope: Scope,
    readonly subscription: Subscription,
    readonly backlog: Backlog,
    readonly listener: FeedListener,
  ) {
    this.run = Math.floor(options.environment.rng.float() * 2 ** 32);
  }

  /** Whether a majority of the members accepts this leader, and will for a while. */
  get isAccepted(): boolean {
    const sinceMs = this.options.environment.clock.monotonicMs() - (ACCEPT_MS - HANDOVER_MS);
    const sources = [...this.#sources.values()];
    return sources.filter(({ acceptedAtMs }) => acceptedAtMs > sinceMs).length >= majority(sources.length);
  }

  /** Another leader that is up, if too many members keep to such leaders for this one to get a majority. */
  get rival(): string | undefined {
    const { environment, membership } = this.options;
    const rivals = [...this.#sources.values()].flatMap(({ other }) =>
      other !== undefined && other !== environment.self && membership.seemsAlive(other) ? other : [],
    );
    return this.#sources.size - rivals.length < majority(this.#sources.size) ? rivals[0] : undefined;
  }

  isResponding(member: string): boolean {
    return this.#sourceOf(member)?.isResponding === true;
  }

  /** The member that has listed a key. Undefined if it has left, or has restarted so that its feed is read again. */
  namerOf({ feed }: Naming): string | undefined {
    const source = this.#sources.get(feed.resumed.instance);
    return source?.reading === feed ? source.name : undefined;
  }

  /** Whether a handler has finished the state that the member's feed lists under this number, or a later one. */
  isDelivered(member: string, number: FeedNumber | undefined): boolean {
    const source = this.#sourceOf(member);
    if (source === undefined || number === undefined || this.#isLeftOut(source, number)) return false;
    return hasPassed(source.done, number);
  }

  /** Begins to read the feeds of new members, and forgets those that are gone. */
  followMembers(): void {
    const { memberTable } = this.options.membership;
    for (const [instance, { scope }] of this.#sources) {
      if (memberTable.nameOf(instance) !== undefined) continue;
      scope.stop();
      this.#sources.delete(instance);
    }
    const added = memberTable.members().filter(({ instance }) => !this.#sources.has(instance));
    for (const { name, instance } of added) this.#sources.set(instance, newSource(name, this.scope.child()));
    for (const source of added.map(({ instance }) => this.#sources.get(instance) as Source))
      source.scope.start(this.#read(source));
  }

  /** Has each member store the progress in its feed, if there is any. */
  save(failures: Failures): void {
    const text = JSON.stringify(failures);
    this.#noteProgress();
    for (const source of this.#sources.values()) {
      const isNews = isFurther(source.done, source.saved.cursor) || source.saved.failures !== text;
      if (isNews && source.isResponding && !source.isSaving) source.scope.start(this.#save(source, failures, text));
    }
  }

  /** The last requests of this leader. The members accept another one after `graceMs`. */
  resignations(failures: Failures, graceMs: number): [member: string, Lead][] {
    this.#noteProgress();
    return [...this.#sources.values()].map((source) => [
      source.name,
      { ...this.#request(source, "resign"), cursors: source.done ? [source.done] : [], failures, graceMs },
    ]);
  }

  #noteProgress(): void {
    const sources = [...this.#sources.values()].filter(({ reading }) => reading !== undefined);
    this.backlog.dropKnown();
    const cursors = this.backlog.progress(sources.map(({ reading }) => reading as FeedReading));
    for (const [at, source] of sources.entries()) source.done = further(source.done as Cursor, cursors[at] as Cursor);
  }

  *#save(source: Source, failures: Failures, text: string): Task {
    const { done: cursor, mark } = source;
    source.isSaving = true;
    const led = yield* this.#ask(source, {
      ...this.#request(source, "save"),
      cursors: cursor ? [cursor] : [],
      failures,
    });
    source.isSaving = false;
    if (led?.mark === mark) source.saved = { cursor, failures: text };
  }

  *#read(source: Source): Task {
    const { clock } = this.options.environment;
    for (;;) {
      const { reading } = source;
      const after = reading?.read.reached ?? 0n;
      const share = Math.ceil(linkLimits.backlogKeys.most / this.#sources.size);
      const limit = this.backlog.isFull ? 0 : Math.min(linkLimits.batchKeysMax, share);
      const led = yield* this.#ask(source, { ...this.#request(source, "read"), after, limit });
      const [stored] = led?.cursors ?? [];
      source.isResponding = led !== undefined;
      if (led !== undefined && stored !== undefined) this.#resume(source, led, stored);
      // The reading may have gone back meanwhile, and the page then no longer continues it.
      else if (led?.page !== undefined && reading?.read.reached === after) this.#take(source, reading, led.page);
      this.listener.onNews();
      const pauseMs = stored !== undefined || led?.page?.hasMore === true ? 0 : led?.page ? PAUSE_MS : RETRY_MS;
      yield* sleep(clock, limit === 0 && led !== undefined ? RETRY_MS / 5 : pauseMs, IDLE);
    }
  }

  /** Returns the member's response if it accepts this leader. */
  *#ask(source: Source, request: Lead): Task<Led | undefined> {
    const { environment, ask } = this.options;
    const sentAtMs = environment.clock.monotonicMs();
    const reply = yield* ask(source.name, request, FEED_WAIT_MS + limits.requestTimeoutMs / 2);
    source.other = reply.kind === "led" ? reply.other : undefined;
    if (reply.kind !== "led" || reply.other !== undefined) return undefined;
    source.acceptedAtMs = Math.max(source.acceptedAtMs, sentAtMs);
    return reply;
  }

  #request({ mark }: Source, step: Lead["step"]): Lead {
    const { bucket, name, pass } = this.subscription;
    const idleMs = Math.floor(this.listener.idleMs);
    const unused = { after: 0n, limit: 0, cursors: [], failures: NO_FAILURES, graceMs: 0 };
    return Object.assign({ kind: "lead", bucket, name, pass, run: this.run, step, mark, idleMs } as const, unused);
  }

  #resume(source: Source, { mark, since }: Led, stored: Cursor): void {
    source.reading = new FeedReading(stored);
    source.mark = mark;
    source.since = since;
    source.done = stored;
    source.saved = { cursor: stored, failures: "" };
  }

  /** Adds a page of a feed to the backlog. The cursor also passes the entries that the subscription leaves out. */
  #take(source: Source, reading: FeedReading, page: FeedPage): void {
    const { primitives } = this.options.environment;
    const last = page.entries.at(-1)?.number;
    if (last === undefined) return;
    const entries = page.entries
      .filter(
        ({ id, number }) => !this.#isLeftOut(source, number) && isWatched(this.subscription, namesOf(primitives, id)),
      )
      .map((entry) => {
        const cause = isBefore(source.since, entry.number) ? "backfill" : causeOf(entry.number);
        return cause === "expiry" || cause === "repeat" ? asNews(entry) : entry;
      });
    this.backlog.add(reading, entries, { ...reading.read, reached: last, end: last }, 0);
  }

  #isLeftOut({ since }: Source, number: FeedNumber): boolean {
    return this.subscription.isFromNow && isBefore(since, number);
  }

  #sourceOf(member: string): Source | undefined {
    return this.#sources.get(this.options.membership.memberTable.instanceOf(member) ?? 0);
  }
}

function newSource(name: string, scope: Scope): Source {
  return {
    name,
    scope,
    reading: undefined,
    mark: 0,
    since: undefined,
    done: undefined,
    saved: { cursor: undefined, failures: "" },
    isSaving: false,
    acceptedAtMs: -Infinity,
    other: undefined,
    isResponding: false,
  };
}

function isFurther(cursor: Cursor | undefined, saved: Cursor | undefined): boolean {
  if (cursor === undefined || saved === undefined) return false;
  return cursor.reached > saved.reached || cursor.spans?.some((span) => !covers(saved.spans ?? [], span)) === true;
}
