/** This node's records as an exchange needs them: read by hash, as hash trees name them, and merged with the states that the other side sends. */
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

/** What became of a state that the other side sent. */
export interface MergedState {
  readonly given: NamedState;
  /** `refused`: this node or the other one does not own the key, or the bytes are no state. */
  readonly status: StoredStatus;
  /** The state that is here now: the given bytes themselves when this node had nothing to add. */
  readonly body: Uint8Array;
  /** The state here is another one than before. */
  readonly changed: boolean;
}

export class ExchangeStore {
  readonly #options: ExchangeStoreOptions;

  constructor(options: ExchangeStoreOptions) {
    this.#options = options;
  }

  /** The keys below a prefix that lies within one partition, in the order of their hashes, up to {@link LISTED_KEYS_MAX} of them. */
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

  /** The states at these hashes, until they fill a batch. `complete`: every state that is here and can be read is among them. */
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

  /** Merges states that the member `from` has sent into this node's records. Ends when all are on disk, or known not to be. */
  *merge(from: string, arrived: readonly NamedState[]): Task<readonly MergedState[]> {
    const { placements, replica, states } = this.#options;
    const outcomes: MergedState[] = [];
    yield* forAll(arrived, (given, done) => {
      const one = (outcome: MergedState): void => {
        outcomes.push(outcome);
        done();
      };
      const key = placements.keyOf(given.id);
      // An exchange is about partitions that both own. A member that errs may send others (I165).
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

/** Works on all keys of a batch at once. Unlike `all`, it starts no task for each key. */
function forAll<T>(items: readonly T[], work: (item: T, done: () => void) => void): Task {
  return wait((done) => {
    let left = items.length;
    if (left === 0) done();
    for (const item of items) work(item, () => --left === 0 && done());
  });
}
