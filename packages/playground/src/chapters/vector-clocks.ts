/** Chapter 4: two writes that know nothing of each other become siblings; the reader resolves them and writes the result back. */
import { compareAge, formatActor, type Primitives, type Sibling } from "@kvorum/core";
import { cartOfBytes, cartText, ITEMS, SUMS, withQuantity, type Cart } from "../cluster/cart.js";
import { Cluster, type Script } from "../cluster/cluster.js";
import { NOTHING_READ, Shopper, type Read } from "../cluster/shopper.js";
import { ofRequests } from "../cluster/words.js";
import { Chapter, type Button, type Slider, type Task } from "./chapter.js";

const WAYS = ["Merge", "Last write wins", "Use a rule", "By hand"] as const;
type Way = (typeof WAYS)[number];

const QUANTITY_MAX = 9;

export class VectorClocks extends Chapter {
  override readonly shoppers: readonly [Shopper, Shopper];
  /** What reads have returned: before the two writes, after them, and after the result was written back. */
  ancestor = NOTHING_READ;
  conflict: Read | undefined;
  resolved: Read | undefined;
  /** The result that the reader has chosen, before it is written. */
  draft: { readonly way: Way; readonly cart: Cart } | undefined;

  constructor(primitives: Primitives) {
    super(new Cluster(primitives, { nodes: 3 }));
    const { cluster } = this;
    this.marked = [cluster.cartKey.partition];
    this.shoppers = [new Shopper(cluster, "Alice", "n3"), new Shopper(cluster, "Bob", "n2")];
    cluster.prepare(this.#prepare());
    cluster.traffic.follow = (flight) => ofRequests(cluster, flight);
  }

  task(): Task {
    const { conflict, draft } = this;
    if (this.isDone) return { ask: "", controls: [] };
    if (conflict === undefined) {
      return {
        ask: "Alice and Bob have read the same cart. She wants 3 milk and adds eggs. He wants 2 milk and removes the bread.",
        controls: [this.action("Write both at once", () => this.#writeBoth())],
      };
    }
    const ways = WAYS.map((way): Button => ({
      kind: "button",
      name: way,
      isChosen: way === draft?.way,
      press: () => this.#choose(way, conflict),
    }));
    const writeBack =
      draft === undefined ? [] : [this.action("Write it back", () => this.#writeBack(draft.cart, conflict))];
    return {
      ask: "Resolve the conflict. Try each strategy, then write one result back.",
      controls: [...ways, ...(draft?.way === "By hand" ? this.#quantities(draft.cart) : []), ...writeBack],
    };
  }

  /** A version's clock, with each actor under the name of its node. A node's further actors get a prime. */
  clockOf({ clock }: Sibling): { readonly actor: string; readonly count: number }[] {
    const { memberTable } = this.cluster.node("n1").membership;
    const reads = [this.ancestor, this.conflict, this.resolved];
    const actors = reads.flatMap((read) => read?.versions.map(({ dot }) => dot.actor) ?? []);
    const entries = [...clock.entries()].map(([actor, count]) => {
      const ofNode = new Set(actors.filter(({ instance }) => instance === actor.instance).map(formatActor));
      const primes = "′".repeat(Math.max(0, [...ofNode].indexOf(formatActor(actor))));
      return { actor: `${memberTable.nameOf(actor.instance)}${primes}`, count };
    });
    return entries.sort((a, b) => (a.actor < b.actor ? -1 : 1));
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
    this.conflict = yield* alice.get();
    this.told = `The read returned ${this.conflict.versions.length} concurrent versions, called siblings. Each clock is ahead of the other in one counter, so neither version replaces the other, and the nodes keep both.`;
  }

  #choose(way: Way, conflict: Read): void {
    const [alice] = this.shoppers;
    const newest = conflict.versions.toSorted(compareAge).at(-1) as Sibling;
    const merged = alice.merge(conflict, way === "Use a rule" ? SUMS : {});
    const cart = way === "Last write wins" ? cartOfBytes(newest.value) : (merged.draft as Cart);
    const open = merged.open.map(({ path }) => path.slice(1)).join(" and ");
    this.draft = { way, cart };
    this.told = {
      Merge: `A three-way merge compares both versions with the original cart, and keeps each change: the eggs are added and the bread is removed. Both people changed the ${open}, which is a true conflict. Here the newer quantity is used.`,
      "Last write wins": `${newest.origin.writer}'s write was a few milliseconds later, so it replaces the whole cart. That is simple, but the other write is lost, although it was acknowledged.`,
      "Use a rule": `The merge rule "sum" adds up concurrent changes to a number. There was 1 milk, Alice added 2 and Bob added 1, which makes ${cart.milk}.`,
      "By hand": "Some conflicts need a person. Set the quantities yourself.",
    }[way];
  }

  #quantities(cart: Cart): Slider[] {
    return ITEMS.map((item) => ({
      kind: "slider",
      name: item,
      value: cart[item] ?? 0,
      min: 0,
      max: QUANTITY_MAX,
      set: (value) => (this.draft = { way: "By hand", cart: withQuantity(this.draft?.cart ?? cart, item, value) }),
    }));
  }

  *#writeBack(cart: Cart, conflict: Read): Script {
    const [alice, bob] = this.shoppers;
    this.told =
      "Alice writes the result with the causal context of her read, which shows that she has seen both versions.";
    yield* alice.put(cart, conflict);
    yield* this.untilEqual(this.cluster.world.names);
    this.resolved = yield* bob.get();
    const carts = this.resolved.versions.map(({ value }) => `"${cartText(cartOfBytes(value))}"`);
    this.told = `Bob reads one cart again: ${carts.join()}. No counter in its clock is lower than in either sibling, so every node knows that it replaces both.`;
    this.isDone = true;
  }
}
