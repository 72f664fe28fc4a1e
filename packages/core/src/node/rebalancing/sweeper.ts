/**
 * Deletes this node's copies of keys that it does not own, those of a former owner and those of a fallback, as far as
 * copy-check.ts allows it. No other code gives up a readable copy of a live key. The key's local lifetime is deleted
 * with the copy. So if this node gets the key again later, it writes it with new actors (I5).
 */
import { NO_DIGEST } from "../../merkle/sum.js";
import { HASH_MAX, type StoredRecord } from "../../ports/storage.js";
import type { Hints } from "../handoff/hints.js";
import { recordOf, type Decided, type Held } from "../replica/held.js";
import { PacedScan, type HashWalk } from "../replica/paced-scan.js";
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
  readonly #paced: PacedScan;
  #retryMs = RETRY_MIN_MS;
  #isRunning = false;
  #isStopped = false;

  constructor(options: SweeperOptions) {
    this.#options = options;
    this.#check = new CopyCheck(options);
    this.#paced = new PacedScan(options.environment.clock, PACE);
  }

  /** Whether this node has no copies left of other members' keys, except those that hints need. */
  get isDone(): boolean {
    return !this.#isRunning && this.#postponed.size === 0;
  }

  placementsChanged(partitions: Iterable<number>): void {
    for (const partition of partitions) {
      if (this.#isForeign(partition)) this.#due.set(partition, "all");
      else this.#due.delete(partition);
    }
    this.#wake();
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
    this.#wake();
  }

  stop(): void {
    this.#isStopped = true;
    this.#paced.stop();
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

  #wake(): void {
    if (this.#isRunning || this.#due.size === 0) return;
    this.#isRunning = true;
    this.#paced.after(0, () => this.#next());
  }

  #next(): void {
    const [first] = this.#due;
    this.#isRunning = first !== undefined;
    if (this.isDone) this.#retryMs = RETRY_MIN_MS;
    if (first === undefined) return;
    const [partition, due] = first;
    this.#due.delete(partition);
    if (due === "all") this.#paced.byHash(this.#walkOf(partition), () => this.#next());
    else this.#giveUp(partition, due, () => this.#paced.after(0, () => this.#next()));
  }

  #postpone(partition: number): void {
    if (this.#postponed.size === 0) this.#paced.after(this.#retryMs, () => this.#retry());
    this.#postponed.add(partition);
  }

  #retry(): void {
    const { environment, placements } = this.#options;
    const partitions = [...this.#postponed];
    this.#postponed.clear();
    // Once for each long wait.
    if (2 * this.#retryMs === RETRY_MAX_MS) {
      const owners = [...new Set(partitions.flatMap((partition) => placements.of(partition).all))];
      environment.log("info", "copies stay until most of their owners have them", {
        partitions: partitions.length,
        owners,
      });
    }
    this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MAX_MS);
    this.placementsChanged(partitions);
  }

  /** A write that this node still coordinates may need its copy for a hint (I483). */
  #mustWait(partition: number): boolean {
    return this.#options.hints.areExpectedIn(partition) || !this.#check.isPossible(partition);
  }

  #walkOf(partition: number): HashWalk<StoredRecord> {
    const { replica } = this.#options;
    const found: ForeignCopy[] = [];
    const postpone = (): boolean => {
      this.#postpone(partition);
      return false;
    };
    return {
      scan: (from, visit, done) => {
        if (!this.#isForeign(partition)) return done({ damaged: 0 });
        // An empty partition has nothing to wait for.
        replica.scan(partition, from, HASH_MAX, this.#mustWait(partition) ? postpone : visit, done);
      },
      visit: (stored) => {
        const key = { partition, hash: stored.hash, id: stored.key.slice() };
        found.push({ key, digest: replica.decode(stored)?.digest ?? NO_DIGEST, bytes: stored.value.length });
      },
      onStep: (goOn) => this.#giveUp(partition, found.splice(0), goOn),
    };
  }

  #giveUp(partition: number, found: readonly ForeignCopy[], done: () => void): void {
    const { placements, budget } = this.#options;
    if (found.length === 0) return done();
    budget.spend("transfers", bytesOf(found), () => {
      const copies = found.filter((copy) => this.#isUnneeded(copy));
      if (copies.length === 0) return done();
      const { epoch } = placements.of(partition);
      const remove = (spare: ReadonlySet<ForeignCopy>): void => {
        if (this.#isStopped) return;
        let waiting = copies.length;
        for (const copy of copies) {
          this.#remove(copy, spare.has(copy) ? epoch : undefined, (isRemoved) => {
            if (!isRemoved) this.#postpone(partition);
            if (--waiting === 0) done();
          });
        }
      };
      if (this.#mustWait(partition)) remove(new Set());
      else this.#check.run(partition, copies, remove);
    });
  }

  /** `spareIn`: the epoch whose owners have confirmed the copy, if enough have. */
  #remove(copy: ForeignCopy, spareIn: number | undefined, done: (isRemoved: boolean) => void): void {
    const { placements, replica } = this.#options;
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
  }
}
