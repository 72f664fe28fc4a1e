/**
 * Reads the change feeds of all members for one connection of a link, and tracks how far the other site has confirmed
 * them.
 */
import type { Task } from "../../base/task.js";
import { FeedReading, type Backlog } from "../../feeds/backlog.js";
import { feedName, further, numbersBetween, type Cursor } from "../../feeds/feed.js";
import { covers } from "../../feeds/spans.js";
import { isReadOnlyCaller } from "../../links/link.js";
import { rolledBack, type Halt } from "../../links/pairing.js";
import { majority, neededReplies } from "../../quorum/needed.js";
import type { FeedSaid } from "../../wire/link-messages.js";
import type { MessageOf } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import { problemOf, type MemberCalls } from "../feeds/member-calls.js";
import { Poller, type Response, type Source as Member } from "../feeds/poller.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { Membership } from "../membership/membership.js";
import type { Agreement } from "./handshake.js";
import type { LinkedBuckets } from "./linked-buckets.js";

export type LinkRequest = MessageOf<"link-feed" | "link-copies" | "link-store">;

export interface SiteFeedsOptions {
  readonly environment: Environment;
  readonly membership: Membership;
  readonly buckets: Buckets;
  readonly linked: LinkedBuckets;
  readonly memberCalls: MemberCalls<LinkRequest>;
}

interface Source extends Member {
  isChecked: boolean;
  /** Why the last request to the member `name` for its change feeds failed; undefined if it succeeded. */
  problem: string | undefined;
  entriesLeft: number;
}

/**
 * Once a member's change feeds have been read to the end, this is the pause before it is asked for further changes.
 * Before each response with changes, that member records on disk how far it has served its feeds. That costs an fsync,
 * so changes should not be fetched one write at a time.
 */
const PAUSE_MS = 25;
const OVERTAKEN: Halt = { state: "offline", reason: "another connection has gone further" };

export class SiteFeeds {
  readonly #poller: Poller<Source>;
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
    this.#poller = new Poller<Source>(options, agreement.channel.scope, backlog, {
      sourceOf: (member) => this.#sourceOf(member),
      isDue: ({ isChecked }) => (this.isFlowing ? !backlog.isFull : !isChecked),
      ask: (source, limit) => this.#ask(source, limit),
      waitOf,
      onPolled: () => this.onAnswer(),
      onLeft: () => (this.#gaveUpAtMs = options.environment.clock.monotonicMs()),
    });
    this.saved({ cursors: agreement.cursors, gone: [] });
  }

  /**
   * Whether the position from which the other site wants to resume has been checked against this site's change feeds.
   * Every member must have responded or failed. And a majority must have confirmed that the position is neither ahead
   * of their feeds, nor behind tombstones that may have been reaped.
   */
  get isChecked(): boolean {
    const { all } = this.#poller;
    const checked = all.filter(({ isChecked }) => isChecked).length;
    return checked >= majority(all.length) && all.every(({ isChecked, problem }) => isChecked || problem !== undefined);
  }

  get problem(): string | undefined {
    return this.#poller.all.find(({ problem }) => problem !== undefined)?.problem;
  }

  get keysLeft(): number {
    const entries = this.#poller.all.reduce((sum, { entriesLeft }) => sum + entriesLeft, 0);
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
    const { all } = this.#poller;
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
    const instances = new Set(this.#saved.values().map(({ instance }) => instance));
    return {
      cursors: this.#progress().flatMap((cursor) => this.#newsOf(cursor) ?? []),
      gone: [...instances].filter((instance) => {
        const name = this.#poller.sources.has(instance) ? undefined : memberTable.addressOfInstance(instance)?.name;
        return name !== undefined && memberTable.refusalOf(name, instance) !== undefined;
      }),
    };
  }

  /** The cursors that cover everything the other site is known to have stored, whether or not it has saved them yet. */
  get position(): Cursor[] {
    return this.#progress().map((cursor) => further(this.#savedOf(cursor), cursor));
  }

  #progress(): Cursor[] {
    return this.backlog.progress(this.#poller.all.flatMap(({ feeds }) => feeds));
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
    this.#poller.poll();
  }

  #sourceOf(member: Omit<Member, "feeds">): Source {
    const { instance } = member;
    const { link, pass } = this.agreement;
    const feeds = link.terms.buckets.map((bucket) => {
      const saved = this.#savedOf({ instance, bucket });
      return new FeedReading(saved.pass >= pass ? saved : { ...saved, pass, reached: 0n, count: 0, spans: undefined });
    });
    return { ...member, feeds, isChecked: false, problem: undefined, entriesLeft: 0 };
  }

  #savedOf({ instance, bucket }: Pick<Cursor, "instance" | "bucket">): Cursor {
    const known = this.#saved.get(feedName({ instance, bucket }));
    return known ?? { instance, bucket, pass: 0, reached: 0n, end: 0n, mark: 0, count: 0 };
  }

  /**
   * Reads the next page of one member's change feeds. If they have nothing new, the member holds the request for a
   * while (a long poll), so this also waits for changes.
   */
  *#ask(source: Source, share: number): Task<Response | undefined> {
    const { environment, memberCalls } = this.options;
    const { channel, link, of, keepDeletesMs, otherMs } = this.agreement;
    const feeds = source.feeds.map(({ read }) => ({ saved: this.#savedOf(read), after: read.reached }));
    const ask = { kind: "link-feed", ...of, feeds, limit: this.isFlowing ? share : 0, keepDeletesMs, otherMs } as const;
    const askedMs = environment.clock.monotonicMs();
    const reply = yield* memberCalls.reply(source.name, ask, undefined, waitOf(source));
    if (reply.kind !== "link-feed-said") {
      source.problem = problemOf(source.name, reply);
      channel.scope.noteFailure(source.problem);
      return undefined;
    }
    // `behind` means that the other site's cursor is before tombstones that may have been reaped here, which normally
    // shows that it has lost data. But on an old connection, the cursor may merely be outdated: a second connection
    // may have replicated further, and allowed that reaping. So only reconnect. The new connection gets the other
    // site's current position, and can tell the two cases apart (I649).
    if (reply.verdict === "behind" && environment.clock.monotonicMs() - this.#beganMs > keepDeletesMs / 2)
      yield* channel.quit(OVERTAKEN);
    if (reply.verdict !== "fits") yield* channel.quit(rolledBack(link, reply.verdict === "ahead"));
    source.problem = undefined;
    source.isChecked = true;
    return { pages: reply.pages, take: () => this.#take(source, reply, askedMs), pauseMs: PAUSE_MS };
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
    return Math.max(1, Math.min(this.options.environment.identity.replicas, this.#poller.sources.size));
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

function waitOf({ name }: Member): string {
  return `changes on ${name}`;
}
