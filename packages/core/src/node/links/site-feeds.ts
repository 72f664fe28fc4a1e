/** Reads the feeds of all members for one connection, and tells how far they have crossed. */
import { sleep, waitFor, type Task } from "../../base/task.js";
import { FeedReading, type Backlog } from "../../links/backlog.js";
import { feedName, further, type Cursor } from "../../links/feed.js";
import { linkLimits } from "../../links/limits.js";
import { isReadOnlyCaller } from "../../links/link.js";
import { rolledBack, type Halt } from "../../links/pairing.js";
import { covers } from "../../links/spans.js";
import { majority, neededReplies } from "../../quorum/needed.js";
import type { FeedSaid } from "../../wire/link-messages.js";
import type { Message } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { NoReply } from "../rpc/calls.js";
import type { Agreement } from "./handshake.js";
import type { LinkedBuckets } from "./linked-buckets.js";
import { problemOf, type MemberCalls } from "./member-calls.js";

export interface SiteFeedsOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly buckets: Buckets;
  readonly linked: LinkedBuckets;
  readonly memberCalls: MemberCalls;
}

interface Source {
  readonly name: string;
  readonly instance: number;
  /** One for each bucket. */
  readonly feeds: readonly FeedReading[];
  isBusy: boolean;
  isChecked: boolean;
  /** Why its last answer was of no use. */
  problem: string | undefined;
  entriesLeft: number;
}

const RETRY_MS = 250;
/** After a feed's end. Each page costs its member a flush. */
const PAUSE_MS = 25;
const OVERTAKEN: Halt = { state: "offline", reason: "another connection has gone further" };

export class SiteFeeds {
  readonly #sources = new Map<number, Source>();
  readonly #saved = new Map<string, Cursor>();
  readonly #beganMs: number;
  #gaveUpAtMs = 0;
  /** Until then, the members only check the saved position. */
  isFlowing = false;
  onAnswer: () => void = () => {};

  constructor(
    readonly options: SiteFeedsOptions,
    readonly agreement: Agreement,
    readonly backlog: Backlog,
  ) {
    this.#beganMs = options.environment.clock.monotonicMs();
    this.saved({ cursors: agreement.cursors, gone: [] });
  }

  /** Whether all members were asked, and a majority has found the saved position in its feeds. */
  get isChecked(): boolean {
    const all = [...this.#sources.values()];
    const checked = all.filter(({ isChecked }) => isChecked).length;
    return checked >= majority(all.length) && all.every(({ isChecked, problem }) => isChecked || problem !== undefined);
  }

  get problem(): string | undefined {
    return [...this.#sources.values()].find(({ problem }) => problem !== undefined)?.problem;
  }

  get keysLeft(): number {
    const entries = [...this.#sources.values()].reduce((sum, { entriesLeft }) => sum + entriesLeft, 0);
    return this.backlog.size + Math.ceil(entries / this.#owners);
  }

  /**
   * Writes that were acknowledged before this time have crossed; on the monotonic clock, or 0. Each is in W feeds, so
   * fewer than W members that do not answer can be left out. A copy that has moved is in a feed that was read after that (I651).
   */
  get completeMs(): number {
    const all = [...this.#sources.values()];
    const heard = all.filter(({ name }) => this.options.memberCalls.isUp(name));
    const counted = all.length - heard.length < this.#copies ? heard : all;
    const atMs = Math.min(...counted.flatMap(({ feeds }) => feeds.map(({ completeMs }) => completeMs)));
    return atMs > this.#gaveUpAtMs && atMs !== Infinity ? Math.floor(atMs) : 0;
  }

  /** False if the cursors have only passed keys that the link leaves out. */
  get hasUnsavedKeys(): boolean {
    return this.unsaved().cursors.some(
      (cursor) => cursor.spans !== undefined || cursor.count !== this.#savedOf(cursor).count,
    );
  }

  /** What the other site has yet to save. */
  unsaved(): { cursors: Cursor[]; gone: number[] } {
    const { memberTable } = this.options.membership;
    const instances = new Set([...this.#saved.values()].map(({ instance }) => instance));
    return {
      cursors: this.#progress().flatMap((cursor) => this.#newsOf(cursor) ?? []),
      gone: [...instances].filter((instance) => {
        const name = this.#sources.has(instance) ? undefined : memberTable.addressOfInstance(instance)?.name;
        return name !== undefined && memberTable.refusalOf(name, instance) !== undefined;
      }),
    };
  }

  /** All that is known to have crossed, saved or not. */
  get position(): Cursor[] {
    return this.#progress().map((cursor) => further(this.#savedOf(cursor), cursor));
  }

  #progress(): Cursor[] {
    return this.backlog.progress([...this.#sources.values()].flatMap(({ feeds }) => feeds));
  }

  /** The cursor with only its new spans. Undefined if the other site has saved all of it. */
  #newsOf(cursor: Cursor): Cursor | undefined {
    const saved = this.#savedOf(cursor);
    const { reached = 0n, spans: known = [] } = saved.pass === cursor.pass ? saved : {};
    const spans = this.agreement.channel.isCurrent ? cursor.spans?.filter((span) => !covers(known, span)) : undefined;
    if (spans !== undefined && spans.length > 0) return { ...cursor, spans };
    return cursor.reached > reached ? { ...cursor, spans: undefined } : undefined;
  }

  saved({ cursors, gone }: { cursors: readonly Cursor[]; gone: readonly number[] }): void {
    for (const cursor of cursors) {
      const known = this.#saved.get(feedName(cursor));
      this.#saved.set(feedName(cursor), known === undefined ? cursor : further(known, cursor));
    }
    for (const [name, { instance }] of this.#saved) if (gone.includes(instance)) this.#saved.delete(name);
  }

  /** Asks each member that is not being asked. */
  poll(): void {
    const { memberTable } = this.options.membership;
    for (const instance of this.#sources.keys()) {
      if (memberTable.nameOf(instance) !== undefined) continue;
      this.#sources.delete(instance);
      this.#gaveUpAtMs = this.options.environment.clock.monotonicMs();
    }
    for (const { name, instance } of memberTable.members())
      if (!this.#sources.has(instance)) this.#sources.set(instance, this.#sourceOf(name, instance));
    for (const source of this.#sources.values()) {
      const isDue = this.isFlowing ? !this.backlog.isFull : !source.isChecked;
      if (isDue && !source.isBusy) this.agreement.channel.scope.start(this.#readPage(source), this.onAnswer);
    }
  }

  #sourceOf(name: string, instance: number): Source {
    const { link, pass } = this.agreement;
    const feeds = link.terms.buckets.map((bucket) => {
      const saved = this.#savedOf({ instance, bucket });
      return new FeedReading(saved.pass >= pass ? saved : { ...saved, pass, reached: 0n, count: 0, spans: undefined });
    });
    return { name, instance, feeds, isBusy: false, isChecked: false, problem: undefined, entriesLeft: 0 };
  }

  #savedOf({ instance, bucket }: Pick<Cursor, "instance" | "bucket">): Cursor {
    const known = this.#saved.get(feedName({ instance, bucket }));
    return known ?? { instance, bucket, pass: 0, reached: 0n, end: 0n, mark: 0, count: 0 };
  }

  /** A member whose feeds have nothing new holds the request for a while, so this also waits for changes. */
  *#readPage(source: Source): Task {
    const { environment, memberCalls } = this.options;
    const { channel, link, of, keepDeletesMs, otherMs } = this.agreement;
    const feeds = source.feeds.map(({ read }) => ({ saved: this.#savedOf(read), after: read.reached }));
    const share = Math.min(linkLimits.batchKeysMax, Math.ceil(this.backlog.keysMax / this.#sources.size));
    const ask = { kind: "link-feed", ...of, feeds, limit: this.isFlowing ? share : 0, keepDeletesMs, otherMs } as const;
    const askedMs = environment.clock.monotonicMs();
    source.isBusy = true;
    const reply = yield* waitFor<Message | NoReply>(`changes on ${source.name}`, (done) =>
      memberCalls.ask(source.name, ask, done),
    );
    if (reply.kind !== "link-feed-said") {
      source.problem = problemOf(source.name, reply);
      channel.scope.noteFailure(source.problem);
      yield* sleep(environment.clock, RETRY_MS, `the next attempt to read the feed of ${source.name}`);
    } else {
      // An old connection may have been overtaken by a second one, whose position the feed has released. A new one can tell (I649).
      if (reply.verdict === "behind" && environment.clock.monotonicMs() - this.#beganMs > keepDeletesMs / 2)
        yield* channel.quit(OVERTAKEN);
      if (reply.verdict !== "fits") yield* channel.quit(rolledBack(link, reply.verdict === "ahead"));
      source.problem = undefined;
      source.isChecked = true;
      // If the sender has rewound a feed meanwhile, the page does not continue it.
      if (source.feeds.every(({ read }, at) => read.reached === feeds[at]?.after)) this.#take(source, reply, askedMs);
      const pauseMs = reply.pages.some(({ hasMore }) => hasMore) ? 0 : PAUSE_MS;
      yield* sleep(environment.clock, pauseMs, `changes on ${source.name}`);
    }
    source.isBusy = false;
  }

  /** The cursor passes the keys that a narrow link leaves out, and counts only the others (I1071). */
  #take(source: Source, said: FeedSaid, askedMs: number): void {
    const { environment, linked } = this.options;
    const { link } = this.agreement;
    const { pages, end, mark, waitedMs, steadyMs } = said;
    this.#gaveUpAtMs = Math.max(this.#gaveUpAtMs, environment.clock.monotonicMs() - steadyMs);
    source.entriesLeft = 0;
    for (const [at, { entries: all, hasMore, keys }] of pages.slice(0, source.feeds.length).entries()) {
      const entries = all.filter(({ id }) => linked.mayOffer(link, id));
      const feed = source.feeds[at] as FeedReading;
      const last = all.at(-1);
      const { read } = feed;
      const cursor = last ? { ...read, reached: last.number, end, mark, count: read.count + entries.length } : read;
      this.backlog.add(feed, entries, cursor, hasMore ? 0 : askedMs + waitedMs);
      // In a first copy, the keys that are not read yet. Later, at most the changes since. Both would count foreign keys.
      if (hasMore && link.terms.prefix === "" && !isReadOnlyCaller(link))
        source.entriesLeft +=
          keys > cursor.count ? keys - cursor.count : Math.max(0, Math.min(keys, Number(end - cursor.reached)));
    }
  }

  get #owners(): number {
    return Math.max(1, Math.min(this.options.environment.identity.replicas, this.#sources.size));
  }

  /** The fewest copies with which a bucket of the link acknowledges a write. */
  get #copies(): number {
    const counts = this.agreement.link.terms.buckets.map((bucket) => {
      const { n, w } = this.options.buckets.config(bucket);
      const needed = neededReplies(w, n, this.#owners);
      return needed.kind === "needed" ? needed.count : Infinity;
    });
    return Math.min(majority(this.#owners), ...counts);
  }
}
