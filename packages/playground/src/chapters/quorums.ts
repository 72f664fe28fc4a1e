/** Chapter 3: Alice writes and Bob reads right after, with quorums that the reader chooses, over a network that is always the same. */
import type { Primitives } from "@kvorum/core";
import { cartOfBytes, cartText } from "../cluster/cart.js";
import { Cluster, REPLICAS, type Script } from "../cluster/cluster.js";
import { NOTHING_READ, Shopper } from "../cluster/shopper.js";
import { ofRequests } from "../cluster/words.js";
import { Chapter, type Note, type Slider, type Task } from "./chapter.js";

/** How many times as long n1's messages take. Each is late enough for Bob to overtake it, if his quorum lets him. */
export const SLOW_LINKS = { n2: 8, n3: 20 } as const;

export interface Trial {
  readonly r: number;
  readonly w: number;
  readonly isStale: boolean;
  readonly writeMs: number;
  readonly readMs: number;
}

/** The sliders for the quorums of these clients. */
export function quorumSliders(shoppers: readonly [Shopper, ...Shopper[]]): Slider[] {
  const names = { w: "W: copies that a write waits for", r: "R: copies that a read waits for" };
  return (["w", "r"] as const).map((quorum) => ({
    ...{ kind: "slider", name: names[quorum], value: shoppers[0][quorum], min: 1, max: REPLICAS },
    set: (value) => shoppers.forEach((shopper) => (shopper[quorum] = value)),
  }));
}

export class Quorums extends Chapter {
  override readonly slowness = 14;
  override readonly shoppers: readonly [Shopper, Shopper];
  readonly trials: Trial[] = [];
  #written = NOTHING_READ;
  #milk = 1;

  constructor(primitives: Primitives) {
    super(new Cluster(primitives, { nodes: 3, healers: { hints: true, readRepair: true, antiEntropy: false } }));
    const { cluster } = this;
    this.marked = [cluster.cartKey.partition];
    this.shoppers = [new Shopper(cluster, "Alice", "n1"), new Shopper(cluster, "Bob", "n3")];
    for (const shopper of this.shoppers) shopper.isSloppy = false;
    cluster.prepare(this.#prepare());
    cluster.traffic.follow = (flight) => ofRequests(cluster, flight);
  }

  task(): Task {
    const hasFound = this.trials.some(({ isStale }) => isStale);
    const goal = hasFound
      ? "Now prevent it: find values with which Bob must see Alice's write."
      : "Alice adds milk. As soon as she has her answer, Bob reads. Find values of W and R with which he gets the old cart.";
    return {
      ask: this.isDone ? "Try the other values, and compare how long Alice and Bob wait." : goal,
      controls: [...quorumSliders(this.shoppers), this.action("Write, then read", () => this.#try(), !this.isDone)],
    };
  }

  override noteOn(name: string): Note {
    const cart = cartOfBytes(this.cluster.versionsOn(name)[0]?.value as Uint8Array);
    return cart.milk === this.#milk ? { text: cartText(cart) } : { text: `${cartText(cart)} (old)`, tone: "open" };
  }

  *#prepare(): Script {
    const [alice, bob] = this.shoppers;
    this.#written = yield* alice.put({ milk: this.#milk }, NOTHING_READ);
    // Opens Bob's connection, so that his first read takes as long as later ones.
    yield* bob.get();
    yield* this.cluster.sleep(1_000);
    for (const [to, delayFactor] of Object.entries(SLOW_LINKS)) this.cluster.world.storm(["n1"], [to], { delayFactor });
  }

  *#try(): Script {
    const { world, traffic } = this.cluster;
    const [alice, bob] = this.shoppers;
    const { r, w } = alice;
    const milk = ++this.#milk;
    const startMs = world.nowMs;
    this.told = `Alice writes "${milk} milk" through n1, whose messages to the others are slow.`;
    this.#written = yield* alice.put({ milk }, this.#written);
    const writtenMs = world.nowMs;
    this.told = "Alice has her answer. Bob reads through n3.";
    const seen = cartOfBytes((yield* bob.get()).versions[0]?.value as Uint8Array);
    const isStale = seen.milk !== milk;
    this.trials.push({ r, w, isStale, writeMs: writtenMs - startMs, readMs: world.nowMs - writtenMs });
    this.told = isStale
      ? `A stale read: Alice was told that "${milk} milk" is stored, and then Bob got "${cartText(seen)}". R + W = ${r + w} is not more than N = 3, so his read could miss every copy that her write had reached.`
      : `Bob got "${cartText(seen)}", the new cart. ${r + w > REPLICAS ? `R + W = ${r + w} is more than N = 3, so at least one node was in both quorums, however slow the network.` : "That was luck."}`;
    yield* this.untilEqual(world.names);
    yield () => traffic.flying.length === 0;
    this.isDone ||= !isStale && this.trials.some((trial) => trial.isStale);
  }
}
