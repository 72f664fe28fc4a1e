/** `find` on the fake: documents, collections and consistent buckets (I1000). */
import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import { json, OverloadedError, ValidationError } from "@kvorum/client";
import { Rng } from "@kvorum/core";
import { count } from "../../../core/test/counts.js";
import {
  drawDocument,
  drawSearch,
  INDEXES,
  KEYS,
  LOCAL_INDEXES,
  plainFind,
  type Pick,
} from "../../../core/test/node/indexes/plain-find.js";
import { collect, fake, rejection, unnamed } from "./support.js";

const byN = { paths: ["/n"] };
const seeds = Array.from({ length: count(1, 50) }, (_, at) => at + 1);
const cases = [false, true].flatMap((consistent) =>
  [false, true].flatMap((ordered) => seeds.map((seed) => ({ consistent, ordered, seed }))),
);

test.each(cases)("I1000: a find equals the filtered entries: %o", async ({ consistent, ordered, seed }) => {
  const kv = await fake();
  const rng = new Rng(seed);
  const pick: Pick = (choices) => rng.pick(choices);
  const indexes = ordered ? LOCAL_INDEXES : INDEXES;
  await kv.configure("b", {
    ordered,
    indexes,
    ...(consistent ? { consistency: "consistent" } : { merge: { "/tags": "set" } }),
  });
  const documents = kv.documents<object>("b");
  // Both have the same calls, so the test uses one type for them.
  const bucket = consistent ? (kv.consistentBucket("b", { codec: json() }) as never) : documents;
  const draw = () => {
    const document = drawDocument(pick);
    // The rule `set` takes only arrays.
    return consistent || Array.isArray(document["tags"]) ? document : { ...document, tags: null };
  };
  for (let left = 60; left > 0; left--) {
    const key = pick(KEYS);
    const last = pick("a b c d e f g h".split(" "));
    const ancestor = draw();
    const names = ordered ? { key, sort: last } : key + last;
    const edits = ["n", "tags", pick(["n", "s", "o"])].map((field) => ({
      ...ancestor,
      [field]: draw()[field],
    }));
    if (rng.chance(0.1)) await bucket.delete(names);
    else if (consistent || rng.chance(0.5)) await bucket.put(names, ancestor);
    else await kv.injectConflict(documents, names, edits, { ancestor });
  }
  // A read writes a clean merge back, which changes its context.
  const withoutContext = (entry: object): object => (consistent ? entry : { ...entry, context: expect.any(String) });
  const entries = await collect(bucket.entries());
  let shown = 0;
  for (const [index, { paths }] of Object.entries(indexes)) {
    for (let left = 12; left > 0; left--) {
      const search = drawSearch(pick, index as "byN");
      const { key, ...options } = { ...search, pageSize: pick([1, 3, 100]) };
      const source = key === undefined ? bucket : bucket.collection(key);
      const all = await collect(source.find(index, options));
      const expected = plainFind(entries, paths, search);
      // A copy keeps the cursor of a find, and leaves that of an entry out.
      expect(
        all.map((each) => Object.assign({}, each)),
        JSON.stringify([index, search]),
      ).toEqual(expected.map((each) => withoutContext(Object.assign({ cursor: expect.any(String) }, each))));
      const at = rng.below(all.length + 1);
      const next = await collect(source.find(index, { ...options, cursor: all[at - 1]?.cursor, limit: 2 }));
      expect(next).toEqual(all.slice(at, at + 2).map(withoutContext));
      shown += all.length;
    }
  }
  expect(shown).toBeGreaterThan(30);
});

test("I1001: a result is what get gives, also with a merged text, a schema and a conflict", async () => {
  const kv = await fake();
  await kv.configure("b", { merge: { "/text": "text" }, indexes: { byText: { paths: ["/text", "/n"] } } });
  const notes = kv.documents("b", { schema: z.object({ text: z.string(), n: z.number() }) });
  const edits = [
    { text: "A\nb\nc\n", n: 1 },
    { text: "a\nb\nC\n", n: 2 },
  ];
  await kv.injectConflict(notes, "k", edits, { ancestor: { text: "a\nb\nc\n", n: 0 } });
  const found = await collect(notes.find("byText", { equal: ["A\nb\nC\n", 2] }));
  expect(unnamed(found)).toEqual([{ key: "k", cursor: expect.any(String), ...unnamed(await notes.get("k")) }]);
  expect(found[0]?.questions.map(({ path }) => path)).toEqual(["/n"]);
  expectTypeOf(found[0]?.value.n).toEqualTypeOf<number | undefined>();

  await kv.documents("b").put("bad", { text: "a", n: "one" });
  expect(await rejection(collect(notes.find("byText")))).toMatchObject({ message: expect.stringContaining("b/bad") });
});

test("a find waits for the build of its index, and gives up at its timeout", async () => {
  const kv = await fake();
  const documents = kv.documents("b");
  await documents.putMany(Array.from({ length: 300 }, (_, n) => ({ key: `k${n}`, value: { n } })));
  await kv.configure("b", { indexes: { byN } });
  expect(await collect(documents.find("byN"))).toHaveLength(300);
  kv.injectFailure({ operation: "list", how: "overloaded", times: 2 });
  expect(await collect(documents.find("byN", { start: 298 }))).toHaveLength(2);
  kv.injectFailure({ operation: "list", how: "overloaded", times: 1_000 });
  expect(await rejection(collect(documents.find("byN", { timeout: 50 })))).toBeInstanceOf(OverloadedError);
});

test("I1007: a search that cannot be answered as it was meant is refused", async () => {
  const kv = await fake();
  await kv.configure("b", { ordered: true, indexes: { byN, mine: { ...byN, local: true } } });
  const documents = kv.documents("b");
  await documents.collection("k").put("s", { n: 1 });
  const [entry] = await collect(documents.entries());
  const [result] = await collect(documents.find("byN"));
  const refused: readonly (readonly [AsyncIterable<unknown>, RegExp])[] = [
    [documents.find({ equal: [1] } as never), /the name of an index/],
    [documents.find("byN", { equal: [undefined as never] }), /equal\[0\] .* not undefined/],
    [documents.find("byN", { equal: 1 as never }), /equal is a list/],
    [documents.find("byN", { end: new Date() as never }), /end .* not an object/],
    [documents.find("byN", { equals: [2] } as never), /no option equals/],
    [documents.find("byN", { key: "other" } as never), /collection\(key\)/],
    [documents.find("byN", { cursor: entry?.cursor }), /cursor/],
    [documents.find("byN", { cursor: "x".repeat(1e6) }), /cursor/],
    [documents.entries({ cursor: result?.cursor }), /cursor/],
    [documents.find("mine"), /is local/],
    [documents.collection("k").find("byN"), /is not local/],
    [documents.collection(undefined as never).find("byN"), /key is empty/],
    [kv.consistentBucket("c", { codec: json() }).find("byN", { r: 1 } as never), /r cannot be 1/],
  ];
  for (const [list, message] of refused) {
    const error = await rejection(collect(list));
    expect(error).toBeInstanceOf(ValidationError);
    expect(error.message).toMatch(message);
  }
  expect(await rejection(collect(documents.find("byM")))).toMatchObject({ code: "not-found" });
});

const tooMany = Object.fromEntries(Array.from({ length: 33 }, (_, at) => [`i${at}`, byN]));

test.each([
  [[byN], /maps names to indexes/],
  [new Map([["byN", byN]]), /maps names to indexes/],
  [tooMany, /at most 32 indexes, not 33/],
  [{ "..": byN }, /an index's name is .* not "\.\."/],
  [{ byN: ["/n"] }, /byN must be an object/],
  [{ byN: { path: "/n" } }, /byN has no "path"/],
  [{ byN: { paths: "/n" } }, /a list of 1-4 JSON Pointers/],
  [{ byN: { paths: [] } }, /a list of 1-4 JSON Pointers/],
  [{ byN: { paths: ["/a", "/b", "/c", "/d", "/e"] } }, /a list of 1-4 JSON Pointers/],
  [{ byN: { paths: ["n"] } }, /the path "n", which is not a JSON Pointer/],
  [{ byN: { paths: ["/a~2"] } }, /not a JSON Pointer/],
  [{ byN: { paths: ["/a/*", "/b/*"] } }, /2 times \*/],
  [{ byN: { paths: ["/a/*/*"] } }, /2 times \*/],
  [{ byN: { paths: ["/n"], local: "yes" } }, /true or false/],
  [{ byN: { paths: ["/n"], local: true } }, /needs an ordered bucket/],
  [{ byN: { paths: [`/${"é".repeat(4_090)}`] } }, /8203 bytes as JSON, and the limit is 8192/],
])("the indexes %o are refused, and nothing changes", async (indexes, message) => {
  const kv = await fake();
  const error = await rejection(kv.configure("b", { ttl: 60, indexes: indexes as never }));
  expect(error).toMatchObject({ code: "bad-parameter", message: expect.stringMatching(message) });
  expect(await kv.configuration("b")).not.toHaveProperty("ttl");
});

test("a program may edit the settings that it has read, and pass them back", async () => {
  const kv = await fake();
  await kv.configure("b", { indexes: { byN } });
  const config = await kv.configuration("b");
  Object.assign(config.indexes as object, { byM: { paths: ["/m"] } });
  expect((await kv.configuration("b")).indexes).toEqual({ byN });
  expect(await kv.configure("b", config)).toEqual(config);
});

test("I1240: a bigint is compared exactly, and a number that may have been rounded is refused", async () => {
  const kv = await fake();
  await kv.configure("b", { indexes: { byN } });
  const documents = kv.documents<{ n: bigint | number }>("b", { bigint: true });
  const id = 1234567890123456789n;
  for (const [key, n] of Object.entries({ a: id - 1n, b: id, c: id + 1n, far: 1e30 })) await documents.put(key, { n });
  const found = async (options: Parameters<typeof documents.find>[1]): Promise<string> =>
    (await collect(documents.find("byN", options))).map(({ key }) => key).join(" ");
  expect(await found({ equal: [id] })).toBe("b");
  expect(await found({ start: id, end: id + 2n })).toBe("b c");
  expect(await found({ start: 0, end: id })).toBe("a");
  for (const rounded of [{ equal: [Number(id)] }, { start: Number(id) }, { end: Number(id) }])
    await expect(found(rounded)).rejects.toMatchObject({
      code: "bad-parameter",
      message: expect.stringContaining("bigint"),
    });
  expect(await found({ equal: [1e30] })).toBe("far");
  expect(await found({ start: 1e18, end: Number.MAX_VALUE })).toBe("a b c far");
});
