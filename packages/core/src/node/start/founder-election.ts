/**
 * Elects the node that bootstraps a cluster (the *founder*), among new nodes that all have the same list of seeds,
 * including themselves (decision 32). The founder is the node at the alphabetically first address in the list.
 *
 * The founder bootstraps only after every other node has confirmed two things: that it is waiting with the same list of
 * seeds, and that it reaches the founder at that first address.
 */
import type { Address } from "../../ports/network.js";
import type { Waiting } from "../../wire/messages.js";

/**
 * Before a node bootstraps a cluster, each other seed must confirm that it is waiting with the same list of seeds. This
 * is how long such a confirmation counts, from when it was asked for. After that, the seed may have been restarted with
 * another list, and may bootstrap a second cluster.
 */
const FRESH_MS = 5_000;
/**
 * How long a node with an empty data directory waits after its start before it may bootstrap a cluster. An earlier
 * process at the same address may have told another node "I am waiting for you to bootstrap", and that node relies on
 * the promise for `FRESH_MS`. This wait is longer, so that the two do not both bootstrap a cluster.
 */
const SETTLING_MS = 6_000;
/**
 * A seed's address may lead to different nodes at different times. If it has led both to this node and to another one
 * within this time, the election of the node that bootstraps the cluster cannot rely on it, and this node does not
 * bootstrap one.
 */
const CHANGED_MS = 10_000;

export interface ElectionOptions {
  readonly seeds: readonly Address[];
  readonly instance: number;
  readonly startedAtMs: number;
}

type Place = { readonly waiting: Waiting | "this node"; readonly askedAtMs: number };

/** Why there is no cluster yet, and what to do, as text for the log. */
export interface Obstacle {
  readonly text: string;
  readonly about: Readonly<Record<string, unknown>>;
}

export class FounderElection {
  readonly #options: ElectionOptions;
  /** The seeds, sorted and without duplicates, so that all nodes have the same order. */
  readonly #seeds: readonly Address[];
  readonly #places = new Map<Address, Place>();
  readonly #changedAtMs = new Map<Address, number>();

  constructor(options: ElectionOptions) {
    this.#options = options;
    this.#seeds = [...new Set(options.seeds)].toSorted();
  }

  /**
   * This node's response when another new node asks to join, while there is no cluster yet. It has what the other node
   * needs to decide which of them bootstraps the cluster: this node's list of seeds, and the instance ID of the node
   * that it has found at the alphabetically first seed.
   */
  get answer(): Waiting {
    const first = this.#places.get(this.#seeds[0] as Address)?.waiting;
    const found = first === "this node" ? this.#options.instance : (first?.instance ?? 0);
    return { kind: "waiting", instance: this.#options.instance, first: found, seeds: this.#seeds };
  }

  /**
   * The addresses of the other new nodes that are waiting for a cluster too. This node must keep sending them join
   * requests. The election of the node that bootstraps the cluster counts only recent responses, because a node may
   * have been restarted with different seeds since an older one.
   */
  get others(): readonly Address[] {
    return this.#waiting().map(([seed]) => seed);
  }

  /**
   * Records which node this node has found at a seed's address: itself, or another new node that is also waiting for a
   * cluster. In the second case, `waiting` is that node's response to the join request.
   */
  found(address: Address, waiting: Waiting | "this node", askedAtMs: number): void {
    const before = this.#places.get(address);
    const isOther = before !== undefined && (before.waiting === "this node") !== (waiting === "this node");
    if (isOther) this.#changedAtMs.set(address, askedAtMs);
    this.#places.set(address, { waiting, askedAtMs });
  }

  isFounder(nowMs: number): boolean {
    const { instance, startedAtMs } = this.#options;
    const others = this.#seeds.filter((seed) => !this.#isOwn(seed));
    if (nowMs - startedAtMs < SETTLING_MS || others.length === 0 || !this.#isOwn(this.#seeds[0])) return false;
    if (this.#ambiguous(nowMs).length > 0) return false;
    return others.every((seed) => {
      const waiting = this.#waitingAt(seed, nowMs);
      return waiting?.first === instance && waiting.instance !== instance && this.#hasSameSeeds(waiting);
    });
  }

  obstacle(nowMs: number): Obstacle {
    const seeds = this.#seeds;
    const ambiguous = this.#ambiguous(nowMs);
    if (ambiguous.length > 0)
      return { text: "a seed leads to several nodes: give each node an address of its own", about: { ambiguous } };
    if (seeds.every((seed) => this.#isOwn(seed))) {
      const text =
        "all seeds lead to this node itself: name a member, or bootstrap a cluster by starting without --seeds " +
        "on an empty data directory";
      return { text, about: { seeds } };
    }
    const missing = seeds.filter((seed) => !this.#isOwn(seed) && this.#waitingAt(seed, nowMs) === undefined);
    if (missing.length === seeds.length) return { text: "no seed has responded yet; still trying", about: { seeds } };
    const differing = this.#waiting().find(([, waiting]) => !this.#hasSameSeeds(waiting));
    if (differing !== undefined) {
      const [seed, { seeds: theirs }] = differing;
      const text =
        "no cluster yet: nodes wait for each other with different seeds; give all the same list, themselves included";
      return { text, about: { seeds, [seed]: theirs } };
    }
    if (missing.length > 0) {
      const text = "no cluster yet: it is bootstrapped as soon as all seeds have been started with the same list";
      return { text, about: { missing } };
    }
    return { text: "no cluster yet: the first of the seeds bootstraps it", about: { first: seeds[0] } };
  }

  #waiting(): (readonly [Address, Waiting])[] {
    return [...this.#places].flatMap(([seed, { waiting }]) =>
      waiting === "this node" ? [] : [[seed, waiting] as const],
    );
  }

  #isOwn(seed: Address | undefined): boolean {
    return seed !== undefined && this.#places.get(seed)?.waiting === "this node";
  }

  #waitingAt(seed: Address, nowMs: number): Waiting | undefined {
    const place = this.#places.get(seed);
    return place === undefined || place.waiting === "this node" || nowMs - place.askedAtMs > FRESH_MS
      ? undefined
      : place.waiting;
  }

  #hasSameSeeds({ seeds }: Waiting): boolean {
    return seeds.length === this.#seeds.length && seeds.every((seed, i) => seed === this.#seeds[i]);
  }

  #ambiguous(nowMs: number): readonly Address[] {
    return [...this.#changedAtMs].flatMap(([seed, atMs]) => (nowMs - atMs < CHANGED_MS ? [seed] : []));
  }
}
