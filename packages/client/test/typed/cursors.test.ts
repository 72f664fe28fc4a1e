/** The cursors of `entries` and `range`, in every kind of bucket (I990). */
import assert from "node:assert";
import { expect, expectTypeOf, test } from "vitest";
import { json, ValidationError } from "@kvorum/client";
import { collect, fake, rejection, unnamed } from "./support.js";

const KINDS = ["bucket", "documents", "consistentBucket"] as const;
// A cursor must tell a text from the same text with a NUL behind it, and follow UTF-8 where UTF-16 differs.
const SORTS = ["", "a", "a\0", "a\0\0", "a/b", "b", "\uff5e", "😀", "😀".repeat(512)];

/** The three kinds have the same calls, so the test uses one type for them. */
async function opened(kind: (typeof KINDS)[number], ordered: boolean) {
  const kv = await fake();
  const open = async (name: string) => {
    await kv.configure(name, { ordered, ...(kind === "consistentBucket" && { consistency: "consistent" }) });
    const options = { codec: json<number>(), ...(kind === "bucket" && { resolve: () => -1 }) };
    return kv[kind as "consistentBucket"](name, kind === "documents" ? ({} as never) : options);
  };
  return { bucket: await open("one"), other: await open("other") };
}

test.each(KINDS)("%s: a range continues behind each of its results, in both directions", async (kind) => {
  const items = (await opened(kind, true)).bucket.collection("k");
  for (const sort of SORTS) await items.put(sort, 0);
  for (const reverse of [false, true]) {
    const all = await collect(items.range({ reverse }));
    expect(all).toHaveLength(SORTS.length);
    for (const [at, { cursor }] of all.entries()) {
      expect(cursor).toMatch(/^\w[\w-]+$/);
      expect(unnamed(await collect(items.range({ reverse, cursor, pageSize: 2 })))).toEqual(unnamed(all.slice(at + 1)));
      expect(unnamed(await collect(items.range({ reverse, cursor, limit: 2, pageSize: 1 })))).toEqual(
        unnamed(all.slice(at + 1, at + 3)),
      );
    }
  }
  const [, second] = await collect(items.range());
  await items.delete("a");
  const rest = await collect(items.range({ cursor: second?.cursor, end: "b" }));
  expect(rest.map(({ sort }) => sort)).toEqual(["a\0", "a\0\0", "a/b"]);
});

test.each(KINDS.flatMap((kind) => [false, true].map((ordered) => [kind, ordered] as const)))(
  "%s, ordered %s: entries continue behind each result, also a deleted one",
  async (kind, ordered) => {
    const { bucket } = await opened(kind, ordered);
    for (const key of ["k1", "k10", "ké", "k😀", "other"])
      for (const sort of ordered ? ["", "a", "a\0"] : [undefined]) await bucket.put({ key, sort }, 0);
    const all = await collect(bucket.entries({ prefix: "k", cursor: null }));
    expect(all).toHaveLength(ordered ? 12 : 4);
    for (const [at, entry] of all.entries()) {
      const options = { prefix: "k", cursor: entry.cursor, pageSize: 3 };
      expect(unnamed(await collect(bucket.entries(options)))).toEqual(unnamed(all.slice(at + 1)));
      await bucket.delete(entry);
      expect(unnamed(await collect(bucket.entries({ ...options, limit: 2 })))).toEqual(
        unnamed(all.slice(at + 1, at + 3)),
      );
    }
  },
);

test.each(KINDS)("%s: a list refuses the cursor of another list, and a damaged one", async (kind) => {
  const { bucket, other } = await opened(kind, true);
  for (const each of [bucket, other]) for (const key of ["k", "l"]) await each.put({ key, sort: "abc" }, 0);
  const lists = [
    (cursor?: string) => bucket.collection("k").range({ cursor }),
    (cursor?: string) => bucket.collection("k").range({ cursor, reverse: true }),
    (cursor?: string) => bucket.collection("k").range({ cursor, prefix: "a" }),
    (cursor?: string) => bucket.collection("l").range({ cursor }),
    (cursor?: string) => other.collection("k").range({ cursor }),
    (cursor?: string) => bucket.entries({ cursor }),
    (cursor?: string) => bucket.entries({ cursor, prefix: "k" }),
    (cursor?: string) => other.entries({ cursor }),
  ];
  const cursors = await Promise.all(lists.map(async (list) => (await collect(list()))[0]?.cursor as string));
  for (const [at, list] of lists.entries()) {
    const own = cursors[at] as string;
    const damaged = [own.slice(0, -1), `${own}A`, own.slice(11), "AQID", "garbage", "x".repeat(1e6), 2, {}];
    for (const cursor of [...cursors.toSpliced(at, 1), ...damaged]) {
      const error = await rejection(collect(list(cursor as string)));
      expect(error).toBeInstanceOf(ValidationError);
      expect(error).toMatchObject({ code: "bad-parameter", message: expect.stringContaining("cursor") });
    }
  }
});

test("a result compares and serialises as without its cursor, and a program may overwrite that", async () => {
  const { bucket } = await opened("consistentBucket", false);
  const { version } = await bucket.put("k", 1);
  const [entry] = await collect(bucket.entries());
  assert(entry !== undefined);
  assert.deepStrictEqual<unknown>(entry, { value: 1, version, key: "k" });
  expect(JSON.stringify(entry)).toBe(JSON.stringify({ value: 1, version, key: "k" }));
  expect(new Proxy(entry, {}).cursor).toBe(entry.cursor);
  expectTypeOf(entry.cursor).toEqualTypeOf<string>();
  // oxlint-disable-next-line typescript/no-misused-spread
  expectTypeOf({ ...entry }).not.toHaveProperty("cursor");
  expect(JSON.stringify(Object.assign(entry, { cursor: 7 }))).toContain('"cursor":7');
});
