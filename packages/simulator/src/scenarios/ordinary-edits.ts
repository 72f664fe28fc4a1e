/** Two sides of a split edit one document, and go on after it without a look at its questions (I622, I905). */
import { live, showDocument, type Got, type ShownDocument } from "@kvorum/core";
import { createBucket } from "../workload/create-bucket.js";
import { PATCHED } from "../world/world.js";
import { read, send } from "./documents.js";
import type { Scenario } from "./scenario.js";
import { type Scene, WaitedInVain } from "./scene.js";

const RULES = { "/stock": "sum", "/text": "text" } as const;

/** A document with one field, whose first owner `a` is cut off from the others, among them `b`. */
class Split<T> {
  readonly a: string;
  readonly b: string;
  readonly #heal: () => void;

  constructor(
    private readonly scene: Scene,
    private readonly field: string,
    first: T,
  ) {
    const { world } = scene;
    if (!createBucket(world, PATCHED, { merge: RULES })) throw new WaitedInVain("the bucket has no rules");
    [this.a, this.b] = scene.clients.lens.owners(PATCHED, "k") as [string, string];
    this.update(this.a, () => first);
    world.run(500);
    const others = world.names.filter((node) => node !== this.a);
    this.#heal = world.partition([this.a], others, "both");
    scene.until("the split is noticed", () => scene.seesDown(this.a, this.b) && scene.seesDown(this.b, this.a));
  }

  update(node: string, change: (old: T) => T): void {
    const from = read(this.scene, node, "one");
    const old = this.#show(from)?.value as Record<string, unknown> | undefined;
    this.#write(node, "update", change(old?.[this.field] as T), from);
  }

  /** A put without a context. */
  replace(node: string, value: T): void {
    this.#write(node, "put", value, undefined);
  }

  heal(): void {
    this.#heal();
    this.scene.world.run(10_000);
  }

  /** Every member must offer exactly these: one value without a question, or the candidates of one. */
  demand(...expected: T[]): void {
    for (const node of this.scene.world.names) {
      const { value, questions } = this.#show(read(this.scene, node)) as ShownDocument;
      const offered = questions[0]?.candidates.map((each) => each.value) ?? Object.values(value as object);
      if (JSON.stringify(offered) !== JSON.stringify(expected))
        this.scene.report("no-change-is-lost", `${node} offers ${JSON.stringify(offered)}`);
    }
  }

  #show({ body }: Got): ShownDocument | undefined {
    return showDocument(live(this.scene.clients.lens.state(body), 0), RULES, this.scene.world.primitives);
  }

  #write(node: string, action: "update" | "put", value: T, from: Got | undefined): void {
    const said = send(this.scene, node, { action, r: "one" }, { [this.field]: value }, from);
    if (said !== undefined) throw new WaitedInVain(`a write was told ${said}`);
    // Candidates are ordered by their times.
    this.scene.world.run(200);
  }
}

export const ordinaryEdits: readonly Scenario[] = [
  {
    name: "an append to a document's plain list keeps the appends of both sides of a split",
    play: (scene) => {
      const cart = new Split(scene, "items", ["book"]);
      cart.update(cart.a, (items) => [...items, "pen"]);
      cart.update(cart.b, (items) => [...items, "ink"]);
      cart.heal();
      cart.update(cart.b, (items) => [...items, "lamp"]);
      cart.demand(["book", "pen", "ink", "lamp"]);
    },
  },
  {
    name: "a sale counts for both candidates of a document whose stock was set while the till was cut off",
    play: (scene) => {
      const product = new Split(scene, "stock", 100);
      product.replace(product.a, 500);
      product.update(product.b, (stock) => stock - 1);
      product.heal();
      product.update(product.b, (stock) => stock - 1);
      product.demand(499, 98);
    },
  },
  {
    name: "a new line reaches both candidates of a document whose first line is disputed",
    play: (scene) => {
      const note = new Split(scene, "text", "one\ntwo\n");
      note.update(note.a, (text) => text.replace("one", "uno"));
      note.update(note.b, (text) => text.replace("one", "eins"));
      note.heal();
      note.update(note.b, (text) => `${text}three\n`);
      note.demand("uno\ntwo\nthree\n", "eins\ntwo\nthree\n");
    },
  },
  {
    name: "the autosaves of different lines of a document merge after a long split",
    play: (scene) => {
      const note = new Split(scene, "text", "first\nmiddle\nlast");
      for (let save = 1; save <= 20; save++) {
        note.update(note.a, (text) => text.replace(/first.*/, `first ${save}`));
        note.update(note.b, (text) => text.replace(/last.*/, `last ${save}`));
        scene.world.run(2_000);
      }
      note.heal();
      note.demand("first 20\nmiddle\nlast 20");
    },
  },
];
