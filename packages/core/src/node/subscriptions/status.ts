/**
 * The status of subscriptions. Each member counts what waits in its own feed, so the backlog is known without a worker
 * or a leader. The sum of those counts is only an estimate: a member that has received keys from others also counts
 * those that were delivered long ago. So for a short backlog, the keys' owners are asked about each key (I2754).
 */
import type { Scope } from "../../base/scope.js";
import { all, type Task } from "../../base/task.js";
import { causeOf, type FeedNumber } from "../../feeds/feed.js";
import type { MemberStatus, Waiting } from "../../wire/leader-messages.js";
import type { Message } from "../../wire/messages.js";
import { allNames, askMembers, reachable } from "../admin/ask-members.js";
import type { SubscriptionView } from "../api/subscriptions.js";
import { fullNameOf, type Subscription } from "../membership/subscription-facts.js";
import { withErrorText, type ErrorTexts } from "./error-texts.js";
import type { LeaderService } from "./leader-service.js";
import { isNews, locate, type LocateOptions, type Located } from "./located.js";
import { COUNT_WAIT_MS, OwnBacklogs, type OwnBacklogsOptions } from "./own-backlogs.js";

export interface StatusOptions extends OwnBacklogsOptions, LocateOptions {
  readonly scope: Scope;
  readonly leaderService: LeaderService;
  readonly errorTexts: ErrorTexts;
}

/** The most waiting keys that a member names in one response, for all subscriptions together. */
const NAMED_MAX = 4_096;
/** A running worker makes the members hear of it at least this often. */
export const RUNNING_MS = 2_000;
/** After its start, a member gives the workers this long to come back, because they may have waited for it. */
const START_GRACE_MS = 10 * 60_000;

export class SubscriptionStatus {
  readonly backlogs: OwnBacklogs;
  readonly #startedAtMs: number;

  constructor(readonly options: StatusOptions) {
    this.#startedAtMs = options.environment.clock.monotonicMs();
    this.backlogs = new OwnBacklogs(options);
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
    const subscriptions = this.#of(bucket).sort((a, b) => (fullNameOf(a) < fullNameOf(b) ? -1 : 1));
    return yield* all(subscriptions.map((each) => this.#listed(each, replies, unreached)));
  }

  *#listed(
    subscription: Subscription,
    replies: ReadonlyMap<string, readonly MemberStatus[]>,
    unreached: readonly string[],
  ): Task<SubscriptionView> {
    const statuses = new Map<string, MemberStatus>();
    for (const [member, own] of replies)
      for (const status of own) if (isStatusOf(status, subscription)) statuses.set(member, status);
    const view = this.#viewOf(subscription, [...statuses.values()], unreached);
    if (view.state === "ended") return { ...view, isEstimate: false };
    const exact = statuses.size === replies.size ? yield* this.#exactly(subscription, statuses) : undefined;
    const backlog = Math.max(view.failing, exact?.backlog ?? Math.ceil(view.backlog - 0.1));
    return {
      ...view,
      backlog,
      ageMs: exact?.ageMs ?? view.ageMs,
      isEstimate: exact === undefined || unreached.length > 0,
    };
  }

  /** Counts the keys that a leader would deliver. Returns undefined unless each member has named its waiting keys. */
  *#exactly(
    subscription: Subscription,
    statuses: ReadonlyMap<string, MemberStatus>,
  ): Task<Pick<SubscriptionView, "backlog" | "ageMs"> | undefined> {
    const named = new Map<string, { readonly id: Uint8Array; readonly by: Map<string, FeedNumber> }>();
    for (const [member, { waiting }] of statuses) {
      if (waiting === undefined) return undefined;
      for (const { id, number } of waiting.keys)
        named.getOrInsert(id.join(), { id, by: new Map() }).by.set(member, number);
    }
    const keys = [...named.values()];
    const isAsked = (member: string): boolean => statuses.has(member);
    const located = yield* locate(this.options, subscription, keys, (owners) => owners.filter(isAsked));
    if (located.some(({ owners, places }) => places.size < owners.filter(isAsked).length)) return undefined;
    const waitingOf = (member: string): Waiting => statuses.get(member)?.waiting as Waiting;
    const waiting = keys.filter(({ by }, at) => {
      const key = located[at] as Located;
      const isDelivered = (member: string, number: FeedNumber | undefined): boolean =>
        !by.has(member) && number !== undefined && number <= waitingOf(member).end;
      return by.entries().some(([member, number]) => {
        const copy = key.places.get(member);
        return copy && ((causeOf(number) === "repeat" && !copy.isOld) || isNews(subscription, key, copy, isDelivered));
      });
    });
    // A member tells only the age of its first key, which counts if that key is really waiting.
    const ages = waiting.flatMap(({ by }) =>
      [...by].flatMap(([member, number]) =>
        waitingOf(member).keys[0]?.number === number ? (statuses.get(member) as MemberStatus).ageMs : [],
      ),
    );
    const others = waiting.flatMap(({ by }) => [...by.keys()].map((member) => statuses.get(member)?.ageMs ?? 0));
    const ageMs = waiting.length === 0 ? 0 : ages.length > 0 ? Math.max(...ages) : Math.min(...others);
    return { backlog: waiting.length, ageMs };
  }

  own(): SubscriptionView[] {
    return this.#of("").map((each) =>
      this.#viewOf(each, each.endedAtMs === undefined ? [this.statusOf(each)] : [], []),
    );
  }

  /** Responds with this member's part, from a fresh count if that is quick. */
  *serve(bucket: string): Task<Message> {
    const live = (): Subscription[] => this.#of(bucket).filter(({ endedAtMs }) => endedAtMs === undefined);
    const askedMs = this.options.environment.clock.monotonicMs();
    yield* this.backlogs.refresh(live());
    let room = NAMED_MAX;
    const statuses = live().map((each): MemberStatus => {
      const waiting = this.backlogs.waitingOf(each, askedMs);
      if (waiting === undefined || waiting.keys.length > room) return this.statusOf(each);
      room -= waiting.keys.length;
      return { ...this.statusOf(each), waiting };
    });
    return { kind: "subscription-status-said", statuses };
  }

  statusOf(subscription: Subscription): MemberStatus {
    const { environment, progress, leaderService, errorTexts } = this.options;
    const { bucket, name, pass, keepMs } = subscription;
    const { keys, oldestMs } = this.backlogs.of(subscription);
    errorTexts.review(subscription);
    const idleMs = Math.floor(leaderService.idleMs(subscription));
    const upMs = environment.clock.monotonicMs() - this.#startedAtMs;
    return {
      bucket,
      name,
      pass,
      backlog: Math.round(1_000 * keys),
      ageMs: Math.max(0, Math.floor(environment.clock.wallMs() - (oldestMs ?? Infinity))),
      idleMs,
      isAbandoned: idleMs > keepMs + RUNNING_MS && upMs > Math.min(keepMs, START_GRACE_MS) + RUNNING_MS,
      failures: progress.of(subscription).failures,
    };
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
    const stored = statuses.flatMap(({ failures }) => failures.keys);
    const lastRunAtMs = endedAtMs === undefined ? nowMs - (freshest?.idleMs ?? 0) : Math.max(0, endedAtMs - keepMs);
    return {
      bucket,
      name,
      key,
      prefix,
      state: endedAtMs !== undefined ? "ended" : nowMs - lastRunAtMs <= RUNNING_MS ? "running" : "idle",
      backlog: statuses.reduce((sum, { backlog }) => sum + backlog, 0) / 1_000,
      isEstimate: true,
      ageMs: Math.max(0, ...statuses.map(({ ageMs }) => ageMs)),
      failing: freshest?.failures.count ?? 0,
      failingKeys: freshest?.failures.keys.map((each) => withErrorText(each, stored)) ?? [],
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
