/** A value is refused if a merge would ignore one of its rules and give a wrong result (I1480). */
import { afterAll, expect, test } from "vitest";
import { msgpack } from "../../src/index.js";
import { openFake } from "../../src/testing.js";

const kv = await openFake({ timeout: 60_000 });
afterAll(() => kv.close());

let buckets = 0;
async function bucketWith(settings: Parameters<typeof kv.configure>[1]): Promise<string> {
  await kv.configure(`b${++buckets}`, settings);
  return `b${buckets}`;
}

test.each<[string, Parameters<typeof bucketWith>[0], unknown, RegExp]>([
  ["an index", { merge: { "/o/0/v": "sum" } }, [{ id: 1, v: 0 }], /only \* names/],
  ["an id", { merge: { "/o/id=1": "whole" } }, [{ id: 1 }], /only \* names/],
  ["a forgotten *", { merge: { "/o/v": "sum" } }, [{ id: 1, v: 0 }], /only \* names/],
  ["a sum below whole", { merge: { "/o": "whole", "/o/v": "sum" } }, { v: 0 }, /drop one of the rules/],
  ["a sum below set", { merge: { "/o": "set", "/o/*/v": "sum" } }, [{ id: 1, v: 0 }], /drop one of the rules/],
  ["a sum where the last write wins", { merge: { "/o": "sum" }, conflicts: "lww" }, 1, /"conflicts" to siblings/],
])("%s is refused", async (_, settings, o, remedy) => {
  const documents = kv.documents(await bucketWith(settings));
  const refusal = { code: "bad-value", message: expect.stringMatching(remedy) };
  await expect(documents.put("k", { o })).rejects.toMatchObject(refusal);
  await expect(documents.patch("k", { o })).rejects.toMatchObject(refusal);
  expect(await documents.get("k")).toBeUndefined();
});

test.each<[string, Parameters<typeof bucketWith>[0], unknown]>([
  ["an array without ids", { merge: { "/o/*/v": "sum" } }, [{ v: 0 }]],
  ["a member called 0", { merge: { "/o/0": "sum" } }, { 0: 1 }],
  ["an array in the place of an object", { merge: { "/o/v": "sum" } }, [1, 2]],
  ["an empty array", { merge: { "/o/0": "sum" } }, []],
  ["an array beside the objects that * means", { merge: { "/*/v": "sum" } }, ["a"]],
  ["other rules where the last write wins", { merge: { "/o": "set" }, conflicts: "lww" }, 1],
])("%s is stored", async (_, settings, o) => {
  const documents = kv.documents(await bucketWith(settings));
  await documents.put("k", { o });
  expect((await documents.get("k"))?.value).toEqual({ o });
});

test("MessagePack is refused in a bucket with counters", async () => {
  const bucket = kv.bucket(await bucketWith({ merge: { "/n": "sum" } }), { codec: msgpack() });
  await expect(bucket.put("k", { n: 1 })).rejects.toMatchObject({
    code: "bad-value",
    message: expect.stringContaining("store JSON"),
  });
});
