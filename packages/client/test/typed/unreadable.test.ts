/** Items that cannot be read: lists go on past them (I1221), and writes repair them (I1222). */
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
  return { name, todos, ada: todos.collection("ada"), store };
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
