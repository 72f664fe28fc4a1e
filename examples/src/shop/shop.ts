/** The shop's data. Each kind is in the kind of bucket that suits it. */
import { randomBytes, randomUUID, scrypt, timingSafeEqual } from "node:crypto";
import { promisify } from "node:util";
import { ConditionFailedError, type Kvorum } from "@kvorum/client";
import { catalogue } from "./catalogue.js";

/** Quantities by sku. */
export type Cart = Readonly<Record<string, number>>;

export interface Order {
  readonly at: string;
  readonly lines: Cart;
  readonly cents: number;
}

interface Account {
  readonly salt: string;
  readonly hash: string;
}

/** Something that the customer can mend. */
export class Refusal extends Error {
  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

const ORDERS_SHOWN = 10;

export class Shop {
  /** Consistent: of two people who want the same name, one gets it. */
  readonly accounts;
  /** Consistent: the last lamp is sold once. */
  readonly stock;
  /** Documents: they take changes during any fault, and changes at the same time all stay. */
  readonly carts;
  /** Ordered, with a collection for each customer. Also consistent, so that one transaction takes the stock and adds the order. */
  readonly orders;

  private constructor(readonly kv: Kvorum) {
    this.accounts = kv.consistentBucket<Account>("shop-accounts");
    this.stock = kv.consistentBucket<number>("shop-stock");
    // If two devices each add a pen, the cart has two more.
    this.carts = kv.documents<Cart>("shop-carts", { initial: {}, merge: { "/*": "sum" } });
    this.orders = kv.consistentBucket<Order>("shop-orders", { ordered: true });
  }

  static async open(kv: Kvorum): Promise<Shop> {
    const shop = new Shop(kv);
    await Promise.all(catalogue.map(({ sku, stock }) => shop.stock.update(sku, (left) => left ?? stock)));
    return shop;
  }

  async signUp(name: string, password: string): Promise<void> {
    const salt = randomBytes(16).toString("hex");
    const hash = (await hashOf(password, salt)).toString("hex");
    try {
      await this.accounts.put(name, { salt, hash }, { ifAbsent: true });
    } catch (error) {
      throw error instanceof ConditionFailedError ? new Refusal(409, `The name ${name} is taken.`) : error;
    }
  }

  async signIn(name: string, password: string): Promise<void> {
    const account = (await this.accounts.get(name))?.value;
    const hash = await hashOf(password, account?.salt ?? "");
    if (account === undefined || !timingSafeEqual(hash, Buffer.from(account.hash, "hex")))
      throw new Refusal(401, "The name or the password is wrong.");
  }

  async changeCart(name: string, change: Cart): Promise<void> {
    await this.carts.update(name, (cart) => added(cart, change));
  }

  /** What a phone and a laptop do that have both read the cart, and know nothing of each other. */
  async changeCartTwice(name: string, onPhone: Cart, onLaptop: Cart): Promise<void> {
    await this.carts.update(name, (cart) => cart);
    const [phone, laptop] = await Promise.all([this.carts.get(name), this.carts.get(name)]);
    await this.carts.put(name, added(phone?.value, onPhone), { context: phone?.context ?? null });
    await this.carts.put(name, added(laptop?.value, onLaptop), { context: laptop?.context ?? null });
  }

  async checkOut(name: string): Promise<Order> {
    const cart = (await this.carts.get(name))?.value ?? {};
    const bought = catalogue
      .map((product) => ({ ...product, count: cart[product.sku] ?? 0 }))
      .filter(({ count }) => count > 0);
    if (bought.length === 0) throw new Refusal(409, "The cart is empty.");
    const order = {
      at: new Date().toISOString(),
      lines: Object.fromEntries(bought.map(({ sku, count }) => [sku, count])),
      cents: bought.reduce((sum, { cents, count }) => sum + cents * count, 0),
    };
    await this.kv.transaction(async (tx) => {
      const stocks = await Promise.all(bought.map(({ sku }) => tx.get(this.stock, sku)));
      for (const [at, product] of bought.entries()) {
        const left = stocks[at] ?? 0;
        if (left < product.count)
          throw new Refusal(409, `${product.name}: ${left === 0 ? "sold out" : `only ${left} left`}.`);
        tx.put(this.stock, product.sku, left - product.count);
      }
      // The time comes first, so orders are sorted by it.
      tx.put(this.orders.collection(name), `${order.at}/${randomUUID()}`, order);
    });
    // What another device has added meanwhile stays in the cart.
    await this.changeCart(name, Object.fromEntries(bought.map(({ sku, count }) => [sku, -count])));
    return order;
  }

  async lastOrders(name: string): Promise<Order[]> {
    const orders = [];
    for await (const { value } of this.orders.collection(name).range({ reverse: true, limit: ORDERS_SHOWN }))
      orders.push(value);
    return orders;
  }
}

/** Two devices may have removed the same pen, so a merged quantity can be below 0. */
function added(cart: Cart | undefined, change: Cart): Cart {
  const changed = Object.entries(change).map(([sku, by]) => [sku, Math.max(0, Math.max(0, cart?.[sku] ?? 0) + by)]);
  return { ...cart, ...Object.fromEntries(changed) };
}

function hashOf(password: string, salt: string): Promise<Buffer> {
  return promisify<string, string, number, Buffer>(scrypt)(password, salt, 32);
}
