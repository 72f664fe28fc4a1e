/** Chapter 3: Alice writes and Bob reads right after, with quorums that the reader chooses, over a network that is always the same. */
import { names } from "@kvorum/console";
import type { Primitives } from "@kvorum/core";
import { cartOfBytes, cartText, type Cart } from "../cluster/cart.js";
import { Cluster, REPLICAS, WITHOUT_TREES, type Script } from "../cluster/cluster.js";
import { NOTHING_READ, Shopper } from "../cluster/shopper.js";
import { ofRequests } from "../cluster/words.js";
import { Chapter, type Button, type Note, type Slider, type Task } from "./chapter.js";

/** How many times as long n1's messages take. Each is late enough for Bob to overtake it, if his quorum lets him. */
export const SLOW_LINKS = { n2: 8, n3: 20 } as const;

const REPLIES = { "put-done": "stored", got: "digested" } as const;

export interface Trial {
  readonly r: number;
  readonly w: number;
  readonly isStale: boolean;
  /** The quantity that Alice wrote, and the cart that Bob got. */
  readonly milk: number;
  readonly seen: Cart;
  /** What each replica held when Bob began to read, and in which quorums it counted. */
  readonly replicas: readonly {
    readonly name: string;
    readonly cart: Cart;
    readonly inWrite: boolean;
    readonly inRead: boolean;
  }[];
  readonly writeMs: number;
  readonly readMs: number;
}

/** The sliders for the quorums of these clients. */
export function quorumSliders(shoppers: readonly [Shopper, ...Shopper[]]): Slider[] {
  const titles = { w: "Write quorum W", r: "Read quorum R" };
  return (["w", "r"] as const).map((quorum) => ({
    kind: "slider",
    name: titles[quorum],
    value: shoppers[0][quorum],
    min: 1,
    max: REPLICAS,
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
      ? "Now prevent it: find values for which Bob always sees Alice's write."
      : "Alice adds milk. As soon as her write succeeds, Bob reads. Find values of W and R for which he gets the old cart.";
    return {
      ask: this.isDone ? "Try the other values, and compare how long Alice and Bob wait." : goal,
      controls: [...quorumSliders(this.shoppers), this.#tryButton()],
    };
  }

  override noteOn(name: string): Note {
    const cart = this.#cartOn(name);
    return cart.milk === this.#milk ? { text: cartText(cart) } : { text: `${cartText(cart)} (old)`, tone: "open" };
  }

  override noteOnClient({ name }: Shopper): Note | undefined {
    const trial = this.trials.at(-1);
    if (trial?.milk !== this.#milk) return undefined;
    if (name === "Alice") return { text: `wrote ${trial.milk}` };
    return { text: `read ${trial.seen.milk}`, tone: trial.isStale ? "open" : undefined };
  }

  #cartOn(name: string): Cart {
    return cartOfBytes(this.cluster.versionsOn(name)[0]?.value as Uint8Array);
  }

  /** Time stops when Bob has his response, so that the ring shows which replicas are behind. They catch up before the next try. */
  #tryButton(): Button {
    const { cluster } = this;
    const press = (): void => {
      cluster.begin(this.#catchUp());
      cluster.finish();
      this.trailAfter = cluster.traffic.sent;
      cluster.begin(this.#try());
    };
    return { kind: "button", name: "Write, then read", isMain: !this.isDone, press };
  }

  *#catchUp(): Script {
    const { world, traffic } = this.cluster;
    yield* this.untilEqual(world.names);
    yield () => traffic.flying.length === 0;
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
    const { world } = this.cluster;
    const [alice, bob] = this.shoppers;
    const { r, w } = alice;
    const milk = ++this.#milk;
    const startMs = world.nowMs;
    this.told = `Alice writes "${milk} milk" through n1, whose messages to the others are slow.`;
    this.#written = yield* alice.put({ milk }, this.#written);
    const writtenMs = world.nowMs;
    const held = world.names.map((name) => ({ name, cart: this.#cartOn(name) }));
    this.told = "Alice's write has succeeded. Bob reads through n3.";
    const seen = cartOfBytes((yield* bob.get()).versions[0]?.value as Uint8Array);
    const isStale = seen.milk !== milk;
    const wrote = this.#heardBy(alice, "put-done");
    const asked = this.#heardBy(bob, "got");
    const replicas = held.map((replica) => ({
      ...replica,
      inWrite: wrote.includes(replica.name),
      inRead: asked.includes(replica.name),
    }));
    this.trials.push({
      r,
      w,
      isStale,
      milk,
      seen,
      replicas,
      writeMs: writtenMs - startMs,
      readMs: world.nowMs - writtenMs,
    });
    const both = wrote.filter((name) => asked.includes(name));
    const quorums = `The write waited for ${names(wrote)}, and the read for ${names(asked)}.`;
    this.told = isStale
      ? `A stale read: Alice's write of "${milk} milk" succeeded, but Bob then read "${cartText(seen)}". ${quorums} With R + W = ${r + w}, the two quorums do not have to overlap.`
      : `Bob got the new cart. ${quorums} ${r + w > REPLICAS ? `Both quorums include ${names(both)}. When R + W > N, they always overlap, however slow the network is.` : "That was luck."}`;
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
