/**
 * Deletes this node's copies of partitions that it does not own any more, a few keys at a time. The key's local
 * lifetime is deleted with the copy. So if this node owns the key again later, it writes it with new actors (I5).
 */
import { compareBytes } from "../../base/bytes.js";
import type { Clock } from "../../ports/clock.js";
import { HASH_MAX, type StoredRecord } from "../../ports/storage.js";
import type { Hints } from "../handoff/hints.js";
import type { Placements } from "../membership/placements.js";
import type { Replica } from "../replica/replica.js";
import type { Budget } from "../rpc/budget.js";

const KEYS_AT_ONCE = 64;
/** Partitions without keys need almost no time. But after this many in a row, other work gets its turn. */
const EMPTY_AT_ONCE = 64;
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
  #cancelRetry: (() => void) | undefined;
  #running = false;
  #stopped = false;
  #cancel: (() => void) | undefined;

  constructor(options: SweeperOptions) {
    this.#options = options;
  }

  placementsChanged(partitions: Iterable<number>): void {
    for (const partition of partitions) {
      if (this.#isForeign(partition)) this.#due.add(partition);
      else this.#due.delete(partition);
    }
    if (!this.#running) this.#next(0);
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel?.();
    this.#cancelRetry?.();
  }

  /**
   * Whether other members own the partition. As long as its assignment is unknown (epoch 0), nothing may be deleted.
   */
  #isForeign(partition: number): boolean {
    const { placements } = this.#options;
    return !placements.isOwner(partition) && placements.of(partition).epoch > 0;
  }

  #next(empty: number): void {
    const [partition] = this.#due;
    this.#running = partition !== undefined && !this.#stopped;
    if (partition === undefined || this.#stopped) return;
    this.#due.delete(partition);
    this.#sweep(partition, 0n, new Uint8Array(), (removed) => {
      if (removed === 0 && empty < EMPTY_AT_ONCE) this.#next(empty + 1);
      else this.#options.clock.after(0, () => this.#next(0));
    });
  }

  #postpone(partition: number): void {
    this.#postponed.add(partition);
    this.#cancelRetry ??= this.#options.clock.after(POSTPONE_MS, () => {
      const partitions = [...this.#postponed];
      this.#postponed.clear();
      this.#cancelRetry = undefined;
      this.placementsChanged(partitions);
    });
  }

  #sweep(partition: number, fromHash: bigint, afterId: Uint8Array, done: (removed: number) => void, earlier = 0): void {
    if (this.#stopped || !this.#isForeign(partition)) return done(earlier);
    const { replica, budget, hints } = this.#options;
    if (hints.areExpectedIn(partition)) {
      this.#postpone(partition);
      return done(earlier);
    }
    const found: StoredRecord[] = [];
    let bytes = 0;
    const take = (record: StoredRecord): boolean => {
      if (record.hash === fromHash && afterId.length > 0 && compareBytes(record.key, afterId) <= 0) return true;
      found.push({ ...record, key: record.key.slice() });
      bytes += record.value.length;
      return found.length < KEYS_AT_ONCE;
    };
    replica.scan(partition, fromHash, HASH_MAX, take, () => {
      const last = found.at(-1);
      if (last === undefined) return done(earlier);
      this.#cancel = budget.spend("transfers", bytes, () =>
        this.#remove(found, () => this.#sweep(partition, last.hash, last.key, done, earlier + found.length)),
      );
    });
  }

  #remove(records: readonly StoredRecord[], done: () => void): void {
    const { replica, hints } = this.#options;
    let waiting = 1;
    const one = (): void => {
      if (--waiting === 0) done();
    };
    for (const { partition, hash, key: id } of records) {
      const key = { partition, hash, id };
      if (hints.queue.hasHintFor(key)) continue;
      waiting++;
      // Check again in the same step that removes the record, because this node may have become an owner again.
      const decide = (): { readonly remove: true } | undefined => {
        if (this.#isForeign(partition) && !hints.queue.hasHintFor(key)) return { remove: true };
        one();
        return undefined;
      };
      replica.modify(key, decide, one);
    }
    one();
  }
}
