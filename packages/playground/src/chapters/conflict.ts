/** The siblings that one read has returned, and the four ways in which its client can resolve them (Dynamo §4.4). */
import { names } from "@kvorum/console";
import { compareAge, formatDot, type Merge, type Sibling } from "@kvorum/core";
import { cartOfBytes, cartText, ITEMS, SUMS, withQuantity, type Cart, type Item } from "../cluster/cart.js";
import { whyConcurrent } from "../cluster/clocks.js";
import type { Script } from "../cluster/cluster.js";
import { Copies, replaces } from "../cluster/copies.js";
import type { Read, Shopper } from "../cluster/shopper.js";
import type { Button, Control, Slider } from "./chapter.js";

const WAYS = ["Merge", "Last write wins", "Use a rule", "By hand"] as const;
type Way = (typeof WAYS)[number];

/** A slider goes at least so far. */
const QUANTITY_MAX = 9;

export interface Draft {
  readonly way: Way;
  readonly cart: Cart;
  /** How this way has come to that cart. */
  readonly reason: string;
}

export class Conflict {
  readonly siblings: readonly Sibling[];
  /** Why they are concurrent. */
  readonly why: string;
  /** Whether the cluster has acknowledged the draft. */
  isWritten = false;
  /** The version that the draft has become, unless its only disk was wiped at once. */
  result: Sibling | undefined;
  #way: Way | undefined;
  /** All are kept, so that trying another way does not undo what the reader has set by hand. */
  readonly #drafts: Record<Way, Omit<Draft, "way">>;
  readonly #quantityMax: number;

  constructor(
    readonly shopper: Shopper,
    readonly read: Read,
  ) {
    const { labels } = shopper.cluster;
    this.siblings = labels.inOrder(read.versions);
    this.why = whyConcurrent(labels, this.siblings);
    const newest = this.siblings.toSorted(compareAge).at(-1) as Sibling;
    const losers = this.siblings.filter((each) => each !== newest).map((each) => labels.of(each));
    const merged = shopper.merge(read, {});
    const summed = shopper.merge(read, SUMS);
    const sums = ITEMS.map((item) => this.#sumText(summed, item)).join("");
    this.#drafts = {
      Merge: {
        cart: cartOf(merged),
        reason: `A three-way merge compares each sibling with the cart that they came from, and keeps each change.${openText(merged)}`,
      },
      "Last write wins": {
        cart: cartOfBytes(newest.value),
        reason: `${newest.origin.writer}'s ${labels.of(newest)} has the latest timestamp, so it replaces the whole cart. That is simple, but what was changed only in ${names(losers)} is lost, and nobody is told.`,
      },
      "Use a rule": {
        cart: cartOf(summed),
        reason: `The application brings its own logic. Here the merge rule "sum" adds up concurrent changes to a quantity.${sums}${openText(summed)}`,
      },
      "By hand": { cart: cartOf(merged), reason: "Some conflicts need a person. Set the quantities yourself." },
    };
    const carts = [...this.siblings.map(({ value }) => cartOfBytes(value)), cartOf(summed)];
    this.#quantityMax = Math.max(QUANTITY_MAX, ...carts.flatMap((cart) => Object.values(cart)));
  }

  /** The result that the reader has chosen. */
  get draft(): Draft | undefined {
    return this.#way && { ...this.#drafts[this.#way], way: this.#way };
  }

  /** Whether a later read has returned the same siblings, so that the reader's draft still fits. */
  isOpenIn({ versions }: Read): boolean {
    const dotsOf = (all: readonly Sibling[]): string => all.map(({ dot }) => formatDot(dot)).join();
    return !this.isWritten && dotsOf(versions) === dotsOf(this.read.versions);
  }

  /** A button for each way, and the quantities while they are set by hand. */
  controls(onChoose: (draft: Draft) => void = () => {}): Control[] {
    const ways = WAYS.map((way): Button => {
      const press = (): void => {
        this.#way = way;
        onChoose(this.draft as Draft);
      };
      return { kind: "button", name: way, isChosen: way === this.#way, press };
    });
    return [...ways, ...(this.#way === "By hand" ? ITEMS.map((item) => this.#slider(item)) : [])];
  }

  /** Writes the draft with the context of the read, so that it replaces exactly these siblings. */
  *writeBack({ cart }: Draft): Script {
    const { shopper, siblings } = this;
    yield* shopper.put(cart, this.read);
    this.isWritten = true;
    // The response does not say which version the write has become, but the disks do.
    this.result = new Copies(shopper.cluster).all
      .flatMap(({ versions }) => versions)
      .filter(({ origin, value }) => origin.writer === shopper.name && cartText(cartOfBytes(value)) === cartText(cart))
      .filter((version) => siblings.every((sibling) => replaces(version, sibling)))
      .toSorted(compareAge)
      .at(-1);
  }

  #slider(item: Item): Slider {
    const set = (value: number): void => {
      const { cart, reason } = this.#drafts["By hand"];
      this.#drafts["By hand"] = { cart: withQuantity(cart, item, value), reason };
    };
    const value = this.#drafts["By hand"].cart[item] ?? 0;
    return { kind: "slider", name: item, value, min: 0, max: this.#quantityMax, set };
  }

  /** The arithmetic for an item that several siblings have changed, if one common ancestor explains the rule's result. */
  #sumText(summed: Merge, item: Item): string {
    const before = (summed.ancestor()?.value as Cart | undefined)?.[item];
    if (before === undefined) return "";
    const changes = this.siblings
      .map(({ value, origin }) => ({ writer: origin.writer, by: (cartOfBytes(value)[item] ?? 0) - before }))
      .filter(({ by }) => by !== 0);
    const sum = changes.reduce((total, { by }) => total + by, before);
    if (changes.length < 2 || sum !== cartOf(summed)[item]) return "";
    const deeds = changes.map(({ writer, by }) => `${writer} ${by > 0 ? "added" : "removed"} ${Math.abs(by)}`);
    return ` Starting from ${cartText({ [item]: before })}, ${names(deeds, Infinity)}, which makes ${sum}.`;
  }
}

function cartOf({ draft }: Merge): Cart {
  const quantities = (draft ?? {}) as Cart;
  // If several have taken the same things out, a sum is below zero.
  return ITEMS.reduce((cart, item) => withQuantity(cart, item, quantities[item] ?? 0), quantities);
}

function openText({ open }: Merge): string {
  if (open.length === 0) return "";
  const items = names(open.map(({ path }) => path.slice(1) || "cart"));
  return ` The changes to the ${items} contradict each other, which is a true conflict. Here the newest quantity is used.`;
}
