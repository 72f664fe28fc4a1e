/** `live` and `documents.edit`, on the fake (I1090, I1091). */
import { isDeepStrictEqual } from "node:util";
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import {
  json,
  signGrant,
  text,
  ValidationError,
  type Documents,
  type Editor,
  type EditorOptions,
  type Key,
} from "@kvorum/client";
import { openFake, type FakeKvorum } from "@kvorum/client/testing";
import { TrackingTransport } from "../../src/transports/tracking.js";

/** These tests still run on the fake itself. */
const NO_GRANTS = "in the project url-unit, the node has no access control";

let kv: FakeKvorum;
let keys = 0;
beforeAll(async () => {
  kv = await openFake();
  await kv.configure("notes", { merge: { "/text": "text", "/n": "sum" } });
  await kv.configure("todos", { ordered: true, indexes: { byDone: { paths: ["/done"], local: true } } });
}, 120_000);
afterEach(() => kv.clearFailures());
afterAll(() => kv.close());

const until = (check: () => unknown) => vi.waitFor(check, { timeout: 30_000, interval: 5 });
const next = async <T>(results: AsyncGenerator<T, void>) => (await results.next()).value as T;

describe("live", () => {
  test("reads at once, and once more for several changes of its key", async () => {
    const todos = kv.documents<{ done: boolean }>("todos");
    const read = vi.fn(async () => {
      const open = [];
      for await (const { sort } of todos.collection("ada").find("byDone", { equal: [false] })) open.push(sort);
      return open;
    });
    const results = todos.live(read, { key: "ada" });
    expect(await next(results)).toEqual({ value: [], error: undefined });
    for (const sort of "abcdef") await todos.put({ key: "ada", sort }, { done: sort > "b" });
    expect(await next(results)).toEqual({ value: ["a", "b"], error: undefined });
    await todos.patch({ key: "ada", sort: "a" }, { done: true });
    expect(await next(results)).toEqual({ value: ["b"], error: undefined });
    expect(read).toHaveBeenCalledTimes(3);
  });

  test("reads once more after a change, since the watch may have been ahead of the read's replicas", async () => {
    const flags = kv.documents<number>("flags");
    const replies = ["old", "old", "new"];
    const results = flags.live(() => replies.shift(), { key: "late", signal: AbortSignal.timeout(20_000) });
    await next(results);
    await flags.put("late", 1);
    expect(await next(results)).toMatchObject({ value: "new" });
  });

  class Hidden {
    readonly #n: number;
    constructor(n: number) {
      this.#n = n;
    }
    get n(): number {
      return this.#n;
    }
  }
  const shared: number[] = [];
  const cycle: { self?: unknown } = {};
  cycle.self = cycle;

  /** Which read, counted from 1, gives the second result. Each read changes the key, and so causes another. */
  async function secondResultOf(resultOf: (read: number) => unknown): Promise<number> {
    const flags = kv.documents<number>("flags");
    const key = `same-${++keys}`;
    let reads = 0;
    const results = flags.live(() => flags.put(key, ++reads).then(() => (reads > 2 ? "end" : resultOf(reads))), {
      key,
    });
    await next(results);
    await next(results);
    return reads;
  }

  test.each<[string, () => unknown]>([
    ["nothing", () => undefined],
    ["JSON", () => [{ a: 1, b: [null, "x"] }]],
    ["other data", () => [new Date(5), 7n, new Map([[1, new Set([2])]]), Uint8Array.of(1)]],
    ["documents", () => kv.documents("todos").collection("ada").range().toArray()],
    ["siblings", () => kv.bucket("todos", { codec: text() }).collection("ada").range().toArray()],
  ])("skips an equal result: %s", async (_, resultOf) => {
    await kv.documents("todos").put({ key: "ada", sort: "z" }, { done: true });
    expect(await secondResultOf(resultOf)).toBe(3);
  });

  test.each<[string, (read: number) => unknown]>([
    ["one object that was modified", (read) => (shared.push(read), { shared })],
    ["values that JSON confuses", (read) => [read === 1 ? null : NaN]],
    ["a map", (read) => new Map([["n", read]])],
    ["private fields", (read) => new Hidden(read)],
    ["a function", (read) => ({ n: () => read })],
    ["a cycle", () => cycle],
  ])("does not skip a result that may differ: %s", async (_, resultOf) => {
    expect(await secondResultOf(resultOf)).toBe(2);
  });

  test("gives the last result with the error during an outage, but not for one lost request", async () => {
    const flags = kv.documents<number>("flags");
    const results = flags.live(async () => (await flags.get("k"))?.value, { key: "k" });
    await flags.put("k", 1);
    await next(results);
    kv.injectFailure({ operation: "watch", how: "lost-request" });
    await flags.put("k", 2);
    expect(await next(results)).toEqual({ value: 2, error: undefined });
    kv.injectFailure({ operation: "watch", how: "lost-request", times: 2 });
    expect(await next(results)).toMatchObject({ value: 2, error: { code: "unreachable" } });
    // The same value again, which tells that the outage is over.
    expect(await next(results)).toEqual({ value: 2, error: undefined });
  });

  test("ends with a permanent error, and without one when it is aborted", async () => {
    const todos = kv.documents("todos");
    await expect(next(todos.live(() => next(todos.find("unknown"))))).rejects.toMatchObject({ code: "not-found" });
    await expect(next(todos.live([] as never))).rejects.toThrow("live takes a function");
    const leave = new AbortController();
    const results = todos.live(() => 1, { signal: leave.signal });
    await next(results);
    const waiting = results.next();
    leave.abort();
    expect(await waiting).toMatchObject({ done: true });
  });

  test("follows items of a consistent bucket that does not exist yet", async () => {
    const seats = kv.consistentBucket("seats", { codec: text(), ordered: true });
    const seat = { key: "hall", sort: "a1" };
    const results = seats.live(async () => (await seats.get(seat))?.value, { key: "hall", prefix: "a" });
    expect((await next(results)).value).toBeUndefined();
    await seats.put(seat, "Ada");
    expect((await next(results)).value).toBe("Ada");
  });
});

describe("a live query that reads several buckets", () => {
  const model = { merge: { "/n": "sum" } } as const;
  const kinds = {
    documents: (name: string) => kv.documents<number>(name, model),
    bucket: (name: string) => kv.bucket(name, { codec: json<number>(), resolve: ([first]) => first!.value }),
    "consistent bucket": (name: string) => kv.consistentBucket(name, { codec: json<number>() }),
    collection: (name: string) => kv.documents<number>(name, { ordered: true }).collection("ada"),
    "consistent collection": (name: string) => kv.consistentBucket(name, { codec: json<number>() }).collection("ada"),
  };
  const numbers = () => kv.documents<number>(`numbers-${++keys}`);

  /** Waits for the result `expected`. A query may yield others on its way there. */
  async function reaches(results: AsyncGenerator<{ value: unknown }, void>, expected: unknown): Promise<void> {
    let last: unknown;
    await until(async () => {
      if (!isDeepStrictEqual(last, expected)) last = (await next(results)).value;
      expect(last).toEqual(expected);
    });
  }

  /** Notes the watch requests that are pending, each as `bucket/key` or `bucket/prefix*`. */
  function watched(): () => string[] {
    const spy = vi.spyOn(TrackingTransport.prototype, "watch");
    onTestFinished(() => spy.mockRestore());
    return () => {
      const open = spy.mock.calls.filter(([, { signal }]) => !signal?.aborted);
      return [...new Set(open.map(([{ bucket, key, prefix }]) => `${bucket}/${key || `${prefix}*`}`))].sort();
    };
  }

  describe.each(Object.entries(kinds))("%s", (_, open) => {
    function both() {
      const own = numbers();
      const other = open(`other-${++keys}`);
      return { own, other, read: async () => [(await own.get("k"))?.value, (await other.get("k"))?.value] };
    }

    test.each([true, false])("I1493: it follows another bucket that it reads (named in also: %s)", async (isNamed) => {
      const { own, other, read } = both();
      const results = own.live(read, { key: "k", also: isNamed ? [other] : [] });
      expect((await next(results)).value).toEqual([undefined, undefined]);
      for (const n of [1, 2]) {
        await other.put("k", n);
        await reaches(results, [n - 1 || undefined, n]);
        await own.put("k", n);
        await reaches(results, [n, n]);
      }
      await results.return();
    });
  });

  test("I1493: it follows lists, transactions, other keys, and reads after a timer", async () => {
    const items = kv.documents<number>("long", { ordered: true });
    const [listed, many, late] = [1, 2, 3].map(numbers) as Documents<number>[];
    const strong = kinds["consistent bucket"]("in-transaction");
    const cases = [
      [listed, async () => (await listed.entries().toArray())[0]?.value],
      [many, async () => (await many.getMany(["j", "k"]))[1].found?.value],
      [strong, () => kv.transaction((tx) => tx.get(strong, "k"))],
      [items.collection("bob"), async () => (await items.collection("bob").range().toArray())[0]?.value],
      [late, async () => (await new Promise((resolve) => setTimeout(resolve, 1)).then(() => late.get("k")))?.value],
    ] as const;
    for (const [place, read] of cases) {
      const results = items.collection("ada").live(read);
      await next(results);
      await place.put("k", 7);
      await reaches(results, 7);
      await results.return();
    }
  });

  test("I1493: it watches only what its latest run has read, and many keys by their common prefix", async () => {
    const posts = kv.documents<string[]>("posts");
    const users = kv.documents<number>("users");
    const watches = watched();
    const results = posts.live(async () => (await users.getMany((await posts.get("p"))?.value ?? [])).length);
    const many = Array.from({ length: 70 }, (_, at) => `team/${at}`);
    for (const [names, expected] of [
      [
        ["a", "b"],
        ["users/a", "users/b"],
      ],
      [["b"], ["users/b"]],
      [many, ["users/team/*"]],
    ]) {
      await posts.put("p", names);
      await reaches(results, names.length);
      const waiting = next(results);
      await until(() => expect(watches()).toEqual(["posts/*", ...expected]));
      await posts.put("p", [...names, ...names]);
      await waiting;
    }
    await results.return();
    expect(watches()).toEqual([]);
  });

  test("I1493: it does not follow the reads of other code, or of the loop's body", async () => {
    const own = numbers();
    const busy = numbers();
    const watches = watched();
    const stop = new AbortController();
    const others = Array.from({ length: 4 }, async () => {
      while (!stop.signal.aborted) await busy.get("k").then(() => new Promise(setImmediate));
    });
    for await (const { value } of own.live(() => own.get("other").then(() => own.get("k")))) {
      expect(watches()).toEqual([`${own.bucket.name}/*`]);
      if (value?.value === 20) break;
      await busy.get("k");
      await own.put("k", (value?.value ?? 0) + 1);
    }
    stop.abort();
    await Promise.all(others);
  });

  test("a refusal of a further bucket ends it, and so does a mistake in also", async ({ skip }) => {
    skip(kv.grantKey === undefined, NO_GRANTS);
    const allow = [{ bucket: "notes", prefix: "", rights: ["read", "list"] as const }];
    const ada = await kv.connect({ token: await signGrant(kv.grantKey, { user: "ada", ttl: "15m", allow }) });
    const first = (also: unknown) =>
      ada
        .documents("notes")
        .live(() => 1, { also: also as [] })
        .next();
    await expect(first([ada.documents("flags")])).rejects.toMatchObject({
      code: "forbidden",
      message: expect.stringContaining("flags"),
    });
    for (const also of [ada.documents("flags"), ["flags"], [undefined]])
      await expect(first(also)).rejects.toThrow("also takes a list of buckets or collections");
    await expect(first([ada.documents("notes").collection(undefined as never)])).rejects.toThrow(ValidationError);
  });
});

describe("an editor", () => {
  interface Note {
    text: string;
    n?: number;
  }
  const notes = () => kv.documents<Note>("notes", { initial: { text: "" } });
  /** It saves only when it is closed. */
  const SLOW = { delay: "1m" };

  async function opened<T>(documents: Documents<T>, key: Key, options: EditorOptions = { delay: 0 }) {
    const editor = documents.edit(key, options);
    onTestFinished(() => editor.close().catch(() => {}));
    await until(() => expect(editor.status).toBe("saved"));
    return editor;
  }
  async function created(value: Note) {
    const key = `k${keys++}`;
    await notes().put(key, value);
    return key;
  }
  const replace = (editor: Editor<Note>, old: string, text: string) =>
    editor.set({ ...editor.value, text: editor.value!.text.replace(old, text) });
  const stored = async (key: string) => (await notes().get(key))!;

  test("merges another's change into what is not saved yet, and saves the rest when it is closed", async () => {
    const key = await created({ text: "a\nb\n", n: 1 });
    const editor = await opened(notes(), key, SLOW);
    editor.set({ text: "a!\nb\n", n: 2 });
    await notes().put(key, { text: "a\nb?\n", n: 11 }, await stored(key));
    await until(() => expect(editor.value).toEqual({ text: "a!\nb?\n", n: 12 }));
    expect(editor.status).toBe("unsaved");
    await editor.close();
    expect(await stored(key)).toMatchObject({ value: { text: "a!\nb?\n", n: 12 }, questions: [] });
    expect(() => editor.set({ text: "" })).toThrow("closed");
  });

  test("loses no keystroke of two people who type at once, while responses are lost or late", async () => {
    const key = await created({ text: "A:\nB:\n" });
    const typed = "the quick brown fox jumps over the lazy dog";
    const type = async (line: number) => {
      const editor = await opened(notes(), key, { delay: 3 + 4 * line });
      for (const [at, letter] of typed.split("").entries()) {
        const lines = editor.value!.text.split("\n");
        expect(lines[line]!.slice(2)).toBe(typed.slice(0, at));
        editor.set({ text: lines.with(line, lines[line] + letter).join("\n") });
        if (at % 9 === line) kv.injectFailure({ operation: "put", how: "lost-answer", after: 5 });
        if (at % 7 === line) kv.injectFailure({ operation: "watch", how: "lost-answer" });
        await new Promise((resolve) => setTimeout(resolve, (at * 7) % 13));
      }
      return editor;
    };
    for (const editor of await Promise.all([type(0), type(1)]))
      await until(() => expect([editor.value?.text, editor.status]).toEqual([`A:${typed}\nB:${typed}\n`, "saved"]));
    expect((await stored(key)).questions).toEqual([]);
  });

  test("keeps its own side of a conflict, also while the person types on, until that is resolved", async () => {
    const key = await created({ text: "Monday\n" });
    const editor = await opened(notes(), key);
    const old = await stored(key);
    const candidates = () => editor.stored?.questions[0]?.candidates.map(({ value }) => value);
    replace(editor, "Monday", "Tuesday");
    await until(() => expect(editor.stored?.value.text).toBe("Tuesday\n"));
    await notes().put(key, { text: "Friday\n" }, old);
    await until(() => expect(candidates()).toEqual(["Tuesday\n", "Friday\n"]));
    expect(editor.value?.text).toBe("Tuesday\n");
    replace(editor, "Tuesday", "Tuesday at 9");
    await until(() => expect(candidates()).toEqual(["Friday\n", "Tuesday at 9\n"]));
    await notes().decide(key, { "/text": "Friday\n" }, editor.stored);
    await until(() => expect(editor.value?.text).toBe("Friday\n"));
  });

  test("keeps an unsaved change that conflicts, and its save makes the conflict", async () => {
    const key = await created({ text: "Monday\n" });
    const editor = await opened(notes(), key, SLOW);
    replace(editor, "Monday", "Tuesday");
    await notes().put(key, { text: "Friday\n" }, await stored(key));
    await until(() => expect(editor.stored?.value.text).toBe("Friday\n"));
    expect(editor.value?.text).toBe("Tuesday\n");
    await editor.close();
    expect((await stored(key)).questions).toMatchObject([{ path: "/text" }]);
  });

  test("reports an outage, and then counts a save once although its responses were lost", async () => {
    const key = await created({ text: "", n: 0 });
    const editor = await opened(kv.documents<Note>("notes", { timeout: 200 }), key);
    kv.injectFailure({ operation: "put", how: "lost-answer", times: Infinity });
    editor.set({ text: "", n: 1 });
    await until(() => expect(editor.error).toMatchObject({ effect: "unknown" }));
    editor.set({ text: "", n: 2 });
    kv.clearFailures();
    await until(() => expect([editor.status, editor.error]).toEqual(["saved", undefined]));
    expect((await stored(key)).value.n).toBe(2);
  });

  test("writes nothing for a missing document until it is changed, and merges two beginnings", async () => {
    const key = `k${keys++}`;
    const editors = [await opened(notes(), key, SLOW), await opened(notes(), key, SLOW)];
    expect(await notes().get(key)).toBeUndefined();
    for (const [at, editor] of editors.entries()) replace(editor, "", `line ${at}\n`);
    await Promise.all(editors.map((editor) => editor.close()));
    const { value, questions } = await stored(key);
    expect([value.text.split("\n").sort(), questions]).toEqual([["", "line 0", "line 1"], []]);
  });

  test("follows another client's delete, unless it has unsaved changes", async ({ skip }) => {
    skip(kv.grantKey === undefined, NO_GRANTS);
    const key = await created({ text: "a\n" });
    const idle = await opened(notes(), key);
    const busy = await opened(notes(), key, SLOW);
    replace(busy, "a", "b");
    const allow = [{ bucket: "notes", key, rights: ["read", "write"] as const }];
    const other = await kv.connect({ token: await signGrant(kv.grantKey, { user: "bob", ttl: "15m", allow }) });
    await other.documents("notes").delete(key);
    await until(() => expect([idle.value, idle.stored, busy.stored]).toEqual([{ text: "" }, undefined, undefined]));
    await busy.close();
    expect(await stored(key)).toMatchObject({ value: { text: "b\n" }, questions: [{ path: "" }] });
  });

  test("keeps a value that the schema refuses, and saves the next one, also of an item", async () => {
    const schema = z.object({ title: z.string().min(1) });
    const todos = kv.documents("todos", { schema }).collection("bob");
    await todos.put("a", { title: "Milk" });
    const editor = todos.edit("a", { delay: 0 });
    expect(() => editor.set({ title: "early" })).toThrow("still loading");
    await until(() => expect(editor.value).toEqual({ title: "Milk" }));
    editor.set({ title: "" });
    await until(() => expect(editor.error).toBeInstanceOf(ValidationError));
    expect([editor.value, editor.status]).toEqual([{ title: "" }, "unsaved"]);
    editor.set({ title: "Tea" });
    await editor.close();
    expect((await todos.get("a"))?.value).toEqual({ title: "Tea" });
    expect(() => todos.edit("a", { delay: -1 })).toThrow("delay is 0-60000 ms");
  });
});
