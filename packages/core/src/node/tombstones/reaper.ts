/**
 * Removes tombstones and expired values (I50, decision 23). For the dead records that this node has as an owner, it
 * carries out four steps: all owners confirm that they have the same state, every member that can be reached confirms
 * that no older state is in flight (quiescence.ts), each owner marks the record, and each owner removes it. Where an
 * owner had nothing, the first step is repeated after the second. A record waits while a member is away that may hold
 * an older state. The rules are in replication/reaping.ts.
 *
 * There is no queue. Dead records are found in the order, and the marks are in the records, so the work
 * continues after a restart. The first owner of a partition removes the records that it has. Later owners check less
 * often, for records that the first one lacks.
 */
import { limits } from "../../base/limits.js";
import type { ReapStep, ReapAnswer } from "../../base/reap-answers.js";
import { EVERYONE } from "../../replication/copy-notes.js";
import type { QuiescenceCheck } from "../../replication/quiescence-check.js";
import { awayHolders, ReapBatch, type DeadRecord } from "../../replication/reaping.js";
import type { Message } from "../../wire/messages.js";
import type { TombstonesView } from "../api/api.js";

import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placements.js";
import type { PartitionStats } from "../replica/partition-stats.js";

import type { Peers } from "../rpc/peers.js";
import { DueRecords, type DueRecordsOptions } from "./due-records.js";
import type { NoteReview } from "./note-review.js";
import type { Notes } from "./notes.js";
import type { Quiescence } from "./quiescence.js";
import { ReapReport, reasons } from "./reap-report.js";
import type { ReapService } from "./reap-service.js";

/** While an earlier owner of a partition seems alive, a later one checks the tombstones only once in this many passes. */
const LATER_EVERY = 6;
/** While an owner is away, nothing of its partitions can go. So many records of each are read, for the report. */
const BLOCKED_READS = 16;
/** The pause before the next round, if this one did not reach the end of the pass. */
const AGAIN_MS = 100;

export interface ReaperOptions extends DueRecordsOptions {
  readonly peers: Peers;
  readonly membership: Membership;
  readonly placements: Placements;
  readonly stats: PartitionStats;
  readonly notes: Notes;
  readonly quiescence: Quiescence;
  readonly review: NoteReview;
  /** Gives this node's own answers, as one of the owners. */
  readonly service: ReapService;
}

export class Reaper {
  readonly #options: ReaperOptions;
  readonly #due: DueRecords;
  readonly #report = new ReapReport();
  #passes = 0;
  /** Whether there are more dead records than one check can handle. */
  #hasMore = false;
  #cancel: (() => void) | undefined;
  #stopped = false;

  constructor(options: ReaperOptions) {
    this.#options = options;
    this.#due = new DueRecords(options);
  }

  start(): void {
    const { environment, time, review } = this.#options;
    review.start();
    time.load(() => this.#later(environment.settings.reapIntervalMs, () => this.#begin()));
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel?.();
    this.#due.stop();
    this.#options.review.stop();
    this.#options.quiescence.stop();
  }

  view(held = this.#due.held.oldest): TombstonesView {
    const { environment, placements, stats, service } = this.#options;
    const { primitives } = environment;
    const count = placements.owned.reduce((sum, partition) => sum + stats.deadIn(partition), 0);
    return { count, reaped: service.removed, oldest: count === 0 ? null : this.#report.oldest(primitives, held) };
  }

  /** For alarms. Links hold tombstones for days on purpose, so these are left out, and that time does not count afterwards. */
  overdue(): TombstonesView {
    const { environment, linkHolds } = this.#options;
    const { oldest, ...counts } = this.view([]);
    const holdMs = oldest === null ? 0 : linkHolds.usualHoldMs(oldest.bucket);
    if (oldest === null || holdMs === 0) return { ...counts, oldest };
    const since = oldest.since + holdMs;
    return { ...counts, oldest: since < environment.clock.wallMs() ? { ...oldest, since } : null };
  }

  // ── Which records ──

  #begin(): void {
    const { time, placements, stats } = this.#options;
    const { owned } = placements;
    const isNewPass = !this.#due.isInPass;
    if (isNewPass) this.#due.held.beginPass(++this.#passes % LATER_EVERY === 0);
    this.#hasMore = false;
    time.look();
    this.#report.keepOnly(owned);
    const quotas = new Map<number, number>();
    let hasDead = false;
    for (const partition of owned) {
      const isEmpty = stats.isCounted(partition) && stats.deadIn(partition) === 0;
      const quota = isEmpty ? 0 : this.#quotaOf(partition);
      hasDead ||= !isEmpty;
      if (quota > 0) quotas.set(partition, quota);
      if (isEmpty || (quota > 0 && isNewPass)) this.#report.begin(partition);
    }
    if (!hasDead) {
      this.#report.notYet = undefined;
      return this.#end();
    }
    this.#due.find(quotas, ({ due, notYet }) => {
      this.#report.notYet = notYet && { record: notYet, why: this.#whyNotYet(notYet.dueMs) };
      const batches = [...due].flatMap(([partition, records]) => this.#batchesOf(partition, records));
      // Continue soon only if some of the records can be removed now.
      this.#hasMore = this.#due.isInPass && batches.length > 0;
      this.#step("ask", batches, () => this.#prove(batches));
    });
  }

  /** How many of the partition's records this round may read. */
  #quotaOf(partition: number): number {
    const { environment, placements, membership } = this.#options;
    const { all, phase } = placements.of(partition);
    const place = all.indexOf(environment.self);
    if (place < 0 || !this.#isMine(all, place)) return 0;
    const isBlocked = phase !== 3 || all.some((owner, at) => at !== place && !membership.seemsAlive(owner));
    return isBlocked ? BLOCKED_READS : Infinity;
  }

  /**
   * Whether this node removes the partition's records: no earlier owner is up to do it. It can then at least report why
   * they must wait.
   */
  #isMine(owners: readonly string[], place: number): boolean {
    if (place > 0 && this.#passes % LATER_EVERY === 0) return true;
    return owners.slice(0, place).every((owner) => !this.#options.membership.seemsAlive(owner));
  }

  #batchesOf(partition: number, records: DeadRecord[]): ReapBatch[] {
    const { environment, placements, notes } = this.#options;
    const { all, epoch, phase } = placements.of(partition);
    const place = all.indexOf(environment.self);
    const batches: ReapBatch[] = [];
    if (place < 0) return batches;
    while (records.length > 0) {
      const some = records.splice(0, limits.reapBatchMax);
      const batch = new ReapBatch(partition, epoch, all, new Set(all.slice(0, place)), some);
      this.#withoutAwaited(batch, notes.copies.of(partition));
      if (phase !== 3) this.#stop(batch, reasons.changing);
      if (batch.records.length > 0) batches.push(batch);
    }
    return batches;
  }

  // ── The steps ──

  /**
   * Carries out one step for all batches, one after the other. If an owner stops a record, this is reported, and the
   * next steps leave it out.
   */
  #step(step: ReapStep, batches: readonly ReapBatch[], done: () => void, at = 0): void {
    const batch = batches[at];
    if (this.#stopped) return;
    if (batch === undefined) return done();
    const next = (): void => this.#step(step, batches, done, at + 1);
    if (batch.records.length === 0) return next();
    const bytes = batch.records.reduce((sum, { id }) => sum + id.length, 0) * batch.owners.length;
    this.#options.budget.spend("reaping", bytes, () => this.#ask(step, batch, next));
  }

  #ask(step: ReapStep, batch: ReapBatch, done: () => void): void {
    const { environment, peers, service } = this.#options;
    const { self, clock, injectedBugs } = environment;
    const { partition, epoch, owners, records } = batch;
    // This node removes its own copy last. As long as it has it, it will ask the others again.
    const asked = step === "remove" ? owners.filter((owner) => owner !== self) : owners;
    const named = records.map(({ id, digest }) => ({ id, digest }));
    const message = { kind: "reap", step, partition, epoch, records: named } as const;
    const answerSelf = (answer: (reply: Message) => void): void => service.handle(message, answer);
    peers.gather(asked, message, clock.monotonicMs() + limits.reapStepMs, answerSelf, (replies) => {
      const answers = new Map<string, readonly ReapAnswer[] | undefined>();
      for (const [owner, reply] of replies) answers.set(owner, reply.kind === "reaped" ? reply.answers : undefined);
      if (injectedBugs.has("reaped-early"))
        for (const owner of asked) answers.set(owner, answers.get(owner) ?? allGone(records));
      if (step === "remove") answers.set(self, allGone(records));
      for (const { record, wait } of batch.take(step, answers)) {
        if (wait.reason === "earlier-owner") this.#due.held.charge(record.id, "read");
        if (wait.reason === "owner-unsure" && this.#due.held.note(record, undefined, "read")) continue;
        const why = reasons.owner(wait);
        if (why !== undefined) this.#report.waits(partition, record, why);
      }
      if (step !== "remove" || batch.records.length === 0) return done();
      service.take("remove", batch.records, done);
    });
  }

  // ── The proof ──

  #prove(asked: readonly ReapBatch[]): void {
    const { environment, quiescence } = this.#options;
    const batches = asked.filter(({ records }) => records.length > 0);
    const remove = (): void => this.#step("mark", batches, () => this.#step("remove", batches, () => this.#end()));
    if (batches.length === 0 || environment.injectedBugs.has("reaped-early")) return remove();
    const epochs = new Map(batches.map(({ partition, epoch }) => [partition, epoch]));
    quiescence.prove({
      partitions: [...epochs].map(([partition, epoch]) => ({ partition, epoch })),
      members: [EVERYONE],
      onWait: (why) => {
        for (const batch of batches) this.#wait(batch, why);
      },
      done: (check) => {
        for (const batch of batches) this.#afterCheck(batch, check);
        const doubtful = batches.filter(({ hasLackingOwner }) => hasLackingOwner);
        this.#step("ask", doubtful, remove);
      },
    });
  }

  #afterCheck(batch: ReapBatch, check: QuiescenceCheck | undefined): void {
    const { partition } = batch;
    if (check === undefined) return this.#stop(batch, reasons.again);
    const holder = check.leftOut.get(partition);
    if (holder !== undefined) return this.#stop(batch, reasons.held(holder));
    if (this.#options.quiescence.left(check, partition) === undefined) return this.#stop(batch, reasons.again);
    this.#withoutAwaited(batch, check.noted(partition), check);
  }

  /**
   * Leaves out the records that wait for a member that has not confirmed in the check. Before the check, this spares
   * the work for those that this node knows to be waiting for a member that seems down.
   */
  #withoutAwaited(batch: ReapBatch, notes: Iterable<string>, check?: QuiescenceCheck): void {
    const { environment, quiescence } = this.#options;
    const { injectedBugs } = environment;
    const away = injectedBugs.has("reaped-early") ? [] : quiescence.away(check);
    const noted = new Set(notes);
    if (injectedBugs.has("reaping-waits-for-all")) noted.add(EVERYONE);
    batch.keep((record) => {
      const known = injectedBugs.has("actors-not-asked") ? { ...record, actors: [] } : record;
      const holders = awayHolders(known, away, batch.owners, noted);
      if (holders !== undefined) this.#report.waits(batch.partition, record, reasons.away(holders, check?.skipped));
      return holders === undefined;
    });
  }

  // ── The end of a round ──

  #whyNotYet(dueMs: number): string {
    const { environment, time } = this.#options;
    const leftMs = dueMs - environment.clock.wallMs();
    return (leftMs <= 0 ? time.doubt : undefined) ?? reasons.tooEarly(leftMs);
  }

  #wait({ partition, records }: ReapBatch, why: string): void {
    for (const record of records) this.#report.waits(partition, record, why);
  }

  #stop(batch: ReapBatch, why: string): void {
    this.#wait(batch, why);
    batch.keep(() => false);
  }

  #end(): void {
    this.#later(this.#hasMore ? AGAIN_MS : this.#options.environment.settings.reapIntervalMs, () => this.#begin());
  }

  #later(delayMs: number, run: () => void): void {
    if (!this.#stopped) this.#cancel = this.#options.environment.clock.after(delayMs, run);
  }
}

function allGone(records: readonly DeadRecord[]): readonly ReapAnswer[] {
  return records.map(() => "gone");
}
