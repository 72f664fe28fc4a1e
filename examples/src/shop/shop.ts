/** The shop's data. Each kind is in the kind of bucket that suits it. */
import { randomBytes, randomUUID, scrypt, timingSafeEqual } from "node:crypto";
import { isDeepStrictEqual, promisify } from "node:util";
import { KvorumError, type Kvorum } from "@kvorum/client";
import * as z from "zod";
import { catalogue } from "./catalogue.js";

const Account = z.object({ name: z.string(), salt: z.string(), hash: z.string() });
const Product = z.object({ name: z.string(), cents: z.int().min(0), stock: z.int().min(0) });
/** `items` has quantities by sku. `ordered` is the number of the last order whose items have been taken out. */
const Cart = z.object({ items: z.record(z.string(), z.int()), ordered: z.int() });
/** What the customer has seen and agreed to. Its `number` is one more than the `ordered` of the cart that was shown. */
export const Offer = z.object({
  number: z.int().min(1),
  items: z.record(z.string(), z.int().min(1)).refine((items) => Object.keys(items).length > 0, "The cart is empty."),
  cents: z.int(),
});
const Order = Offer.extend({ at: z.string() });

export interface Customer {
  readonly id: string;
  readonly name: string;
}

/** Something that the customer can mend. */
export class Refusal extends Error {}

export class Shop {
  /** Consistent, with a unique index: of two people who want the same name, one gets it. */
  readonly accounts;
  /** Consistent: the last lamp is sold once. */
  readonly products;
  /** Documents: if two devices each add a pen, the cart has two more. */
  readonly carts;
  /** A collection for each customer. Consistent, so that one transaction takes the stock and adds the order. */
  readonly orders;

  private constructor(readonly kv: Kvorum) {
    const byName = { paths: ["/name"], unique: true };
    this.accounts = kv.consistentBucket("paper-accounts", { schema: Account, indexes: { byName } });
    const byPrice = { paths: ["/cents"] };
    this.products = kv.consistentBucket("paper-products", { schema: Product, indexes: { byPrice } });
    const merge = { "/items/*": "sum", "/ordered": "max" } as const;
    this.carts = kv.documents("paper-carts", { schema: Cart, initial: { items: {}, ordered: 0 }, merge });
    this.orders = kv.consistentBucket("paper-orders", { schema: Order, ordered: true });
  }

  static async open(kv: Kvorum): Promise<Shop> {
    const shop = new Shop(kv);
    for (const [sku, product] of Object.entries(catalogue)) await shop.products.update(sku, (old) => old ?? product);
    await Promise.all([shop.accounts.indexes({ wait: "1m" }), shop.products.indexes({ wait: "1m" })]);
    return shop;
  }

  async signUp(name: string, password: string): Promise<Customer> {
    const id = randomUUID();
    const salt = randomBytes(16).toString("hex");
    const hash = (await hashOf(password, salt)).toString("hex");
    await this.accounts.put(id, { name, salt, hash }).catch((error: unknown) => {
      const isTaken = error instanceof KvorumError && error.code === "not-unique";
      throw isTaken ? new Refusal(`The name ${name} is taken.`) : error;
    });
    return { id, name };
  }

  async signIn(name: string, password: string): Promise<Customer> {
    const [account] = await this.accounts.find({ where: { name } }).toArray();
    const hash = await hashOf(password, account?.value.salt ?? "");
    if (account === undefined || !timingSafeEqual(hash, Buffer.from(account.value.hash, "hex")))
      throw new Refusal("The name or the password is wrong.");
    return { id: account.key, name };
  }

  async changeCart({ id }: Customer, sku: string, by: number): Promise<void> {
    if ((await this.products.get(sku)) === undefined) throw new Refusal("This product is no longer sold.");
    await this.carts.update(id, (cart) => add(cart, sku, by));
  }

  /** Orders the offer, even if the cart has changed since. Tabs with one cart send one number, and so place one order. */
  async checkOut({ id }: Customer, offer: z.infer<typeof Offer>): Promise<void> {
    const own = this.orders.collection(id);
    const sort = String(offer.number).padStart(16, "0");
    await this.kv.transaction(async (tx) => {
      const earlier = await tx.get(own, sort);
      if (earlier?.cents === offer.cents && isDeepStrictEqual(earlier.items, offer.items)) return;
      if (earlier) throw new Refusal("You have just placed another order. Please look at your cart again.");
      let cents = 0;
      for (const [sku, count] of Object.entries(offer.items)) {
        const product = await tx.get(this.products, sku);
        if (!product?.stock) throw new Refusal(`${product?.name ?? sku}: sold out.`);
        if (product.stock < count) throw new Refusal(`${product.name}: only ${product.stock} left.`);
        tx.put(this.products, sku, { ...product, stock: product.stock - count });
        cents += count * product.cents;
      }
      if (cents !== offer.cents) throw new Refusal("A price has changed. Please look at your cart again.");
      tx.put(own, sort, { ...offer, at: new Date().toISOString() });
    });
  }

  /** All that a page shows. */
  async viewOf(customer: Customer | undefined): Promise<object> {
    const found = await this.products.find({ orderBy: ["cents"] }).toArray();
    const products = found.map(({ key, value }) => ({ ...value, sku: key }));
    if (customer === undefined) return { products };
    let cart = await this.carts.get(customer.id);
    const orders = await this.orders.collection(customer.id).range({ reverse: true, limit: 10 }).toArray();
    const last = orders[0]?.value;
    // A document cannot take part in a transaction. So an order's items leave the cart here, before the cart is shown
    // again, even if the server has crashed right after the checkout. What another device has added stays.
    if (last !== undefined && last.number > (cart?.value.ordered ?? 0))
      cart = await this.carts.update(customer.id, (now) => {
        if (now.ordered < last.number) for (const [sku, count] of Object.entries(last.items)) add(now, sku, -count);
        return { ...now, ordered: Math.max(now.ordered, last.number) };
      });
    return { products, customer, cart: cart?.value, orders: orders.map(({ value }) => value) };
  }
}

/** Two devices may have removed the same pen, so a merged quantity can be below 0. */
function add(cart: z.infer<typeof Cart>, sku: string, by: number): z.infer<typeof Cart> {
  cart.items[sku] = Math.max(0, Math.max(0, cart.items[sku] ?? 0) + by);
  return cart;
}

function hashOf(password: string, salt: string): Promise<Buffer> {
  return promisify<string, string, number, Buffer>(scrypt)(password, salt, 32);
}
