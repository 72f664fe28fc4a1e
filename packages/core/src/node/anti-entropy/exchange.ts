/**
 * One exchange with another owner, on the side that begins it (Dynamo §4.7, decision 22). It compares one sum over all
 * partitions that both own, and descends to the keys that differ (merkle/descent.ts). After a pause it compares these
 * keys again, and repairs those that still differ.
 */
import { limits } from "../../base/limits.js";
import { Descent, differencesOf, LISTED_KEYS_MAX } from "../../merkle/descent.js";
import type { Difference, DifferingLeaf } from "../../merkle/descent.js";
import { PartitionSet } from "../../merkle/partition-set.js";
import { partitionsUnder, ROOT } from "../../merkle/prefix.js";
import { HASH_MAX } from "../../ports/storage.js";
import type { InFlightEpoch, InFlightEpochs } from "../../replication/in-flight-epochs.js";
import type { Compared } from "../../wire/exchange-messages.js";
import type { Message } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { Budget } from "../rpc/budget.js";
import type { NoReply } from "../rpc/calls.js";
import type { Peers } from "../rpc/peers.js";
import type { ExchangeStore } from "./exchange-store.js";
import { RepairBatch } from "./repair-batch.js";
import { sharedWith, type SharedPartitionsOptions } from "./shared-partitions.js";

/**
 * How an exchange ended. `same`: no key differed, except some that were being written. `busy`: the other side takes
 * part in another exchange, so try again soon.
 */
export interface ExchangeResult {
  readonly outcome: "same" | "repaired" | "busy" | "failed";
  /** The number of keys that differed in both comparisons. */
  readonly differing: number;
  /** How many of them were changed on this node. */
  readonly repairedHere: number;
  readonly why: string;
}

export interface ExchangeParts extends SharedPartitionsOptions {
  readonly environment: Environment;
  readonly peers: Peers;
  readonly store: ExchangeStore;
  readonly budget: Budget;
  readonly epochs: InFlightEpochs;
}

export interface ExchangeOrder {
  readonly peer: string;
  /** Called before each message, to count its bytes. */
  readonly onSend: (message: Message) => void;
  /** Called when the exchange has changed the state of a key on this node. */
  readonly onRepaired: () => void;
  readonly done: (result: ExchangeResult) => void;
}

/** How often the two sides may disagree about the partitions that both own. Such a difference lasts only moments. */
const SET_TRIES_MAX = 2;

export class Exchange {
  readonly #parts: ExchangeParts;
  readonly #order: ExchangeOrder;
  #partitions: PartitionSet;
  #descent: Descent | undefined;
  #cancel: () => void = () => {};
  #tries = 0;
  #differing = 0;
  #repairedHere = 0;
  /** Differences that are too many for one request: they are repaired after the others. */
  #rest: readonly Difference[] = [];
  #ended = false;
  /** States that the exchange has read count as in flight until it ends, since it may send them. */
  #epoch: InFlightEpoch | undefined;

  constructor(parts: ExchangeParts, order: ExchangeOrder) {
    this.#parts = parts;
    this.#order = order;
    this.#partitions = sharedWith(parts, order.peer);
  }

  get peer(): string {
    return this.#order.peer;
  }

  /** Whether the exchange has found no difference yet. */
  get isComparing(): boolean {
    return this.#descent === undefined;
  }

  start(): void {
    this.#compare(undefined);
  }

  /** Ends the exchange without a message to the other side, because this node is stopping. */
  stop(): void {
    this.#leave();
    this.#ended = true;
    this.#cancel();
  }

  #compare(set: Uint8Array | undefined): void {
    const { environment, trees } = this.#parts;
    const partitions = this.#partitions;
    if (partitions.isEmpty) return this.#end("same");
    const sum = trees.forest.sum(partitions, ROOT);
    const setHash = environment.primitives.hash64(partitions.bytes);
    this.#ask({ kind: "compare", set, setHash, sum }, (reply) => {
      if (reply.kind === "compared") this.#compared(reply);
      else this.#end("failed", "no answer");
    });
  }

  #compared({ verdict, set }: Compared): void {
    const { environment, trees } = this.#parts;
    switch (verdict) {
      case "same":
        return this.#end("same");
      case "busy":
        return this.#end("busy");
      case "other-set": {
        const theirs = PartitionSet.from(environment.identity.partitions, set);
        if (theirs === undefined || ++this.#tries > SET_TRIES_MAX) {
          return this.#end("failed", "no agreement on what both own");
        }
        this.#partitions = this.#partitions.and(theirs);
        return this.#compare(this.#partitions.bytes);
      }
      case "differs":
        this.#descent = new Descent(trees.forest, this.#partitions);
        return this.#descend([]);
    }
  }

  /** Descends until enough differing keys are found for a repair, or until the tree is completely compared. */
  #descend(found: readonly Difference[]): void {
    const questions = found.length >= limits.exchangeKeysAtOnce ? [] : (this.#descent?.next() ?? []);
    if (questions.length > 0) {
      const bytes = questions.length * limits.exchangeNodeBytes;
      this.#parts.budget.spend("repair", bytes, () => {
        this.#ask({ kind: "branch", nodes: questions }, (reply) => {
          const leaves = reply.kind === "branched" ? this.#descent?.answer(reply.nodes) : undefined;
          if (leaves === undefined) return this.#end("failed", "the other side gave up");
          this.#list(leaves, found);
        });
      });
    } else if (found.length > 0) {
      this.#rest = found.slice(limits.hashesAtOnce);
      this.#confirm(found.slice(0, limits.hashesAtOnce));
    } else if (this.#descent?.isIncomplete === true) {
      this.#end("failed", "a tree came into question on the way");
    } else {
      this.#end(this.#differing > 0 ? "repaired" : "same");
    }
  }

  /** Compares the keys below the differing leaves on both sides. */
  #list(leaves: readonly DifferingLeaf[], found: readonly Difference[]): void {
    const { trees, store } = this.#parts;
    const all = [...found];
    let waiting = 1;
    const one = (): void => {
      if (--waiting === 0) this.#descend(all);
    };
    for (const { prefix, theirs } of leaves) {
      waiting++;
      store.keysUnder(prefix, (mine) => {
        const { from } = partitionsUnder(prefix, trees.forest.partitionBits);
        const differences = this.#partitions.has(from) ? differencesOf(...comparable(mine, theirs)) : [];
        // The sums differ, but the keys do not. Either a key was written at this moment, or this node's tree is wrong,
        // so it is checked.
        if (differences.length === 0) trees.checkNode(from, prefix);
        all.push(...differences);
        one();
      });
    }
    one();
  }

  /**
   * Compares the keys again after a pause. Some of them may only have differed because they were being written. Those
   * that still differ are repaired (I47).
   */
  #confirm(found: readonly Difference[]): void {
    const { environment, store } = this.#parts;
    this.#cancel = environment.clock.after(limits.exchangePauseMs, () => {
      const hashes = found.map(({ hash }) => hash);
      this.#ask({ kind: "recheck", hashes }, (reply) => {
        if (reply.kind !== "rechecked" || reply.digests.length !== hashes.length) {
          return this.#end("failed", "no answer to the second look");
        }
        store.digestsOf(hashes, (digests) => {
          const differences = hashes
            .map((hash, i) => ({ hash, mine: digests[i] as bigint, theirs: reply.digests[i] as bigint }))
            .filter(({ mine, theirs }) => mine !== theirs);
          this.#repair(differences);
        });
      });
    });
  }

  #repair(differences: readonly Difference[]): void {
    const { placements, budget, store, epochs } = this.#parts;
    this.#differing += differences.length;
    this.#epoch ??= epochs.enter();
    const batch = new RepairBatch(differences, {
      peer: this.peer,
      placements,
      budget,
      store,
      ask: (message, done) => this.#ask(message, done),
      onRepaired: () => {
        this.#repairedHere++;
        this.#order.onRepaired();
      },
      done: (failure) => {
        if (failure === undefined) this.#descend(this.#rest);
        else this.#end("failed", failure);
      },
    });
    batch.next();
  }

  #ask(message: Message, done: (reply: Message | NoReply) => void): void {
    const { peer, onSend } = this.#order;
    if (this.#ended) return;
    onSend(message);
    this.#cancel = this.#parts.peers.askWithin(peer, message, limits.exchangeSilenceMs, (reply) => {
      if (!this.#ended) done(reply);
    });
  }

  #end(outcome: ExchangeResult["outcome"], why = ""): void {
    const { peer, onSend, done } = this.#order;
    if (this.#ended) return;
    this.#ended = true;
    this.#leave();
    if (this.#descent !== undefined) {
      // An empty question tells the other side that the exchange has ended. Otherwise it would wait for its time-out.
      const farewell = { kind: "branch", nodes: [] } as const;
      onSend(farewell);
      this.#parts.peers.tell(peer, farewell);
    }
    done({ outcome, differing: this.#differing, repairedHere: this.#repairedHere, why });
  }

  #leave(): void {
    if (this.#epoch !== undefined) this.#parts.epochs.leave(this.#epoch);
    this.#epoch = undefined;
  }
}

/** Cuts both lists at the same hash. A list with {@link LISTED_KEYS_MAX} keys may be incomplete behind its last key. */
function comparable<T extends { readonly hash: bigint }>(mine: readonly T[], theirs: readonly T[]): [T[], T[]] {
  const end = [mine, theirs]
    .filter((list) => list.length >= LISTED_KEYS_MAX)
    .map((list) => (list.at(-1) as T).hash)
    .reduce((least, hash) => (hash < least ? hash : least), HASH_MAX);
  return [mine.filter(({ hash }) => hash <= end), theirs.filter(({ hash }) => hash <= end)];
}
