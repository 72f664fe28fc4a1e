/** The merge that the inbox shows, and the rules for many keys: over HTTP, on a real node in memory. */
import * as fc from "fast-check";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import {
  answersOf,
  choiceOfPicks,
  isQuestion,
  rowsOf,
  writeBack,
  type MergeView,
  type ShownVersion,
} from "@kvorum/core/checks";
import { memoryNode } from "../../../../client/src/testing/memory-node.js";
import { count } from "../../../../core/test/counts.js";
import { conflictDocuments } from "../../../src/api/rest/conflicts/schemas.js";
import { serveRest, type Harness } from "./harness.js";

let api: Harness;
let close: () => Promise<void>;
beforeAll(async () => {
  const { node, primitives, close: stop } = await memoryNode();
  api = await serveRest({}, 0, { node, primitives });
  close = stop;
});
afterAll(async () => {
  await api.api.close();
  await close();
});

let bucket = "b0";
let tests = 0;
beforeEach(() => void (bucket = `b${++tests}`));

async function send(method: string, path: string, body?: object): Promise<Record<string, unknown>> {
  const options = body && { headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  return (await api.ask(method, path, options)).json();
}

/** A string is written as text. */
async function put(key: string, value: unknown, context?: string): Promise<string> {
  const isText = typeof value === "string";
  const headers = {
    "content-type": isText ? "text/plain" : "application/json",
    ...(context && { "kvorum-context": context }),
  };
  const answer = await api.ask("PUT", `/v1/kv/${bucket}/${key}`, {
    headers,
    body: isText ? value : JSON.stringify(value),
  });
  return String(answer.headers["kvorum-context"]);
}

interface Shown {
  readonly context: string;
  readonly siblings: readonly ShownVersion[];
  readonly merge: MergeView;
  readonly history: readonly { readonly undoable: boolean }[];
}

async function show(key: string): Promise<Shown> {
  const shown = await send("GET", `/v1/conflicts/${bucket}/${key}`);
  expect(conflictDocuments.Conflict.safeParse(shown).error).toBeUndefined();
  return shown as unknown as Shown;
}

async function fork(key: string, base: unknown, ...sides: readonly unknown[]): Promise<Shown> {
  const context = await put(key, base);
  for (const side of sides) await put(key, side, context);
  return await show(key);
}

/** `id state changedBy: ancestor → result` for each row that is not the same in all versions. */
function changes({ merge }: Shown): string[] {
  return rowsOf(merge.root).flatMap(({ part: { id, state, changedBy, ancestor, result } }) =>
    state === "same" ? [] : [`${id} ${state} ${changedBy.join("")}: ${ancestor} → ${result}`],
  );
}

function picked({ merge, siblings }: Shown, picks: Readonly<Record<string, number>> = {}): string | undefined {
  const choice = choiceOfPicks(merge, new Map(Object.entries(picks)), siblings);
  const written = choice && writeBack(siblings, choice);
  return written && "value" in written ? written.value : undefined;
}

const line = (sku: string, qty = 1): object => ({ sku, qty });
const pen = line("pen");
const book = line("book");
const lamp = line("lamp");

describe("the view of a merge", () => {
  test("has the ancestor, a row for each element, who changed what, and only true conflicts as questions", async () => {
    await send("PUT", `/v1/buckets/${bucket}`, { merge: { "/stock": "sum" } });
    const base = { status: "new", stock: 10, lines: [pen, book] };
    const shown = await fork(
      "k",
      base,
      { status: "paid", stock: 9, lines: [line("pen", 3)] },
      { status: "lost", stock: 9, lines: [pen, book, lamp] },
    );
    expect(shown.merge).toMatchObject({ kind: "json", ancestor: JSON.stringify(base), questions: 1 });
    expect(changes(shown)).toEqual([
      '/status conflict 01: "new" → undefined',
      "/stock ruled 01: 10 → 8",
      "/lines/sku=pen/qty merged 0: 1 → 3",
      '/lines/sku=book merged 0: {"sku":"book","qty":1} → null',
      '/lines/sku=lamp merged 1: null → {"sku":"lamp","qty":1}',
    ]);
    expect(picked(shown)).toBeUndefined();
    expect(picked(shown, { "/status": 0, "/lines/sku=book": 1 })).toBe(
      JSON.stringify({ status: "paid", stock: 8, lines: [line("pen", 3), book, lamp] }),
    );
  });

  test("has the order of a list as a row of its own", async () => {
    const moved = await fork("moved", [pen, book], [book, pen], [pen, book, lamp]);
    expect(changes(moved)).toContainEqual(expect.stringMatching(/^\/~order merged 0: \["pen","book"\]/));
    const open = await fork("open", [pen, book, lamp], [book, pen, lamp], [pen, lamp, line("book", 2)]);
    expect(picked(open, { "/~order": 0 })).toBe(JSON.stringify([line("book", 2), pen, lamp]));
  });

  test("of a text has its changed lines, and the result keeps the line ends", async () => {
    const text = (...lines: readonly string[]): string => lines.map((each) => `${each}\r\n`).join("");
    const shown = await fork("k", text("a", "b", "c", "d"), text("A", "b", "c", "one"), text("a", "b", "c", "two"));
    expect(changes(shown)).toEqual(["1+1 merged 0: a\n → A\n", "4+1 conflict 01: d\n → undefined"]);
    expect(picked(shown, { "4+1": 1 })).toBe(text("A", "b", "c", "two"));
  });

  /** Each side saves its texts one after the other, as an editor does. */
  async function saves(key: string, base: unknown, ...sides: readonly (readonly unknown[])[]): Promise<Shown> {
    const start = await put(key, base);
    for (const side of sides) {
      let context = start;
      for (const value of side) context = await put(key, value, context);
    }
    return await show(key);
  }
  const text = (letters: string): string => letters.replaceAll(/./g, "$&\n");

  test("of a text asks nothing where the merge does not", async () => {
    const shown = await saves("k", text("abc"), ["1bc", "2bc", "Abc"].map(text), ["a3c", "a4c", "aBc"].map(text));
    expect([shown.merge.questions, picked(shown)]).toEqual([0, text("ABc")]);
    expect(picked(await fork("near", text("abc"), text("Abc"), text("aBc")))).toBe(text("ABc"));
  });

  test.each([
    ["known", [["Abc1-e"], ["aBc2-E"]]],
    [
      "unknown",
      [
        ["xbcd-e", "ybcd-e", "Abc1-e"],
        ["axcd-e", "aycd-e", "aBc2-E"],
      ],
    ],
    ["known, and a third writer has no part in the dispute", [["Abc1-e"], ["aBc2-e"], ["abcd-E"]]],
  ])("of a text keeps the undisputed lines with each answer, if the ancestor is %s", async (_, sides) => {
    const shown = await saves("k", text("abcd-e"), ...sides.map((side) => side.map(text)));
    const answers = sides.map((_, at) => picked(shown, Object.fromEntries(answersOf(shown.merge, at))));
    expect(shown.merge.questions).toBe(1);
    expect(answers).toEqual(["ABc1-E", "ABc2-E", "ABc2-E"].slice(0, sides.length).map(text));
  });

  test("of a text or a list in JSON offers candidates with the undisputed and the later changes", async () => {
    await send("PUT", `/v1/buckets/${bucket}`, { merge: { "/note": "text" } });
    const answers = (shown: Shown): unknown[] =>
      [0, 1].map((at) => JSON.parse(picked(shown, Object.fromEntries(answersOf(shown.merge, at))) ?? ""));
    const note = (letters: string): object => ({ note: text(letters) });
    expect(answers(await fork("note", note("abcd-e"), note("Abc1-e"), note("abc2-E")))).toEqual(
      ["Abc1-E", "Abc2-E"].map(note),
    );

    const { context } = await fork("list", { l: 0 }, { l: ["pen"] }, { l: ["ink"] });
    const headers = { "content-type": "application/json", "kvorum-context": context };
    await api.ask("PUT", `/v1/kv/${bucket}/list?siblings=document`, { headers, body: '{"l":["ink","lamp"]}' });
    expect(answers(await show("list"))).toEqual([{ l: ["pen", "lamp"] }, { l: ["ink", "lamp"] }]);
  });

  test("of versions without records asks about each difference, and names no writer", async () => {
    await send("PUT", `/v1/buckets/${bucket}`, { changes: "off" });
    const json = await fork("json", { a: 1, b: 1 }, { a: 2, b: 1 }, { a: 1, b: 1 });
    expect(changes(json)).toEqual(["/a unknown : undefined → undefined"]);
    expect(changes(await fork("text", "a\nb\n", "a\nx\n", "a\nb\n"))).toEqual(["2+1 unknown : undefined → undefined"]);
  });

  test("I298: asks what the merge leaves open, and else adds up to its value", async () => {
    await send("PUT", `/v1/buckets/${bucket}`, { merge: { "/n": "sum", "/tags": "set" } });
    const small = fc.constantFrom(1, 1, 1, 2);
    const lines = fc.uniqueArray(fc.record({ sku: fc.constantFrom("a", "b", "c"), qty: small }), {
      selector: ({ sku }) => sku,
    });
    const inner = fc.oneof(fc.record({ x: small, y: small }, { requiredKeys: [] }), fc.constant(null));
    const value = fc.record({ n: small, tags: fc.subarray(["x", "y"]), lines, inner }, { requiredKeys: ["n"] });
    type Edit = readonly [name: string, from: Record<string, unknown>];
    const edits = fc.array(fc.tuple(fc.constantFrom("n", "tags", "lines", "inner"), value), { maxLength: 2 });
    let keys = 0;
    const property = fc.property(value, fc.array(edits, { minLength: 2, maxLength: 3 }), async (base, sides) => {
      const key = `k${keys++}`;
      const edited = (side: readonly Edit[]): object =>
        side.reduce((all, [name, from]) => ({ ...all, [name]: from[name] }), base);
      const shown = await fork(key, base, ...sides.map(edited));
      const answer = await send("POST", `/v1/conflicts/${bucket}/${key}/resolve`, {
        context: shown.context,
        merge: "exact",
      });
      const questions = rowsOf(shown.merge.root).filter(({ part }) => isQuestion(part));
      expect(questions).toHaveLength((answer["paths"] as unknown[] | undefined)?.length ?? 0);
      if (questions.length === 0) expect(picked(shown)).toBe((await show(key)).siblings[0]?.value);
    });
    await fc.assert(property, { numRuns: count(60, 3_000) });
  });

  test("I298: has the order of members of the version that the merge keeps", async () => {
    await send("PUT", `/v1/buckets/${bucket}`, { merge: { "/n": "sum" } });
    const shown = await fork("k", { n: 1 }, { n: 1, a: 1, b: 1 }, { n: 1, b: 1, a: 1 });
    await send("POST", `/v1/conflicts/${bucket}/k/resolve`, { context: shown.context, merge: "exact" });
    expect((await show("k")).siblings).toMatchObject([{ value: picked(shown) }]);
  });

  test("is counted in the list, if that is asked for", async () => {
    await fork("clean", { a: 1 }, { a: 2 }, { a: 1, b: 1 });
    await fork("large", "", "a".repeat(70_000), "b");
    await fork("open", { a: 1, b: 1 }, { a: 2, b: 2 }, { a: 3, b: 3 });
    const { conflicts } = await send("GET", `/v1/conflicts?bucket=${bucket}&questions=true`);
    expect(conflicts).toMatchObject([{ questions: 0 }, { questions: null }, { questions: 2 }]);
  });

  test("is the same after an undo, and only the last decision can be undone", async () => {
    const before = await fork("k", { a: 1 }, { a: 2 }, { a: 1, b: 1 });
    const path = `/v1/conflicts/${bucket}/k`;
    const { resolution } = await send("POST", `${path}/resolve`, { context: before.context, merge: "exact" });
    await send("POST", `${path}/undo`, { resolution: (resolution as { id: string }).id });
    expect((await show("k")).merge).toEqual(before.merge);
    for (const value of ["1", "2"])
      await send("POST", `${path}/resolve`, { context: (await show("k")).context, value });
    const expected = [{ undoable: true }, { undoable: false }, { undoable: false }];
    expect((await show("k")).history).toMatchObject(expected);
    expect((await send("GET", `/v1/resolutions?bucket=${bucket}`))["resolutions"]).toMatchObject(expected);
  });
});

describe("a rule", () => {
  interface Result {
    readonly bucket: string;
    readonly key: string;
    readonly seen: string;
    readonly value?: string;
    readonly why?: string;
  }
  const apply = async (rule: string, more = {}): Promise<readonly Result[]> =>
    (await send("POST", "/v1/resolutions", { rule, bucket, ...more }))["results"] as Result[];
  const outcomes = async (rule: string): Promise<unknown[]> =>
    (await apply(rule, { dryRun: true })).map(({ value, why }) => why ?? JSON.parse(value ?? ""));

  test("keeps both changes, never doubles a line, and answers only the questions that it is about", async () => {
    await fork("cart", { lines: [pen] }, { lines: [line("pen", 3)] }, { lines: [pen, lamp] });
    await fork("list", { tags: ["a"], n: 5 }, { tags: ["a", "b"], n: 1 }, { tags: ["a", "c"], n: 5 });
    await fork("number", { lines: [pen] }, { lines: [line("pen", 3)] }, { lines: [line("pen", 2)] });
    await fork("removed", { n: 1 }, { n: 2 }, {});
    const cart = { lines: [line("pen", 3), lamp] };
    const tags = { tags: ["a", "b", "c"], n: 1 };
    await fork("point", { at: [3, 4] }, { at: [3, 5] }, { at: [2, 4] });
    const [at, qty, n] = ["/at", "/lines/sku=pen/qty", "/n"].map((path) => `the versions differ in ${path}`);
    expect(await outcomes("merge")).toEqual([cart, tags, qty, at, n]);
    expect(await outcomes("union")).toEqual([cart, tags, qty, { at: [3, 5, 2, 4] }, n]);
    expect(await outcomes("higher")).toEqual([cart, tags, { lines: [line("pen", 3)] }, at, n]);
  });

  test("I296: decides what its dry run showed, and nothing else", async () => {
    await send("PUT", `/v1/buckets/${bucket}`, { merge: { "/n": "max" } });
    for (const key of ["kept", "written"]) await fork(key, {}, { a: 1 }, { b: 1 });
    await fork("ruled", { n: 0 }, { n: 1 }, { n: 2 });
    const keys = (await apply("merge", { dryRun: true })).map(({ key, seen }) => ({ bucket, key, seen }));
    await put("written", { a: 1, b: 1 });
    await fork("new", {}, { a: 1 }, { b: 1 });
    await send("PUT", `/v1/buckets/${bucket}`, { merge: { "/n": "min" } });
    const why = "it has changed since the preview";
    expect(await apply("merge", { keys })).toMatchObject([{ key: "kept", outcome: "resolved" }, { why }, { why }]);
    expect((await send("GET", `/v1/conflicts?bucket=${bucket}`))["total"]).toBe(3);
    expect((await send("GET", `/v1/resolutions?bucket=${bucket}`))["resolutions"]).toMatchObject([{ rule: "merge" }]);
    // Release 0.1 would discard a history with a rule that it does not know.
    expect((await api.ask("GET", "/v1/kv/_kvorum/history")).body.toString()).not.toContain('"rule":"merge"');
  });

  test.each([
    [{ bucket: "other", key: "k", seen: "" }, "outside of the bucket"],
    [{ bucket: "no bucket", key: "k", seen: "" }, "bucket"],
  ])("refuses the key %j", async (key, detail) => {
    const answer = await send("POST", "/v1/resolutions", { rule: "merge", bucket, keys: [key] });
    expect(answer).toMatchObject({ status: 400, detail: expect.stringContaining(detail) });
  });
});
