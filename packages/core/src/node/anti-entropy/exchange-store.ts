/**
 * Access to this node's records for an anti-entropy exchange: reads them by hash, which is how Merkle trees identify
 * keys, and merges the states that the other side sends.
 */
import { partitionOf } from "../../base/key-id.js";
import { limits } from "../../base/limits.js";
import { wait, type Task } from "../../base/task.js";
import { LISTED_KEYS_MAX, type KeyDigest } from "../../merkle/descent.js";
import { hashesUnder, partitionsUnder, type Prefix } from "../../merkle/prefix.js";
import { NO_DIGEST } from "../../merkle/sum.js";
import type { Storage, StoredRecord } from "../../ports/storage.js";
import type { NamedState } from "../../wire/exchange-messages.js";
import type { StoredStatus } from "../../wire/shared/statuses.js";
import type { Environment } from "../environment.js";
import type { Placements } from "../membership/placement/placements.js";
import type { Replica } from "../replica/replica.js";
import type { States } from "../replica/states.js";
import type { TreeKeeper } from "./tree-keeper.js";

export interface ExchangeStoreOptions {
  readonly environment: Environment;
  readonly storage: Storage;
  readonly placements: Placements;
  readonly replica: Replica;
  readonly states: States;
  readonly trees: TreeKeeper;
}

/** The result of merging one state that the other side of an exchange has sent. */
export interface MergedState {
  readonly given: NamedState;
  /**
   * Whether the merged state was stored. It is `refused` if this node or the member that sent the state does not own
   * the key, or if the state is malformed.
   */
  readonly status: StoredStatus;
  /** The key's state on this node after the merge. It equals the received bytes if this node had nothing to add. */
  readonly body: Uint8Array;
  /** Whether the merge has changed the key's state on this node. */
  readonly changed: boolean;
}

export class ExchangeStore {
  readonly #options: ExchangeStoreOptions;

  constructor(options: ExchangeStoreOptions) {
    this.#options = options;
  }

  /**
   * Returns the hashes and digests of the keys below a node of the Merkle tree, in the order of their hashes, and at
   * most {@link LISTED_KEYS_MAX}. The tree node's hash `prefix` must lie within one partition.
   */
  keysUnder(prefix: Prefix): Task<readonly KeyDigest[]> {
    const { storage, trees } = this.#options;
    const { from, to } = hashesUnder(prefix);
    const partition = partitionsUnder(prefix, trees.forest.partitionBits).from;
    const keys: KeyDigest[] = [];
    const take = ({ hash, digest }: KeyDigest): boolean => {
      if (digest !== NO_DIGEST) keys.push({ hash, digest });
      return keys.length < LISTED_KEYS_MAX;
    };
    return wait((done) => storage.scanIndex(partition, from, to, take, () => done(keys)));
  }

  /** The current digest at each of these hashes; {@link NO_DIGEST} where there is no state. */
  *digestsOf(hashes: readonly bigint[]): Task<bigint[]> {
    const digests = hashes.map(() => NO_DIGEST);
    yield* forAll([...hashes.entries()], ([index, hash], done) => {
      const take = (entry: KeyDigest): boolean => {
        digests[index] = entry.digest;
        return true;
      };
      this.#options.storage.scanIndex(this.#partitionOf(hash), hash, hash, take, done);
    });
    return digests;
  }

  /**
   * Reads this node's states of the keys with these hashes, for sending to the other side of an anti-entropy exchange.
   * It stops when the states fill one message, and `complete` is then false.
   */
  *statesAt(hashes: readonly bigint[]): Task<{ readonly states: readonly NamedState[]; readonly complete: boolean }> {
    const { replica } = this.#options;
    const states: NamedState[] = [];
    let bytes = 0;
    const take = (record: StoredRecord): boolean => {
      const local = replica.decode(record);
      if (local === undefined || local.reaped === true) return true;
      states.push({ id: record.key, body: local.body });
      bytes += record.key.length + local.body.length;
      return true;
    };
    for (const hash of hashes) {
      if (bytes >= limits.repairBytesAtOnce) return { states, complete: false };
      yield* wait((done) => replica.scan(this.#partitionOf(hash), hash, hash, take, done));
    }
    return { states, complete: true };
  }

  /**
   * Merges states that the member `from` has sent into this node's records. Ends when each state is on disk or has
   * failed.
   */
  *merge(from: string, arrived: readonly NamedState[]): Task<readonly MergedState[]> {
    const { placements, replica, states } = this.#options;
    const outcomes: MergedState[] = [];
    yield* forAll(arrived, (given, done) => {
      const one = (outcome: MergedState): void => {
        outcomes.push(outcome);
        done();
      };
      const key = placements.keyOf(given.id);
      // An exchange only covers partitions that both nodes own. States of other partitions are refused, so that a
      // faulty member can harm only its own (I165).
      const isShared = placements.isOwner(key.partition) && placements.of(key.partition).all.includes(from);
      const state = isShared ? states.receive(given.body) : undefined;
      if (state === undefined) {
        one({ given, status: "refused", body: given.body, changed: false });
      } else {
        replica.merge(key, state, false, (status, { body, changed }) => {
          one({ given, status, body, changed: changed && status === "durable" });
        });
      }
    });
    return outcomes;
  }

  #partitionOf(hash: bigint): number {
    return partitionOf(hash, this.#options.environment.identity.partitions);
  }
}

/**
 * Runs `work` on all items concurrently, and ends when all have finished. Unlike `all`, it does not create a task for
 * each item.
 */
function forAll<T>(items: readonly T[], work: (item: T, done: () => void) => void): Task {
  return wait((done) => {
    let left = items.length;
    if (left === 0) done();
    for (const item of items) work(item, () => --left === 0 && done());
  });
}
