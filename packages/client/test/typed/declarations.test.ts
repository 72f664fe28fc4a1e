/** A program declares its rules and indexes where it opens a bucket (I1200, I1202, I1203). */
// oxlint-disable typescript/no-explicit-any -- each case has a shape of its own
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";
import { json, resolvers, type Documents } from "@kvorum/client";
import { Kvorum, stackOver } from "../../src/handles/kvorum.js";
import { errorOf } from "../../src/base/errors.js";
import { startMemoryNode } from "../../src/testing/memory-node.js";
import { TransportAround } from "../../src/port/around.js";
import { collect, fake, rejection } from "./support.js";

const schema = z.object({ n: z.number().default(0), tag: z.string().default("") });
const byN = { paths: ["/n"] };
const byTag = { paths: ["/tag"] };
const merge = { "/n": "sum" } as const;
const MODEL = { merge, indexes: { byN } };

/** Starts a node. The result starts a program, which may lack the permission to configure, and lists its requests for settings. */
async function programs(): Promise<(mayConfigure?: boolean) => Kvorum & { readonly asked: string[] }> {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  return (mayConfigure = true) => {
    const asked: string[] = [];
    const transport = new TransportAround(node);
    transport.bucketConfig = (...args) => (asked.push("read"), node.bucketConfig(...args));
    transport.setBucketConfig = async (...args) => {
      asked.push("change");
      if (!mayConfigure) throw errorOf({ code: "forbidden", detail: "no", effect: "none" });
      return node.setBucketConfig(...args);
    };
    return Object.assign(new Kvorum(stackOver(transport)), { asked });
  };
}

const keysOf = async (results: AsyncIterable<{ readonly key: string }>) =>
  (await collect(results)).map(({ key }) => key);

test("I1200: a start of the older version leaves the index and the rule of the newer one", async () => {
  const start = await programs();
  const first = { merge: { "/tag": "newest" }, indexes: { byTag } } as const;
  await start().documents("b", first).put("old", { n: 5, tag: "x" });
  const newer = start().documents("b", { schema, merge: { ...first.merge, ...merge }, indexes: { byTag, byN } });
  expect(await keysOf(newer.find("byN", { equal: [5] }))).toEqual(["old"]);
  const restarted = start();
  await restarted.documents("b", first).get("old");
  expect(restarted.asked).toEqual(["read"]);
  await newer.patch("old", { increment: { "/n": 1 } });
  expect(await keysOf(newer.find("byN", { equal: [6] }))).toEqual(["old"]);
});

const firstCalls: Record<string, (documents: Documents<{ n: number }>) => Promise<unknown>> = {
  get: (each) => each.get("k"),
  put: (each) => each.put("k", { n: 1 }),
  update: (each) => each.update("k", () => ({ n: 1 })),
  patch: (each) => each.patch("k", { increment: { "/n": 1 } }),
  delete: (each) => each.delete("k"),
  batch: (each) => each.batch([{ op: "put", key: "k", value: { n: 1 } }]),
  putMany: (each) => each.putMany(Array.from({ length: 40 }, (_, n) => ({ key: `k${n}`, value: { n } }))),
  keys: (each) => collect(each.keys()),
  entries: (each) => collect(each.entries()),
  find: (each) => collect(each.find("byN")),
  "a local find": (each) => collect(each.collection("k").find("local")),
  range: (each) => collect(each.collection("k").range()),
  live: async (each) => {
    for await (const _ of each.live(() => 1)) break;
  },
  edit: async (each) => {
    const changed = new Promise<void>((resolve) => {
      const editor = each.edit("k", { onChange: () => resolve(editor.close()) });
    });
    await changed;
  },
};

test.each(Object.keys(firstCalls))("I1200: %s, as the first call, adds the whole model", async (call) => {
  const kv = await fake();
  const model = { ordered: true, merge, indexes: { byN, local: { ...byTag, local: true } } };
  await firstCalls[call]?.(kv.documents<{ n: number }>("b", model));
  expect(await kv.configuration("b")).toMatchObject(model);
});

test("I1200: kv.bucket, kv.consistentBucket and a transaction declare too", async () => {
  const kv = await fake();
  await kv.bucket("b", { schema, resolve: resolvers.threeWay(), ...MODEL }).patch("k", { increment: { "/n": 1 } });
  expect(await kv.configuration("b")).toMatchObject(MODEL);
  const options = { schema, ordered: true, indexes: { byN, local: { ...byTag, local: true } } };
  expect(await keysOf(kv.consistentBucket("c", options).find("byN"))).toEqual([]);
  const bucket = kv.consistentBucket("t", options);
  await kv.transaction((tx) => tx.put(bucket.collection("k"), "a", { n: 1 }));
  expect(await kv.configuration("t")).toMatchObject({ consistency: "consistent", indexes: options.indexes });
});

test("a program that opens its bucket for each request asks once, and later changes of its options do not count", async () => {
  const kv = (await programs())();
  const options = structuredClone(MODEL);
  const opened = kv.documents("b", options);
  options.indexes.byN.paths[0] = "/other";
  await Promise.all([opened.get("k"), ...[1, 2].map((n) => kv.documents("b", MODEL).put("k", { n }))]);
  await kv
    .session()
    .documents("b", MODEL)
    .update("k", () => ({ n: 3 }));
  expect(await keysOf(opened.find("byN", { equal: [3] }))).toEqual(["k"]);
  expect(kv.asked).toEqual(["read", "change"]);
});

test("I1202: a read is merged by the bucket's rule, as it is for every other reader", async () => {
  const kv = await fake();
  await kv.configure("b", { merge: { "/n": "max" } });
  const documents = kv.documents<{ n: number }>("b", { merge: { ...merge, "/m": "sum" } });
  await kv.injectConflict(kv.documents("b"), "k", [{ n: 3 }, { n: 2 }], { ancestor: { n: 1 } });
  expect((await documents.get("k"))?.value).toEqual({ n: 3 });
  expect((await kv.configuration("b")).merge).toEqual({ "/n": "max", "/m": "sum" });
});

test("I1737: writes that change a path with another rule than the declared one are refused, until it has that rule", async () => {
  const start = await programs();
  const operator = start();
  await operator.configure("b", { merge: { "/n": "max", "/lines/*/qty": "newest" } });
  const first = { n: 5, tag: "a", lines: [{ id: 1, qty: 1 }] };
  await operator.documents("b").put("k", first);
  const model = { merge: { "/n": "sum", "/lines/*/qty": "sum" } } as const;
  const documents = start().documents<any>("b", model);
  const bucket = start().bucket("b", { codec: json<any>(), resolve: resolvers.threeWay(), ...model });
  const refused = { code: "bad-parameter", effect: "none", message: expect.stringContaining("--merge") };
  for (const place of [documents, bucket]) {
    const { value, context } = (await place.get("k"))!;
    const writes = [
      () => place.update("k", (old: any) => ({ ...old, n: old.n + 1 })),
      () => place.update("k", (old: any) => ({ ...old, lines: [{ id: 1, qty: 2 }] })),
      () => place.put("k", { ...value, n: 6 }, { context }),
      () => place.put("new", { n: 1 }),
      () => place.patch("k", { n: 6 }),
      () => place.patch("k", { set: { "/lines/0/qty": 2 } }),
    ];
    for (const write of writes) expect(await rejection(write()), String(write)).toMatchObject(refused);
    await place.update("k", (old: any) => ({ ...old, tag: "b" }));
    await place.patch("k", { tag: "a" });
    await place.touch("k", 0);
    expect((await place.get("k"))?.value).toEqual(first);
  }
  const count = () => documents.update("k", (old) => ({ ...old, n: old.n + 1 }));
  await operator.configure("b", model);
  expect((await documents.patch("k", { n: 6 })).value.n).toBe(6);
  await operator.configure("b", { merge: { "/n": "newest" } });
  expect(await rejection(count())).toMatchObject(refused);
  await operator.configure("b", { ...model, conflicts: "lww" });
  expect(await rejection(count())).toMatchObject({ message: expect.stringContaining("--conflicts siblings") });
});

test("I1736: configure changes only the rules and indexes that it names, and null removes one", async () => {
  const kv = await fake();
  await kv.configure("b", { ordered: true, merge, indexes: { byN: { ...byN, local: true } } });
  await Promise.all(["/a", "/b"].map((path) => kv.configure("b", { merge: { [path]: "max" } })));
  expect(await kv.configure("b", { merge: {}, indexes: { byTag } })).toMatchObject({
    merge: { "/n": "sum", "/a": "max", "/b": "max" },
    indexes: { byN: { local: true }, byTag },
  });
  const changed = await kv.configure("b", { merge: { "/a": null, "/b": "min" }, indexes: { byN, byTag: null } });
  expect([changed.merge, changed.indexes]).toEqual([{ "/n": "sum", "/b": "min" }, { byN }]);
  for (const wrong of [{ n: null }, { "/n": "plus" }, { "/n": undefined }, []])
    expect(await rejection(kv.configure("b", { merge: wrong as never }))).toMatchObject({ code: "bad-parameter" });
  const emptied = await kv.configure("b", { merge: null, indexes: { byTag } });
  expect([emptied.merge, emptied.indexes]).toEqual([undefined, { byN, byTag }]);
});

test.each(["documents", "consistentBucket"] as const)(
  "I1202: %s: a find fails while its index has other paths, also if they changed after the first call",
  async (kind) => {
    const start = await programs();
    const open = () => start()[kind as "documents"]("b", { schema, indexes: { byN, byTag } });
    const operator = start();
    const running = open();
    await running.put("k", { n: 1 });
    await operator.configure("b", { indexes: { byN: { paths: ["/n", "/tag"] }, byTag } });
    const started = open();
    for (const each of [running, started]) {
      expect(await rejection(collect(each.find("byN")))).toMatchObject({
        code: "bad-parameter",
        message: expect.stringContaining('declared with the paths ["/n"], but has ["/n","/tag"]'),
      });
      expect(await keysOf(each.find("byTag"))).toEqual(["k"]);
    }
    await operator.configure("b", { indexes: { byN } });
    for (const each of [running, started]) expect(await keysOf(each.find("byN"))).toEqual(["k"]);
  },
);

test("without the permission, only the calls fail that need what is missing, until it is there", async () => {
  const start = await programs();
  const documents = start(false).documents("b", MODEL);
  const refused = { code: "forbidden", effect: "none", message: expect.stringContaining("configure permission") };
  expect(await documents.get("k")).toBeUndefined();
  expect(await rejection(documents.put("k", { n: 1 }))).toMatchObject(refused);
  await start().configure("b", { merge });
  await documents.put("k", { n: 1 });
  expect(await rejection(collect(documents.find("byN")))).toMatchObject(refused);
  await start().documents("b", MODEL).get("k");
  expect(await keysOf(documents.find("byN"))).toEqual(["k"]);
});

test("I1203: what an operator removes stays removed until a program starts that declares it", async () => {
  const start = await programs();
  const operator = start();
  const kv = start();
  const documents = kv.documents("b", MODEL);
  await documents.put("k", { n: 1 });
  await operator.configure("b", { merge: null, indexes: null });
  for (let round = 0; round < 2; round++) {
    kv.asked.length = 0;
    await documents.put("k", { n: 2 });
    expect(await rejection(collect(documents.find("byN")))).toMatchObject({ code: "not-found" });
    expect(await rejection(documents.patch("k", { increment: { "/n": 1 } }))).toMatchObject({ code: "bad-parameter" });
  }
  expect(kv.asked).toEqual([]);
  expect(await operator.configuration("b")).not.toMatchObject({ indexes: {} });
  await start().documents("b", MODEL).get("k");
  expect(await keysOf(documents.find("byN"))).toEqual(["k"]);
});

const writes = ["put", "update", "patch", "find"].flatMap((call) =>
  [true, false].map((isOwn) => [call, isOwn] as const),
);

test.each(writes)("I1203: %s brings the model back after a deletion (by the same client: %s)", async (call, isOwn) => {
  const start = await programs();
  const kv = start();
  const documents = kv.documents("b", { schema, ...MODEL }) as Documents<{ n: number }>;
  for (let round = 0; round < 2; round++) {
    await documents.put("old", { n: 1 });
    await (isOwn ? kv : start()).deleteBucket("b");
    expect(await documents.get("old")).toBeUndefined();
    expect(await kv.configuration("b")).not.toHaveProperty("merge");
    await firstCalls[call]?.(documents);
    expect(await kv.configuration("b")).toMatchObject(MODEL);
  }
});

test.each([true, false])(
  "I552: only a write brings back a consistent bucket (deleted by the same client: %s)",
  async (isOwn) => {
    const start = await programs();
    const kv = start();
    const items = kv.consistentBucket("b", { schema, ordered: true, indexes: { local: { ...byN, local: true } } });
    await items.collection("k").put("a", { n: 1 });
    await (isOwn ? kv : start()).deleteBucket("b");
    expect(await rejection(collect(items.collection("k").find("local")))).toMatchObject({ code: "not-found" });
    expect(await kv.configuration("b")).not.toHaveProperty("indexes");
    await items.collection("k").put("b", { n: 2 });
    expect(await collect(items.collection("k").find("local"))).toMatchObject([{ sort: "b" }]);
  },
);

test("a first increment is sent again if its member has not heard of the rule that another program is adding", async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  const transport = new TransportAround(node);
  let reads = 0;
  transport.bucketConfig = async (...args) => {
    if (reads++ > 0) await node.setBucketConfig("b", { merge }, {});
    return { ...(await node.bucketConfig(...args)), merge };
  };
  const documents = new Kvorum(stackOver(transport)).documents("b", { merge });
  expect((await documents.patch("k", { increment: { "/n": 1 } })).value).toEqual({ n: 1 });
});

test("a wrong declaration is refused at once", async () => {
  const kv = await fake();
  expect(() => kv.documents("b", { merge: { n: "sum" } })).toThrow("is not a JSON Pointer");
  expect(() => kv.consistentBucket("b", { schema, indexes: { byN: ["/n"] as never } })).toThrow(
    "the index byN must be",
  );
  expect(() => kv.consistentBucket("c", { schema, merge } as never)).toThrow("has no concurrent versions to merge");
});
