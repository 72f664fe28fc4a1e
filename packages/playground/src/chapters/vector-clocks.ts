/** Chapter 4: two writes that know nothing of each other become siblings; the reader resolves them and writes the result back. */
import type { Primitives } from "@kvorum/core";
import { cartOfBytes, cartText, type Cart } from "../cluster/cart.js";
import { Cluster, type Script } from "../cluster/cluster.js";
import { NOTHING_READ, Shopper, type Read } from "../cluster/shopper.js";
import { ofRequests } from "../cluster/words.js";
import { Chapter, type Task } from "./chapter.js";
import { Conflict, type Draft } from "./conflict.js";

export class VectorClocks extends Chapter {
  override readonly shoppers: readonly [Shopper, Shopper];
  override readonly showsDisks = true;
  /** What both have read before their writes. */
  ancestor = NOTHING_READ;
  conflict: Conflict | undefined;

  constructor(primitives: Primitives) {
    super(new Cluster(primitives, { nodes: 3 }));
    const { cluster } = this;
    this.marked = [cluster.cartKey.partition];
    this.shoppers = [new Shopper(cluster, "Alice", "n3"), new Shopper(cluster, "Bob", "n2")];
    cluster.prepare(this.#prepare());
    cluster.traffic.follow = (flight) => ofRequests(cluster, flight);
  }

  task(): Task {
    const { conflict } = this;
    if (this.isDone) return { ask: "", controls: [] };
    if (conflict === undefined) {
      return {
        ask: "Alice and Bob have read the same cart. She wants 3 milk and adds eggs. He wants 2 milk and removes the bread.",
        controls: [this.action("Write both at once", () => this.#writeBoth())],
      };
    }
    const { draft } = conflict;
    const writeBack = draft === undefined ? [] : [this.action("Write it back", () => this.#writeBack(conflict, draft))];
    return {
      ask: "Resolve the conflict. Try each strategy, then write one result back.",
      controls: [...conflict.controls(({ reason }) => (this.told = reason)), ...writeBack],
    };
  }

  *#prepare(): Script {
    const [alice, bob] = this.shoppers;
    yield* alice.put({ milk: 1, bread: 1 }, NOTHING_READ);
    yield* this.untilEqual(this.cluster.world.names);
    this.ancestor = yield* bob.get();
    yield* this.cluster.sleep(1_000);
  }

  *#writeBoth(): Script {
    const { cluster } = this;
    const [alice, bob] = this.shoppers;
    const save = (shopper: Shopper, cart: Cart): Script<Read> => shopper.put(cart, this.ancestor);
    this.told = `Alice writes through ${alice.via}, and Bob through ${bob.via}. Neither has seen the other's change.`;
    cluster.begin(save(alice, { milk: 3, bread: 1, eggs: 6 }));
    // Less than a message takes, so that Bob's write is the newer one and still knows nothing of hers.
    yield* cluster.sleep(10);
    yield* save(bob, { milk: 2 });
    yield* this.untilEqual(cluster.world.names);
    yield () => cluster.traffic.flying.length === 0;
    this.told = "Both writes have succeeded. Alice reads the cart again.";
    this.conflict = new Conflict(alice, yield* alice.get());
    this.told = `The read returned ${this.conflict.siblings.length} versions, called siblings. ${this.conflict.why}`;
  }

  *#writeBack(conflict: Conflict, draft: Draft): Script {
    const [, bob] = this.shoppers;
    this.told =
      "Alice writes the result with the causal context of her read, which shows that she has seen both versions.";
    yield* conflict.writeBack(draft);
    yield* this.untilEqual(this.cluster.world.names);
    const { versions } = yield* bob.get();
    const carts = versions.map(({ value }) => `"${cartText(cartOfBytes(value))}"`);
    this.told = `Bob reads one cart again: ${carts.join()}. No counter in its clock is lower than in either sibling, so every node knows that it replaces both.`;
    this.isDone = true;
  }
}
