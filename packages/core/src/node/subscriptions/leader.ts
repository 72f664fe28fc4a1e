/**
 * The member that *leads* a subscription hands its changes to the workers. Each change is leased to one worker, and its
 * key is not handed out again until that worker reports on it or the lease ends (I1789).
 *
 * A leader has nothing that must survive it. The members store the cursors, which pass a change only when it is done.
 */
import { fail, ok, type Outcome } from "../../base/failure.js";
import { namesOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { plainText } from "../../base/plain-text.js";
import type { Scope } from "../../base/scope.js";
import { first, IDLE, Signal, sleep, wait, type Task } from "../../base/task.js";
import { Backlog, isFailing, type WaitingKey } from "../../feeds/backlog.js";
import { feedLimits } from "../../feeds/limits.js";
import type { Hangup } from "../../ports/hangup.js";
import type { Failures, Lead } from "../../wire/leader-messages.js";
import type { SubscriptionSaid, WorkOnSubscription } from "../../wire/subscription-messages.js";
import type { AdminQuorum } from "../admin/admin-quorum.js";
import { subscriptionLimits } from "../api/subscriptions.js";
import type { Subscription, SubscriptionFacts } from "../membership/subscription-facts.js";
import { ChangeReader, type ChangeReaderOptions, type ReadChange } from "./change-reader.js";
import { HANDOVER_MS, MemberFeeds } from "./member-feeds.js";
import { CLOCK_WENT_BACK, lossOf, newPass, type PassParts } from "./passes.js";
import { ticketText, type Ticket } from "./tickets.js";

export interface LeaderOptions extends ChangeReaderOptions, PassParts {
  readonly subscriptionFacts: SubscriptionFacts;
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
  untilMs: number;
}

export const NOTHING: Outcome<SubscriptionSaid> = ok({ kind: "subscription-said", changes: [] });
const NOT_ACCEPTED = fail(
  "quorum-not-met",
  "most members have not yet accepted a leader of the subscription; ask again",
);
const HANDLER_FAILED = "the handler has failed: ";
const SILENT = "its worker has stopped reporting";
const TICK_MS = 100;
/** A leader resigns after this long without a worker. */
const IDLE_MS = 15_000;

export class Leader {
  readonly #backlog = new Backlog({ isExclusive: true });
  readonly #feeds: MemberFeeds;
  readonly #reader: ChangeReader;
  readonly #leases = new Map<number, Lease>();
  readonly #news = new Signal();
  #serial = 0;
  /** The highest serial number of a lease that has ended without a report. */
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
        const said = this.#isLeading() ? yield* this.#next(report.limit) : undefined;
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
    const last = this.#feeds.resignations(this.#failures(), this.#leases.size > 0 ? HANDOVER_MS : 0);
    this.scope.stop();
    this.#leases.clear();
    this.#lapsed = this.#serial;
    for (const [member, request] of last) this.options.tell(member, request);
    this.#news.wake();
  }

  *#run(): Task {
    for (; ; yield* sleep(this.options.environment.clock, TICK_MS, IDLE)) {
      this.#feeds.followMembers();
      this.rival = this.#isLeading() ? undefined : this.#feeds.rival;
      if (this.rival !== undefined || this.idleMs > IDLE_MS) this.resign();
      if (this.scope.isStopped) return;
      for (const [serial, { untilMs }] of this.#leases) {
        if (untilMs > this.#nowMs) continue;
        this.#lapsed = Math.max(this.#lapsed, serial);
        this.#giveBack(serial, SILENT);
      }
      const failures = this.#failures();
      this.#backlog.keysMax =
        feedLimits.backlogKeysMax + Math.min(failures.count, subscriptionLimits.failingMax - feedLimits.backlogKeysMax);
      this.#feeds.save(failures);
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
    const late = [...done, ...failed].filter((ticket) => this.#isLate(ticket));
    const told = done.find((ticket) => this.#leaseOf(ticket) !== undefined && ticket.id.length === 0);
    for (const ticket of done) {
      const read = this.#leaseOf(ticket)?.read;
      if (read === undefined) continue;
      this.#leases.delete(ticket.serial);
      this.#backlog.crossed(read.waiting, read.includes);
    }
    for (const ticket of failed)
      if (this.#leaseOf(ticket)) this.#giveBack(ticket.serial, HANDLER_FAILED + plainText(ticket.problem));
    for (const ticket of returned) if (this.#leaseOf(ticket)) this.#giveBack(ticket.serial);
    for (const lease of working.flatMap((ticket) => this.#leaseOf(ticket) ?? []))
      lease.untilMs = this.#nowMs + subscriptionLimits.leaseMs;
    if (done.length + failed.length + returned.length > 0) this.#news.wake();

    const outcome = late.length > 0 ? yield* this.#settleLate(late) : NOTHING;
    return outcome.ok && told !== undefined ? yield* this.#startOver(told) : outcome;
  }

  #leaseOf({ run, serial }: Ticket): Lease | undefined {
    return run === this.#feeds.run ? this.#leases.get(serial) : undefined;
  }

  /** Whether a ticket's lease may have ended without a report. Otherwise the worker has only repeated its report. */
  #isLate(ticket: Ticket): boolean {
    return this.#leaseOf(ticket) === undefined && (ticket.run !== this.#feeds.run || ticket.serial <= this.#lapsed);
  }

  *#settleLate(tickets: readonly Ticket[]): Task<Outcome<unknown>> {
    const { environment, subscriptionFacts } = this.options;
    const { clock, primitives } = environment;
    const isToldLate = tickets.some(
      (ticket) => ticket.id.length === 0 && ticketText(primitives.text, ticket) !== this.subscription.toldWith,
    );
    if (isToldLate) {
      const reason = "a worker has taken in the last such notice too late";
      const current = subscriptionFacts.inPass(this.subscription) ?? this.subscription;
      const reported = yield* wait<Outcome<true>>((done) => subscriptionFacts.reportLoss(current, reason, done));
      if (!reported.ok) return reported;
    }
    for (const untilMs = this.#nowMs + HANDOVER_MS; !this.#isLeading(); yield* sleep(clock, TICK_MS, "the members"))
      if (this.scope.isStopped || this.#nowMs > untilMs) return NOT_ACCEPTED;
    return yield* this.#reader.repeatChanged(tickets.filter(({ id }) => id.length > 0));
  }

  #giveBack(serial: number, problem?: string): void {
    const waiting = this.#leases.get(serial)?.read?.waiting;
    this.#leases.delete(serial);
    if (waiting !== undefined) this.#backlog.retry(waiting, this.#nowMs, problem);
  }

  /** Begins a new pass, now that a worker knows of the loss. The change of the terms ends this leader. */
  #startOver(told: Ticket): Task<Outcome<unknown>> {
    const { environment, subscriptionFacts, quorum } = this.options;
    const toldWith = ticketText(environment.primitives.text, told);
    const publish = wait<Outcome<true>>((done) => {
      const current = subscriptionFacts.inPass(this.subscription);
      if (current === undefined) return done(ok(true));
      const pass = newPass(this.options, current.bucket, current.pass);
      subscriptionFacts.publish(current, "terms", { ...current, ...pass, isFromNow: false, toldWith }, done);
    });
    return quorum.change(publish);
  }

  // ── What a worker gets ──

  *#next(limit: number): Task<Outcome<SubscriptionSaid> | undefined> {
    const reason = this.#loss();
    const sifted = this.#sifted;
    this.#sifted = 1;
    if (reason !== undefined) {
      // The notice waits for all running handlers, so that the worker can discard what they have written.
      if (this.#leases.size > 0) return undefined;
      const restart = { ticket: this.#lease(undefined), reason };
      return ok({ kind: "subscription-said", changes: [], restart });
    }
    const rule = {
      bytes: feedLimits.batchBytesMax,
      stateBytes: Infinity,
      askedBytes: 0,
      keys: Math.max(limit, sifted),
    };
    const keys = this.#backlog.take(this.#nowMs, rule);
    if (keys.length === 0) return undefined;
    const reads = yield* this.#reader.read(keys, limit);
    if (reads.length === 0) this.#sifted = Math.min(2 * rule.keys, feedLimits.batchKeysMax);
    if (reads.length > 0 && this.#isLeading() && this.#loss() === undefined) {
      const changes = reads.map((read) => ({ ...read.change, ticket: this.#lease(read) }));
      return ok({ kind: "subscription-said", changes });
    }
    for (const { waiting } of reads) this.#backlog.retry(waiting, this.#nowMs);
    return undefined;
  }

  #loss(): string | undefined {
    const { environment, subscriptionFacts } = this.options;
    if (this.subscription.sinceMs > environment.clock.wallMs() + limits.clockSkewMaxMs) return CLOCK_WENT_BACK;
    return lossOf(this.options, subscriptionFacts.inPass(this.subscription) ?? this.subscription);
  }

  #lease(read: ReadChange | undefined): string {
    const serial = ++this.#serial;
    const untilMs = this.#nowMs + subscriptionLimits.leaseMs;
    this.#leases.set(serial, { read: read && { waiting: read.waiting, includes: read.includes }, untilMs });
    const id = read?.waiting.id ?? new Uint8Array();
    const ticket = { run: this.#feeds.run, serial, identity: read?.identity ?? 0n, id };
    return ticketText(this.options.environment.primitives.text, ticket);
  }

  #failures(): Failures {
    const isShown = (key: WaitingKey): boolean =>
      isFailing(key) || key.problem === SILENT || key.problem.startsWith(HANDLER_FAILED);
    const failing = this.#backlog.keys.filter(isShown).sort((a, b) => (a.name < b.name ? -1 : 1));
    const keys = failing.slice(0, subscriptionLimits.failingShown).map(({ id, failures, problem }) => {
      const { key, sort } = namesOf(this.options.environment.primitives, id);
      return { key, sort, failures, problem };
    });
    return { count: failing.length, keys };
  }

  get #nowMs(): number {
    return this.options.environment.clock.monotonicMs();
  }
}
