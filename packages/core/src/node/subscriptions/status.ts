/**
 * The status of subscriptions. Each member counts what waits in its own feed, so the backlog is known without a worker
 * or a leader.
 */
import { stampMs } from "../../base/hlc.js";
import { namesOf } from "../../base/key-id.js";
import type { Scope } from "../../base/scope.js";
import { first, Signal, sleep, wait, type Task } from "../../base/task.js";
import type { FeedEntry } from "../../feeds/feed.js";
import { newestStamp } from "../../versions/key-state.js";
import type { MemberStatus } from "../../wire/leader-messages.js";
import type { Message } from "../../wire/messages.js";
import { isWatched } from "../../wire/watch-messages.js";
import { allNames, askMembers, reachable, type Members } from "../admin/ask-members.js";
import type { SubscriptionView } from "../api/subscriptions.js";
import type { OwnFeed, Tally } from "../feeds/own-feed.js";
import { fullNameOf, type Subscription, type SubscriptionFacts } from "../membership/subscription-facts.js";
import type { LeaderService } from "./leader-service.js";
import { isBefore, type PlacesOptions } from "./places.js";

export interface StatusOptions extends Members, PlacesOptions {
  readonly scope: Scope;
  readonly subscriptionFacts: SubscriptionFacts;
  readonly ownFeed: OwnFeed;
  readonly leaderService: LeaderService;
}

interface Counted {
  keys: number;
  /** Since when the first waiting change has waited, in milliseconds since the epoch. */
  oldestMs: number | undefined;
  /** The count that is running, if any. */
  tally: Tally | undefined;
  restUntilMs: number;
}

/** A report waits this long for a fresh count. A long feed takes more, and the last count is then reported. */
const COUNT_WAIT_MS = 1_000;
/** After a count that took longer than that, the next one waits for this multiple of its time. */
const REST_FACTOR = 10;
/** A running worker makes the members hear of it at least this often. */
export const RUNNING_MS = 2_000;
/** After its start, a member gives the workers this long to come back, because they may have waited for it. */
const START_GRACE_MS = 10 * 60_000;

export class SubscriptionStatus {
  readonly #counted = new Map<string, Counted>();
  readonly #ended = new Signal();
  readonly #startedAtMs: number;

  constructor(readonly options: StatusOptions) {
    this.#startedAtMs = options.environment.clock.monotonicMs();
    options.subscriptionFacts.listeners.add((name) => this.#counted.delete(fullNameOf(name)));
  }

  /** Asks all members for their parts. The result has the statuses of each member that has responded. */
  *gather(bucket: string): Task<Map<string, readonly MemberStatus[]>> {
    const { scope } = this.options;
    const own = (answer: (reply: Message) => void): void => void scope.start(this.serve(bucket), answer);
    const ask = { kind: "subscription-status", bucket } as const;
    const replies = yield* askMembers(this.options, reachable(this.options), ask, 2 * COUNT_WAIT_MS, own);
    return new Map(
      [...replies].flatMap(([name, said]) => (said.kind === "subscription-status-said" ? [[name, said.statuses]] : [])),
    );
  }

  *list(bucket: string): Task<SubscriptionView[]> {
    const replies = yield* this.gather(bucket);
    const unreached = allNames(this.options).filter((name) => !replies.has(name));
    const statuses = [...replies.values()].flat();
    return this.#of(bucket)
      .sort((a, b) => (fullNameOf(a) < fullNameOf(b) ? -1 : 1))
      .map((each) =>
        this.#viewOf(
          each,
          statuses.filter((status) => isStatusOf(status, each)),
          unreached,
        ),
      )
      .map((view) => ({ ...view, backlog: Math.max(view.failing, Math.ceil(view.backlog - 0.1)) }));
  }

  own(): SubscriptionView[] {
    return this.#of("").map((each) =>
      this.#viewOf(each, each.endedAtMs === undefined ? [this.statusOf(each)] : [], []),
    );
  }

  /** Responds with this member's part, from a fresh count if that is quick. */
  *serve(bucket: string): Task<Message> {
    const live = (): Subscription[] => this.#of(bucket).filter(({ endedAtMs }) => endedAtMs === undefined);
    const counts = live().map((each) => this.recount(each));
    const what = "the count of a backlog";
    yield* first(
      this.#ended.until(what, () => counts.every(({ tally }) => tally === undefined)),
      sleep(this.options.environment.clock, COUNT_WAIT_MS, what),
    );
    return { kind: "subscription-status-said", statuses: live().map((each) => this.statusOf(each)) };
  }

  statusOf(subscription: Subscription): MemberStatus {
    const { environment, progress, leaderService } = this.options;
    const { bucket, name, pass, keepMs } = subscription;
    const { keys = 0, oldestMs, tally } = this.#counted.get(fullNameOf(subscription)) ?? {};
    const idleMs = Math.floor(leaderService.idleMs(subscription));
    const upMs = environment.clock.monotonicMs() - this.#startedAtMs;
    return {
      bucket,
      name,
      pass,
      backlog: Math.round(1_000 * Math.max(keys, tally?.keys ?? 0)),
      ageMs: Math.max(0, Math.floor(environment.clock.wallMs() - (oldestMs ?? Infinity))),
      idleMs,
      isAbandoned: idleMs > keepMs + RUNNING_MS && upMs > Math.min(keepMs, START_GRACE_MS) + RUNNING_MS,
      failures: progress.of(subscription).failures,
    };
  }

  /** Begins to count the subscription's backlog in this member's feed, unless a count is running or was slow. */
  recount(subscription: Subscription): Counted {
    const { environment, scope } = this.options;
    const counted = this.#counted.get(fullNameOf(subscription)) ?? {
      keys: 0,
      oldestMs: undefined,
      tally: undefined,
      restUntilMs: 0,
    };
    this.#counted.set(fullNameOf(subscription), counted);
    if (counted.tally === undefined && environment.clock.monotonicMs() >= counted.restUntilMs)
      scope.start(this.#count(subscription, counted));
    return counted;
  }

  *#count(subscription: Subscription, counted: Counted): Task {
    const { environment, ownFeed, progress } = this.options;
    const { clock, primitives } = environment;
    const { cursor, since } = progress.of(subscription);
    const beganMs = clock.monotonicMs();
    const tally: Tally = (counted.tally = { keys: 0, first: undefined });
    const counts = ({ id, number }: FeedEntry): boolean =>
      !(subscription.isFromNow && isBefore(since, number)) && isWatched(subscription, namesOf(primitives, id));
    if (yield* ownFeed.count(subscription.bucket, cursor, counts, tally)) {
      counted.oldestMs = tally.first && Math.max(subscription.sinceMs, yield* this.#changedAtMs(tally.first));
      counted.keys = tally.keys;
    }
    const tookMs = clock.monotonicMs() - beganMs;
    counted.tally = undefined;
    counted.restUntilMs = tookMs > COUNT_WAIT_MS ? beganMs + REST_FACTOR * tookMs : 0;
    this.#ended.wake();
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

  #of(bucket: string): Subscription[] {
    return this.options.subscriptionFacts.all().filter((each) => bucket === "" || each.bucket === bucket);
  }

  #viewOf(
    subscription: Subscription,
    statuses: readonly MemberStatus[],
    unreached: readonly string[],
  ): SubscriptionView {
    const { bucket, name, key, prefix, keepMs, endedAtMs } = subscription;
    const nowMs = Math.floor(this.options.environment.clock.wallMs());
    const [freshest] = statuses.toSorted((a, b) => a.idleMs - b.idleMs);
    const lastRunAtMs = endedAtMs === undefined ? nowMs - (freshest?.idleMs ?? 0) : Math.max(0, endedAtMs - keepMs);
    return {
      bucket,
      name,
      key,
      prefix,
      state: endedAtMs !== undefined ? "ended" : nowMs - lastRunAtMs <= RUNNING_MS ? "running" : "idle",
      backlog: statuses.reduce((sum, { backlog }) => sum + backlog, 0) / 1_000,
      ageMs: Math.max(0, ...statuses.map(({ ageMs }) => ageMs)),
      failing: freshest?.failures.count ?? 0,
      failingKeys: freshest?.failures.keys ?? [],
      keepMs,
      idleMs: nowMs - lastRunAtMs,
      lastRunAtMs,
      endsAtMs: endedAtMs ?? lastRunAtMs + keepMs,
      unreached,
    };
  }
}

export function isStatusOf(status: MemberStatus, subscription: Subscription): boolean {
  return fullNameOf(status) === fullNameOf(subscription) && status.pass === subscription.pass;
}
