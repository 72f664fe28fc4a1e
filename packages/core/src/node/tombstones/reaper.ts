/**
 * Removes tombstones and expired values (decision 23). A tombstone keeps older states of its key from coming back, so
 * it may be removed only when no member can still deliver such a state (I50). `#reap` has the steps that prove this,
 * and replication/reaping.ts has the rules that judge the members' responses.
 *
 * The reaper keeps no queue of its own, so its work continues after a restart: it finds the *dead* records (tombstones
 * and expired values) in the sorted index, and stores its progress as a flag in each record. One *pass* goes over all
 * of them, in *rounds* of limited size. A partition's first owner removes the records that it has. The other owners
 * look less often, to find records that the first one lacks.
 */
import { limits } from "../../base/limits.js";
import type { ReapStep, ReapAnswer } from "../../base/reap-answers.js";
import { IDLE, noteFailure, sleep, wait, type Task } from "../../base/task.js";
import { EVERYONE } from "../../replication/copy-notes.js";
import type { QuiescenceCheck } from "../../replication/quiescence-check.js";
import { awayHolders, ReapBatch, type DeadRecord } from "../../replication/reaping.js";
import { STABLE } from "../../ring/assignment.js";
import type { TombstonesView } from "../api/api.js";
import type { Membership } from "../membership/membership.js";
import type { Placements } from "../membership/placement/placements.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Peers } from "../rpc/peers.js";
import { gather, spend } from "../rpc/waits.js";
import { DueRecords, type DueRecordsOptions } from "./due-records.js";
import type { Notes } from "./notes.js";
import type { Quiescence } from "./quiescence.js";
import { ReapReport, reasons } from "./reap-report.js";
import type { ReapService } from "./reap-service.js";

/**
 * A partition's tombstones are normally reaped by the first of its owners that is up. Each later owner looks at them
 * only once in this many passes over its tombstones.
 */
const LATER_EVERY = 6;
/**
 * While one of a partition's owners is down, or its owners are changing, none of its tombstones can be removed. This
 * many of them are still read, so that the oldest can be reported to operators.
 */
const BLOCKED_READS = 16;
/**
 * The pause before the reaper continues, if it has stopped partway through the due records because one round can hold
 * only so many.
 */
const AGAIN_MS = 100;

export interface ReaperOptions extends DueRecordsOptions {
  readonly peers: Peers;
  readonly membership: Membership;
  readonly placements: Placements;
  readonly stats: PartitionStats;
  readonly notes: Notes;
  readonly quiescence: Quiescence;
  /**
   * Checks, flags and removes tombstones in this node's own store. The reaper asks every owner of a key to do that, and
   * this node is one of the owners.
   */
  readonly service: ReapService;
}

export class Reaper {
  readonly #options: ReaperOptions;
  readonly #due: DueRecords;
  readonly #report = new ReapReport();
  #passes = 0;
  /**
   * The most recent reason why one of the tombstones or expired records that are now being processed could not be
   * removed. Operators see it as the failure of this background job.
   */
  #obstacle: string | undefined;

  constructor(options: ReaperOptions) {
    this.#options = options;
    this.#due = new DueRecords(options);
  }

  *run(): Task {
    const { clock, settings } = this.#options.environment;
    yield* this.#options.time.load();
    for (let hasMore = false; ;) {
      yield* sleep(clock, hasMore ? AGAIN_MS : settings.reapIntervalMs, IDLE);
      const batches = yield* this.#find();
      hasMore = this.#due.isInPass && batches.length > 0;
      yield* this.#reap(batches);
      if (this.#obstacle !== undefined) yield* noteFailure(this.#obstacle);
      this.#obstacle = undefined;
    }
  }

  /**
   * Removes the records in these batches from all owners, after proving that this is safe. A record that fails a step
   * is taken out of its batch, and a later round finds it again.
   */
  *#reap(batches: readonly ReapBatch[]): Task {
    // Check that each owner has either exactly this state on disk, or no record of the key.
    yield* this.#step("ask", batches);
    // Prove that no member still has an older state of these keys in flight.
    yield* this.#prove(batches);
    // Each owner whose record is still exactly the tombstone or expired state that is being collected flags it as about
    // to be removed (`reaped`). If a different state of the key arrives afterwards, the flag is cleared, and the record
    // stays.
    yield* this.#step(
      "mark",
      batches.filter(({ isEmptying }) => !isEmptying),
    );
    // A record that is removed entirely gets a flag first, which an arriving older state clears, so that the record
    // stays and rejects that state. But some records only lose the bytes of their expired values (*emptying*). They
    // need no flag, because the key keeps its version vector, which rejects older states.
    //
    // Instead, the owners are asked again whether such a record is unchanged. A concurrent edit that has arrived since
    // they were first asked may have extended a value's life.
    yield* this.#step(
      "ask",
      batches.filter(({ isEmptying }) => isEmptying),
    );
    // Each owner deletes the records that it has flagged as about to be removed (`reaped`) in the step "mark". A record
    // that has lost the flag stays, because a different state of its key has arrived since that step. In a batch that
    // only drops the bytes of expired values (`isEmptying`), each owner drops them if its record is unchanged.
    yield* this.#step("remove", batches);
  }

  view(held = this.#due.held.oldest): TombstonesView {
    const { environment, placements, stats, service } = this.#options;
    const { primitives } = environment;
    const count = placements.owned.reduce((sum, partition) => sum + stats.deadIn(partition), 0);
    return { count, reaped: service.removed, oldest: count === 0 ? null : this.#report.oldest(primitives, held) };
  }

  /**
   * Like `view`, but for alarms about tombstones that stay too long. Links to other sites keep tombstones for days on
   * purpose. So tombstones that a link is still holding are left out, and a link's usual holding time does not count
   * towards the age of the others.
   */
  overdue(): TombstonesView {
    const { environment, linkHolds } = this.#options;
    const { oldest, ...counts } = this.view([]);
    const holdMs = oldest === null ? 0 : linkHolds.usualHoldMs(oldest.bucket);
    if (oldest === null || holdMs === 0) return { ...counts, oldest };
    const since = oldest.since + holdMs;
    return { ...counts, oldest: since < environment.clock.wallMs() ? { ...oldest, since } : null };
  }

  // ── Finding the tombstones and expired values that may be removed ──

  /**
   * Finds the next tombstones and expired values that are due for removal, and returns them in batches of one partition
   * each.
   */
  *#find(): Task<ReapBatch[]> {
    const { time, placements, stats } = this.#options;
    const { owned } = placements;
    const isNewPass = !this.#due.isInPass;
    if (isNewPass) this.#due.held.beginPass(++this.#passes % LATER_EVERY === 0);
    time.look();
    this.#report.keepOnly(owned);
    const quotas = new Map<number, number>();
    let hasWork = false;
    for (const partition of owned) {
      const isEmpty = stats.isCounted(partition) && !stats.hasGarbage(partition);
      const quota = isEmpty ? 0 : this.#quotaOf(partition);
      hasWork ||= !isEmpty;
      if (quota > 0) quotas.set(partition, quota);
      if (isEmpty || (quota > 0 && isNewPass)) this.#report.begin(partition);
    }
    if (!hasWork) {
      this.#report.notYet = undefined;
      return [];
    }
    const { due, stale, notYet } = yield* this.#due.find(quotas);
    this.#report.notYet = notYet && { record: notYet, why: this.#whyNotYet(notYet.dueMs) };
    return [...due, ...stale].flatMap(([partition, records]) => this.#batchesOf(partition, records));
  }

  /**
   * How many of the partition's tombstones and expired records this node may read now, in order to remove them:
   *
   * - None, if another owner is responsible for them.
   * - A few, if an owner is down or the owners are changing. Nothing can be removed then, but the oldest tombstone is
   *   reported to operators.
   * - Otherwise any number.
   */
  #quotaOf(partition: number): number {
    const { environment, placements, membership } = this.#options;
    const { all, phase } = placements.of(partition);
    const place = all.indexOf(environment.self);
    if (place < 0 || !this.#isMine(all, place)) return 0;
    const isBlocked = phase !== STABLE || all.some((owner, at) => at !== place && !membership.seemsAlive(owner));
    return isBlocked ? BLOCKED_READS : Infinity;
  }

  /**
   * Whether this node should remove a partition's tombstones in the current *pass*, one scan of all its tombstones.
   * `place` is its position among the `owners`. It should if all owners before it seem down. Otherwise it does so only
   * in every `LATER_EVERY`th pass, to find tombstones that those owners lack.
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
      if (phase !== STABLE) this.#postponeAll(batch, reasons.changing);
      if (batch.records.length > 0) batches.push(batch);
    }
    return batches;
  }

  // ── The steps that remove tombstones from all owners ──

  *#step(step: ReapStep, batches: readonly ReapBatch[]): Task {
    const { budget, service } = this.#options;
    for (const batch of batches) {
      if (batch.records.length === 0) continue;
      yield* spend(budget, "reaping", batch.records.reduce((sum, { id }) => sum + id.length, 0) * batch.owners.length);
      const answers = yield* this.#askOwners(step, batch);
      for (const { record, wait: objection } of batch.take(step, answers)) {
        if (objection.reason === "earlier-owner") this.#due.held.charge(record.id, "read");
        if (objection.reason === "owner-unsure" && this.#due.held.note(record, undefined, "read")) continue;
        const why = reasons.owner(objection);
        if (why !== undefined) this.#postpone(batch, record, why);
      }
      // This node removes its own copy of a tombstone last, after the other owners have removed theirs. If one of them
      // fails to, this node still has the tombstone, so its reaper finds it again later, and repeats the removal.
      if (step === "remove" && batch.records.length > 0) yield* wait((done) => service.take(step, batch.records, done));
    }
  }

  /**
   * Asks the owners to carry out one step of reaping for the batch. Returns each owner's responses, in the order of the
   * records, or undefined for an owner that has not replied.
   */
  *#askOwners(step: ReapStep, batch: ReapBatch): Task<Map<string, readonly ReapAnswer[] | undefined>> {
    const { environment, peers, service } = this.#options;
    const { self, clock } = environment;
    const { partition, epoch, owners, records } = batch;
    const asked = step === "remove" ? owners.filter((owner) => owner !== self) : owners;
    const named = records.map(({ id, digest }) => ({ id, digest }));
    const expiredByMs = batch.isEmptying ? records.map((each) => each.expiredByMs ?? 0) : undefined;
    const message = { kind: "reap", step, partition, epoch, records: named, expiredByMs } as const;
    const deadlineAtMs = clock.monotonicMs() + limits.reapStepMs;
    const replies = yield* gather(peers, asked, message, deadlineAtMs, (answer) => service.handle(message, answer));
    const answers = new Map<string, readonly ReapAnswer[] | undefined>();
    for (const [owner, reply] of replies) answers.set(owner, reply.kind === "reaped" ? reply.answers : undefined);
    if (step === "remove") answers.set(self, allGone(records));
    return answers;
  }

  /**
   * Proves that no member has an older state of these records in flight, with one quiescence check for all batches.
   * Records for which that cannot be shown are taken out of their batch.
   */
  *#prove(asked: readonly ReapBatch[]): Task {
    const { quiescence } = this.#options;
    const batches = asked.filter(({ records }) => records.length > 0);
    if (batches.length === 0) return;
    const epochs = new Map(batches.map(({ partition, epoch }) => [partition, epoch]));
    const partitions = [...epochs].map(([partition, epoch]) => ({ partition, epoch }));
    const check = yield* quiescence.prove(partitions, [EVERYONE], (why) => {
      for (const { partition, records } of batches)
        for (const each of records) this.#report.waits(partition, each, why);
    });
    for (const batch of batches) this.#keepProven(batch, check);
    // If an owner had no record of a key when it was first asked, ask the owners again. An older state that was still
    // in flight may have reached that owner during the quiescence check, and it then needs the tombstone.
    const doubtful = batches.filter(({ hasLackingOwner }) => hasLackingOwner);
    yield* this.#step("ask", doubtful);
  }

  #keepProven(batch: ReapBatch, check: QuiescenceCheck | undefined): void {
    const { partition } = batch;
    if (check === undefined) return this.#postponeAll(batch, reasons.again);
    const holder = check.leftOut.get(partition);
    if (holder !== undefined) return this.#postponeAll(batch, reasons.held(holder));
    if (this.#options.quiescence.left(check, partition) === undefined) return this.#postponeAll(batch, reasons.again);
    this.#withoutAwaited(batch, check.noted(partition), check);
  }

  /**
   * Takes those records out of the batch of which an absent member may hold an older version. `notes` names the members
   * that may have been sent copies of the partition.
   *
   * With `check`, a member is absent if it has not confirmed in that quiescence check. Without it, a member is absent
   * if it seems down. That is used before the check, to save the work for records that would fail it anyway.
   */
  #withoutAwaited(batch: ReapBatch, notes: Iterable<string>, check?: QuiescenceCheck): void {
    const { quiescence } = this.#options;
    const away = quiescence.away(check);
    const noted = new Set(notes);
    batch.keep((record) => {
      const holders = awayHolders(record, away, batch.owners, noted);
      if (holders !== undefined) this.#postpone(batch, record, reasons.away(holders, check?.skipped));
      return holders === undefined;
    });
  }

  // ── Telling operators why tombstones cannot be removed yet ──

  #whyNotYet(dueMs: number): string {
    const { environment, time } = this.#options;
    const leftMs = dueMs - environment.clock.wallMs();
    return (leftMs <= 0 ? time.doubt : undefined) ?? reasons.tooEarly(leftMs);
  }

  #postpone({ partition }: ReapBatch, record: DeadRecord, why: string): void {
    this.#report.waits(partition, record, why);
    this.#obstacle = why;
  }

  #postponeAll(batch: ReapBatch, why: string): void {
    for (const record of batch.records) this.#postpone(batch, record, why);
    batch.keep(() => false);
  }
}

function allGone(records: readonly DeadRecord[]): readonly ReapAnswer[] {
  return records.map(() => "gone");
}
