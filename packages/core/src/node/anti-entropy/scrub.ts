/**
 * Reads all records slowly, again and again, to find damage while other owners still have an intact copy to repair it
 * from (I49). The first round begins when the node starts.
 */
import { compareBytes } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import type { KeyDigest } from "../../merkle/descent.js";
import { HASH_MAX, type StoredRecord } from "../../ports/storage.js";
import { treeDigest } from "../replica/index-entry.js";
import { IndexCheck, type IndexCheckOptions } from "./index-check.js";

export interface ScrubOptions extends IndexCheckOptions {
  /** Called when a partition has unreadable records whose keys are unknown. */
  readonly onUnreadable: (partition: number) => void;
}

/** Where the next slice of records begins: after `afterKey`, at `fromHash`. */
interface Place {
  readonly partition: number;
  readonly fromHash: bigint;
  readonly afterKey: Uint8Array | undefined;
}

/** Empty partitions need no pause. But after this many in a row, other work gets its turn. */
const EMPTY_AT_ONCE = 64;

export class Scrub {
  readonly #options: ScrubOptions;
  readonly #indexCheck: IndexCheck;
  #cancel: (() => void) | undefined;
  #stopped = false;
  /** The number of finished rounds over all partitions, and of records read. */
  rounds = 0;
  records = 0;

  constructor(options: ScrubOptions) {
    this.#options = options;
    this.#indexCheck = new IndexCheck(options);
  }

  /** The number of records whose digest in the index was wrong. */
  get mismatches(): number {
    return this.#indexCheck.mismatches;
  }

  start(): void {
    this.#slice(startOf(0), 0);
  }

  stop(): void {
    this.#stopped = true;
    this.#cancel?.();
    this.#indexCheck.stop();
  }

  #slice(place: Place, empty: number): void {
    if (this.#stopped) return;
    const { environment, replica, onUnreadable } = this.#options;
    const { partition, fromHash, afterKey } = place;
    if (partition >= environment.identity.partitions) return this.#endRound();
    const read: KeyDigest[] = [];
    let records = 0;
    let bytes = 0;
    let next: Place | undefined;
    const take = (record: StoredRecord): boolean => {
      if (afterKey !== undefined && record.hash === fromHash && compareBytes(record.key, afterKey) <= 0) return true;
      const local = replica.decode(record);
      if (local !== undefined) read.push({ hash: record.hash, digest: treeDigest(local) });
      records++;
      bytes += record.value.length;
      if (records < limits.scrubRecordsAtOnce && bytes < limits.scrubBytesAtOnce) return true;
      next = { partition, fromHash: record.hash, afterKey: record.key.slice() };
      return false;
    };
    replica.scan(partition, fromHash, HASH_MAX, take, ({ damaged, hashes = [] }) => {
      if (damaged > hashes.length) onUnreadable(partition);
      this.records += records;
      if (read.length > 0) this.#indexCheck.look(partition, fromHash, next?.fromHash ?? HASH_MAX, read);
      const then = next ?? startOf(partition + 1);
      if (records === 0 && empty < EMPTY_AT_ONCE) this.#slice(then, empty + 1);
      else this.#later(records === 0 ? 0 : limits.scrubPauseMs, () => this.#slice(then, 0));
    });
  }

  #endRound(): void {
    this.rounds++;
    this.#later(limits.scrubIntervalMs, () => this.#slice(startOf(0), 0));
  }

  #later(delayMs: number, run: () => void): void {
    if (!this.#stopped) this.#cancel = this.#options.environment.clock.after(delayMs, run);
  }
}

function startOf(partition: number): Place {
  return { partition, fromHash: 0n, afterKey: undefined };
}
