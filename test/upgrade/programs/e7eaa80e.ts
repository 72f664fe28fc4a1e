/** A program for 0.3.0. It uses what that release added: documents, the three ways to close a question, and the list of links. */
import assert from "node:assert/strict";
import { open, type Kvorum } from "kvorum";

interface Trip {
  title: string;
  todos: { id: string; done?: boolean }[];
  budget?: number;
}

const kv = await open({ data: String(process.argv[2]) });
const trips = kv.documents<Trip>("trips");

/** Two users save different titles from one read. */
async function disputed(key: string): Promise<string> {
  await trips.update(key, (trip = { title: "Trip", todos: [] }) => ({ ...trip, todos: [{ id: "hotel" }] }));
  const { value, context } = (await trips.get(key))!;
  for (const title of ["Rome", "Paris"])
    await trips.put(key, { ...value, title }, { context, idempotencyKey: `${key} ${title}` });
  const patched = await trips.patch(key, { budget: 900 });
  assert.deepEqual(
    patched.questions.map(({ path, ancestor, candidates }) => [path, ancestor?.value, candidates.map((c) => c.value)]),
    [["/title", "Trip", ["Rome", "Paris"]]],
  );
  return patched.context;
}

await trips.decide("decided", { "/title": "Rome" }, { context: await disputed("decided") });
await disputed("assigned");
await trips.update("assigned", (trip) => ({ ...trip!, title: "Oslo" }));
await trips.put("merged", { title: "Rome and Paris", todos: [] }, { context: await disputed("merged") });
await disputed("open");
const titles: Record<string, string> = {};
for await (const { key, value } of trips.entries()) titles[key] = value.title;
assert.deepEqual(titles, { decided: "Rome", assigned: "Oslo", merged: "Rome and Paris", open: "Paris" });
const withQuestions: string[] = [];
for await (const { key } of trips.conflicts()) withQuestions.push(key);
assert.deepEqual(withQuestions, ["open"]);

const client: Kvorum = kv;
await client.configure("products", { merge: { "/stock": "sum", "/tags": "set", "/size": { whole: "newest" } } });
const products = client.documents("products");
await products.put("pen", { stock: 10, tags: ["new"] });
const sold = await products.patch("pen", { increment: { "/stock": -1 }, add: { "/tags": ["sale"] } });
assert.deepEqual(sold.value, { stock: 9, tags: ["new", "sale"] });
assert.equal(typeof (await products.touch("pen", 3_600))?.expires, "number");
await products.delete("pen");
assert.equal(await products.get("pen"), undefined);

assert.deepEqual(await kv.links.list(), []);
await kv.close();
console.log("end");
