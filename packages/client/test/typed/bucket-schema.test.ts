/** A node enforces a bucket's schema on every call that writes (I1781). test/schema.test.ts has the other interfaces. */
// oxlint-disable typescript/no-explicit-any -- the values are wrong on purpose
import { json, resolvers, text } from "@kvorum/client";
import Type from "typebox";
import { expect, test } from "vitest";
import { z } from "zod";
import { fake, rejection } from "./support.js";

const Item = z.object({ title: z.string().min(1), stock: z.int().min(0).default(0) });
const LAMP = { title: "Lamp", stock: 1 };
const SOLD = { title: "Lamp", stock: -1 };
const refused = (path: string) => ({
  code: "bad-value",
  effect: "none",
  issues: [{ path, message: expect.any(String) }],
});

async function shop() {
  const kv = await fake();
  const documents = kv.documents<any>("documents", { merge: { "/stock": "sum" } });
  const plain = kv.bucket<any>("plain", { codec: json(), resolve: resolvers.threeWay() });
  const consistent = kv.consistentBucket<any>("consistent", { codec: json() });
  const enforce = () =>
    Promise.all(["documents", "plain", "consistent"].map((name) => kv.configure(name, { schema: Item })));
  return { kv, documents, plain, consistent, enforce };
}

test("every kind of write is refused with its field, and stores nothing", async () => {
  const { kv, documents, plain, consistent, enforce } = await shop();
  await enforce();
  for (const bucket of [documents, plain, consistent] as any[]) {
    await bucket.put("lamp", LAMP);
    expect(await rejection(bucket.put("lamp", SOLD))).toMatchObject(refused("/stock"));
    expect(await rejection(bucket.update("lamp", () => SOLD))).toMatchObject(refused("/stock"));
    expect(await rejection(bucket.patch("lamp", { title: "" }))).toMatchObject(refused("/title"));
    expect(await rejection(bucket.patch("new", { stock: 1 }))).toMatchObject(refused("/title"));
    await rejection(bucket.putMany([{ key: "new", value: SOLD }]));
    expect([(await bucket.get("lamp")).value, await bucket.get("new")]).toEqual([LAMP, undefined]);
  }
  const both = kv.transaction((tx) => {
    tx.put(consistent, "new", LAMP);
    tx.put(consistent, "lamp", SOLD);
  });
  expect([await rejection(both), await consistent.get("new")]).toMatchObject([refused("/stock"), undefined]);

  await kv.configure("plain", { schema: null });
  await plain.put("new", SOLD);
});

test("an edit may keep a violation that it has found, or make it smaller", async () => {
  const { kv, documents, plain, consistent, enforce } = await shop();
  for (const bucket of [documents, plain, consistent]) await bucket.put("lamp", { ...SOLD, stock: -2 });
  await enforce();
  for (const bucket of [documents, plain, consistent] as any[]) {
    await bucket.update("lamp", (old: object) => ({ ...old, title: "Desk lamp" }));
    await bucket.patch("lamp", { stock: -1 });
    expect(await rejection(bucket.patch("lamp", { stock: -3 }))).toMatchObject(refused("/stock"));
    expect(await rejection(bucket.update("lamp", () => ({ title: "", stock: -1 })))).toMatchObject(refused("/title"));
    expect(await rejection(bucket.put("lamp", SOLD, bucket === plain ? { context: null } : {}))).toMatchObject(
      refused("/stock"),
    );
  }
  await kv.transaction(async (tx) => tx.put(consistent, "lamp", { ...(await tx.get(consistent, "lamp")), title: "L" }));
});

test("two sales of the last item merge, and a conflict is resolved only with a valid value", async () => {
  const { documents, enforce } = await shop();
  await enforce();
  await documents.put("lamp", LAMP);
  const reads = [await documents.get("lamp"), await documents.get("lamp")];
  for (const [at, base] of reads.entries()) await documents.put("lamp", { title: `Lamp ${at}`, stock: 0 }, { base });
  expect(await rejection(documents.decide("lamp", { "/title": "" }))).toMatchObject(refused("/title"));
  await documents.decide("lamp", { "/title": "Lamp" });
  expect((await documents.get("lamp"))?.value).toEqual(SOLD);
});

test("without a schema, a value needs the types of its merge rules", async () => {
  const kv = await fake();
  const carts = kv.documents<any>("carts", { merge: { "/*": "sum", "/tags": "set", "/note": "ask" } });
  await carts.put("ada", { pen: 1, ink: null, tags: [], note: "soon" });
  expect(await rejection(carts.patch("ada", { pen: "many" }))).toMatchObject(refused("/pen"));
  expect(await rejection(kv.bucket("carts", { codec: json() }).put("bob", { tags: "a" }))).toMatchObject(
    refused("/tags"),
  );
});

/** A bucket with this schema, and a function that tells whether it takes a value, given as JSON text. */
async function enforcing(schema: any) {
  const kv = await fake();
  await kv.configure("values", { schema });
  const values = kv.bucket<string>("values", { codec: text() });
  const takes = (value: string) =>
    values.put(crypto.randomUUID(), value).then(
      () => true,
      (error) => (error.code === "bad-value" ? false : Promise.reject(error)),
    );
  return { kv, takes };
}

const NODE_TYPES = ["a", "b", "c", "d", "e", "f"].map((type) => ({
  properties: { children: { items: { $ref: "#" } }, type: { const: type } },
}));
const tree = (depth: number, leaf: string): string =>
  depth === 0 ? `{"type":"${leaf}"}` : `{"children":[${tree(depth - 1, leaf)}],"type":"f"}`;

test.each<[string, object, good: string[], bad: string[]]>([
  ["a price", { multipleOf: 0.01 }, ["150000.02", "1e300", "0.070"], ["0.001", "0.30000000000000004"]],
  ["a tiny number", { multipleOf: 5 }, ["0", "-5.0", "1e9999"], ["0.000000001", "5e-9999", "9007199254740996"]],
  ["a recursive union", { anyOf: NODE_TYPES }, [tree(6, "f"), tree(120, "a")], [tree(120, "g")]],
  ["an escaped sign", { pattern: String.raw`^\p{L}+\-\d+$` }, ['"Zoë-1"'], ['"p{L}-1"']],
  ["anchors of other dialects", { pattern: String.raw`\A[a-z]+\z` }, ['"abc"'], ['"Aabcz"', '"abc\\n"']],
  ["large IDs", { uniqueItems: true }, ["[1152921504606846977,1152921504606846978]"], ["[100,1.0e2]"]],
  ["a large bound", { maximum: 2n ** 63n - 1n }, ["9223372036854775807"], ["9223372036854775808"]],
  ["a large constant", { const: 2 ** 53 }, ["9007199254740992"], ["9007199254740993"]],
  ["an integer", { type: "integer" }, ["1.0", "1e400"], ["1.0000000000000000001", "1e-400"]],
  ["nested arrays", { items: { contains: { type: "number" } } }, ["[[1],[2]]"], ["[[1],[]]"]],
  ["TypeBox's tuple", Type.Tuple([Type.String(), Type.Number()]), ['["a",1]'], ["[1,1]", '["a",1,2]']],
  ["TypeBox's pattern", Type.String({ pattern: /^a+$/ }), ['"aa"'], ['"b"']],
])("I2830: the verdict on %s is exact", async (_, schema, good, bad) => {
  const { takes } = await enforcing(schema);
  expect(await Promise.all(good.map(takes))).toEqual(good.map(() => true));
  expect(await Promise.all(bad.map(takes))).toEqual(bad.map(() => false));
});

test("I2830: a schema that is read and set again keeps its digits", async () => {
  const { kv, takes } = await enforcing({ enum: [2n ** 60n + 1n] });
  const { schema } = await kv.configure("values", { ttl: 60 });
  expect(JSON.stringify(schema)).toBe('{"enum":[1152921504606846977]}');
  await kv.configure("values", { schema });
  expect([await takes("1152921504606846977"), await takes("1152921504606846978")]).toEqual([true, false]);
});

const closed = (properties: object, required = Object.keys(properties)) => ({
  type: "object",
  properties,
  required,
  additionalProperties: false,
});
const CARD = closed({ kind: { const: "card" }, number: { minLength: 4 }, note: { type: "string" } }, ["kind"]);
const CASH = closed({ kind: { const: "cash" } });
const MAIL = closed({ mail: { format: "email" }, note: {} }, ["mail"]);
const PHONE = closed({ phone: {} });

test.each<[string, schema: object, stored: object, worse: object, path: string]>([
  ["not", { not: { anyOf: [{ required: ["old"] }, { required: ["older"] }] } }, { old: 1 }, { older: 1 }, ""],
  [
    "not, with values",
    { not: { properties: { role: { enum: ["admin", "root"] } } } },
    { role: "admin" },
    { role: "root" },
    "",
  ],
  ["a tightened alternative", { oneOf: [CASH, CARD] }, { kind: "card", number: "12" }, { number: "1" }, "/number"],
  ["a removed alternative", { anyOf: [CASH, CARD] }, { kind: "cheque" }, { kind: "gold" }, "/kind"],
  ["a union without a tag", { anyOf: [PHONE, MAIL] }, { mail: "ada" }, { age: 1 }, "/age"],
  [
    "a union that the edit comes closer to",
    { anyOf: [{ required: ["note", "a"] }, { properties: { b: { maximum: 0 } } }] },
    { b: 1 },
    { note: null, b: 2 },
    "/b",
  ],
  ["oneOf", { oneOf: ["a", "b", "c"].map((name) => ({ required: [name] })) }, { a: 1, b: 1 }, { c: 1 }, ""],
  ["propertyNames", { propertyNames: { maxLength: 4 } }, { longer: 1 }, { longest: 1 }, "/longest"],
])("I2831: an edit may keep a violation of %s, and add none", async (_, schema, stored, worse, path) => {
  const kv = await fake();
  const documents = kv.documents<any>("documents");
  await documents.put("k", stored);
  await kv.configure("documents", { schema: schema as any });
  await documents.patch("k", { note: "first" });
  await documents.patch("k", { note: "second" });
  expect(await rejection(documents.patch("k", worse, { mergePatch: true }))).toMatchObject(refused(path));
});

test.each<[string, list: object, stored: unknown[], harmless: unknown, worse: unknown]>([
  ["uniqueItems", { uniqueItems: true }, [1, 1], 2, 1],
  ["maxContains", { contains: { const: 1 }, maxContains: 1 }, [1, 1], 2, 1],
  ["a union", { items: { anyOf: [{ required: ["a"] }, { required: ["b", "c"] }] } }, [{}], { a: 1 }, { b: 1 }],
])("I2831: an array that violates %s can grow, but not by a violation", async (_, list, stored, harmless, worse) => {
  const kv = await fake();
  const documents = kv.documents<any>("documents");
  await documents.put("k", { list: stored });
  await kv.configure("documents", { schema: { properties: { list } } });
  const add = (element: unknown) => documents.update("k", (old: any) => ({ list: [element, ...old.list] }));
  await add(harmless);
  expect(await rejection(add(worse))).toMatchObject({ code: "bad-value" });
});
