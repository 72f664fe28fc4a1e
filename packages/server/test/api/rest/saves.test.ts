/** Saves with the value that was read, patches with an initial value, and updates that are repeated unchanged. */
import { afterAll, afterEach, describe, expect, test, vi } from "vitest";
import { RecentStates } from "../../../../core/src/node/replica/recent-states.js";
import { contextOf, documentApi, ofOtherWriter } from "./document-api.js";
import type { Answer } from "./harness.js";

const { ask, fork, close } = await documentApi();
afterAll(close);
afterEach(() => void vi.restoreAllMocks());

const SAVE = { "content-type": "application/vnd.kvorum.save+json" };
const PATCH = { "content-type": "application/vnd.kvorum.patch+json" };
const ENVELOPE = { accept: "application/vnd.kvorum+json" };
const merge = { "/n": "sum", "/pen": "sum", "/tags": "set", "/text": "text", "/lines/*/qty": "sum" };
await ask("PUT", "buckets/s", JSON.stringify({ merge }));

let count = 0;
const fresh = (): string => `kv/s/k${++count}?siblings=document`;
const save = (at: string, base: unknown, value: unknown, headers: object): Promise<Answer> =>
  ask("PUT", at, JSON.stringify({ base, value }), { ...SAVE, ...headers });

/** The document, and the values of each conflict by its path. */
async function shown(at: string): Promise<[unknown, Record<string, unknown[]>]> {
  const { merged, paths } = (await ask("GET", at, "", ENVELOPE)).json() as {
    merged: unknown;
    paths: { path: string; candidates: { value?: unknown }[] }[];
  };
  return [merged, Object.fromEntries(paths.map(({ path, candidates }) => [path, candidates.map((c) => c.value)]))];
}

/** Writes `base`, reads it, and lets others write `later`. With `forgets`, the node knows no replaced versions, as after a restart. */
async function staleForm(base: object, later: readonly object[], forgets: boolean): Promise<[string, object]> {
  const at = fresh();
  await ask("PUT", at, JSON.stringify(base));
  const seen = contextOf(await ask("GET", at));
  let context = contextOf(await ask("GET", at));
  if (forgets) vi.spyOn(RecentStates.prototype, "of").mockImplementation(function* () {});
  for (const value of later) context = contextOf(await ask("PUT", at, JSON.stringify(value), context));
  return [at, seen];
}

describe.each([
  ["known", false],
  ["forgotten", true],
])("I1592: a save whose read is %s", (_, forgets) => {
  const line = (id: string, qty: number): object => ({ id, qty });

  test.each([
    ["a list", { a: ["book"] }, { a: ["book", "pen"] }, { a: ["book", "lamp"] }, { a: ["book", "pen", "lamp"] }],
    ["a removal", { a: [1, 2, 3] }, { a: [1, 3] }, { a: [1, 2, 3, 4] }, { a: [1, 3, 4] }],
    ["a counter", { n: 10 }, { n: 9 }, { n: 9 }, { n: 8 }],
    ["a set", { tags: ["a"] }, { tags: ["a", "b"] }, { tags: [] }, { tags: ["b"] }],
    ["a text", { text: "a\nb\nc\n" }, { text: "A\nb\nc\n" }, { text: "a\nb\nC\n" }, { text: "A\nb\nC\n" }],
    ["fields", { a: 1, b: 1, c: 1 }, { a: 2, b: 1, c: 1 }, { a: 1, b: 2 }, { a: 2, b: 2 }],
    [
      "lines",
      { lines: [line("x", 1)] },
      { lines: [line("x", 2), line("y", 1)] },
      { lines: [line("x", 3)] },
      { lines: [line("x", 4), line("y", 1)] },
    ],
  ])("keeps the changes of both: %s", async (_name, base, theirs, mine, expected) => {
    const [at, seen] = await staleForm(base, [theirs], forgets);
    const headers = { ...seen, "idempotency-key": at };
    for (const _attempt of [1, 2]) expect((await save(at, base, mine, headers)).status).toBe(204);
    expect(await shown(at)).toEqual([expected, {}]);
  });

  test("has a conflict only where both have changed a field", async () => {
    const base = { note: "a", gone: 1, n: 10, items: ["book"], city: "Rome" };
    const theirs = ["Paris", "Bern", "Oslo"].map((city) => ({ note: "b", n: 9, items: ["book", "pen"], city }));
    const [at, seen] = await staleForm(base, theirs, forgets);
    const saved = await save(at, base, { ...base, note: "c", gone: 2, n: 8, items: ["book", "lamp"] }, seen);
    expect(saved.headers["kvorum-questions"]).toBe("2");
    expect(await shown(at)).toEqual([
      { note: "c", gone: 2, n: 7, items: ["book", "pen", "lamp"], city: "Oslo" },
      { "/note": ["b", "c"], "/gone": [undefined, 2] },
    ]);
  });

  test("keeps both sides of an element or a line that both have changed", async () => {
    const base = { a: ["x", { v: 1 }], text: "a\nb\n" };
    const [at, seen] = await staleForm(base, [{ a: ["x", { v: 2 }], text: "a\nB\n" }], forgets);
    await save(at, base, { a: ["x", { v: 3 }], text: "a\nβ\n" }, seen);
    expect((await shown(at))[1]).toEqual({
      "/a": [
        ["x", { v: 2 }],
        ["x", { v: 3 }],
      ],
      "/text": ["a\nB\n", "a\nβ\n"],
    });
  });

  test("can go on from its own value and the context of its response", async () => {
    const [at, seen] = await staleForm({ n: 10, a: [1] }, [{ n: 9, a: [1, 2] }], forgets);
    let base = { n: 10, a: [1] };
    let context = seen;
    for (const added of [3, 4, 5]) {
      const value = { n: base.n - 1, a: [...base.a, added] };
      const send = (): Promise<Answer> => save(at, base, value, { ...context, "idempotency-key": `${at}${added}` });
      if (added === 4) await send();
      context = contextOf(await send());
      base = value;
    }
    const [value, conflicts] = (await shown(at)) as [typeof base, object];
    expect([value.n, value.a.toSorted((a, b) => a - b), conflicts]).toEqual([6, [1, 2, 3, 4, 5], {}]);
  });

  test("does not resolve a conflict that it has not seen", async () => {
    const [at, seen] = await staleForm({ t: "a" }, [{ t: "b" }], forgets);
    await save(at, { t: "a" }, { t: "c" }, seen);
    await save(at, { t: "a" }, { t: "d" }, ofOtherWriter(seen));
    expect((await shown(at))[1]).toEqual({ "/t": ["b", "c", "d"] });
  });

  test("survives a delete, and keeps the expiry of the document", async () => {
    const [at, seen] = await staleForm({ a: 1 }, [{ a: 1, b: 1 }], forgets);
    const { headers } = await ask("PATCH", at, "{}", { ...PATCH, "kvorum-ttl": "1h" });
    expect((await save(at, { a: 1 }, { a: 2 }, seen)).headers["kvorum-expires"]).toBe(headers["kvorum-expires"]);
    await ask("DELETE", at);
    await save(at, { a: 1 }, { a: 3 }, ofOtherWriter(seen));
    expect((await shown(at))[0]).toEqual({ a: 3 });
  });
});

describe("I1592: a base that its context does not show", () => {
  test("changes only what differs from it, and keeps both sides of that", async () => {
    const at = fresh();
    await ask("PUT", at, '{"id":12345678901234567891,"a":1,"b":1,"tags":[],"n":0}');
    const seen = contextOf(await ask("GET", at));
    // As from a Go struct that rounds `id`, lacks `b`, has a nil slice, and omits 0.
    await save(at, { id: 1.2e19, a: 1, tags: null }, { id: 1.2e19, a: 2, tags: null, n: 1 }, seen);
    expect((await ask("GET", at)).body.toString()).toBe('{"id":12345678901234567891,"a":2,"b":1,"tags":[],"n":1}');
    await save(at, { a: 7 }, { a: 8 }, contextOf(await ask("GET", at)));
    expect((await shown(at))[1]).toEqual({ "/a": [2, 8] });
  });

  test("cannot make a document grow without end", async () => {
    const at = fresh();
    const statuses = [];
    await ask("PUT", at, "{}");
    for (const field of "abc")
      statuses.push(
        (await save(at, { z: 0 }, { z: 0, [field]: "x".repeat(700_000) }, contextOf(await ask("GET", at)))).status,
      );
    expect(statuses).toEqual([204, 204, 413]);
  });

  test("is refused with rebase=true", async () => {
    const at = fresh();
    const seen = contextOf(await ask("PUT", at, '{"a":1}'));
    expect((await save(`${at}&rebase=true`, { a: 5 }, { a: 6 }, seen)).json()["detail"]).toContain("base is not");
    expect((await save(`${at}&rebase=true`, { a: 1 }, { a: 2 }, seen)).status).toBe(204);
    expect((await save(`${at}&rebase=true`, { a: 1 }, { a: 3 }, seen)).status).toBe(412);
  });
});

describe("I1591: the body of a save", () => {
  test("two creations with the base {} add up, also in a batch, in a collection and after a delete", async () => {
    await ask("PUT", "buckets/o", JSON.stringify({ merge, ordered: true }));
    const at = "kv/o/k?sort=1&siblings=document";
    for (const _life of [1, 2]) {
      const seen = contextOf(await ask("GET", at));
      await save(at, {}, { pen: 1 }, contextOf(await ask("GET", at)));
      const value = '{"base":{},"value":{"pen":1}}';
      const put = { op: "put", bucket: "o", key: "k", sort: "1", value, contentType: SAVE["content-type"] };
      const operations = [{ ...put, context: seen["kvorum-context"] }];
      await ask("POST", "batch?siblings=document", JSON.stringify({ operations }));
      expect(await shown(at)).toEqual([{ pen: 2 }, {}]);
      await ask("DELETE", at);
    }
  });

  test("the value keeps its digits and its layout, and the base may be far larger", async () => {
    const at = fresh();
    const base = JSON.stringify({ text: "é,}".repeat(200_000) });
    const seen = contextOf(await ask("PUT", at, base));
    const value = '{ "id": 12345678901234567891, "p": 1.50, "s": "\\"}," }';
    expect((await ask("PUT", at, ` {"value" : ${value} ,\n"base":${base}}\n`, { ...SAVE, ...seen })).status).toBe(204);
    const { body, headers } = await ask("GET", at);
    expect([body.toString(), headers["content-type"]]).toEqual([value, "application/json"]);
  });

  test("an open conflict that was read stays, also if the save changes its path", async () => {
    await fork("s/open", '{"t":"a","x":1}', '{"t":"b","x":1}', '{"t":"c","x":1}');
    const at = "kv/s/open?siblings=document";
    const first = await save(at, { t: "c", x: 1 }, { t: "c", x: 2 }, contextOf(await ask("GET", at)));
    expect(await shown(at)).toEqual([{ t: "c", x: 2 }, { "/t": ["b", "c"] }]);
    await save(at, { t: "c", x: 2 }, { t: "d", x: 2 }, contextOf(first));
    expect(await shown(at)).toEqual([{ t: "d", x: 2 }, { "/t": ["b", "d"] }]);
  });

  test("a document that has expired since its read gets the same lifetime again", async () => {
    const at = fresh();
    const seen = contextOf(await ask("PUT", at, '{"a":1}', { "kvorum-ttl": "1" }));
    await vi.waitFor(async () => expect((await ask("GET", at)).status).toBe(404), { timeout: 10_000 });
    expect((await save(at, { a: 1 }, { a: 2 }, seen)).headers["kvorum-expires"]).toBeDefined();
  });

  const GOOD = '{"base":{},"value":{}}';
  const AT = "kv/s/bad?siblings=document";
  test.each([
    [AT, "", "", "is no object"],
    [AT, "[]", "", "is no object"],
    [AT, '{"value":{}}', "", 'lacks "base"'],
    [AT, '{"base":{}}', "", 'lacks "value"'],
    [AT, '{"base":1,"value":1,"vlaue":1}', "", 'has the member "vlaue"'],
    [AT, '{"base":1,"value":1,"value":2}', "", '"value" twice'],
    [AT, '{"base":{},"value":{"a":1}', "", "is not JSON"],
    [AT, '{"base":{},"value":"a', "", "is not JSON"],
    [AT, '{"base":,"value":1}', "", "is not JSON"],
    [AT, `${GOOD}x`, "", "is not JSON"],
    [AT, '{"base":{"a":NaN},"value":{}}', "", "this base is not JSON"],
    [AT, '{"base":{},"value":{"a":NaN}}', "", "this value is not JSON"],
    [AT, GOOD, undefined, "needs the context"],
    [AT, GOOD, "current", "needs the context"],
    ["kv/s/bad", GOOD, "", "needs siblings=document"],
  ])("%s with %s and the context %j is refused: %s", async (at, body, context, words) => {
    const answer = await ask("PUT", at, body, context === undefined ? SAVE : { ...SAVE, "kvorum-context": context });
    expect(answer.json()).toMatchObject({ status: 400, effect: "none", detail: expect.stringContaining(words) });
    expect((await ask("GET", "kv/s/bad")).status).toBe(404);
  });
});

describe("I1593: a patch with an initial value", () => {
  const body = '{"initial":{"n":100,"id":12345678901234567891},"increment":{"/n":-1}}';

  test.each(["kv/s/i1?siblings=document", "kv/s/i2", "kv/c/i3"])("starts from it only if %s is missing", async (at) => {
    await ask("PUT", "buckets/c", '{"consistency":"consistent"}');
    for (const n of [99, 98])
      expect((await ask("PATCH", at, body, PATCH)).body.toString()).toBe(`{"n":${n},"id":12345678901234567891}`);
  });

  test.each(["?siblings=document", ""])("merges with a concurrent creation from the same value: %j", async (query) => {
    const at = fresh();
    const seen = contextOf(await ask("GET", at));
    await ask("PATCH", at.replace(/\?.*/, query), '{"initial":{"n":100},"increment":{"/n":-1}}', PATCH);
    await save(at, { n: 100 }, { n: 98 }, seen);
    expect(await shown(at)).toEqual([{ n: 97 }, {}]);
  });
});

describe("I1590: an update with an idempotency key", () => {
  test("is refused if it is stale, and succeeds again if it is repeated after others", async () => {
    const at = fresh();
    const seen = contextOf(await ask("PUT", at, '{"seats":10}'));
    const sell = async (key: string, more = {}): Promise<number> =>
      (await ask("PUT", `${at}&rebase=true`, '{"seats":9}', { ...seen, "idempotency-key": at + key, ...more })).status;
    expect([await sell("a"), await sell("b"), await sell("b")]).toEqual([204, 412, 412]);
    await ask("PUT", at, '{"seats":5}');
    expect([await sell("a"), (await shown(at))[0]]).toEqual([204, { seats: 5 }]);
    expect([await sell("c", { "kvorum-attempt": "1" }), await sell("c", { "kvorum-attempt": "2" })]).toEqual([
      412, 412,
    ]);
    // An attempt that this node has not seen may have taken effect. But the write could only conflict (I1720).
    expect(await sell("d", { "kvorum-attempt": "2" })).toBe(412);
  });
});

describe("I633: a write with `only`", () => {
  test.each([false, true])("edits one sibling and keeps the other (the read is forgotten: %s)", async (forgets) => {
    const [at, stale] = await staleForm({ a: 0, b: 0 }, [{ a: 1, b: 0 }], false);
    const ownModel = { prefer: "write-back=false" };
    await save(at, { a: 0, b: 0 }, { a: 0, b: 1 }, { ...stale, ...ownModel });
    const siblingsIn = (read: Answer): { dot: string; value: string }[] =>
      (read.json() as { siblings: { dot: string; value: string }[] }).siblings;
    const read = await ask("GET", at, "", { ...ENVELOPE, ...ownModel });
    const only = `${at}&only=${siblingsIn(read)[1]?.dot}`;
    if (forgets) vi.spyOn(RecentStates.prototype, "of").mockImplementation(function* () {});
    await ask("PATCH", only, '{"increment":{"/n":1}}', PATCH);
    await save(only, { a: 0, b: 1 }, { a: 0, b: 2 }, contextOf(read));
    const after = await ask("GET", at, "", ENVELOPE);
    expect(JSON.parse(siblingsIn(after)[0]?.value ?? "")).toEqual({ a: 1, b: 0 });
    expect(await shown(at)).toEqual([{ a: 1, b: 2, n: 1 }, {}]);
  });

  test.each(["siblings=document&only=1", "only=0123456789ab.1.1:1"])("is rejected as ?%s", async (query) => {
    expect((await ask("PUT", `kv/s/only?${query}`, "{}")).status).toBe(400);
  });
});
