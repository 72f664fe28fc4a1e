/** A node enforces a bucket's schema on every call that writes (I1781). test/schema.test.ts has the other interfaces. */
// oxlint-disable typescript/no-explicit-any -- the values are wrong on purpose
import { json, resolvers } from "@kvorum/client";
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
