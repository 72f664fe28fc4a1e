/**
 * One anti-entropy exchange with another owner, on the side that begins it (Dynamo §4.7, decision 21). It first
 * compares a single checksum over all partitions that both nodes own. If that differs, it descends the Merkle trees to
 * the keys that differ (merkle/descent.ts). After a pause it compares these keys again, and repairs those that still
 * differ.
 */
import { limits } from "../../base/limits.js";
import { all, sleep, type Task } from "../../base/task.js";
import { Descent, differencesOf, LISTED_KEYS_MAX } from "../../merkle/descent.js";
import type { Difference, DifferingLeaf } from "../../merkle/descent.js";
import { PartitionSet } from "../../merkle/partition-set.js";
import { partitionsUnder, ROOT } from "../../merkle/prefix.js";
import { HASH_MAX } from "../../ports/storage.js";
import type { InFlightEpoch, InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { Message } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { NoReply } from "../rpc/calls.js";
import type { Peers } from "../rpc/peers.js";
import { ask, spend } from "../rpc/waits.js";
import { Refusals, repairInBatches, type RepairParts } from "./repair-batch.js";
import { sharedWith, type SharedPartitionsOptions } from "./shared-partitions.js";

/**
 * How an exchange ended. `same`: no key differed, except some that were being written. `busy`: the other side takes
 * part in another exchange, so try again soon.
 */
export interface Ending {
  readonly outcome: "same" | "repaired" | "busy" | "failed";
  /** The reason, if the exchange has failed. */
  readonly why?: string;
}

export interface ExchangeParts extends SharedPartitionsOptions, RepairParts {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly epochs: InFlightEpochs;
  /** Called before each message, to count its bytes. */
  readonly onSend: (message: Message) => void;
}

/**
 * How many times an exchange repeats its first request if the two sides disagree about which partitions both own. Such
 * a disagreement lasts only moments.
 */
const SET_TRIES_MAX = 2;
/**
 * A `branch` request normally names nodes of the Merkle tree for the other side to compare. One without any tells the
 * other side that the comparison has ended. Otherwise that side would refuse other comparisons until its timeout.
 */
const FAREWELL = { kind: "branch", nodes: [] } as const;

export class Exchange {
  readonly #parts: ExchangeParts;
  readonly #refusals = new Refusals();
  #partitions: PartitionSet;
  /** True until the two sides' checksums over all shared partitions are known to differ. */
  isComparing = true;
  /**
   * `differing` counts the keys that need repair. Before a key is repaired, it is compared a second time after a pause,
   * because it may have differed only while a write was on its way. Only those that still differ count. `repairedHere`
   * counts the keys whose state the repair has changed on this node.
   */
  differing = 0;
  repairedHere = 0;

  constructor(
    parts: ExchangeParts,
    readonly peer: string,
  ) {
    const onRepaired = (): void => {
      this.repairedHere++;
      parts.onRepaired();
    };
    this.#parts = { ...parts, onRepaired };
    this.#partitions = sharedWith(parts, peer);
  }

  *run(): Task<Ending> {
    const early = yield* this.#compareSums();
    if (early !== undefined) return early;
    this.isComparing = false;
    const ending = yield* this.#descendAndRepair();
    this.#parts.onSend(FAREWELL);
    this.#parts.peers.tell(this.peer, FAREWELL);
    return ending;
  }

  /**
   * Agrees with the other side on the partitions to compare, and compares the checksum over all of them. Returns how
   * the exchange has ended, or undefined if the checksums differ and the other side is ready to descend the trees.
   */
  *#compareSums(): Task<Ending | undefined> {
    const { environment, trees } = this.#parts;
    for (let tries = 0; !this.#partitions.isEmpty; tries++) {
      // Both sides must compare the same set of partitions, those that both own. The first request has only a hash of
      // that set. The set itself is sent only if the other side turns out to have a different one.
      const set = tries === 0 ? undefined : this.#partitions.bytes;
      const sum = trees.forest.sum(this.#partitions, ROOT);
      const setHash = environment.primitives.hash64(this.#partitions.bytes);
      const reply = yield* this.#ask({ kind: "compare", set, setHash, sum });
      if (reply.kind !== "compared") return failed("no answer");
      if (reply.verdict === "differs") return undefined;
      if (reply.verdict !== "other-set") return { outcome: reply.verdict };
      const theirs = PartitionSet.from(environment.identity.partitions, reply.set);
      if (theirs === undefined || tries >= SET_TRIES_MAX) return failed("no agreement on what both own");
      this.#partitions = this.#partitions.and(theirs);
    }
    return { outcome: "same" };
  }

  /**
   * Descends the Merkle trees until a batch of differing keys is found, repairs those keys, and continues until the
   * whole tree has been compared.
   */
  *#descendAndRepair(): Task<Ending> {
    const { trees, budget, epochs } = this.#parts;
    const descent = new Descent(trees.forest, this.#partitions);
    const found: Difference[] = [];
    let epoch: InFlightEpoch | undefined;
    try {
      for (;;) {
        for (let nodes; found.length < limits.exchangeKeysAtOnce && (nodes = descent.next()).length > 0;) {
          yield* spend(budget, "repair", nodes.length * limits.exchangeNodeBytes);
          const reply = yield* this.#ask({ kind: "branch", nodes });
          const leaves = reply.kind === "branched" ? descent.answer(reply.nodes) : undefined;
          if (leaves === undefined) return failed("the other side gave up");
          yield* all(leaves.map((leaf) => this.#compareKeys(leaf, found)));
        }
        if (found.length === 0) break;

        const differences = yield* this.#compareAgain(found.splice(0, limits.hashesAtOnce));
        if (differences === undefined) return failed("no answer to the second look");
        this.differing += differences.length;

        // A state that is read now may be sent much later. It counts as in flight until the exchange ends, so that no
        // tombstone that covers it is removed meanwhile (I50).
        epoch ??= epochs.enter();
        const why = yield* repairInBatches(
          this.#parts,
          this.peer,
          (message) => this.#ask(message),
          differences,
          this.#refusals,
        );
        if (why !== undefined) return failed(why);
      }
    } finally {
      if (epoch !== undefined) epochs.leave(epoch);
    }
    if (this.#refusals.why !== undefined) return failed(this.#refusals.why);
    if (descent.isIncomplete) return failed("a tree came into question on the way");
    return { outcome: this.differing > 0 ? "repaired" : "same" };
  }

  /** Compares both sides' keys below a leaf, and adds those that differ to `found`. */
  *#compareKeys({ prefix, theirs }: DifferingLeaf, found: Difference[]): Task {
    const { trees, store } = this.#parts;
    const mine = yield* store.keysUnder(prefix);
    const { from } = partitionsUnder(prefix, trees.forest.partitionBits);
    const differences = this.#partitions.has(from) ? differencesOf(...comparable(mine, theirs)) : [];
    // The two nodes' checksums for this leaf of the Merkle tree differ, but the keys below it have the same digests.
    // Either a key was just being written, or this node's tree is wrong, so have the tree checked against the store.
    if (differences.length === 0) trees.checkNode(from, prefix);
    found.push(...differences.filter((each) => this.#refusals.isWorthRepairing(each)));
  }

  /**
   * Returns the keys that still differ after a pause. The others differed only because they were being written, and
   * need no repair (I47). Undefined if the other side does not answer.
   */
  *#compareAgain(found: readonly Difference[]): Task<Difference[] | undefined> {
    const { environment, store } = this.#parts;
    yield* sleep(environment.clock, limits.exchangePauseMs, "writes to end, before it compares keys again");
    const hashes = found.map(({ hash }) => hash);
    const reply = yield* this.#ask({ kind: "recheck", hashes });
    if (reply.kind !== "rechecked" || reply.digests.length !== hashes.length) return undefined;
    const digests = yield* store.digestsOf(hashes);
    return hashes
      .map((hash, i) => ({ hash, mine: digests[i] as bigint, theirs: reply.digests[i] as bigint }))
      .filter(({ mine, theirs }) => mine !== theirs);
  }

  #ask(message: Message): Task<Message | NoReply> {
    this.#parts.onSend(message);
    return ask(this.#parts.peers, this.peer, message, limits.exchangeSilenceMs);
  }
}

function failed(why: string): Ending {
  return { outcome: "failed", why };
}

/**
 * Truncates both sides' lists of keys to the range of hashes for which both are complete. A list with
 * {@link LISTED_KEYS_MAX} keys may have been cut off after its last key.
 */
function comparable<T extends { readonly hash: bigint }>(mine: readonly T[], theirs: readonly T[]): [T[], T[]] {
  const end = [mine, theirs]
    .filter((list) => list.length >= LISTED_KEYS_MAX)
    .map((list) => (list.at(-1) as T).hash)
    .reduce((least, hash) => (hash < least ? hash : least), HASH_MAX);
  return [mine.filter(({ hash }) => hash <= end), theirs.filter(({ hash }) => hash <= end)];
}
