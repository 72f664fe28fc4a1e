/**
 * The histories that every entrance must merge in the same way: the typed client, HTTP and the command line. A test plays each one on a new
 * bucket, reads the key through its entrance, and compares that with `result`.
 */
import { json, resolvers, type Codec, type Kvorum } from "@kvorum/client";

/** One key, as an entrance reads and writes it. Values are JSON. */
export interface Entrance {
  /** Changes the settings of the key's bucket. */
  configure(settings: Readonly<Record<string, unknown>>): Promise<unknown>;
  /** Returns the context of a read. */
  read(): Promise<string>;
  /** Returns the context of the write. With `null`, the write replaces nothing. */
  put(value: unknown, context: string | null): Promise<string>;
  delete(context: string): Promise<unknown>;
}

export interface TypedEntrance extends Entrance {
  /** `meanwhile` runs between the read and the write of the touch. */
  touch(meanwhile?: () => Promise<unknown>): Promise<unknown>;
}

export interface Stage {
  /** The entrance that is tested. */
  readonly by: Entrance;
  /** The same key through the typed client, for what only that can do. */
  readonly typed: TypedEntrance;
  /** Restarts nodes and clients, where the test has something to restart. */
  readonly restart?: () => Promise<unknown>;
}

export interface MergeCase {
  readonly name: string;
  readonly play: (stage: Stage) => Promise<unknown>;
  readonly result:
    | { readonly value: unknown; /** The inbox shows the value beside a delete. */ readonly isInInbox?: true }
    | { readonly open: Readonly<Record<string, "conflict" | "unknown">> }
    | "deleted";
}

export function typedEntrance(kv: Kvorum, name: string, key: string): TypedEntrance {
  const codec = json<unknown>();
  const bucket = kv.bucket(name, { codec, resolve: resolvers.manual() });
  return {
    configure: (settings) => kv.configure(name, settings),
    read: async () => (await bucket.getSiblings(key))?.context ?? "",
    put: async (value, context) => (await bucket.put(key, value, { context })).context,
    delete: (context) => bucket.delete(key, { context }),
    touch(meanwhile) {
      const waiting: Codec<unknown> = {
        ...codec,
        decode: async (bytes, form) => (await meanwhile?.(), codec.decode(bytes, form)),
      };
      return kv.bucket(name, { codec: waiting, timeout: 60_000 }).touch(key, 3_600);
    },
  };
}

/** Writes `base`. Then each of `sides` replaces it, without knowing of the others. */
async function fork(by: Entrance, base: unknown, ...sides: readonly unknown[]): Promise<void> {
  await by.put(base, null);
  await race(by, ...sides);
}

async function race(by: Entrance, ...sides: readonly unknown[]): Promise<void> {
  const context = await by.read();
  for (const side of sides) await by.put(side, context);
}

/** One side of a split: each write knows only of the one before it. */
async function series(by: Entrance, context: string, times: number, value: (n: number) => unknown): Promise<string> {
  for (let n = 1; n <= times; n++) context = await by.put(value(n), context);
  return context;
}

const order = { status: "new", total: 30 };
const pen = { sku: "pen", qty: 1 };
const book = { sku: "book", qty: 1 };
const lamp = { sku: "lamp", qty: 1 };

const stock = (one: number, other: number, result: number): MergeCase => ({
  name: `stock 10 becomes ${one} and ${other}`,
  play: async ({ by }) => {
    await by.configure({ merge: { "/stock": "sum" } });
    await fork(by, { stock: 10 }, { stock: one }, { stock: other });
  },
  result: { value: { stock: result } },
});

const deleteRacesTouch = (conflicts: string): MergeCase[] => [
  {
    name: `a delete has not seen a touch (${conflicts})`,
    play: async ({ by, typed }) => {
      await by.configure({ conflicts });
      await by.put({ user: "ada" }, null);
      const context = await by.read();
      await typed.touch();
      await by.delete(context);
    },
    result: "deleted",
  },
  {
    name: `a touch has not seen a delete (${conflicts})`,
    play: async ({ by, typed }) => {
      await by.configure({ conflicts });
      await by.put({ user: "ada" }, null);
      await typed.touch(async () => by.delete(await by.read()));
    },
    result: "deleted",
  },
];

export const mergeCases: readonly MergeCase[] = [
  {
    name: "one sets the status, another adds a note",
    play: ({ by }) => fork(by, order, { ...order, status: "paid" }, { ...order, note: "gift" }),
    result: { value: { status: "paid", total: 30, note: "gift" } },
  },
  {
    name: "a typed writer's context is 1,000 writes old",
    play: async ({ typed }) => {
      await typed.put({ ...order, visits: 0 }, null);
      const old = await typed.read();
      await series(typed, old, 1_000, (visits) => ({ ...order, status: "paid", visits }));
      await typed.put({ status: "cancelled", total: 25, visits: 0 }, old);
    },
    result: { open: { "/status": "conflict" } },
  },
  {
    name: "both sides of a split write often and restart",
    play: async ({ by, typed, restart }) => {
      await by.put({ east: 0, west: 0, title: "Draft" }, null);
      const context = await typed.read();
      const east = await series(typed, context, 10, (n) => ({ east: n, west: 0, title: "Draft" }));
      const west = await series(typed, context, 10, (n) => ({ east: 0, west: n, title: "Ready" }));
      await restart?.();
      await series(by, east, 3, (n) => ({ east: 10 + n, west: 0, title: "Draft" }));
      await series(by, west, 3, (n) => ({ east: 0, west: 20 + n, title: "Ready" }));
    },
    result: { value: { east: 13, west: 23, title: "Ready" } },
  },
  {
    name: "three writers change three fields",
    play: ({ by }) => {
      const ada = { name: "Ada", city: "London", theme: "light" };
      return fork(by, ada, { ...ada, name: "Ada L." }, { ...ada, city: "Paris" }, { ...ada, theme: "dark" });
    },
    result: { value: { name: "Ada L.", city: "Paris", theme: "dark" } },
  },
  {
    name: "one changes the pen's quantity, another adds a lamp",
    play: ({ by }) => fork(by, { lines: [pen] }, { lines: [{ ...pen, qty: 3 }] }, { lines: [pen, lamp] }),
    result: { value: { lines: [{ ...pen, qty: 3 }, lamp] } },
  },
  {
    name: "one removes a field and a line",
    play: ({ by }) => {
      const cart = { coupon: "X1", lines: [pen, book] };
      return fork(by, cart, { lines: [book] }, { ...cart, note: "gift" });
    },
    result: { value: { lines: [book], note: "gift" } },
  },
  {
    name: "one removes a field that another edits",
    play: ({ by }) => fork(by, { ...order, coupon: "X1" }, order, { ...order, coupon: "X2" }),
    result: { open: { "/coupon": "conflict" } },
  },
  {
    name: "one removes a line that another edits",
    play: ({ by }) => fork(by, { lines: [pen, book] }, { lines: [book] }, { lines: [{ ...pen, qty: 3 }, book] }),
    result: { open: { "/lines/sku=pen": "conflict" } },
  },
  stock(9, 7, 6),
  stock(9, 9, 8),
  {
    name: "two readers merge, and one then changes the path",
    play: async ({ by }) => {
      await by.configure({ merge: { "/qty": "max" } });
      await fork(by, { qty: 1 }, { qty: 2 }, { qty: 5 });
      const context = await by.read();
      await by.put({ qty: 5 }, context);
      await by.put({ qty: 3 }, await by.put({ qty: 5 }, context));
    },
    result: { value: { qty: 3 } },
  },
  {
    name: "two people decide differently",
    play: async ({ by }) => {
      const [paid, cancelled] = ["paid", "cancelled"].map((status) => ({ ...order, status }));
      await fork(by, order, paid, cancelled);
      await race(by, paid, cancelled);
    },
    result: { open: { "/status": "conflict" } },
  },
  ...deleteRacesTouch("siblings"),
  ...deleteRacesTouch("lww"),
  {
    name: "a delete races an update",
    play: async ({ by }) => {
      await by.put(order, null);
      const context = await by.read();
      await by.delete(context);
      await by.put({ ...order, status: "paid" }, context);
    },
    result: { value: { ...order, status: "paid" }, isInInbox: true },
  },
  {
    name: "two writers create the key",
    play: async ({ by }) => {
      await by.put({ a: { x: 1 } }, null);
      await by.put({ a: { y: 2 } }, null);
    },
    result: { value: { a: { x: 1, y: 2 } } },
  },
  {
    name: "siblings without change records, as release 0.1.0 wrote them, differ",
    play: async ({ by }) => {
      await by.configure({ changes: "off" });
      await fork(by, order, { ...order, status: "paid" }, { ...order, note: "gift" });
    },
    result: { open: { "/status": "unknown", "/note": "unknown" } },
  },
];
