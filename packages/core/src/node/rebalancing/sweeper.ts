/**
 * Deletes this node's copies of keys that it does not own, which it has as a former owner or as a fallback, once
 * copy-check.ts has confirmed that the owners have them. No other code deletes a readable copy of a live key. The key's
 * lifetime on this node is deleted with the copy. So if this node gets the key again later, it writes it with new
 * actors, and reuses no dot (I5).
 */
import { all, noteFailure, Signal, wait, type Task } from "../../base/task.js";
import { NO_DIGEST } from "../../merkle/sum.js";
import { HASH_MAX, type StoredRecord } from "../../ports/storage.js";
import type { Hints } from "../handoff/hints.js";
import { recordOf, type Decided, type Held } from "../replica/held.js";
import { Pacing } from "../replica/pacing.js";
import { spend } from "../rpc/waits.js";
import { bytesOf, CopyCheck, type CopyCheckOptions, type ForeignCopy } from "./copy-check.js";

const PACE = { records: 256, bytes: 1024 * 1024 };
/**
 * The first pause before the sweeper tries again to delete copies that it had to keep. The pause doubles for as long as
 * some remain.
 */
const RETRY_MIN_MS = 500;
const RETRY_MAX_MS = 8_000;

export interface SweeperOptions extends CopyCheckOptions {
  /**
   * This node's hints. Its copy of a key that it does not own must not be deleted while there is a hint for that key,
   * because delivering the hint means sending that copy.
   */
  readonly hints: Pick<Hints, "queue" | "areExpectedIn">;
}

export class Sweeper {
  readonly #options: SweeperOptions;
  readonly #check: CopyCheck;
  /**
   * For each partition that the sweeper must look at, the specific copies to check, or "all" for a scan of the whole
   * partition.
   */
  readonly #due = new Map<number, ForeignCopy[] | "all">();
  /** The partitions with copies that could not be deleted yet, and that wait for a retry. */
  readonly #postponed = new Set<number>();
  readonly #moreDue = new Signal();
  readonly #morePostponed = new Signal();
  readonly #pacing: Pacing;
  #retryMs = RETRY_MIN_MS;
  #isRunning = false;

  constructor(options: SweeperOptions) {
    this.#options = options;
    this.#check = new CopyCheck(options);
    this.#pacing = new Pacing(options.environment.clock, PACE);
  }

  /** Whether this node has no copies left of other members' keys, except those that hints need. */
  get isDone(): boolean {
    return !this.#isRunning && this.#due.size === 0 && this.#postponed.size === 0;
  }

  placementsChanged(partitions: Iterable<number>): void {
    for (const partition of partitions) {
      if (this.#isForeign(partition)) this.#due.set(partition, "all");
      else this.#due.delete(partition);
    }
    this.#moreDue.wake();
  }

  /**
   * Schedules a scan of the partition that deletes this node's copies of its keys, if the node does not own it. Does
   * nothing if an earlier attempt for this partition is already waiting for its retry.
   */
  sweep(partition: number): void {
    if (!this.#postponed.has(partition)) this.placementsChanged([partition]);
  }

  /**
   * Schedules the deletion of one copy, whose hint has just been delivered. Passing the copy avoids a scan of its
   * partition, which would also read all copies that still have hints.
   */
  add(copy: ForeignCopy): void {
    const { partition } = copy.key;
    const due = this.#due.get(partition) ?? [];
    if (due === "all" || !this.#isUnneeded(copy)) return;
    const isFull = due.length >= PACE.records || bytesOf(due) >= PACE.bytes;
    due.push(copy);
    this.#due.set(partition, isFull ? "all" : due);
    this.#moreDue.wake();
  }

  /** The background task that deletes the copies that are no longer needed, one partition after the other. */
  *run(): Task {
    for (;;) {
      while (this.#due.size === 0) yield* this.#moreDue.wait(undefined);
      this.#isRunning = true;
      yield* this.#pacing.rest(0, "its next partition");
      // Iterating a `Map` includes entries that are added meanwhile, so this loop also reaches the partitions that are
      // scheduled while it runs.
      for (const [partition, due] of this.#due) {
        this.#due.delete(partition);
        if (due === "all") {
          yield* this.#scan(partition);
        } else {
          yield* this.#giveUp(partition, due);
          yield* this.#pacing.rest(0, "its next partition");
        }
      }
      this.#isRunning = false;
      if (this.isDone) this.#retryMs = RETRY_MIN_MS;
    }
  }

  /**
   * The background task that schedules another sweep, after a pause, for the partitions whose copies could not be
   * deleted yet.
   */
  *retry(): Task {
    const { environment, placements } = this.#options;
    for (;;) {
      while (this.#postponed.size === 0) yield* this.#morePostponed.wait(undefined);
      yield* noteFailure("copies stay until most of their owners have them");
      yield* this.#pacing.rest(this.#retryMs, "the next attempt to give up copies");
      const partitions = [...this.#postponed];
      this.#postponed.clear();
      // The pause between attempts to delete the remaining copies doubles each time. Log only once, when it is about to
      // reach its maximum, and not at every attempt.
      if (2 * this.#retryMs === RETRY_MAX_MS) {
        const owners = [...new Set(partitions.flatMap((partition) => placements.of(partition).all))];
        const fields = { partitions: partitions.length, owners };
        environment.log("info", "copies stay until most of their owners have them", fields);
      }
      this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MAX_MS);
      this.placementsChanged(partitions);
    }
  }

  /** Reads a partition that this node does not own, in steps, and tries to delete the copies that each step finds. */
  *#scan(partition: number): Task {
    const { replica } = this.#options;
    const found: ForeignCopy[] = [];
    const postpone = (): boolean => {
      this.#postpone(partition);
      return false;
    };
    const walk = this.#pacing.byHash<StoredRecord>(
      (from, visit, done) => {
        if (!this.#isForeign(partition)) return done({ damaged: 0 });
        // If this node's copies of the partition cannot be deleted now, the scan stops at the first record and
        // schedules a retry. The scan is begun anyway, because a partition without records needs no retry.
        replica.scan(partition, from, HASH_MAX, this.#mustWait(partition) ? postpone : visit, done);
      },
      (stored) => {
        const key = { partition, hash: stored.hash, id: stored.key.slice() };
        found.push({ key, digest: replica.decode(stored)?.digest ?? NO_DIGEST, bytes: stored.value.length });
      },
    );
    while (yield* walk.next()) if (found.length > 0) yield* this.#giveUp(partition, found.splice(0));
  }

  /**
   * `found` has this node's copies of keys that it does not own. Asks the partition's owners which of them they have on
   * disk, and deletes from this node those that enough owners have.
   */
  *#giveUp(partition: number, found: readonly ForeignCopy[]): Task {
    const { placements, budget } = this.#options;
    yield* spend(budget, "transfers", bytesOf(found));
    const copies = found.filter((copy) => this.#isUnneeded(copy));
    if (copies.length === 0) return;
    const { epoch } = placements.of(partition);
    const spare = this.#mustWait(partition) ? new Set() : yield* this.#check.run(partition, copies);
    yield* all(copies.map((copy) => this.#remove(copy, spare.has(copy) ? epoch : undefined)));
  }

  /**
   * Deletes this node's copy of a key that it does not own, if that is still safe, and otherwise schedules a retry.
   * `spareIn` is the epoch of the assignment whose owners have confirmed that they have the same state, or undefined if
   * too few have.
   */
  *#remove(copy: ForeignCopy, spareIn: number | undefined): Task {
    const { placements, replica } = this.#options;
    const isRemoved = yield* wait<boolean>((done) => {
      // The owners have confirmed that they have this state, but this node's record or the partition's owners may have
      // changed since. So both are checked again while the key is locked for the removal.
      const decide = (held: Held): Decided => {
        const record = recordOf(held);
        // This node does not own the key, so it wants to delete its record. Normally the owners must first confirm that
        // they have the same state. That is not needed if the record is damaged, was deleted with its bucket, or is a
        // tombstone that all replicas are about to remove.
        const isWorthless = record === undefined || record.reaped === true;
        const isSpare = record?.digest === copy.digest && placements.of(copy.key.partition).epoch === spareIn;
        if ((isWorthless || isSpare) && this.#isUnneeded(copy)) return { remove: true };
        done(false);
        return undefined;
      };
      replica.modify(copy.key, decide, (status) => done(status === "durable"));
    });
    if (!isRemoved) this.#postpone(copy.key.partition);
  }

  #postpone(partition: number): void {
    this.#postponed.add(partition);
    this.#morePostponed.wake();
  }

  /**
   * Whether other members own the partition. As long as its assignment is unknown (epoch 0), nothing may be deleted.
   */
  #isForeign(partition: number): boolean {
    const { placements } = this.#options;
    return !placements.isOwner(partition) && placements.of(partition).epoch > 0;
  }

  #isUnneeded({ key }: ForeignCopy): boolean {
    return this.#isForeign(key.partition) && !this.#options.hints.queue.hasHintFor(key);
  }

  /**
   * Whether the partition's copies must be kept for now. Either the owners cannot confirm them at the moment, or this
   * node still coordinates a write that may need its copy for a hint (I483).
   */
  #mustWait(partition: number): boolean {
    return this.#options.hints.areExpectedIn(partition) || !this.#check.isPossible(partition);
  }
}
