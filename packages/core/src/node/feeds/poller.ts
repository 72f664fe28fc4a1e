/** Reads the change feeds of all members into a follower's backlog, with one request to each member at a time. */
import type { Scope } from "../../base/scope.js";
import { IDLE, Signal, sleep, type Task } from "../../base/task.js";
import type { Backlog, FeedReading } from "../../feeds/backlog.js";
import { feedLimits } from "../../feeds/limits.js";
import type { FeedPage } from "../../wire/link-messages.js";
import type { Environment } from "../environment.js";
import type { Membership } from "../membership/membership.js";

export interface PollerOptions {
  readonly environment: Environment;
  readonly membership: Membership;
}

/** A member, as one follower reads it. */
export interface Source {
  readonly name: string;
  readonly instance: number;
  /** The member's tasks. They end when it leaves the cluster. */
  readonly scope: Scope;
  /** How far the member's feeds have been read. It has one for each of the follower's buckets. */
  readonly feeds: readonly FeedReading[];
}

export interface Response {
  readonly pages: readonly FeedPage[];
  /** Adds the pages to the backlog. */
  readonly take?: () => void;
  /** The pause before the next request if no feed has more, so that a busy feed is not read one write at a time. */
  readonly pauseMs: number;
}

/** What differs between the kinds of followers. */
export interface PollRules<Own extends Source> {
  /** The follower's state for a member that it has not read yet. */
  sourceOf(member: Omit<Source, "feeds">): Own;
  /** Whether to ask the member now. It is checked again at each `poll`. */
  isDue(source: Own): boolean;
  /** Asks for up to `limit` entries after those that were read. Returns undefined if the member has failed. */
  ask(source: Own, limit: number): Task<Response | undefined>;
  /** Called after each response and its pause. */
  onPolled?(): void;
  onLeft?(): void;
  /** What operators are told that the pause waits for. */
  waitOf?(source: Own): string;
}

const RETRY_MS = 250;

export class Poller<Own extends Source> {
  /** The members, by instance. */
  readonly sources = new Map<number, Own>();
  readonly #due = new Signal();

  constructor(
    readonly options: PollerOptions,
    readonly scope: Scope,
    readonly backlog: Backlog,
    readonly rules: PollRules<Own>,
  ) {}

  get all(): Own[] {
    return [...this.sources.values()];
  }

  /** Forgets the members that have left, and asks each of the others that is due. Call this periodically. */
  poll(): void {
    const { memberTable } = this.options.membership;
    for (const { instance, scope } of this.sources.values()) {
      if (memberTable.nameOf(instance) !== undefined) continue;
      scope.stop();
      this.sources.delete(instance);
      this.rules.onLeft?.();
    }
    const added = memberTable
      .members()
      .filter(({ instance }) => !this.sources.has(instance))
      .map(({ name, instance }) => this.rules.sourceOf({ name, instance, scope: this.scope.child() }));
    for (const source of added) this.sources.set(source.instance, source);
    for (const source of added) source.scope.start(this.#read(source));
    this.#due.wake();
  }

  *#read(source: Own): Task {
    const { clock } = this.options.environment;
    for (; ; this.rules.onPolled?.()) {
      yield* this.#due.until(IDLE, () => this.rules.isDue(source));
      const after = source.feeds.map(({ read }) => read.reached);
      const share = Math.min(feedLimits.batchKeysMax, Math.ceil(this.backlog.keysMax / this.sources.size));
      const response = yield* this.rules.ask(source, share);
      if (response === undefined) {
        yield* sleep(clock, RETRY_MS, `the next attempt to read the feed of ${source.name}`);
        continue;
      }
      // While the request was running, a feed may have been set back to an earlier cursor (`FeedReading.rewind`). The
      // response then no longer continues from where that feed is, and is discarded.
      if (source.feeds.every(({ read }, at) => read.reached === after[at])) response.take?.();
      const hasMore = response.pages.some((page) => page.hasMore);
      yield* sleep(clock, hasMore ? 0 : response.pauseMs, this.rules.waitOf?.(source));
    }
  }
}
