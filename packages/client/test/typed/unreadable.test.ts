/** Items that cannot be read: lists go on past them (I1221), and writes repair them (I1222). */
// oxlint-disable typescript/no-explicit-any -- invalid values have any shape
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { z } from "zod";
import { ConflictError, json, resolvers, ValidationError } from "@kvorum/client";
import type { Codec, Documents, KvorumError, Listing, Unreadable } from "@kvorum/client";
import { openFake, type FakeKvorum } from "@kvorum/client/testing";

const schema = z.object({ title: z.string(), done: z.boolean() });
type Todo = z.infer<typeof schema>;
const milk = { title: "milk", done: false };
const FRAGMENT = '{"done":false}';

let kv: FakeKvorum;
let buckets = 0;
beforeAll(async () => {
  kv = await openFake();
}, 120_000);
afterEach(() => kv.clearFailures());
afterAll(() => kv.close());

/** Stores any text under a content type, as a script can. */
const raw = (contentType: string): Codec<string> => ({
  contentType,
  encode: (text) => new TextEncoder().encode(text),
  decode: (bytes) => new TextDecoder().decode(bytes),
});

const kinds = ["documents", "bucket", "consistentBucket"] as const;
type Kind = (typeof kinds)[number];

async function opened(kind: Kind, options: object = { schema }) {
  const name = `todos-${++buckets}`;
  const isConsistent = kind === "consistentBucket";
  const indexes = { byDone: { paths: ["/done"] }, own: { paths: ["/done"], local: true } };
  await kv.configure(name, { ordered: true, indexes, ...(isConsistent && { consistency: "consistent" }) });
  const own = kind === "bucket" ? { resolve: resolvers.threeWay() } : {};
  const todos = (kv[kind] as (name: string, options: object) => Documents<Todo>).call(kv, name, { ...own, ...options });
  const scriptOf = (codec: Codec<string>) =>
    isConsistent ? kv.consistentBucket(name, { codec }) : kv.bucket(name, { codec });
  // With a context, so that this client does not take the value for one of its own.
  const store = (sort: string, text: string, type = "application/json"): Promise<unknown> =>
    scriptOf(raw(type)).put({ key: "ada", sort }, text, isConsistent ? {} : { context: null });
  /** The texts of all versions. */
  const stored = async (sort: string): Promise<string[]> => {
    const found = await scriptOf(raw("application/json")).get({ key: "ada", sort });
    return found === undefined ? [] : "version" in found ? [found.value] : found.siblings.map(({ value }) => value);
  };
  return { name, todos, ada: todos.collection("ada"), store, stored };
}

/** The sort keys that a loop gets, and what it throws. */
async function outcomeOf(list: AsyncIterable<{ sort?: string | undefined }>): Promise<[string, KvorumError?]> {
  let sorts = "";
  try {
    for await (const { sort } of list) sorts += sort;
    return [sorts];
  } catch (error) {
    return [sorts, error as KvorumError];
  }
}

describe.each(kinds)("the lists of %s", (kind) => {
  let it: Awaited<ReturnType<typeof opened>>;
  beforeAll(async () => {
    it = await opened(kind);
    for (const sort of "bdf") await it.ada.put(sort, milk);
    await it.store("a", FRAGMENT);
    await it.store("c", "{oops");
    await it.store("e", "plain words", "text/plain");
    await it.store("g", FRAGMENT);
  }, 60_000);

  type List = (options: object) => Listing<{ sort?: string | undefined }>;
  // An index has no entry for what is not JSON, and `kv.bucket` has no `find`.
  const lists: [string, List, string][] = [
    ["entries", (options) => it.todos.entries(options), "aceg"],
    ["range", (options) => it.ada.range(options), "aceg"],
    ["find", (options) => it.todos.find("byDone", { equal: [false], ...options }), "ag"],
    ["a local find", (options) => it.ada.find("own", { equal: [false], ...options }), "ag"],
  ];
  describe.each(kind === "bucket" ? lists.slice(0, 2) : lists)("%s", (_, list, bad) => {
    const unreadable = Array.from(bad, (sort) => ({ key: "ada", sort, error: expect.any(ValidationError) }));

    test.each([1, 1000])("gives all readable items in pages of %i, and then names the others", async (pageSize) => {
      const [sorts, error] = await outcomeOf(list({ pageSize }));
      expect([sorts, error?.code, error?.unreadable]).toEqual(["bdf", "bad-value", unreadable]);
      expect(error).toBeInstanceOf(ValidationError);
      expect(() => JSON.stringify([error, error?.unreadable])).not.toThrow();
      await expect(list({ pageSize }).toArray()).rejects.toThrow(`has left out ${bad.length} items`);
    });

    test("reports each of them once to onUnreadable, while a limit counts the others", async () => {
      const reported: Unreadable[] = [];
      const pages: number[] = [];
      for (let cursor: string | undefined = ""; cursor !== undefined;) {
        const page = await list({
          limit: 2,
          cursor,
          onUnreadable: (item: Unreadable) => reported.push(item),
        }).toArray();
        pages.push(page.length);
        cursor = page.length === 2 ? (page[1] as { cursor: string }).cursor : undefined;
      }
      expect([pages, reported]).toEqual([[2, 1], unreadable]);
    });
  });

  test("other errors end a list at once, and so does one of onUnreadable", async () => {
    const onUnreadable = vi.fn(() => Promise.reject(new RangeError("mine")));
    expect(await outcomeOf(it.ada.range({ onUnreadable }))).toEqual(["", new RangeError("mine")]);
    kv.injectFailure({ operation: "list", how: "quorum-not-met", times: 1000 });
    await expect(it.ada.range({ onUnreadable, timeout: 100 }).toArray()).rejects.toHaveProperty("effect", "none");
    expect(onUnreadable).toHaveBeenCalledOnce();
    await expect(it.ada.range({ onUnreadable: true as never }).toArray()).rejects.toThrow("onUnreadable is a function");
  });

  test("a single read names its item, and getMany gives the others", async () => {
    const [bad, good] = await it.ada.getMany(["c", "b"]);
    expect([bad, good]).toMatchObject([{ sort: "c", ok: false, error: { code: "bad-value" } }, { ok: true }]);
    await expect(it.ada.get("c")).rejects.toThrow(new RegExp(`^${it.name}/ada.{1,10}c`));
  });
});

describe.each(kinds)("a repair in %s", (kind) => {
  const parsed = (texts: string[]): unknown[] => texts.map((text) => JSON.parse(text));

  test.each([schema, schema.refine(async () => true)])(
    "update gets the stored value, and leaves one version",
    async (each) => {
      const { ada, store, stored } = await opened(kind, {
        schema: each,
        ...(kind === "documents" && { initial: milk }),
      });
      await store("a", '{"done":true}');
      const change = vi.fn((todo: Todo | undefined) => ({ ...todo!, title: "tea" }));
      const exclaim = (todo: Todo | undefined): Todo => ({ ...todo!, title: `${todo!.title}!` });
      const [first] = await Promise.all([ada.update("a", change, { ifExists: true }), ada.update("a", exclaim)]);
      expect([change.mock.calls, first.value]).toEqual([[[{ done: true }]], { title: "tea", done: true }]);
      expect(parsed(await stored("a"))).toEqual([{ title: "tea!", done: true }]);
    },
  );

  test("update keeps the fields that the schema does not know, and no others that it has dropped", async () => {
    const wide = schema.extend({
      note: z.string().optional(),
      due: z.number().optional(),
      owner: z.object({ name: z.string() }),
      steps: z.array(z.object({ n: z.number() })),
    });
    const { ada, store, stored } = await opened(kind, { schema: wide });
    const steps = '"steps":[{"n":1,"by":"a"},{"n":2,"by":"b"}]';
    await store("a", `{"id":12345678901234567891,"note":"x","due":"soon","owner":{"age":3},${steps},"__proto__":1}`);
    await ada.update("a", (old: any) => ({ ...milk, owner: { name: "Ada" }, steps: old.steps.toReversed() }));
    expect(await stored("a")).toEqual([
      '{"title":"milk","done":false,"owner":{"name":"Ada","age":3},"steps":[{"n":2,"by":"b"},{"n":1,"by":"a"}],' +
        '"id":12345678901234567891,"__proto__":1}',
    ]);
  });

  test("update leaves alone what its function has passed on", async () => {
    const level = z.enum(["low", "other"]).catch("other");
    const { ada, store, stored } = await opened(kind, { schema: schema.extend({ level, price: z.number() }) });
    await store("a", '{"done":true,"level":"urgent","price":1.50,"id":7}');
    expect((await ada.update("a", (old) => ({ ...old!, title: "tea" }))).value).toMatchObject({ level: "other" });
    expect(await stored("a")).toEqual(['{"title":"tea","done":true,"level":"urgent","price":1.50,"id":7}']);
  });

  test("a patch repairs it too, if its result is valid", async () => {
    const { ada, store, stored } = await opened(kind);
    await store("a", FRAGMENT);
    await expect(ada.patch("a", { done: true })).rejects.toMatchObject({ code: "bad-value", effect: "none" });
    await ada.patch("a", { title: "milk" });
    expect(parsed(await stored("a"))).toEqual([milk]);
  });

  test.each(["[1]", "null", '"milk"'])("update replaces %s, also if migrate fails on it", async (text) => {
    const migrate = (old: any): unknown => ({ title: old.name.trim() });
    const { ada, store, stored } = await opened(kind, { schema, migrate });
    await store("a", text);
    await ada.update("a", () => milk);
    expect(parsed(await stored("a"))).toEqual([milk]);
  });

  test("an update that does not repair it writes nothing, and names the cause", async () => {
    const { ada, store, stored } = await opened(kind);
    await store("a", FRAGMENT);
    await store("b", "{oops");
    const fails = (sort: string, change: (todo: any) => Todo, words: RegExp): Promise<void> =>
      expect(ada.update(sort, change)).rejects.toMatchObject({
        code: "bad-value",
        message: expect.stringMatching(words),
      });
    await fails("a", (todo) => ({ ...todo, done: true }), /not written: title/);
    await fails("a", (todo) => ({ ...todo, title: todo.title.trim() }), /can't be read: title.*and threw.*trim/);
    await fails("b", () => milk, /can't be read/);
    expect([await stored("a"), await stored("b")]).toEqual([[FRAGMENT], ["{oops"]]);
  });

  test.each([
    [FRAGMENT, "application/json"],
    ["{oops", "application/json"],
    ["plain words", "text/plain"],
  ])("put and delete replace %s", async (text, type) => {
    const { ada, store, stored } = await opened(kind);
    for (const sort of "ab") await store(sort, text, type);
    const [, error] = await outcomeOf(ada.range());
    // Only `kv.bucket` has and needs this context.
    const { context } = error!;
    expect(context !== undefined).toBe(kind === "bucket");
    await ada.put("a", milk, context === undefined ? {} : { context });
    await ada.delete("b");
    expect([parsed(await stored("a")), await stored("b")]).toEqual([[milk], []]);
    expect(await ada.range().toArray()).toMatchObject([
      { value: milk, ...(kind === "documents" && { questions: [] }) },
    ]);
  });
});

test("update repairs siblings of which the schema rejects some, if they can be resolved", async () => {
  const resolve = resolvers.custom<Todo>((siblings) => Object.assign({}, ...siblings.map(({ value }) => value)));
  const { ada, store, stored } = await opened("bucket", { schema, resolve });
  for (const text of ['{"title":"tea"}', '{"done":true}']) await store("a", text);
  await ada.update("a", (todo) => todo!);
  expect(await stored("a")).toEqual(['{"title":"tea","done":true}']);

  const undecided = await opened("bucket");
  for (const text of ['{"title":"tea"}', '{"title":"milk"}']) await undecided.store("a", text);
  const error = await undecided.ada.update("a", () => milk).catch((refusal: KvorumError) => refusal);
  expect([error, await undecided.stored("a")]).toMatchObject([{ code: "bad-value" }, { length: 2 }]);
  await undecided.ada.put("a", milk, { context: error.context });
  expect(await undecided.stored("a")).toHaveLength(1);
});

test("update and put repair a document that has several invalid versions", async () => {
  const { ada, store } = await opened("documents");
  for (const sort of "ab") for (const text of ['{"done":true}', '{"done":true,"n":1}']) await store(sort, text);
  await store("b", "{oops");
  await ada.update("a", (todo) => ({ ...todo!, title: "tea" }));
  await ada.put("b", milk);
  expect(await ada.range().toArray()).toMatchObject([
    { value: { title: "tea", done: true } },
    { value: milk, questions: [] },
  ]);
});

test("the error of a list has at most 100 items, and counts all", async () => {
  const numbers = kv.documents("numbers");
  await numbers.putMany(Array.from({ length: 103 }, (_, value) => ({ key: `k${value}`, value })));
  const [, error] = await outcomeOf(kv.documents("numbers", { schema }).entries());
  expect(error?.message).toContain("left out 103 items");
  expect(error?.unreadable).toHaveLength(100);
  expect(error?.unreadable?.[0]).not.toHaveProperty("sort");
});

test("siblings that no resolver merges do not end a list, which still throws a ConflictError", async () => {
  const todos = kv.bucket("disputed", { codec: json<Todo>(), resolve: resolvers.threeWay(), ordered: true });
  await kv.injectConflict(todos, { key: "ada", sort: "a" }, [milk, { ...milk, title: "tea" }]);
  await todos.collection("ada").put("b", milk);
  const [sorts, error] = await outcomeOf(todos.collection("ada").range());
  expect([sorts, error instanceof ConflictError, error?.unreadable]).toMatchObject(["b", true, [{ sort: "a" }]]);
});

test("the list of conflicts goes on past a document that the schema rejects", async () => {
  const loose = kv.documents("questions", { ordered: true });
  await kv.injectConflict(loose, { key: "ada", sort: "a" }, [{ n: 1 }, { n: 2 }]);
  await kv.injectConflict(loose, { key: "ada", sort: "b" }, [milk, { ...milk, title: "tea" }]);
  const [sorts, error] = await outcomeOf(kv.documents("questions", { schema }).conflicts());
  expect([sorts, error?.unreadable]).toMatchObject(["b", [{ sort: "a" }]]);
});
