/**
 * Reads the change feeds of all members for one connection of a link, and tracks how far the other site has confirmed
 * them.
 */
import { sleep, waitFor, type Task } from "../../base/task.js";
import { FeedReading, type Backlog } from "../../links/backlog.js";
import { feedName, further, numbersBetween, type Cursor } from "../../links/feed.js";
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
  /**
   * How far the change feeds of the member `name` have been read and replicated. It has one feed for each bucket of the
   * link.
   */
  readonly feeds: readonly FeedReading[];
  isBusy: boolean;
  isChecked: boolean;
  /** Why the last request to the member `name` for its change feeds failed; undefined if it succeeded. */
  problem: string | undefined;
  entriesLeft: number;
}

const RETRY_MS = 250;
/**
 * Once a member's change feeds have been read to the end, this is the pause before it is asked for further changes.
 * Before each response with changes, that member records on disk how far it has served its feeds. That costs an fsync,
 * so changes should not be fetched one write at a time.
 */
const PAUSE_MS = 25;
const OVERTAKEN: Halt = { state: "offline", reason: "another connection has gone further" };

export class SiteFeeds {
  readonly #sources = new Map<number, Source>();
  readonly #saved = new Map<string, Cursor>();
  readonly #beganMs: number;
  #gaveUpAtMs = 0;
  /**
   * Whether both sites have said that they are ready to replicate. Until then, this site's members return no entries of
   * their change feeds. They only check that the other site can resume from its saved position: that its cursors are
   * neither ahead of their feeds, nor behind tombstones that may have been reaped.
   */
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

  /**
   * Whether the position from which the other site wants to resume has been checked against this site's change feeds.
   * Every member must have responded or failed. And a majority must have confirmed that the position is neither ahead
   * of their feeds, nor behind tombstones that may have been reaped.
   */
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
   * All writes that were acknowledged before this time have been replicated to the other site. It is on the monotonic
   * clock, or 0 if unknown.
   *
   * Each acknowledged write is in the change feeds of W members, so members that are down can be ignored as long as
   * there are fewer than W of them. But rebalancing can move a key from a member whose feed is read later to one whose
   * feed was read earlier, so that neither read lists it. So the time counts only if all feeds were read after the last
   * time that a member deleted a copy which had moved (I651).
   */
  get completeMs(): number {
    const all = [...this.#sources.values()];
    const heard = all.filter(({ name }) => this.options.memberCalls.isUp(name));
    const counted = all.length - heard.length < this.#copies ? heard : all;
    const atMs = Math.min(...counted.flatMap(({ feeds }) => feeds.map(({ completeMs }) => completeMs)));
    return atMs > this.#gaveUpAtMs && atMs !== Infinity ? Math.floor(atMs) : 0;
  }

  /**
   * Whether keys were replicated to the other site since it last saved its position. It is false if the cursors have
   * only moved past keys that the link does not replicate, such as those outside its prefix.
   */
  get hasUnsavedKeys(): boolean {
    return this.unsaved().cursors.some(
      (cursor) => cursor.spans !== undefined || cursor.count !== this.#savedOf(cursor).count,
    );
  }

  /**
   * What the other site must be told to bring its saved position up to date: the cursors that have moved since it last
   * saved them, and the instances that are no longer members here, whose cursors it can drop.
   */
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

  /** The cursors that cover everything the other site is known to have stored, whether or not it has saved them yet. */
  get position(): Cursor[] {
    return this.#progress().map((cursor) => further(this.#savedOf(cursor), cursor));
  }

  #progress(): Cursor[] {
    return this.backlog.progress([...this.#sources.values()].flatMap(({ feeds }) => feeds));
  }

  /**
   * Returns the part of a change feed's progress, `cursor`, that the other site has not saved yet, or undefined if it
   * has saved all of it. Of the cursor's `spans` (later ranges of the feed that are already replicated), the result has
   * only the new ones.
   */
  #newsOf(cursor: Cursor): Cursor | undefined {
    const saved = this.#savedOf(cursor);
    const { reached = 0n, spans: known = [] } = saved.pass === cursor.pass ? saved : {};
    const spans = cursor.spans?.filter((span) => !covers(known, span));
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

  /** Requests the next page of changes from each member that has no request outstanding. */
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

  /**
   * Reads the next page of one member's change feeds. If they have nothing new, the member holds the request for a
   * while (a long poll), so this also waits for changes.
   */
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
      // `behind` means that the other site's cursor is before tombstones that may have been reaped here, which normally
      // shows that it has lost data. But on an old connection, the cursor may merely be outdated: a second connection
      // may have replicated further, and allowed that reaping. So only reconnect. The new connection gets the other
      // site's current position, and can tell the two cases apart (I649).
      if (reply.verdict === "behind" && environment.clock.monotonicMs() - this.#beganMs > keepDeletesMs / 2)
        yield* channel.quit(OVERTAKEN);
      if (reply.verdict !== "fits") yield* channel.quit(rolledBack(link, reply.verdict === "ahead"));
      source.problem = undefined;
      source.isChecked = true;
      // While this request was running, the reading of a change feed may have been set back to an earlier cursor
      // (`FeedReading.rewind`). The response then no longer continues from where that feed is, and is discarded.
      if (source.feeds.every(({ read }, at) => read.reached === feeds[at]?.after)) this.#take(source, reply, askedMs);
      const pauseMs = reply.pages.some(({ hasMore }) => hasMore) ? 0 : PAUSE_MS;
      yield* sleep(environment.clock, pauseMs, `changes on ${source.name}`);
    }
    source.isBusy = false;
  }

  /**
   * Adds the keys that a member has read from its change feeds to the backlog. Keys that the link does not replicate,
   * because of its prefix or because it is read-only, are left out, but the feed's cursor moves past them too (I1071).
   *
   * The new cursor is queued with the keys, and counts as reached only once the other site has confirmed them. Its
   * `count` is the number of keys from that feed so far, without those that were left out. So if a reached cursor has
   * another count than the saved one, the other site has received keys since it last saved its position
   * (`hasUnsavedKeys`).
   */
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
      // Estimate how many entries of the change feed are still unread, for the link's status. While a bucket is copied
      // for the first time, these are its keys that have not been read yet. Later, they are at most the writes since
      // the cursor. A link that replicates only some keys has no estimate, because both numbers would include the other
      // keys.
      if (hasMore && link.terms.prefix === "" && !isReadOnlyCaller(link))
        source.entriesLeft +=
          keys > cursor.count ? keys - cursor.count : Math.max(0, Math.min(keys, numbersBetween(cursor.reached, end)));
    }
  }

  get #owners(): number {
    return Math.max(1, Math.min(this.options.environment.identity.replicas, this.#sources.size));
  }

  /**
   * The fewest replicas that an acknowledged write in any of the link's buckets is on: the lowest W, but at most a
   * majority.
   */
  get #copies(): number {
    const counts = this.agreement.link.terms.buckets.map((bucket) => {
      const { n, w } = this.options.buckets.config(bucket);
      const needed = neededReplies(w, n, this.#owners);
      return needed.kind === "needed" ? needed.count : Infinity;
    });
    return Math.min(majority(this.#owners), ...counts);
  }
}
