/** An update does not store the result of `push`, `++` or `delete` in place of the value (I1132). */
import { afterAll, describe, expect, test } from "vitest";
import { z } from "zod";
import { json, msgpack } from "../../src/index.js";
import { openFake } from "../../src/testing.js";

const kv = await openFake({ timeout: 30_000 });
afterAll(() => kv.close());
await kv.configure("items", { ordered: true });
await kv.configure("strict", { consistency: "consistent" });
await kv.configure("strict-items", { consistency: "consistent", ordered: true });

// The types would refuse these mistakes, which are those of plain JavaScript.
type Untyped = ReturnType<typeof JSON.parse>;

const START = { list: [1, 2], n: 1, note: "a" };
const refusal = (words: RegExp): unknown =>
  expect.objectContaining({
    name: "ValidationError",
    code: "bad-value",
    effect: "none",
    message: expect.stringMatching(words),
  });

const codec = json<Untyped>();
const resolve = ([first]: Untyped): unknown => first.value;
const ways: Record<string, Untyped> = {
  documents: kv.documents("documents"),
  "documents with a schema": kv.documents("checked", { schema: z.any() }),
  "a collection of documents": kv.documents("items").collection("documents"),
  "a bucket": kv.bucket("bucket", { codec, resolve }),
  "a bucket of MessagePack": kv.bucket("packed", { codec: msgpack<Untyped>(), resolve }),
  "a bucket's collection": kv.bucket("items", { codec, resolve }).collection("bucket"),
  "a consistent bucket": kv.consistentBucket("strict", { codec }),
  "a consistent collection": kv.consistentBucket("strict-items", { codec }).collection("k"),
};

describe.each(Object.entries(ways))("%s", (_, values) => {
  test.each<[string, unknown, (x: Untyped) => unknown, RegExp]>([
    ["push", START, (x) => x.list.push(1), /changed an object and returned a number.*return the changed.*put/],
    ["++", START, (x) => x.n++, /a number/],
    ["delete", START, (x) => delete x.n, /a boolean/],
    ["+=", START, (x) => (x.note += "b"), /a string/],
    ["splice", START, (x) => x.list.splice(0, 1), /an array/],
    ["async", START, async (x) => x.list.push(1), /a number/],
    ["no return", START, (x) => void x.n++, /undefined.*delete/],
    ["= null", START, (x) => (x.note = null), /changed .* returned null/],
    ["push to an array", [1], (list) => list.push(2), /changed an array and returned a number/],
    ["pop", [{ id: 1 }, { id: 2 }], (list) => list.pop(), /changed .* returned an object/],
  ])("%s writes nothing", async (key, start, change, words) => {
    await values.put(key, start);
    await expect(values.update(key, change)).rejects.toEqual(refusal(words));
    expect((await values.get(key)).value).toEqual(start);
  });

  test("results that are meant are stored", async () => {
    const results = [3, "three", [3], [], { list: [3] }, null, START];
    for (const result of results) expect((await values.update("meant", () => result)).value).toEqual(result);
  });

  test.each<[string, unknown, (x: Untyped) => unknown, unknown]>([
    ["an object in an array", START, (one) => [one], [START]],
    ["a string for an object", START, () => "done", "done"],
    ["a number for an array", [1, 2], (list) => list.length, 2],
    ["a field for its object", START, async (x) => x.list, [1, 2]],
    ["a boolean, later", START, async () => false, false],
  ])("%s is stored, because the function has not changed its argument", async (key, start, change, result) => {
    await values.put(key, start);
    expect((await values.update(key, change)).value).toEqual(result);
    expect((await values.get(key)).value).toEqual(result);
  });

  test("updates that share a write with a refused one are stored, without its change", async () => {
    await values.put("shared", START);
    const raise = (x: Untyped): unknown => ({ ...x, n: x.n + 1 });
    const changes = [raise, raise, (x: Untyped) => x.list.push(3), raise];
    const outcomes = await Promise.allSettled(changes.map((change) => values.update("shared", change)));
    expect(outcomes.map(({ status }) => status)).toEqual(["fulfilled", "fulfilled", "rejected", "fulfilled"]);
    expect((await values.get("shared")).value).toEqual({ ...START, n: 4 });
  });
});

let drawn = 0;
const withCode = z.object({ list: z.array(z.number()), code: z.number().default(() => ++drawn) });
const withSet = z.object({ list: z.array(z.number()).transform((list) => new Set(list)) });
const salted = {
  contentType: "application/octet-stream",
  encode: (value: unknown) => new TextEncoder().encode(JSON.stringify([++drawn, value])),
  decode: (bytes: Uint8Array) => JSON.parse(new TextDecoder().decode(bytes))[1],
};

test.each<[string, Untyped, (x: Untyped) => unknown]>([
  ["a default that varies", json(withCode.or(z.string())), (x) => ++x.code],
  ["a transform", json(withSet.or(z.string())), (x) => x.list.delete(1)],
  ["a codec whose bytes vary", salted, (x) => x.list.push(3)],
])("%s is not taken for a change of the argument", async (key, own, mistake) => {
  await kv.bucket("varying", { codec: own === salted ? own : codec }).put(key, { list: [1] });
  const values = kv.bucket<Untyped>("varying", { codec: own, resolve });
  await expect(values.update(key, mistake)).rejects.toEqual(refusal(/changed an object/));
  expect((await values.update(key, () => "done")).value).toBe("done");
});

test("the value of initial counts as what the function got", async () => {
  const documents = kv.documents<Untyped>("initial", { initial: START });
  await expect(documents.update("k", (x) => x.list.push(1))).rejects.toEqual(refusal(/a number/));
  expect(await documents.get("k")).toBeUndefined();
});

test("a patch and a touch, which run as updates, are not affected", async () => {
  const lists = kv.documents<Untyped>("patched", { schema: z.any() });
  await lists.put("k", [1]);
  expect((await lists.patch("k", [2] as never)).value).toEqual([2]);
  await ways["a bucket"].put("touched", START);
  expect(await ways["a bucket"].touch("touched", 60)).toBeDefined();
});
