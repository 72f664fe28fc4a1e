/**
 * Deletes this node's copies of keys that it does not own, those of a former owner and those of a fallback, as far as
 * copy-check.ts allows it. No other code gives up a readable copy of a live key. The key's local lifetime is deleted
 * with the copy. So if this node gets the key again later, it writes it with new actors (I5).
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
/** The pause before copies that had to stay are tried again. It doubles while some of them still have to. */
const RETRY_MIN_MS = 500;
const RETRY_MAX_MS = 8_000;

export interface SweeperOptions extends CopyCheckOptions {
  /** A copy that a hint needs must remain until an owner has it. */
  readonly hints: Pick<Hints, "queue" | "areExpectedIn">;
}

export class Sweeper {
  readonly #options: SweeperOptions;
  readonly #check: CopyCheck;
  /** What to look at in each partition: some copies, or all. */
  readonly #due = new Map<number, ForeignCopy[] | "all">();
  /** Partitions with copies that had to stay. */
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

  /** Looks at the partition again, unless that is planned already. */
  sweep(partition: number): void {
    if (!this.#postponed.has(partition)) this.placementsChanged([partition]);
  }

  /** A hint has ended. Naming its copy spares a scan, which would read all copies that still have hints. */
  add(copy: ForeignCopy): void {
    const { partition } = copy.key;
    const due = this.#due.get(partition) ?? [];
    if (due === "all" || !this.#isUnneeded(copy)) return;
    const isFull = due.length >= PACE.records || bytesOf(due) >= PACE.bytes;
    due.push(copy);
    this.#due.set(partition, isFull ? "all" : due);
    this.#moreDue.wake();
  }

  /** Gives up the copies of one partition after the other. */
  *run(): Task {
    for (;;) {
      while (this.#due.size === 0) yield* this.#moreDue.wait(undefined);
      this.#isRunning = true;
      yield* this.#pacing.rest(0, "its next partition");
      // The loop also reaches the partitions that become due while it waits.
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

  /** Makes the partitions whose copies had to stay due again, after a pause. */
  *retry(): Task {
    const { environment, placements } = this.#options;
    for (;;) {
      while (this.#postponed.size === 0) yield* this.#morePostponed.wait(undefined);
      yield* noteFailure("copies stay until most of their owners have them");
      yield* this.#pacing.rest(this.#retryMs, "the next attempt to give up copies");
      const partitions = [...this.#postponed];
      this.#postponed.clear();
      // The log gets one line for each long wait.
      if (2 * this.#retryMs === RETRY_MAX_MS) {
        const owners = [...new Set(partitions.flatMap((partition) => placements.of(partition).all))];
        const fields = { partitions: partitions.length, owners };
        environment.log("info", "copies stay until most of their owners have them", fields);
      }
      this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MAX_MS);
      this.placementsChanged(partitions);
    }
  }

  /** Reads the partition in steps, and gives up the copies of each step. */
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
        // The first record postpones a partition that must wait. An empty one has nothing to wait for.
        replica.scan(partition, from, HASH_MAX, this.#mustWait(partition) ? postpone : visit, done);
      },
      (stored) => {
        const key = { partition, hash: stored.hash, id: stored.key.slice() };
        found.push({ key, digest: replica.decode(stored)?.digest ?? NO_DIGEST, bytes: stored.value.length });
      },
    );
    while (yield* walk.next()) if (found.length > 0) yield* this.#giveUp(partition, found.splice(0));
  }

  /** Asks the owners which of the copies they have, and deletes those. */
  *#giveUp(partition: number, found: readonly ForeignCopy[]): Task {
    const { placements, budget } = this.#options;
    yield* spend(budget, "transfers", bytesOf(found));
    const copies = found.filter((copy) => this.#isUnneeded(copy));
    if (copies.length === 0) return;
    const { epoch } = placements.of(partition);
    const spare = this.#mustWait(partition) ? new Set() : yield* this.#check.run(partition, copies);
    yield* all(copies.map((copy) => this.#remove(copy, spare.has(copy) ? epoch : undefined)));
  }

  /** `spareIn`: the epoch whose owners have confirmed the copy, if enough have. */
  *#remove(copy: ForeignCopy, spareIn: number | undefined): Task {
    const { placements, replica } = this.#options;
    const isRemoved = yield* wait<boolean>((done) => {
      // In the step that removes the record, because the record or its owners may have changed since the check.
      const decide = (held: Held): Decided => {
        const record = recordOf(held);
        // Damaged, deleted with its bucket, or reaped.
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

  /** Whether other members own the partition. As long as its assignment is unknown (epoch 0), nothing may be deleted. */
  #isForeign(partition: number): boolean {
    const { placements } = this.#options;
    return !placements.isOwner(partition) && placements.of(partition).epoch > 0;
  }

  #isUnneeded({ key }: ForeignCopy): boolean {
    return this.#isForeign(key.partition) && !this.#options.hints.queue.hasHintFor(key);
  }

  /** A write that this node still coordinates may need its copy for a hint (I483). */
  #mustWait(partition: number): boolean {
    return this.#options.hints.areExpectedIn(partition) || !this.#check.isPossible(partition);
  }
}
