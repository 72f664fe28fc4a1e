/** A patch with `returning: false` does what any patch does, and returns nothing (I2921). */
import { afterAll, afterEach, beforeAll, expect, test, vi } from "vitest";
import { z } from "zod";
import { openFake, type FakeKvorum } from "@kvorum/client/testing";
import { DocumentSteps } from "../../src/kinds/documents/steps.js";

const schema = z.object({ title: z.string(), n: z.number() });
const returning = false;

let kv: FakeKvorum;
beforeAll(async () => {
  kv = await openFake();
  await kv.configure("todos", { ordered: true, merge: { "/n": "sum" } });
});
afterEach(() => vi.restoreAllMocks());
afterAll(() => kv.close());

test.for([
  ["documents", () => kv.documents("todos")],
  ["documents with a schema", () => kv.documents("todos", { schema })],
  ["a collection", () => kv.documents("todos").collection("ada")],
] as const)("%s: it counts once, is refused as usual, and the next save sees it", async ([key, open]) => {
  const todos = open();
  const increment = { increment: { "/n": 1 } };
  await todos.put(key, { title: "milk", n: 1 });
  expect(await todos.patch(key, increment, { returning })).toBeUndefined();
  for (const _ of ["first", "repeat"])
    expect(await todos.patch(key, increment, { returning, idempotencyKey: key })).toBeUndefined();
  const missing = todos.patch(`${key}?`, increment, { returning, ifExists: true });
  await expect(missing).rejects.toMatchObject({ code: "not-found" });

  const base = await todos.get(key);
  expect(base?.value).toEqual({ title: "milk", n: 3 });
  await todos.put(key, { title: "tea", n: 3 }, { base });
  expect((await todos.patch(key, increment)).value).toEqual({ title: "tea", n: 4 });
});

test("the node does not send the document", async () => {
  const notes = kv.documents("notes");
  await notes.put("long", { text: "x".repeat(50_000) });
  const write = vi.spyOn(DocumentSteps.prototype, "write");
  await notes.patch("long", { isRead: true }, { returning });
  await notes.patch("long", { isRead: false });
  const [declined, whole] = write.mock.settledResults.map(({ value }) => value.after.body.length);
  expect(declined).toBeLessThan(1_000);
  expect(whole).toBeGreaterThan(50_000);
});
