/** Free play: two clients edit a cart and resolve its conflicts, while the reader cuts the network, kills nodes, wipes their disks and adds more. */
import type { Primitives } from "@kvorum/core";
import { cartOfBytes, cartText, ITEMS, withQuantity, type Cart, type Item } from "../cluster/cart.js";
import { Cluster, NODES_MAX, type Script } from "../cluster/cluster.js";
import { NOTHING_READ, RequestFailed, Shopper } from "../cluster/shopper.js";
import type { Flight } from "../cluster/traffic.js";
import { ofRepair, ofRequests, ofTransfers } from "../cluster/words.js";
import { Chapter, type Button, type Control, type Note, type Task } from "./chapter.js";
import { Conflict, type Draft } from "./conflict.js";
import { quorumSliders } from "./quorums.js";

/** What a client shows. */
export interface Screen {
  /** One cart, or one for each sibling. */
  carts: readonly Cart[];
  /** Stays after it was resolved, until the client's next read. */
  conflict?: Conflict | undefined;
  status: Note;
  isWaiting: boolean;
}

export class FreePlay extends Chapter {
  override readonly isEndless = true;
  override readonly showsDisks = true;
  override slowness = 24;
  override readonly shoppers: readonly [Shopper, Shopper];
  readonly screens: ReadonlyMap<Shopper, Screen>;
  /** Also follow gossip and whatever else the nodes say in the background. */
  followsAll = false;

  constructor(primitives: Primitives, nodes = 5) {
    super(new Cluster(primitives, { nodes }));
    const { cluster } = this;
    const owners = cluster.owners()[cluster.cartKey.partition] as [string, string, string];
    const cart = { milk: 1 };
    this.marked = [cluster.cartKey.partition];
    this.shoppers = [new Shopper(cluster, "Alice", owners[0]), new Shopper(cluster, "Bob", owners[1])];
    this.screens = new Map(
      this.shoppers.map((each) => [each, { carts: [cart], status: { text: "" }, isWaiting: false }]),
    );
    cluster.prepare(this.shoppers[0].put(cart, NOTHING_READ));
    cluster.prepare(this.untilEqual(owners));
    cluster.traffic.follow = (flight) => this.#wordsFor(flight);
  }

  task(): Task {
    return { ask: "", controls: quorumSliders(this.shoppers) };
  }

  override controls(): readonly Control[] {
    const ofShoppers = [...this.screens].flatMap(([shopper, { conflict }]) => [
      this.readButton(shopper),
      ...ITEMS.flatMap((item) => this.itemButtons(shopper, item)),
      ...(conflict === undefined ? [] : this.conflictControls(conflict)),
    ]);
    const ofNodes = this.cluster.world.names.flatMap((name) => this.nodeButtons(name));
    return [...super.controls(), ...ofShoppers, ...ofNodes, this.addButton()];
  }

  /** What to do next, if the reader has left a client without a node that can respond. */
  advice(): string | undefined {
    const { world } = this.cluster;
    if (world.names.every((name) => !world.isUp(name) && this.cluster.isWiped(name)))
      return "Every disk has been wiped, so the cart and the cluster itself are gone. Replication cannot help when all copies are lost: only a backup could. Press Start over for a new cluster.";
    if (!world.names.some((name) => world.isUp(name)))
      return "No node is up. Start the nodes that still have their disks.";
    const stranded = this.shoppers.find(({ via }) => !world.isUp(via));
    if (stranded === undefined) return undefined;
    const { name, via } = stranded;
    const wait = world.member(via).isRunning ? `Wait until ${via} has joined` : `Start ${via}`;
    return `${name}'s requests go through ${via}, which is not up. ${wait}, or choose another node for ${name}. Kvorum's client library would switch nodes automatically.`;
  }

  readButton(shopper: Shopper): Button {
    return this.#request(shopper, "Read", (screen) => this.#update(shopper, screen, undefined));
  }

  /** One less and one more. */
  itemButtons(shopper: Shopper, item: Item): [Button, Button] {
    const button = (name: string, text: string, by: number): Button => {
      const change = (cart: Cart): Cart => withQuantity(cart, item, (cart[item] ?? 0) + by);
      return { ...this.#request(shopper, name, (screen) => this.#update(shopper, screen, change)), text };
    };
    return [button(`less ${item}`, "−", -1), button(`more ${item}`, "+", 1)];
  }

  conflictControls(conflict: Conflict): Control[] {
    const { shopper, draft } = conflict;
    const screen = this.screens.get(shopper) as Screen;
    if (conflict.isWritten) {
      const press = (): void => void (screen.conflict = undefined);
      return [{ kind: "button", name: `${shopper.name}: Close`, text: "Close", press }];
    }
    const choices = conflict
      .controls()
      .map((each) => ({ ...each, name: `${shopper.name}: ${each.name}`, text: each.name, isOff: screen.isWaiting }));
    const write = this.#request(shopper, "Write it back", () => this.#writeBack(screen, conflict, draft as Draft));
    return [...choices, { ...write, isMain: true, isOff: screen.isWaiting || draft === undefined }];
  }

  nodeButtons(name: string): Button[] {
    const { cluster } = this;
    const { world, cutOff } = cluster;
    const button = (text: string, press: () => void): Button => ({
      kind: "button",
      name: `${text} ${name}`,
      text,
      press,
    });
    const wipe = (): void => {
      world.crash(name, "kill");
      world.wipe(name);
    };
    return [
      world.member(name).isRunning
        ? button("Kill", () => world.crash(name, "kill"))
        : button("Start", () => world.start(name)),
      cutOff.includes(name)
        ? button("Reconnect", () => cluster.cut(cutOff.filter((other) => other !== name)))
        : button("Cut off", () => cluster.cut([...cutOff, name])),
      button("Wipe", wipe),
    ];
  }

  addButton(): Button {
    const isOff = this.cluster.world.names.length >= NODES_MAX;
    return { kind: "button", name: "Add a node", isOff, press: () => void this.cluster.add() };
  }

  #wordsFor(flight: Flight): string | undefined {
    const { world, traffic } = this.cluster;
    const words = ofRequests(this.cluster, flight) ?? ofRepair(flight) ?? ofTransfers(flight);
    // A node that is not admitted asks again and again, which would keep the page in slow motion.
    const joiner = [flight.from, flight.to].find((name) => world.names.includes(name) && !world.isUp(name));
    const isRepeated =
      joiner !== undefined &&
      traffic.followed.some(({ text, leavesAtMs }) => text === words && leavesAtMs >= world.member(joiner).startedAtMs);
    if (isRepeated && !this.followsAll) return undefined;
    return words ?? (this.followsAll ? "" : undefined);
  }

  /** A button for something that a client asks of the cluster. A client does one such thing at a time. */
  #request(shopper: Shopper, text: string, script: (screen: Screen) => Script): Button {
    const screen = this.screens.get(shopper) as Screen;
    function* whole(): Script {
      screen.isWaiting = true;
      try {
        yield* script(screen);
      } catch (error) {
        if (!(error instanceof RequestFailed)) throw error;
        screen.status = { text: `Failed: ${error.message}`, tone: "bad" };
      }
      screen.isWaiting = false;
    }
    return { ...this.action(`${shopper.name}: ${text}`, whole, false), text, isOff: screen.isWaiting };
  }

  /** Reads, and writes the change if there is one. Siblings stop it: the write would end a conflict that the reader has not seen. */
  *#update(shopper: Shopper, screen: Screen, change: ((cart: Cart) => Cart) | undefined): Script {
    screen.status = { text: "Reading…" };
    const read = yield* shopper.get();
    screen.carts = read.versions.map(({ value }) => cartOfBytes(value));
    if (read.versions.length > 1) {
      screen.conflict = screen.conflict?.isOpenIn(read) === true ? screen.conflict : new Conflict(shopper, read);
      const next = change === undefined ? "Resolve them below." : "Nothing was changed: first resolve them below.";
      screen.status = { text: `Read ${read.versions.length} siblings. ${next}`, tone: "open" };
      return;
    }
    screen.conflict = undefined;
    let [cart = {}] = screen.carts;
    if (change !== undefined) {
      cart = change(cart);
      screen.status = { text: "Writing…" };
      yield* shopper.put(cart, read);
      screen.carts = [cart];
    }
    screen.status = { text: `${change === undefined ? "Read" : "Wrote"}: ${cartText(cart)}.` };
  }

  *#writeBack(screen: Screen, conflict: Conflict, draft: Draft): Script {
    screen.status = { text: "Writing…" };
    yield* conflict.writeBack(draft);
    screen.carts = [draft.cart];
    screen.status = { text: `Wrote back: ${cartText(draft.cart)}.` };
  }
}
