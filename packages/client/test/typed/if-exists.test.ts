/** A patch or an update with `ifExists` never creates its key (I1220). */
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { json, resolvers, type Documents } from "@kvorum/client";
import { openFake, type FakeKvorum } from "@kvorum/client/testing";

const schema = z.object({ title: z.string(), n: z.number() });
type Todo = z.infer<typeof schema>;
const milk = { title: "milk", n: 1 };
const ifExists = true;
const NOT_FOUND = { code: "not-found", effect: "none" };
const count = (todo: Todo | undefined): Todo => ({ ...todo!, n: todo!.n + 1 });

let kv: FakeKvorum;
let keys = 0;
beforeAll(async () => {
  kv = await openFake();
  await kv.configure("todos", { ordered: true, merge: { "/n": "sum" } });
}, 120_000);
afterEach(() => kv.clearFailures());
afterAll(() => kv.close());

const resolve = resolvers.threeWay<Todo>();
describe.each<[string, () => unknown]>([
  ["documents", () => kv.documents("todos")],
  ["documents with initial", () => kv.documents("todos", { initial: milk })],
  ["documents with a schema", () => kv.documents("todos", { schema })],
  ["documents with both", () => kv.documents("todos", { schema, initial: milk })],
  ["a collection of documents", () => kv.documents("todos").collection("ada")],
  ["a bucket", () => kv.bucket("todos", { codec: json<Todo>(), resolve })],
  ["a bucket with a schema", () => kv.bucket("todos", { schema, resolve })],
  ["a consistent bucket", () => kv.consistentBucket("seats", { codec: json() })],
  ["a consistent collection with a schema", () => kv.consistentBucket("rows", { schema }).collection("a")],
])("%s", (_, open) => {
  const opened = (): [Documents<Todo>, string] => [open() as Documents<Todo>, `k${++keys}`];

  test.each(["never written", "deleted", "expired"])("a key that was %s stays without a value", async (state) => {
    const [todos, key] = opened();
    if (state !== "never written") await todos.put(key, milk, state === "expired" ? { expires: Date.now() + 20 } : {});
    if (state === "deleted") await todos.delete(key);
    await vi.waitFor(async () => expect(await todos.get(key)).toBeUndefined(), 30_000);
    const change = vi.fn(() => milk);
    await expect(todos.update(key, change, { ifExists })).rejects.toMatchObject(NOT_FOUND);
    for (const patch of [{ n: 2 }, { increment: { "/n": 1 } }]) {
      await expect(todos.patch(key, patch, { ifExists })).rejects.toMatchObject(NOT_FOUND);
      const idempotencyKey = `${key} ${JSON.stringify(patch)}`;
      await expect(todos.patch(key, patch, { ifExists, idempotencyKey })).rejects.toMatchObject(NOT_FOUND);
    }
    expect([await todos.get(key), change.mock.calls]).toEqual([undefined, []]);
  });

  test("a value is changed once, also if the response is lost", async () => {
    const [todos, key] = opened();
    await todos.put(key, milk);
    kv.injectFailure({ operation: "put", how: "lost-answer" });
    expect((await todos.patch(key, { increment: { "/n": 1 } }, { ifExists })).value.n).toBe(2);
    kv.injectFailure({ operation: "put", how: "lost-answer" });
    expect((await todos.update(key, count, { ifExists })).value.n).toBe(3);
  });

  test("the retry of a patch that was applied does not claim the opposite after a delete", async () => {
    const [todos, key] = opened();
    await todos.put(key, milk);
    const patch = () => todos.patch(key, { n: 2 }, { ifExists, idempotencyKey: key });
    await patch();
    await todos.delete(key);
    expect(await patch().catch((error: unknown) => error)).not.toMatchObject({ effect: "none" });
    expect(await todos.get(key)).toBeUndefined();
  });

  test("a key that is deleted while the function runs stays deleted", async () => {
    const [todos, key] = opened();
    await todos.put(key, milk);
    const update = todos.update(key, (todo) => todos.delete(key).then(() => count(todo)), { ifExists });
    await expect(update).rejects.toMatchObject(NOT_FOUND);
    expect(await todos.get(key)).toBeUndefined();
  });

  test("updates that wait for each other keep their own conditions", async () => {
    const [todos, key] = opened();
    const calls = [ifExists, ifExists, false, ifExists].map((each) =>
      todos.update(key, each ? count : () => milk, { ifExists: each }),
    );
    const ends = await Promise.allSettled(calls);
    expect(ends.map(({ status }) => status)).toEqual(["rejected", "rejected", "fulfilled", "fulfilled"]);
    expect((await todos.get(key))?.value.n).toBe(2);
  });
});

test("the retry of a document's update does not bring back what was deleted since its read", async () => {
  const todos = kv.documents<Todo>("todos");
  await todos.put("retried", milk);
  const change = async (todo: Todo | undefined): Promise<Todo> => {
    await todos.delete("retried");
    kv.injectFailure({ operation: "put", how: "quorum-not-met" });
    return count(todo);
  };
  await expect(todos.update("retried", change, { ifExists })).rejects.toMatchObject({ code: "not-found" });
  expect(await todos.get("retried")).toBeUndefined();
});

test("the option is checked, and a failed ifVersion keeps its own error", async () => {
  const seats = kv.consistentBucket("seats", { codec: json() });
  await expect(seats.patch("a", {}, { ifExists: "yes" as never })).rejects.toThrow("ifExists is true or false");
  await expect(seats.put("a", 1, { ifExists } as object)).rejects.toThrow("cannot honor ifExists");
  const { version } = await seats.put("a", {});
  await seats.put("a", {});
  await expect(seats.patch("a", {}, { ifExists, ifVersion: version })).rejects.toMatchObject({
    code: "condition-failed",
  });
});
