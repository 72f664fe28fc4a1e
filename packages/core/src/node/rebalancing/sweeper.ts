/**
 * Deletes this node's copies of partitions that it does not own any more, a few keys at a time. The key's local
 * lifetime is deleted with the copy. So if this node owns the key again later, it writes it with new actors (I5).
 */
import type { KeyId } from "../../base/key-id.js";
import type { Clock } from "../../ports/clock.js";
import { HASH_MAX, type StoredRecord } from "../../ports/storage.js";
import type { Hints } from "../handoff/hints.js";
import type { Placements } from "../membership/placements.js";
import { PacedScan, type HashWalk } from "../replica/paced-scan.js";
import type { Replica } from "../replica/replica.js";
import type { Budget } from "../rpc/budget.js";

const PACE = { records: 64, bytes: 1024 * 1024 };
const POSTPONE_MS = 500;

export interface SweeperOptions {
  readonly clock: Clock;
  readonly placements: Placements;
  readonly replica: Replica;
  readonly budget: Budget;
  /** A copy that a hint needs must remain until an owner has it. */
  readonly hints: Pick<Hints, "queue" | "areExpectedIn">;
}

export class Sweeper {
  readonly #options: SweeperOptions;
  readonly #due = new Set<number>();
  /** Partitions that wait for the end of this node's writes. */
  readonly #postponed = new Set<number>();
  readonly #paced: PacedScan;
  #running = false;
  #cancel: (() => void) | undefined;

  constructor(options: SweeperOptions) {
    this.#options = options;
    this.#paced = new PacedScan(options.clock, PACE);
  }

  placementsChanged(partitions: Iterable<number>): void {
    for (const partition of partitions) {
      if (this.#isForeign(partition)) this.#due.add(partition);
      else this.#due.delete(partition);
    }
    if (!this.#running) this.#next();
  }

  stop(): void {
    this.#cancel?.();
    this.#paced.stop();
  }

  /**
   * Whether other members own the partition. As long as its assignment is unknown (epoch 0), nothing may be deleted.
   */
  #isForeign(partition: number): boolean {
    const { placements } = this.#options;
    return !placements.isOwner(partition) && placements.of(partition).epoch > 0;
  }

  #next(): void {
    const [partition] = this.#due;
    this.#running = partition !== undefined;
    if (partition === undefined) return;
    this.#due.delete(partition);
    this.#paced.byHash(this.#walkOf(partition), () => this.#next());
  }

  #postpone(partition: number): void {
    const retry = (): void => {
      const partitions = [...this.#postponed];
      this.#postponed.clear();
      this.placementsChanged(partitions);
    };
    if (this.#postponed.size === 0) this.#paced.after(POSTPONE_MS, retry);
    this.#postponed.add(partition);
  }

  #walkOf(partition: number): HashWalk<StoredRecord> {
    const { replica, budget, hints } = this.#options;
    const found: KeyId[] = [];
    let bytes = 0;
    return {
      scan: (from, visit, done) => {
        bytes = 0;
        const isForeign = this.#isForeign(partition);
        if (isForeign && !hints.areExpectedIn(partition)) return replica.scan(partition, from, HASH_MAX, visit, done);
        if (isForeign) this.#postpone(partition);
        done({ damaged: 0 });
      },
      visit: ({ hash, key, value }) => {
        found.push({ partition, hash, id: key.slice() });
        bytes += value.length;
      },
      onStep: (goOn) => {
        if (found.length === 0) return goOn();
        this.#cancel = budget.spend("transfers", bytes, () => this.#remove(found.splice(0), goOn));
      },
    };
  }

  #remove(keys: readonly KeyId[], done: () => void): void {
    const { replica, hints } = this.#options;
    let waiting = 1;
    const one = (): void => {
      if (--waiting === 0) done();
    };
    for (const key of keys) {
      if (hints.queue.hasHintFor(key)) continue;
      waiting++;
      // Check again in the same step that removes the record, because this node may have become an owner again.
      const decide = (): { readonly remove: true } | undefined => {
        if (this.#isForeign(key.partition) && !hints.queue.hasHintFor(key)) return { remove: true };
        one();
        return undefined;
      };
      replica.modify(key, decide, one);
    }
    one();
  }
}
