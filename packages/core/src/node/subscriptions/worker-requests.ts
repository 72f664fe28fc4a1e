/**
 * Serves the requests of workers. It validates them, and forwards them to the member that leads the subscription. That
 * member also creates and deletes it, so that workers which start together agree on one subscription.
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { durationText } from "../../base/duration-text.js";
import { idOf, isOrderedKind, namesOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { bucketProblem, isTableBucket, quote, SYSTEM_BUCKET } from "../../base/names.js";
import type { Scope } from "../../base/scope.js";
import { Signal, wait, type Task } from "../../base/task.js";
import type { Hangup } from "../../ports/hangup.js";
import type {
  DeleteSubscription,
  OpenSubscription,
  SubscriptionRequest,
  SubscriptionSaid,
  WorkOnSubscription,
} from "../../wire/subscription-messages.js";
import { isWatched, type WatchScope } from "../../wire/watch-messages.js";
import type { Confirmations } from "../admin/confirmations.js";
import { subscriptionLimits, subscriptionNameProblem } from "../api/subscriptions.js";
import { fullNameOf, type Subscription, type SubscriptionName } from "../membership/subscription-facts.js";
import { idProblem } from "../rpc/message-check.js";
import { scopeProblem } from "../watch/watches.js";
import { Leader, NOTHING, type LeaderOptions, type Report } from "./leader.js";
import type { LeaderService } from "./leader-service.js";
import { newPass } from "./passes.js";
import { parseTicket, type Ticket } from "./tickets.js";

export interface WorkerRequestsOptions extends LeaderOptions {
  readonly scope: Scope;
  readonly leaderService: LeaderService;
  readonly confirmations: Confirmations;
}

type Said = Outcome<SubscriptionSaid>;

/** To the member that would become the leader, and from there to the one that it knows to be. */
const HOPS_MAX = 2;
const NO_LEADER = fail("quorum-not-met", "the member that leads the subscription does not respond; ask again");
const NEEDS_LIST = fail("forbidden", "a subscription to more than one key needs the permission list");

export class WorkerRequests {
  readonly #leaders = new Map<string, Leader>();
  /** The subscriptions whose terms are being published. */
  readonly #opening = new Set<string>();
  readonly #opened = new Signal();

  constructor(readonly options: WorkerRequestsOptions) {
    options.subscriptionFacts.listeners.add((name) => {
      const leader = this.#leaders.get(fullNameOf(name));
      if (leader === undefined || options.subscriptionFacts.inPass(leader.subscription) !== undefined) return;
      this.#leaders.delete(fullNameOf(name));
      leader.resign();
    });
  }

  /** Resigns from all subscriptions, so that other members take over at once. */
  resign(): void {
    for (const leader of this.#leaders.values()) leader.resign();
  }

  *serve(request: SubscriptionRequest, hangup: Hangup | undefined): Task<Said> {
    const { environment, calls } = this.options;
    const problem = bucketProblem(request.bucket) ?? subscriptionNameProblem(request.name);
    if (problem !== undefined) return fail("bad-parameter", problem);
    const leader = this.#leaderOf(request);
    if (leader === environment.self) {
      if (request.kind === "work-on-subscription") return yield* this.#work(request, hangup);
      return yield* request.kind === "open-subscription" ? this.#open(request) : this.#delete(request);
    }
    if (request.hops >= HOPS_MAX) return NO_LEADER;
    const waitMs = "waitMs" in request ? Math.min(request.waitMs, limits.watchWaitMs) : 0;
    const reply = yield* calls.reply(
      leader,
      { ...request, hops: request.hops + 1 },
      waitMs + limits.requestTimeoutMs * 0.8,
    );
    if (reply.kind === "failed") return { ok: false, failure: reply.failure };
    return reply.kind === "subscription-said" ? ok(reply) : NO_LEADER;
  }

  /** The leader stays while it has workers, also when members join. A new one is chosen like the owner of a key. */
  #leaderOf(name: SubscriptionName): string {
    const { environment, membership, placements, leaderService } = this.options;
    const { self, primitives } = environment;
    const own = this.#leaders.get(fullNameOf(name));
    if (own?.scope.isStopped === false) return self;
    if (own !== undefined) this.#leaders.delete(fullNameOf(name));
    const { partition } = placements.keyOf(idOf(primitives, SYSTEM_BUCKET, fullNameOf(name), "plain"));
    const candidates = [own?.rival, leaderService.leaderOf(name), ...placements.of(partition).all];
    return candidates.find((each) => each === self || (each !== undefined && membership.seemsAlive(each))) ?? self;
  }

  *#open(request: OpenSubscription): Task<Said> {
    const { quorum } = this.options;
    const { keepMs } = request;
    const { keepMinMs, keepMaxMs } = subscriptionLimits;
    if (request.lacksList && request.key === "") return NEEDS_LIST;
    if (keepMs !== undefined && (keepMs < keepMinMs || keepMs > keepMaxMs))
      return fail("bad-parameter", `keep must be between ${durationText(keepMinMs)} and ${durationText(keepMaxMs)}`);
    const outcome = yield* quorum.change(this.#publishTerms(request));
    return outcome.ok ? NOTHING : outcome;
  }

  /** Creates the subscription, or changes its `keep`. */
  *#publishTerms(request: OpenSubscription): Task<Outcome<unknown>> {
    const { subscriptionFacts, quorum } = this.options;
    const { bucket, key, prefix, isFromNow } = request;
    yield* this.#opened.until("another worker", () => !this.#opening.has(fullNameOf(request)));
    const known = subscriptionFacts.get(request);
    const refusal = known === undefined ? this.#refusalOfNew(request) : this.#mismatch(known, request);
    const keepMs = request.keepMs ?? known?.keepMs ?? subscriptionLimits.keepMs;
    if (refusal !== undefined || keepMs === known?.keepMs) return refusal ?? NOTHING;
    const pass = newPass(this.options, bucket, quorum.newestStamp);
    const terms = known ?? { ...pass, created: pass.pass, key, prefix, isFromNow, toldWith: "" };
    this.#opening.add(fullNameOf(request));
    const outcome = yield* wait<Outcome<true>>((done) =>
      subscriptionFacts.publish(request, "terms", { ...terms, keepMs }, done),
    );
    this.#opening.delete(fullNameOf(request));
    this.#opened.wake();
    return outcome;
  }

  #refusalOfNew(request: OpenSubscription): Outcome<never> | undefined {
    const { buckets, subscriptionFacts } = this.options;
    const { subscriptionsMax, namesMax } = subscriptionLimits;
    const problem = isTableBucket(request.bucket)
      ? "a table has streams instead of subscriptions"
      : scopeProblem(request, isOrderedKind(buckets.kindOf(request.bucket)));
    if (problem !== undefined) return fail("bad-parameter", problem);
    if (subscriptionFacts.all().length >= subscriptionsMax)
      return fail("bad-parameter", `the cluster has ${subscriptionsMax} subscriptions already; delete one first`);
    if (subscriptionFacts.namesWith(request) > namesMax)
      return fail("bad-parameter", `the cluster's subscriptions have had ${namesMax} names; use one of those again`);
    return undefined;
  }

  #mismatch(known: Subscription, asked: WatchScope): Outcome<never> | undefined {
    if (known.endedAtMs !== undefined) return ended(known);
    if (known.key === asked.key && known.prefix === asked.prefix) return undefined;
    return fail("exists", `the subscription ${known.name} exists with another key or prefix; choose another name`);
  }

  *#delete(request: DeleteSubscription): Task<Said> {
    const { environment, subscriptionFacts, quorum } = this.options;
    const publish = wait<Outcome<true>>((done) => {
      const known = subscriptionFacts.get(request);
      if (known === undefined) return done(unknown(request));
      const end = { created: known.created, isDeleted: true, atMs: Math.floor(environment.clock.wallMs()) };
      subscriptionFacts.publish(request, "end", end, done);
    });
    const outcome = yield* quorum.change(publish);
    return outcome.ok ? NOTHING : outcome;
  }

  *#work(request: WorkOnSubscription, hangup: Hangup | undefined): Task<Said> {
    const { subscriptionFacts, confirmations, scope } = this.options;
    const isLive = (each: Subscription | undefined): boolean => each !== undefined && each.endedAtMs === undefined;
    if (!isLive(subscriptionFacts.get(request))) {
      const confirmed = yield* confirmations.confirm(limits.requestTimeoutMs / 2);
      if (!confirmed.ok) return confirmed;
    }
    const subscription = subscriptionFacts.get(request);
    if (subscription === undefined) return unknown(request);
    if (request.lacksList && subscription.key === "") return NEEDS_LIST;
    if (!isLive(subscription)) return ended(subscription);
    const report = this.#reportOf(subscription, request);
    if (!report.ok) return report;
    let leader = this.#leaders.get(fullNameOf(request));
    if (leader?.scope.isStopped !== false) {
      leader = new Leader(this.options, scope.child(), subscription);
      this.#leaders.set(fullNameOf(request), leader);
    }
    return yield* leader.work(report.value, hangup);
  }

  #reportOf(subscription: Subscription, request: WorkOnSubscription): Outcome<Report> {
    const { ticketsMax, changesMax, problemCharsMax } = subscriptionLimits;
    const lists = [request.done, request.failed.map(({ ticket }) => ticket), request.working, request.returned];
    if (lists.some(({ length }) => length > ticketsMax))
      return fail("bad-parameter", `a list of a report may have at most ${ticketsMax} tickets`);
    const parsed = lists.map((texts) => texts.map((text) => this.#ticketOf(subscription, text)));
    const wrong = lists.flat()[parsed.flat().indexOf(undefined)];
    if (wrong !== undefined) return fail("bad-parameter", `${quote(wrong)} is no ticket of this subscription`);
    const [done, failed, working, returned] = parsed as [Ticket[], Ticket[], Ticket[], Ticket[]];
    const problemAt = (at: number): string => request.failed[at]?.problem.slice(0, problemCharsMax) ?? "";
    return ok({
      done,
      failed: failed.map((ticket, at) => ({ ...ticket, problem: problemAt(at) })),
      working,
      returned,
      limit: Math.min(request.limit, changesMax),
      waitMs: request.waitMs,
    });
  }

  /** A ticket can make the leader deliver its key, so that must be one of the subscription's. */
  #ticketOf(subscription: Subscription, text: string): Ticket | undefined {
    const { primitives } = this.options.environment;
    const ticket = parseTicket(primitives.text, text);
    if (ticket === undefined || ticket.id.length === 0) return ticket;
    const names = idProblem(primitives, ticket.id) === undefined ? namesOf(primitives, ticket.id) : undefined;
    return names?.bucket === subscription.bucket && isWatched(subscription, names) ? ticket : undefined;
  }
}

function unknown({ bucket, name }: SubscriptionName): Outcome<never> {
  return fail("not-found", `the bucket ${bucket} has no subscription ${name}; it may have been deleted`);
}

function ended({ bucket, name, keepMs }: Subscription): Outcome<never> {
  return fail(
    "subscription-ended",
    `the subscription ${name} has ended, because no worker has run it for ${durationText(keepMs)} (keep), and has ` +
      `missed the changes since; to begin again, delete it with kvorum subscriptions ${bucket} --delete ${name}`,
  );
}
