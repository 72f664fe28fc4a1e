/** Chapter 3: Alice writes and Bob reads right after, with quorums that the reader chooses, over a network that is always the same. */
import { names } from "@kvorum/console";
import type { Primitives } from "@kvorum/core";
import { cartOfBytes, cartText } from "../cluster/cart.js";
import { Cluster, REPLICAS, WITHOUT_TREES, type Script } from "../cluster/cluster.js";
import { NOTHING_READ, Shopper } from "../cluster/shopper.js";
import { ofRequests } from "../cluster/words.js";
import { Chapter, type Note, type Slider, type Task } from "./chapter.js";

/** How many times as long n1's messages take. Each is late enough for Bob to overtake it, if his quorum lets him. */
export const SLOW_LINKS = { n2: 8, n3: 20 } as const;

const REPLIES = { "put-done": "stored", got: "digested" } as const;

export interface Trial {
  readonly r: number;
  readonly w: number;
  readonly isStale: boolean;
  readonly writeMs: number;
  readonly readMs: number;
}

/** The sliders for the quorums of these clients. */
export function quorumSliders(shoppers: readonly [Shopper, ...Shopper[]]): Slider[] {
  const titles = { w: "Write quorum W", r: "Read quorum R" };
  return (["w", "r"] as const).map((quorum) => ({
    ...{ kind: "slider", name: titles[quorum], value: shoppers[0][quorum], min: 1, max: REPLICAS },
    set: (value) => shoppers.forEach((shopper) => (shopper[quorum] = value)),
  }));
}

export class Quorums extends Chapter {
  override readonly shoppers: readonly [Shopper, Shopper];
  readonly trials: Trial[] = [];
  #written = NOTHING_READ;
  #milk = 1;

  constructor(primitives: Primitives) {
    // The general path reads as the paper does. The fast one would first wait for two equal hashes, and then begin again.
    super(new Cluster(primitives, { nodes: 3, fastPath: false, healers: WITHOUT_TREES }));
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
    const [wrote, asked] = [this.#heardBy(alice, "put-done"), this.#heardBy(bob, "got")];
    const both = wrote.filter((name) => asked.includes(name));
    const quorums = `Her write waited for ${names(wrote)}, and his read for ${names(asked)}.`;
    this.told = isStale
      ? `A stale read: Alice was told that "${milk} milk" is stored, and then Bob got "${cartText(seen)}". ${quorums} With R + W = ${r + w}, the two quorums need not meet.`
      : `Bob got the new cart. ${quorums} ${r + w > REPLICAS ? `They meet in ${names(both)}: with R + W = ${r + w} and only 3 copies, they always meet, however slow the network.` : "That was luck."}`;
    // The result is known. What is still on the slow links need not hold the reader up.
    const { slowness } = this;
    this.slowness /= 4;
    yield* this.untilEqual(world.names);
    yield () => traffic.flying.length === 0;
    this.slowness = slowness;
    this.isDone ||= !isStale && this.trials.some((trial) => trial.isStale);
  }

  /** The coordinator of a client's latest request, and the nodes whose replies it had when it answered. */
  #heardBy({ via }: Shopper, answer: "put-done" | "got"): string[] {
    const flights = this.cluster.traffic.followed.filter(({ id }) => id > this.trailAfter);
    const answeredAtMs = flights.find(({ message }) => message.kind === answer)?.leavesAtMs ?? 0;
    const replies = flights.filter(
      ({ to, message, arrivesAtMs }) => to === via && message.kind === REPLIES[answer] && arrivesAtMs <= answeredAtMs,
    );
    return [...new Set([via, ...replies.map(({ from }) => from)])].sort();
  }
}
