/**
 * Checks the store's index: compares its digests with the records that the scrub reads. Hash trees are built from the
 * index, so this checks them against the data too (I45). A difference counts only if it is still there after a pause.
 */
import type { KeyDigest } from "../../merkle/descent.js";

import type { Storage } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import { treeDigest } from "../replica/index-entry.js";
import type { Replica } from "../replica/replica.js";

/** Long enough for writes to end that ran during the first comparison. */
const SECOND_LOOK_MS = 1_000;

export interface IndexCheckOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly replica: Replica;

  /** Called when the hash tree of a partition may be wrong. */
  readonly onMismatch: (partition: number) => void;
}

export class IndexCheck {
  readonly #options: IndexCheckOptions;
  #stopped = false;
  /** The number of records whose digest in the index was wrong. */
  mismatches = 0;

  constructor(options: IndexCheckOptions) {
    this.#options = options;
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Takes the records that were just read: all readable ones of the partition in this range of hashes. */
  look(partition: number, fromHash: bigint, toHash: bigint, read: readonly KeyDigest[]): void {
    const indexed = new Map<bigint, bigint>();
    const take = ({ hash, digest }: KeyDigest): boolean => {
      indexed.set(hash, digest);
      return true;
    };
    this.#options.storage.scanIndex(partition, fromHash, toHash, take, () => {
      const differing = read.filter(({ hash, digest }) => indexed.get(hash) !== digest).map(({ hash }) => hash);
      if (differing.length > 0)
        this.#options.environment.clock.after(SECOND_LOOK_MS, () => this.#again(partition, differing));
    });
  }

  #again(partition: number, hashes: readonly bigint[]): void {
    if (this.#stopped) return;
    for (const hash of hashes) {
      let read: bigint | undefined;
      const { replica } = this.#options;
      replica.scan(
        partition,
        hash,
        hash,
        (record) => {
          const local = replica.decode(record);
          read = local && treeDigest(local);
          return true;
        },
        () => this.#compare(partition, hash, read),
      );
    }
  }

  #compare(partition: number, hash: bigint, read: bigint | undefined): void {
    const { environment, storage, onMismatch } = this.#options;
    let indexed: bigint | undefined;
    const take = ({ digest }: KeyDigest): boolean => {
      indexed = digest;
      return true;
    };
    storage.scanIndex(partition, hash, hash, take, () => {
      // If the record was removed in the meantime, this is no mismatch. If it is damaged, `decode` has reported it.
      if (read === undefined || indexed === read) return;
      this.mismatches++;
      environment.log("error", "the index says something else than the record", { partition });
      onMismatch(partition);
    });
  }
}
