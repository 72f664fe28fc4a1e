/**
 * Checks the store's index: compares its digests with the records that the scrub reads. The Merkle trees are built from
 * the index, so this also checks them against the data (I45). A difference counts only if it is still there after a
 * pause.
 */
import { all, sleep, wait, type Task } from "../../base/task.js";
import type { KeyDigest } from "../../merkle/descent.js";
import type { Storage, StoredRecord } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import { treeDigest } from "../replica/index-entry.js";
import type { Replica } from "../replica/replica.js";

/**
 * The pause before a record is compared again, if its digest differs from the one that the storage engine's index by
 * hash has for it. The pause is long enough for a concurrent write, which may have caused the difference, to end.
 */
const SECOND_LOOK_MS = 1_000;

export interface IndexCheckOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly replica: Replica;
  /**
   * Called when a record's digest differs from the one in the store's index. The partition's Merkle tree is built from
   * that index, and so may be wrong too.
   */
  readonly onMismatch: (partition: number) => void;
}

export class IndexCheck {
  readonly #options: IndexCheckOptions;
  /** The number of records whose digest in the index was wrong. */
  mismatches = 0;

  constructor(options: IndexCheckOptions) {
    this.#options = options;
  }

  /**
   * Compares records with the store's index. `read` has the digests of all readable records of the partition in this
   * range of hashes, which the scrub has just read.
   */
  *compare(partition: number, fromHash: bigint, toHash: bigint, read: readonly KeyDigest[]): Task {
    const indexed = yield* this.#indexed(partition, fromHash, toHash);
    const differing = read.filter(({ hash, digest }) => indexed.get(hash) !== digest);
    if (differing.length === 0) return;
    yield* sleep(this.#options.environment.clock, SECOND_LOOK_MS, "writes to end, before it checks the index again");
    yield* all(differing.map(({ hash }) => this.#compareAgain(partition, hash)));
  }

  *#compareAgain(partition: number, hash: bigint): Task {
    const { environment, replica, onMismatch } = this.#options;
    let read: bigint | undefined;
    const take = (record: StoredRecord): boolean => {
      const local = replica.decode(record);
      read = local && treeDigest(local);
      return true;
    };
    yield* wait((done) => replica.scan(partition, hash, hash, take, done));
    const indexed = yield* this.#indexed(partition, hash, hash);
    // This record's digest has differed from the one in the store's index, so both have now been fetched a second time.
    // `read` is the digest computed from the record, and is undefined if the record was removed meanwhile, or is
    // damaged. Neither counts as an error in the index, and `decode` has already reported any damage for repair.
    if (read === undefined || indexed.get(hash) === read) return;
    this.mismatches++;
    environment.log("error", "the index says something else than the record", { partition });
    onMismatch(partition);
  }

  /**
   * Returns the digests that the store's index (not the sorted index) has for the partition's records in this range of
   * key hashes, keyed by hash. No record is read.
   */
  #indexed(partition: number, fromHash: bigint, toHash: bigint): Task<Map<bigint, bigint>> {
    const indexed = new Map<bigint, bigint>();
    const take = ({ hash, digest }: KeyDigest): boolean => {
      indexed.set(hash, digest);
      return true;
    };
    return wait((done) => this.#options.storage.scanIndex(partition, fromHash, toHash, take, () => done(indexed)));
  }
}
