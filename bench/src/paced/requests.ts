/** The kinds of request that `compare` and `flood` send, and the documents and keys that they use. */
import { orderOf, type Order } from "../systems/documents.js";

export const PAGE = 20;
export const BATCH = 10;
export const ORDERS_OF_OWNER = 50;

/** For each kind: its bucket, and the number of documents that one request reads or writes. */
export const kinds = {
  get: { bucket: "orders", documents: 1 },
  put: { bucket: "orders", documents: 1 },
  patch: { bucket: "orders", documents: 1 },
  "minimal-patch": { bucket: "orders", documents: 1 },
  update: { bucket: "orders", documents: 1 },
  save: { bucket: "orders", documents: 1 },
  "schema-patch": { bucket: "checked", documents: 1 },
  "subscribed-patch": { bucket: "subscribed", documents: 1 },
  find: { bucket: "indexed", documents: PAGE },
  query: { bucket: "indexed", documents: PAGE },
  count: { bucket: "indexed", documents: 1 },
  "get-many": { bucket: "orders", documents: BATCH },
  "put-many": { bucket: "orders", documents: BATCH },
  "consistent-get": { bucket: "strong", documents: 1 },
  "consistent-put": { bucket: "strong", documents: 1 },
  transaction: { bucket: "strong", documents: 2 },
} as const;
export type Kind = keyof typeof kinds;
export type BucketName = (typeof kinds)[Kind]["bucket"];
export const KINDS = Object.keys(kinds) as Kind[];

/** Each function sends one request for the next keys, and rejects if it fails. */
export type Requests = Readonly<Record<Kind, () => Promise<unknown>>>;

export interface OwnedOrder extends Order {
  readonly owner: string;
}

/** The keys are used in turn, so that requests do not wait for each other while the cluster keeps up. */
export class Data {
  readonly order: OwnedOrder;
  #turn = 0;

  constructor(
    readonly records: number,
    readonly bytes: number,
  ) {
    this.order = { ...orderOf(bytes), owner: "nobody" };
  }

  keyAt(number: number): string {
    return `order-${number}`;
  }

  orderAt(number: number): OwnedOrder {
    return { ...this.order, owner: `user-${Math.floor(number / ORDERS_OF_OWNER)}` };
  }

  key(): string {
    return this.keyAt(this.#turn++ % this.records);
  }

  keys(count: number): string[] {
    return Array.from({ length: count }, () => this.key());
  }

  owner(): string {
    return `user-${this.#turn++ % (this.records / ORDERS_OF_OWNER)}`;
  }

  /** A value that no document has yet, so that each write changes something. */
  status(): string {
    return `step ${Math.random()}`;
  }

  changed(): OwnedOrder {
    return { ...this.order, status: this.status() };
  }
}

export function visited(order: OwnedOrder): OwnedOrder {
  return { ...order, visits: order.visits + 1 };
}

export function checkCount(count: number, wanted: number): void {
  if (count !== wanted) throw new Error(`the response has ${count} of ${wanted} documents`);
}
