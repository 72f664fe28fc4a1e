/**
 * The member that *leads* a subscription hands its changes to the workers. Each change is leased to one worker, and its
 * key is not handed out again until that worker reports on it or the lease ends (I1789).
 *
 * A leader has nothing that must survive it. The members store the cursors, which pass a change only when it is done.
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { Scope } from "../../base/scope.js";
import { first, IDLE, Signal, sleep, wait, type Task } from "../../base/task.js";
import { Backlog } from "../../feeds/backlog.js";
import { feedLimits } from "../../feeds/limits.js";
import type { Hangup } from "../../ports/hangup.js";
import type { Lead } from "../../wire/leader-messages.js";
import type { SubscriptionSaid, WorkOnSubscription } from "../../wire/subscription-messages.js";
import type { AdminQuorum } from "../admin/admin-quorum.js";
import { subscriptionLimits } from "../api/subscriptions.js";
import type { Subscription, SubscriptionFacts } from "../membership/subscription-facts.js";
import type { SubscriptionProgress } from "../tombstones/subscription-progress.js";
import { ChangeReader, type ChangeReaderOptions, type ReadChange } from "./change-reader.js";
import { FailingKeys, isSuspect, PATIENCE_MS, type Asker } from "./failing-keys.js";
import { HANDOVER_MS, MemberFeeds } from "./member-feeds.js";
import { CLOCK_WENT_BACK, lossOf, newPass, type PassParts } from "./passes.js";
import { hasMark, markOf, numberOf, NUMBERS, ticketText, type Ticket } from "./tickets.js";

export interface LeaderOptions extends ChangeReaderOptions, PassParts {
  readonly subscriptionFacts: SubscriptionFacts;
  readonly progress: SubscriptionProgress;
  readonly quorum: AdminQuorum;
  /** Sends a request to a member, which may be this one, without waiting for the response. */
  readonly tell: (member: string, request: Lead) => void;
}

/** A worker's request, with its tickets decoded and checked. */
export interface Report extends Pick<WorkOnSubscription, "limit" | "waitMs"> {
  readonly done: readonly Ticket[];
  readonly failed: readonly (Ticket & { readonly problem: string })[];
  readonly working: readonly Ticket[];
  readonly returned: readonly Ticket[];
}

interface Lease {
  /** Undefined for the notice that the subscription starts over. */
  readonly read: Pick<ReadChange, "waiting" | "includes"> | undefined;
  readonly sinceMs: number;
  untilMs: number;
}

export const NOTHING: Outcome<SubscriptionSaid> = ok({ kind: "subscription-said", changes: [] });
const NOT_ACCEPTED = fail(
  "quorum-not-met",
  "most members have not yet accepted a leader of the subscription; ask again",
);
/** How often a leader looks after its leases and stores its progress: while it has work, and otherwise. */
const TICK_MS = 100;
const QUIET_TICK_MS = 1_000;
/**
 * A leader resigns after this long without a worker. With suspects it waits for a crashed worker to come back, because
 * the next leader would learn of only a few of them.
 */
const IDLE_MS = { usually: 15_000, withSuspects: 3_600_000 };
const TOLD_TOO_LATE = "a worker has taken in the last such notice too late";
/** The lease of the notice with that reason. If it ended as soon as the last, slow workers would take turns for ever. */
const LATE_NOTICE_MS = 5 * 60_000;

export class Leader {
  readonly #backlog = new Backlog({ isExclusive: true });
  readonly #feeds: MemberFeeds;
  readonly #reader: ChangeReader;
  readonly #failing: FailingKeys;
  /** By the numbers of their tickets. */
  readonly #leases = new Map<number, Lease>();
  readonly #stirred = new Signal();
  readonly #news = new Signal();
  #issued = 0;
  /** The highest number of a lease that has ended without a report. */
  #lapsed = 0;
  #wasAccepted = false;
  #requests = 0;
  #askedAtMs: number;
  /** How many keys to look at in one go. It grows while none needs a delivery, as when a new member lists old keys. */
  #sifted = 1;
  /** The leader to which this one has given way. */
  rival: string | undefined;

  constructor(
    readonly options: LeaderOptions,
    readonly scope: Scope,
    readonly subscription: Subscription,
  ) {
    this.#askedAtMs = this.#nowMs;
    const { failures } = options.progress.of(subscription);
    this.#failing = new FailingKeys(options.environment.primitives, this.#backlog, failures);
    this.#feeds = new MemberFeeds(options, scope, subscription, this.#backlog, this);
    this.#reader = new ChangeReader(options, subscription, this.#feeds, this.#backlog);
    scope.start(this.#run());
  }

  get idleMs(): number {
    return this.#requests + this.#leases.size > 0 ? 0 : this.#nowMs - this.#askedAtMs;
  }

  onNews(): void {
    this.#news.wake();
  }

  *work(report: Report, hangup: Hangup | undefined): Task<Outcome<SubscriptionSaid>> {
    const untilMs = this.#nowMs + Math.min(report.waitMs, limits.watchWaitMs);
    this.#requests++;
    try {
      const settled = yield* this.#settle(report);
      if (!settled.ok) return settled;
      while (report.limit > 0 && hangup?.hasHappened !== true && !this.scope.isStopped) {
        const said = this.#isLeading() ? yield* this.#next(report) : undefined;
        if (said !== undefined) return said;
        const leftMs = untilMs - this.#nowMs;
        if (leftMs < 1) return this.#wasAccepted || report.waitMs === 0 ? NOTHING : NOT_ACCEPTED;
        // Keys become due without an event when their pause after a failure ends.
        const pauseMs = this.#sifted > 1 ? 0 : this.#backlog.size > 0 ? Math.min(TICK_MS, leftMs) : leftMs;
        yield* first(this.#news.wait(IDLE), sleep(this.options.environment.clock, pauseMs, IDLE));
      }
      return NOTHING;
    } finally {
      this.#requests--;
      this.#askedAtMs = this.#nowMs;
    }
  }

  /** Stops leading, and has the members store the last progress. */
  resign(): void {
    if (this.scope.isStopped) return;
    const last = this.#feeds.resignations(
      this.#failing.list(this.#feeds.isRead),
      this.#leases.size > 0 ? HANDOVER_MS : 0,
    );
    this.scope.stop();
    this.#leases.clear();
    this.#lapsed = this.#issued;
    for (const [member, request] of last) this.options.tell(member, request);
    this.#news.wake();
  }

  *#run(): Task {
    const { clock } = this.options.environment;
    for (; ; yield* sleep(clock, TICK_MS, IDLE)) {
      this.#feeds.followMembers();
      this.rival = this.#isLeading() ? undefined : this.#feeds.rival;
      const idleMaxMs = this.#failing.hasSuspects ? IDLE_MS.withSuspects : IDLE_MS.usually;
      const isSpent = this.#issued > NUMBERS / 2;
      if (this.rival !== undefined || this.idleMs > idleMaxMs || isSpent) this.resign();
      if (this.scope.isStopped) return;
      for (const [number, { read, untilMs }] of this.#leases) {
        if (untilMs > this.#nowMs) continue;
        this.#lapsed = Math.max(this.#lapsed, number);
        this.#leases.delete(number);
        if (read !== undefined) this.#failing.lapsed(read.waiting, this.#nowMs);
      }
      const failures = this.#failing.list(this.#feeds.isRead);
      this.#backlog.keysMax =
        feedLimits.backlogKeysMax + Math.min(failures.count, subscriptionLimits.failingMax - feedLimits.backlogKeysMax);
      this.#feeds.save(failures);
      const isQuiet = this.#wasAccepted && this.#leases.size === 0 && (this.#backlog.size === 0 || this.idleMs > 0);
      if (isQuiet) yield* first(this.#stirred.wait(IDLE), sleep(clock, QUIET_TICK_MS - TICK_MS, IDLE));
    }
  }

  /** A leader that has lost its majority resigns, because another one may have handed out its keys meanwhile. */
  #isLeading(): boolean {
    if (this.#feeds.isAccepted) this.#wasAccepted = true;
    else if (this.#wasAccepted) this.resign();
    return this.#wasAccepted && !this.scope.isStopped;
  }

  // ── What a worker reports ──

  *#settle({ done, failed, working, returned }: Report): Task<Outcome<unknown>> {
    this.#isLeading();
    const lateDone = done.filter((ticket) => this.#isLate(ticket));
    const lateFailed = failed.filter((ticket) => this.#isLate(ticket));
    const told = done.find(
      (ticket) => isNotice(ticket) && (this.#leaseOf(ticket) !== undefined || this.#isOfPass(ticket)),
    );
    for (const ticket of done) {
      const read = this.#leaseOf(ticket)?.read;
      if (read === undefined) continue;
      this.#leases.delete(numberOf(ticket));
      this.#backlog.crossed(read.waiting, read.includes);
    }
    for (const ticket of failed) this.#giveBack(ticket, ticket.problem);
    for (const ticket of returned) this.#giveBack(ticket);
    for (const lease of working.flatMap((ticket) => this.#leaseOf(ticket) ?? []))
      lease.untilMs = Math.max(lease.untilMs, this.#nowMs + subscriptionLimits.leaseMs);
    if (done.length + failed.length + returned.length > 0) this.#news.wake();

    const outcome = lateDone.length + lateFailed.length > 0 ? yield* this.#settleLate(lateDone, lateFailed) : NOTHING;
    return outcome.ok && told !== undefined ? yield* this.#startOver(told) : outcome;
  }

  #leaseOf(ticket: Ticket): Lease | undefined {
    return ticket.run === this.#feeds.run ? this.#leases.get(numberOf(ticket)) : undefined;
  }

  /** Whether the ticket of a notice was issued in this pass, so that no later pass has begun before it was handled. */
  #isOfPass(notice: Ticket): boolean {
    return hasMark(notice, markOf(this.options.environment.primitives, this.subscription));
  }

  /** Whether a ticket's lease may have ended without a report. Otherwise the worker has only repeated its report. */
  #isLate(ticket: Ticket): boolean {
    return this.#leaseOf(ticket) === undefined && (ticket.run !== this.#feeds.run || numberOf(ticket) <= this.#lapsed);
  }

  *#settleLate(done: Report["done"], failed: Report["failed"]): Task<Outcome<unknown>> {
    const { environment, subscriptionFacts } = this.options;
    const { clock, primitives } = environment;
    const isToldLate = [...done, ...failed].some(
      (ticket) =>
        isNotice(ticket) &&
        !this.#isOfPass(ticket) &&
        ticketText(primitives.text, ticket) !== this.subscription.toldWith,
    );
    if (isToldLate) {
      const current = subscriptionFacts.inPass(this.subscription) ?? this.subscription;
      const reported = yield* wait<Outcome<true>>((reply) =>
        subscriptionFacts.reportLoss(current, TOLD_TOO_LATE, reply),
      );
      if (!reported.ok) return reported;
    }
    for (const untilMs = this.#nowMs + HANDOVER_MS; !this.#isLeading(); yield* sleep(clock, TICK_MS, "the members"))
      if (this.scope.isStopped || this.#nowMs > untilMs) return NOT_ACCEPTED;
    const isChange = (ticket: Ticket): boolean => !isNotice(ticket);
    const current = yield* this.#reader.settleLate(done.filter(isChange), failed.filter(isChange));
    if (!current.ok) return current;
    for (const ticket of failed) {
      const waiting = current.value.includes(ticket) ? this.#backlog.find(ticket.id) : undefined;
      if (waiting !== undefined) this.#failing.failed(waiting, ticket.problem, [ticket.identity]);
    }
    this.#stirred.wake();
    return current;
  }

  #giveBack(ticket: Ticket, error?: string): void {
    const lease = this.#leaseOf(ticket);
    if (lease !== undefined) this.#leases.delete(numberOf(ticket));
    if (lease?.read === undefined) return;
    const { waiting, includes } = lease.read;
    // The backlog adds the key's later feed entries to it, which the handler has not seen.
    if (error !== undefined) this.#failing.failed(waiting, error, includes);
    this.#backlog.retry(waiting, this.#nowMs, error === undefined ? undefined : waiting.problem);
  }

  /** Begins a new pass, now that a worker knows of the loss. The change of the terms ends this leader. */
  #startOver(told: Ticket): Task<Outcome<unknown>> {
    const { environment, subscriptionFacts, quorum } = this.options;
    const toldWith = ticketText(environment.primitives.text, told);
    const publish = wait<Outcome<true>>((done) => {
      const current = subscriptionFacts.inPass(this.subscription);
      // The worker repeats its report, and the leader of the new pass then judges it.
      if (current === undefined) return done(NOT_ACCEPTED);
      const pass = newPass(this.options, current.bucket, current.pass);
      subscriptionFacts.publish(current, "terms", { ...current, ...pass, isFromNow: false, toldWith }, done);
    });
    return quorum.change(publish);
  }

  // ── What a worker gets ──

  *#next({ limit, working }: Report): Task<Outcome<SubscriptionSaid> | undefined> {
    const reason = this.#loss();
    const sifted = this.#sifted;
    this.#sifted = 1;
    if (reason !== undefined) {
      // The notice waits for all running handlers, so that the worker can discard what they have written.
      if (this.#leases.size > 0) return undefined;
      const restart = { ticket: this.#lease(undefined, reason === TOLD_TOO_LATE ? LATE_NOTICE_MS : undefined), reason };
      return ok({ kind: "subscription-said", changes: [], restart });
    }
    const rule = {
      bytes: feedLimits.batchBytesMax,
      stateBytes: Infinity,
      askedBytes: 0,
      keys: Math.max(limit, sifted),
    };
    const keys = this.#failing.take(this.#nowMs, rule, this.#askerOf(working), this.#feeds.isRead);
    if (keys.length === 0) return undefined;
    this.#stirred.wake();
    const reads = yield* this.#reader.read(keys, limit);
    if (reads.length === 0) this.#sifted = Math.min(2 * rule.keys, feedLimits.batchKeysMax);
    if (reads.length > 0 && this.#isLeading() && this.#loss() === undefined) {
      const changes = reads.map((read) => ({ ...read.change, ticket: this.#lease(read) }));
      return ok({ kind: "subscription-said", changes });
    }
    for (const { waiting } of reads) this.#backlog.retry(waiting, this.#nowMs);
    return undefined;
  }

  #askerOf(working: readonly Ticket[]): Asker {
    const leases = working.flatMap((ticket) => this.#leaseOf(ticket) ?? []);
    const isOfSuspect = ({ read, sinceMs }: Lease): boolean =>
      read !== undefined && isSuspect(read.waiting) && this.#nowMs - sinceMs < PATIENCE_MS;
    return { isBusy: leases.length > 0, hasSuspect: leases.some(isOfSuspect) };
  }

  #loss(): string | undefined {
    const { environment, subscriptionFacts } = this.options;
    if (this.subscription.sinceMs > environment.clock.wallMs() + limits.clockSkewMaxMs) return CLOCK_WENT_BACK;
    return lossOf(this.options, subscriptionFacts.inPass(this.subscription) ?? this.subscription);
  }

  #lease(read: ReadChange | undefined, leaseMs: number = subscriptionLimits.leaseMs): string {
    const { primitives } = this.options.environment;
    const number = ++this.#issued;
    const sinceMs = this.#nowMs;
    const leased = read && { waiting: read.waiting, includes: read.includes };
    this.#leases.set(number, { read: leased, sinceMs, untilMs: sinceMs + leaseMs });
    const serial = (read?.mark ?? markOf(primitives, this.subscription)) * NUMBERS + number;
    const id = read?.waiting.id ?? new Uint8Array();
    this.#stirred.wake();
    return ticketText(primitives.text, { run: this.#feeds.run, serial, identity: read?.identity ?? 0n, id });
  }

  get #nowMs(): number {
    return this.options.environment.clock.monotonicMs();
  }
}

function isNotice({ id }: Ticket): boolean {
  return id.length === 0;
}
