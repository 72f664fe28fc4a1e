/**
 * The responding side of an anti-entropy exchange, in which another owner compares its Merkle trees with this node's. A
 * node takes part in only one exchange at a time. Otherwise two members could both find that this node lacks the same
 * keys, and each would send it their states.
 */
import { equalBytes } from "../../base/bytes.js";
import { limits } from "../../base/limits.js";
import { all, type Task } from "../../base/task.js";
import { answerTo, type NodeAnswer } from "../../merkle/descent.js";
import { PartitionSet } from "../../merkle/partition-set.js";
import { isPrefix, ROOT, type Prefix } from "../../merkle/prefix.js";
import type { BranchedNode, ExchangeRequest } from "../../wire/exchange-messages.js";
import type { Message, MessageOf } from "../../wire/messages.js";
import type { Environment } from "../environment.js";
import type { ExchangeStore } from "./exchange-store.js";
import { sharedWith, type SharedPartitionsOptions } from "./shared-partitions.js";

export type ExchangeQuestion = Exclude<ExchangeRequest, { readonly kind: "repair" }>;

export interface ExchangeServiceOptions extends SharedPartitionsOptions {
  readonly environment: Environment;
  readonly store: ExchangeStore;
  /**
   * Returns the comparison of Merkle trees with another owner (exchange) that this node has begun itself, if there is
   * one. `isComparing` is true as long as that comparison has found no difference.
   */
  readonly own: () => { readonly peer: string; readonly isComparing: boolean } | undefined;
  /** Called when an exchange has changed the state of a key on this node. */
  readonly onRepaired: () => void;
}

/** An exchange that another member began. */
interface ForeignExchange {
  readonly peer: string;
  readonly partitions: PartitionSet;
  untilMs: number;
}

const NO_SET = new Uint8Array();

export class ExchangeService {
  readonly #options: ExchangeServiceOptions;
  #foreign: ForeignExchange | undefined;

  constructor(options: ExchangeServiceOptions) {
    this.#options = options;
  }

  /**
   * Whether this node takes part in a comparison of Merkle trees (exchange) that another member began. After a long
   * silence of that member, the comparison counts as ended.
   */
  get isBusy(): boolean {
    const { clock } = this.#options.environment;
    if (this.#foreign !== undefined && this.#foreign.untilMs < clock.monotonicMs()) this.#foreign = undefined;
    return this.#foreign !== undefined;
  }

  *answer(request: ExchangeQuestion, from: string): Task<Message> {
    switch (request.kind) {
      case "compare":
        return this.#compare(request, from);
      case "branch":
        return { kind: "branched", nodes: yield* this.#branch(request, from) };
      case "recheck":
        this.#touch(from);
        return { kind: "rechecked", digests: yield* this.#options.store.digestsOf(request.hashes) };
      case "merge":
        this.#touch(from);
        return yield* this.#merge(request, from);
    }
  }

  #compare({ set, setHash, sum }: MessageOf<"compare">, from: string): Message {
    const { environment, trees } = this.#options;
    const { identity, primitives } = environment;
    const shared = sharedWith(this.#options, from);
    const asked = set === undefined ? undefined : PartitionSet.from(identity.partitions, set);
    const partitions = asked === undefined ? shared : asked.and(shared);
    if (primitives.hash64(partitions.bytes) !== setHash) {
      return { kind: "compared", verdict: "other-set", set: partitions.bytes };
    }
    if (trees.forest.sum(partitions, ROOT) === sum) return { kind: "compared", verdict: "same", set: NO_SET };
    if (!this.#admits(from)) return { kind: "compared", verdict: "busy", set: NO_SET };
    this.#foreign = { peer: from, partitions, untilMs: 0 };
    this.#touch(from);
    return { kind: "compared", verdict: "differs", set: NO_SET };
  }

  /**
   * Whether this node accepts an exchange that the member `from` wants to begin. It refuses if it takes part in another
   * one. If the two nodes have begun an exchange with each other at the same time, the one begun by the member with the
   * smaller name continues.
   */
  #admits(from: string): boolean {
    const { environment, own } = this.#options;
    const mine = own();
    if (mine !== undefined && (mine.peer !== from || !mine.isComparing || environment.self < from)) return false;
    return !this.isBusy || this.#foreign?.peer === from;
  }

  #touch(from: string): void {
    const { clock } = this.#options.environment;
    if (this.#foreign?.peer === from) this.#foreign.untilMs = clock.monotonicMs() + limits.exchangeSilenceMs;
  }

  /**
   * Responds to one step of the other member's descent through the Merkle tree: for each tree node in the request, it
   * returns how this node's tree compares, or the keys below that tree node. A request without tree nodes ends the
   * exchange. An empty response means that this node has given the exchange up.
   */
  *#branch({ nodes }: MessageOf<"branch">, from: string): Task<BranchedNode[]> {
    const { trees, store } = this.#options;
    const exchange = this.isBusy && this.#foreign?.peer === from ? this.#foreign : undefined;
    if (nodes.length === 0 && exchange !== undefined) this.#foreign = undefined;
    if (nodes.length === 0 || exchange === undefined) return [];
    this.#touch(from);
    const given = nodes.map((asked) =>
      isPrefix(asked) ? answerTo(trees.forest, exchange.partitions, asked) : undefined,
    );
    if (given.includes(undefined)) return [];
    function* withKeys(asked: Prefix, index: number): Task<BranchedNode> {
      return given[index] === "list"
        ? { kind: "keys", keys: yield* store.keysUnder(asked) }
        : (given[index] as NodeAnswer);
    }
    return yield* all(nodes.map(withKeys));
  }

  /**
   * Merges the states that the other side has sent. The reply contains the merged state of each key for which this node
   * had something that the sender lacked, and the states of the keys whose hashes are in `wanted`.
   */
  *#merge({ states, wanted }: MessageOf<"merge">, from: string): Task<Message> {
    const { store, onRepaired } = this.#options;
    const outcomes = yield* store.merge(from, states);
    for (const { changed } of outcomes) if (changed) onRepaired();
    const kept = outcomes.filter(({ status }) => status === "durable");
    const newer = kept
      .filter(({ given, body }) => !equalBytes(body, given.body))
      .map(({ given: { id }, body }) => ({ id, body }));
    const found = yield* store.statesAt(wanted);
    return { kind: "merged", kept: kept.length, states: [...newer, ...found.states], complete: found.complete };
  }
}
