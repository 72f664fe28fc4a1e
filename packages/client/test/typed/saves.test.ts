/** A save says which read it comes from (I1680 to I1684), and puts that set a counter (I628). */
import { deepStrictEqual } from "node:assert";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { json, resolvers } from "@kvorum/client";
import { openFake, type FakeKvorum } from "@kvorum/client/testing";
import { RecentStates } from "../../../core/src/node/replica/recent-states.js";
import { ofReads, ofWrites } from "../../src/values/merging/memory.js";

type Fields = Record<string, unknown>;
const merge = { "/n": "sum", "/tags": "set", "/options/*/votes": "sum" } as const;
const start = { n: 100, title: "Trip", items: ["a"] };
const USED = { code: "context-used", effect: "none", message: expect.stringContaining("the first save returned") };

let kv: FakeKvorum;
let keys = 0;
beforeAll(async () => {
  kv = await openFake({ timeout: 60_000 });
  await kv.configure("b", { merge });
  await kv.configure("items", { merge, ordered: true, indexes: { byTitle: { paths: ["/title"], local: true } } });
  await kv.configure("bare", { merge, changes: "off" });
}, 120_000);
afterAll(() => kv.close());
afterEach(() => void vi.restoreAllMocks());

const bucket = (name = "b") => kv.bucket(name, { codec: json<Fields>(), resolve: resolvers.threeWay() });
const documents = (initial?: Fields) => kv.documents<Fields>("b", { initial });
const copy = <T>(value: T): T => JSON.parse(JSON.stringify(value)) as T;

async function started() {
  const store = documents();
  const key = `k${keys++}`;
  const written = await store.put(key, start);
  const get = async () => (await store.get(key))!;
  const save = (context: string, change: Fields, more = {}) =>
    store.put(key, { ...start, ...change }, { context, ...more });
  return { store, key, written, get, save };
}

/** As in another server process, after the nodes have restarted. */
function forgetReads(): void {
  vi.spyOn(RecentStates.prototype, "of").mockImplementation(function* () {});
  for (const share of [ofReads, ofWrites]) for (const generation of [share.young, share.old]) generation.clear();
}

/** The values of each conflict, by its path. */
async function conflicts(key: string): Promise<Record<string, unknown[]>> {
  const { questions } = (await documents().get(key))!;
  return Object.fromEntries(questions.map(({ path, candidates }) => [path, candidates.map(({ value }) => value)]));
}

describe("I1680: each read has a context of its own", () => {
  test("two users who read through two servers, and save through one, keep their changes", async () => {
    const { key, get, save } = await started();
    const ada = await get();
    const bob = copy((await kv.documents<Fields>("b").entries({ prefix: key }).toArray())[0]!);
    expect(ada.context).not.toBe(bob.context);
    await save(ada.context, { n: 110, title: "Rome" });
    await save(bob.context, { n: 140 });
    expect(await get()).toMatchObject({ value: { n: 150, title: "Rome" }, questions: [] });
  });

  test("whichever call returns it, a save that is sent twice applies once, and another read's applies too", async () => {
    const store = kv.documents<Fields>("items");
    const sources: Record<string, (key: string) => Promise<{ context: string } | undefined>> = {
      get: (key) => store.collection(key).get("s"),
      getMany: async (key) => ((await store.collection(key).getMany(["s"]))[0] as never)["found"],
      range: async (key) => (await store.collection(key).range().toArray())[0],
      entries: async (key) => (await store.entries({ prefix: key }).toArray())[0],
      find: async (key) => (await store.collection(key).find("byTitle").toArray())[0],
      put: (key) => store.collection(key).put("s", start),
      update: (key) => store.collection(key).update("s", () => start),
      patch: (key) => store.collection(key).patch("s", { title: "Trip" }),
      touch: (key) => store.collection(key).touch("s", 0),
      async live(key) {
        for await (const { value } of store.live(() => store.collection(key).get("s"))) return value;
      },
      async watch(key) {
        for await (const event of store.collection(key).watch())
          if (event.type === "ready") await store.collection(key).put("s", start);
          else if (event.type === "change") return event;
      },
    };
    for (const [name, source] of Object.entries(sources)) {
      const items = store.collection(`${name}/`);
      await items.put("s", start);
      const first = (await source(items.key))!;
      const second = (await items.get("s"))!;
      const save = ({ context }: typeof first) => items.put("s", { ...start, n: 70, items: ["a", "b"] }, { context });
      await Promise.all([save(first), save(first)]);
      await save(first);
      expect((await items.get("s"))?.value, name).toEqual({ ...start, n: 70, items: ["a", "b"] });
      await save(second);
      expect((await items.get("s"))?.value.n, name).toBe(40);
    }
  }, 120_000);

  test("a resend may have its fields in another order, and may come in a batch", async () => {
    const { store, key, get, save } = await started();
    const { context } = await get();
    await save(context, { n: 70 });
    const value = { items: ["a"], title: "Trip", n: 70 };
    const again = await store.put(key, value, { context });
    expect(await store.batch([{ op: "put", key, value, context }])).toMatchObject([{ ok: true }]);
    expect(await store.putMany([{ key, value, context }])).toMatchObject([{ ok: true }]);
    await save(again.context, { n: 60 });
    expect((await get()).value.n).toBe(60);
  });

  test("a plain bucket makes siblings of two puts with one context, also that of a document", async () => {
    const { key, get } = await started();
    const { context } = await get();
    for (const n of [9, 9]) await bucket().put(key, { ...start, n }, { context });
    expect((await bucket().getSiblings(key))?.siblings).toHaveLength(2);
  });

  test("results are plain objects", async () => {
    const found = await (await started()).get();
    deepStrictEqual(found, structuredClone(found));
  });
});

describe("I1681: a different save with a used context", () => {
  test.each([
    ["another value", { n: 60 }, {}],
    ["another expiry", { n: 70 }, { ttl: 60 }],
  ])("fails: %s", async (_, change, more) => {
    const { get, save } = await started();
    const { context } = await get();
    const first = await save(context, { n: 70 });
    await expect(save(context, change, more)).rejects.toMatchObject(USED);
    await save(first.context, { n: 60 });
    expect((await get()).value.n).toBe(60);
  });

  test("is a separate writer's if it has its own idempotency key", async () => {
    const { get, save, key } = await started();
    const { context } = await get();
    await save(context, { n: 99 });
    for (const user of ["ada", "bob", "bob"]) await save(context, { n: 99 }, { idempotencyKey: key + user });
    expect((await get()).value.n).toBe(97);
  });

  test("succeeds if the first save has failed without effect", async () => {
    const { get, save } = await started();
    const { context } = await get();
    await expect(save(context, { n: 1 }, { w: 9 })).rejects.toThrow();
    await expect(save(context, { n: 2 }, { ifAbsent: true })).rejects.toMatchObject({ code: "exists" });
    await save(context, { n: 3 });
    expect((await get()).value.n).toBe(3);
  });
});

describe("I1682: base", () => {
  const schema = z.object({ n: z.number(), title: z.string(), items: z.array(z.string()) });

  test.each([undefined, schema])("keeps both changes when nobody remembers the read", async (own) => {
    const { key, get } = await started();
    const store = own === undefined ? documents() : (kv.documents("b", { schema: own }) as never as typeof others);
    const others = documents();
    const read = (await store.get(key))!;
    // A program may change the value in place, before or after it makes the copy.
    read.value["n"] = 90;
    const base = copy(read);
    (base.value["items"] as string[]).push("mine");
    for (const title of ["a", "b", "c", "d"]) await others.put(key, { n: 50, title, items: ["x", "a"] });
    await others.patch(key, { title: "e" });
    forgetReads();
    const first = await store.put(key, base.value, { base });
    await store.put(key, base.value, { base });
    await expect(store.put(key, { ...base.value, n: 1 }, { base })).rejects.toMatchObject(USED);
    // That context does not cover the first save, so without its value the next save would repeat its changes.
    await expect(store.put(key, base.value, { context: first.context })).rejects.toThrow("base");
    await store.put(key, { ...base.value, n: 85 }, { base: copy(first) });
    expect(await get()).toMatchObject({ value: { n: 35, title: "e", items: ["x", "a", "mine"] }, questions: [] });
  });

  test("a copy has no field that the schema hides, and cannot bring one in", async () => {
    const { store, key, get } = await started();
    await store.patch(key, { hash: "secret" });
    const typed = kv.documents("b", { schema });
    const base = copy((await typed.get(key))!);
    const saved = await typed.put(key, { ...start, n: 90 }, { base });
    expect(JSON.stringify([base, saved])).not.toContain("secret");
    expect((await get()).value).toEqual({ ...start, n: 90, hash: "secret" });
    const forged = { ...copy((await typed.get(key))!), json: JSON.stringify({ ...start, role: "admin" }) };
    await store.delete(key);
    await typed.put(key, start, { base: forged });
    expect((await get()).value).not.toHaveProperty("role");
  });

  test.each([[{ base: "text" }], [{ base: start }], [{ base: undefined, context: undefined }]])(
    "%j is refused",
    async (options) => {
      await expect(documents().put("bad", start, options as never)).rejects.toMatchObject({ code: "bad-parameter" });
    },
  );
});

describe("I1683: undefined says that the read found nothing", () => {
  const nothing = [{ context: undefined }, { base: undefined }, { context: null }];

  test.each(nothing)("a put with %o replaces nothing, and a delete removes nothing", async (options) => {
    const store = documents();
    const key = `k${keys++}`;
    await store.put(key, { a: 1 }, options);
    await store.put(key, { b: 1 }, options);
    await store.putMany([{ key, value: { c: 1 }, ...options }]);
    const operations = [
      { op: "put", key, value: { d: 1 }, ...options },
      { op: "delete", key, ...options },
    ] as const;
    expect(await store.batch(operations as never)).toMatchObject([{ ok: true }, { ok: true }]);
    await store.delete(key, options);
    await expect(store.decide(key, { "/a": 2 }, options as never)).rejects.toThrow("found no document");
    expect((await store.get(key))?.value).toEqual({ a: 1, b: 1, c: 1, d: 1 });
    await store.putMany([{ key, value: { e: 1 } }]);
    expect((await store.get(key))?.value).toEqual({ e: 1 });
  });

  test("also in a plain bucket", async () => {
    const key = `k${keys++}`;
    for (const n of [1, 2]) await bucket().put(key, { n }, { context: undefined });
    await bucket().delete(key, { context: undefined });
    expect((await bucket().getSiblings(key))?.siblings).toHaveLength(2);
  });

  test.each([undefined, z.object({ by: z.string(), paid: z.boolean().default(false) })])(
    "in a consistent bucket, the key must have no value",
    async (schema) => {
      const seats = kv.consistentBucket("seats", (schema ? { schema } : { codec: json() }) as { codec: never });
      const key = `k${keys++}`;
      const none = { ifVersion: undefined };
      const value = { by: "bob" } as never;
      await seats.delete(key, none);
      await seats.patch(`${key}p`, value, none);
      await seats.put(key, { by: "ada" } as never, none);
      for (const call of [seats.put(key, value, none), seats.patch(key, value, none), seats.delete(key, none)].map(
        (each) => each.catch((error: unknown) => error),
      ))
        expect(await call).toMatchObject({ code: "condition-failed" });
      expect(await seats.putMany([{ key, value, ...none }])).toMatchObject([{ ok: false }]);
      expect(await seats.batch([{ op: "delete", key, ...none }])).toMatchObject([{ ok: false }]);
      expect((await seats.get(key))?.value).toMatchObject({ by: "ada" });
    },
  );

  test("a call that has no such condition refuses it", async () => {
    const seats = kv.consistentBucket("seats", { codec: json() });
    const calls = [
      () => documents().put("no", {}, { ifVersion: undefined } as never),
      () => documents().patch("no", {}, { context: undefined } as never),
      () => bucket().put("no", {}, { base: undefined } as never),
      () => seats.put("no", {}, { context: undefined } as never),
      () => kv.transaction((tx) => tx.put(seats, "no", {}, { ifVersion: undefined } as never)),
    ];
    for (const call of calls) await expect(call()).rejects.toMatchObject({ code: "bad-parameter" });
  });
});

describe("I1684: two first votes", () => {
  test.each([false, true])("add up with initial, also after a delete (%s)", async (wasDeleted) => {
    const store = documents({ n: 10, items: ["a"] });
    const key = `k${keys++}`;
    if (wasDeleted) await store.put(key, start).then(() => store.delete(key));
    await store.update(key, (old) => ({ ...old, n: 11 }));
    for (const item of ["b", "c"]) await store.put(key, { n: 11, items: ["a", item] }, { context: null });
    expect(await store.get(key)).toMatchObject({ value: { n: 13, items: ["a", "b", "c"] }, questions: [] });
  });

  test.each([
    ["/n", (n: number) => ({ n })],
    ["/options/pizza/votes", (votes: number) => ({ options: [{ id: "pizza", votes }] })],
  ])("conflict without it, also after further writes: %s", async (path, vote) => {
    const store = documents();
    for (const between of [[], [vote(2)], [{ ...vote(1), title: "x" }]]) {
      const key = `k${keys++}`;
      await store.put(key, vote(1), { context: null });
      for (const value of between) await store.update(key, () => value);
      await store.put(key, vote(1), { context: null });
      await store.patch(key, { note: "later" });
      expect(Object.keys(await conflicts(key))).toEqual([expect.stringContaining(path.split("/").at(-1)!)]);
    }
  });

  test("two creations with a counter of 0 agree", async () => {
    const key = `k${keys++}`;
    for (const field of ["a", "b"]) await documents().put(key, { n: 0, [field]: 1 }, { context: null });
    expect(await documents().get(key)).toMatchObject({ value: { n: 0, a: 1, b: 1 }, questions: [] });
  });
});

test("I628: a put without a context sets a counter", async () => {
  const { store, key, written, save } = await started();
  await store.put(key, { ...start, n: 12 });
  await save(written.context, { n: 15 });
  await store.put(key, { ...start, n: 20 }, { context: null });
  expect(await conflicts(key)).toEqual({ "/n": [12, 15, 20] });
});

test.each([
  ["never written", "b", async () => {}],
  ["never written, in a bucket without records", "bare", async () => {}],
  [
    "deleted",
    "b",
    (key: string) =>
      bucket()
        .put(key, start)
        .then(() => bucket().delete(key)),
  ],
  ["expired", "b", (key: string) => bucket().put(key, start, { expires: Date.now() - 1_000 })],
])("two writers that both count from 0 add up on a key that was %s", async (_, name, prepare) => {
  const store = bucket(name);
  const key = `k${keys++}`;
  // A patch cannot count in a bucket without records.
  const other = () =>
    name === "b" ? store.patch(key, { increment: { "/n": 1 } }) : kv.documents(name).update(key, () => ({ n: 1 }));
  await prepare(key);
  await store.update(key, async () => (await other(), { n: 1 }));
  expect(await store.get(key)).toMatchObject({ value: { n: 2 }, siblings: 2 });
});
