import { afterAll, describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { json, text, type Document } from "../../src/index.js";
import { openFake } from "../../src/testing.js";

interface List {
  readonly title?: string;
  readonly note?: string;
  readonly n: number;
}

const kv = await openFake({ timeout: 30_000 });
afterAll(() => kv.close());
const lists = kv.documents<List>("lists");
const count = (list: List = { n: 0 }): List => ({ ...list, n: list.n + 1 });
const titled = (title: string): List => ({ title, n: 0 });
const disagree = (key: string): Promise<void> =>
  kv.injectConflict(lists, key, [titled("Rome"), titled("Paris")], { ancestor: titled("Trip") });
const asked = (found: { readonly questions: Document<unknown>["questions"] } | undefined): unknown =>
  found?.questions.map(({ path, candidates }) => [path, ...candidates.map(({ value }) => value)]);
const TITLES = [["/title", "Rome", "Paris"]];

async function all<T>(list: AsyncIterable<T>): Promise<T[]> {
  const items = [];
  for await (const item of list) items.push(item);
  return items;
}

describe("I633: a question", () => {
  test("stays through every kind of write, until it is decided", async () => {
    await disagree("open");
    const updated = await lists.update("open", count);
    expect(asked(updated)).toEqual(TITLES);
    await lists.put("open", count(updated.value), updated);
    expect(asked(await lists.patch("open", { note: "x" }))).toEqual(TITLES);
    const touched = await lists.touch("open", 600);
    expect(asked(touched)).toEqual(TITLES);
    expect(await lists.decide("open", { "/title": "Paris" }, { context: touched?.context })).toMatchObject({
      value: { title: "Paris", n: 2, note: "x" },
      questions: [],
      expires: touched?.expires,
    });
  });

  test("is shown by lists, batches, ranges and watches", async () => {
    await kv.configure("items", { ordered: true });
    const items = kv.session().documents<List>("items");
    const key = { key: "k", sort: "a" };
    await kv.injectConflict(items, key, [titled("Rome"), titled("Paris")]);
    await kv.injectConflict(items, "merges", [titled("a"), { n: 1 }], { ancestor: { n: 0 } });
    const [many] = await items.getMany([key]);
    const [batched] = await items.batch([{ op: "get", ...key }]);
    const events = items.watch({ key: "k" });
    await events.next();
    await items.collection("k").update("a", count);
    const found = [
      ...[many, batched].map((each) => (each?.ok ? each.found : undefined)),
      (await events.next()).value as Document<List>,
      ...(await all(items.entries({ prefix: "k" }))),
      ...(await all(items.collection("k").range())),
      ...(await all(items.conflicts())),
    ];
    await events.return();
    expect(found.map(asked)).toEqual(Array(6).fill(TITLES));
    expect((await items.collection("k").decide("a", { "/title": undefined })).value).toEqual({ n: 1 });
  });

  describe("about a merge that the schema refuses", () => {
    const schema = z.object({ from: z.number(), to: z.number(), n: z.number() }).refine(({ from, to }) => from <= to);
    const spans = kv.documents("spans", { schema });
    const ancestor = { from: 1, to: 9, n: 0 };
    const late = { ...ancestor, from: 7 };
    const short = { ...ancestor, to: 3 };

    test("keeps the other version through writes, and ends when the merge is valid", async () => {
      await kv.injectConflict(spans, "a", [late, short], { ancestor });
      expect((await spans.get("a"))?.value).toEqual(short);
      await Promise.all([spans.patch("a", { n: 1 }), spans.patch("a", { to: 4 })]);
      await spans.update("a", (span = ancestor) => ({ ...span, n: span.n + 1 }));
      expect(asked(await spans.touch("a", 600))).toEqual([["", late, { from: 1, to: 4, n: 2 }]]);
      expect(await spans.patch("a", { to: 8 })).toMatchObject({ value: { from: 7, to: 8, n: 2 }, questions: [] });
    });

    test("is decided by a valid value", async () => {
      await kv.injectConflict(spans, "b", [late, short], { ancestor });
      const context = (await spans.get("b"))?.context;
      await expect(spans.decide("b", { "": { ...late, to: 0 } }, { context })).rejects.toMatchObject({
        code: "bad-value",
        effect: "none",
      });
      expect(await spans.decide("b", { "": late }, { context })).toMatchObject({ value: late, questions: [] });
    });
  });
});

describe("I634: updates", () => {
  test("a thousand at once each see the one before, also through sessions and new objects", async () => {
    const results = await Promise.all(
      Array.from({ length: 1_000 }, (_, at) =>
        (at % 100 ? kv : kv.session()).documents<List>("lists").update("hot", count),
      ),
    );
    expect(results.map(({ value }) => value.n - 1)).toEqual([...results.keys()]);
  });

  test.each([{}, { conflicts: "lww" }, { changes: "off" }] as const)(
    "run again after another write, in a bucket with %o",
    async (settings) => {
      const name = `with-${Object.keys(settings).length}${Object.keys(settings).join()}`;
      await kv.configure(name, { ...settings, r: 1 });
      const documents = kv.documents<List>(name);
      await documents.put("k", { n: 0 });
      const { value } = await documents.update("k", async (list) => {
        if (list?.n === 0) await documents.patch("k", { n: 10 });
        return count(list);
      });
      expect(value).toEqual({ n: 11 });
      expect((await documents.bucket.getSiblings("k"))?.siblings).toMatchObject([{ value }]);
    },
  );

  test.each(["lost-request", "lost-answer", "overloaded", "timeout"] as const)("count once after a %s", async (how) => {
    await lists.update(how, async (list) => {
      if (list === undefined) await lists.put(how, { n: 10 });
      kv.injectFailure({ operation: "put", how });
      return count(list);
    });
    kv.clearFailures();
    // An attempt that has timed out may still be taken, so the change must not run again (I621).
    const beside = { value: { n: 1 }, questions: [{ candidates: [{ value: 10 }, { value: 1 }] }] };
    expect(await lists.get(how)).toMatchObject(how === "timeout" ? beside : { value: { n: 11 }, questions: [] });
  });

  test("give a new document the ttl, and keep the expiry of others", async () => {
    const brief = kv.documents<List>("lists", { ttl: 60 });
    const { expires } = await brief.update("brief", count);
    expect(expires).toBeGreaterThan(Date.now());
    expect((await lists.update("brief", count)).expires).toBe(expires);
    await lists.touch("brief", 0);
    expect(await brief.update("brief", count)).not.toHaveProperty("expires");
  });
});

describe("I635: a returned context", () => {
  test("of a shared write neither undoes later updates nor counts twice", async () => {
    await kv.configure("sums", { merge: { "/n": "sum" } });
    const sums = kv.documents<List>("sums");
    const retitle = (list?: List): List => ({ ...count(list), title: "later" });
    const [, { value, context }] = await Promise.all([
      sums.update("k", count),
      sums.update("k", count),
      sums.update("k", retitle),
    ]);
    const refused = { code: "condition-failed" };
    await expect(sums.put("k", { ...value, title: "mine" }, { context })).rejects.toMatchObject(refused);
    await expect(sums.delete("k", { context })).rejects.toMatchObject(refused);
    const saved = await sums.put("k", count(value), { context });
    await sums.put("k", { ...count(value), note: "x" }, saved);
    expect(await sums.get("k")).toMatchObject({ value: { n: 4, title: "later", note: "x" }, questions: [] });
  });

  test("of a stale form serves a bucket too", async () => {
    const first = await lists.put("mixed", { n: 0 });
    await lists.patch("mixed", { note: "theirs" });
    await lists.bucket.put("mixed", { n: 2 }, await lists.put("mixed", { n: 1 }, first));
    expect(await lists.get("mixed")).toMatchObject({ value: { n: 2, note: "theirs" }, questions: [] });
  });

  test("of one update is not taken for that of another in the same write", async () => {
    const [, a, b] = await Promise.all([
      lists.update("two", count),
      lists.update("two", count),
      lists.update("two", count),
    ]);
    await lists.put("two", { ...a.value, title: "a" }, a);
    await lists.put("two", { ...b.value, note: "b" }, b);
    expect(await lists.get("two")).toMatchObject({ value: { n: 3, title: "a", note: "b" }, questions: [] });
  });

  test("of a stale form does not cover what others wrote", async () => {
    const first = await lists.put("form", { n: 0 });
    await lists.patch("form", { note: "theirs" });
    const second = await lists.put("form", { n: 1 }, first);
    await lists.update("form", (list = { n: 0 }) => ({ ...list, title: "theirs" }));
    await lists.put("form", { n: 2 }, second);
    expect(await lists.get("form")).toMatchObject({ value: { n: 2, note: "theirs", title: "theirs" }, questions: [] });
  });
});

test("puts replace the value in the order of their calls, without a warning", async () => {
  const warnings = vi.spyOn(process, "emitWarning");
  await lists.get("put");
  await Promise.all([lists.put("put", titled("a")), lists.put("put", { n: 1 })]);
  expect((await lists.get("put"))?.value).toEqual({ n: 1 });
  await lists.putMany([2, 3].map((n) => ({ key: "put", value: { n } })));
  const found = await lists.get("put");
  expect(found?.value).toEqual({ n: 3 });
  await lists.delete("put", found);
  expect([await lists.get("put"), await lists.touch("put", 5)]).toEqual([undefined, undefined]);
  expect(warnings).not.toHaveBeenCalled();
  warnings.mockRestore();
});

test("mistakes get errors that say what to do", async () => {
  await kv.consistentBucket("strict", { codec: json() }).put("k", {});
  await kv.bucket("lists", { codec: text() }).put("text", "hello");
  const strict = kv.documents<List>("strict");
  for (const [call, words] of [
    [() => strict.get("k"), "consistentBucket"],
    [() => strict.put("k", { n: 0 }), "consistentBucket"],
    [() => strict.update("k", count), "consistentBucket"],
    [() => lists.get("text"), "a document is JSON"],
    [() => lists.update("text", count), "a document is JSON"],
    [() => lists.patch("text", { n: 1 }), "a document is JSON"],
    [() => lists.put("k", { n: NaN }), "NaN"],
    [() => lists.update("k", { n: 1 } as never), "takes a function"],
    [() => lists.update("k", count, { context: "x" } as never), "cannot honor context"],
    [() => lists.decide("k", {}), "paths of conflicts"],
  ] as const)
    await expect(call()).rejects.toThrow(words);
  for (const options of [
    z.object({}),
    { schema: {} },
    { codec: json() },
    { rules: {} },
    { merge: () => 1 },
    { ttl: -1 },
  ])
    expect(() => kv.documents("lists", options as never)).toThrow(expect.objectContaining({ code: "bad-parameter" }));
});
