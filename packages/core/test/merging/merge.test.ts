/** What a merge returns in the cases that people meet (I270, I271). */
import { describe, expect, it } from "vitest";
import { applyAnswers, mergeVersions, type MergeRules } from "../../src/checks.js";
import type { Sibling } from "../../src/versions/sibling.js";
import { Key, NOTHING_READ, Raw, forked, hashing, plainText, textOf } from "./support.js";

const order = { status: "new", total: 30 };
const [pen, book, lamp, cup] = ["pen", "book", "lamp", "cup"].map((sku) => ({ sku, qty: 1 }));
const pens = { ...pen, qty: 3 };
const open = (paths: Record<string, string>): unknown => ({ open: paths });
const id = (n: number): { id: string } => ({ id: `7f3a-${n}-9c1e` });
const point = (x: number, y: number): object => ({ at: { x, y } });
const twoPens = (...amounts: number[]): object => ({ l: amounts.map((qty, uuid) => ({ uuid, sku: "pen", qty })) });

// prettier-ignore
const cases: [name: string, base: unknown, sides: unknown[], result: unknown, rules?: MergeRules][] = [
  ["two fields", order, [{ ...order, status: "paid" }, { ...order, note: "gift" }], { ...order, status: "paid", note: "gift" }],
  ["three writers", { a: 1, b: 1, c: 1 }, [{ a: 2, b: 1, c: 1 }, { a: 1, b: 2, c: 1 }, { a: 1, b: 1, c: 2 }], { a: 2, b: 2, c: 2 }],
  ["one field twice", order, [{ ...order, status: "paid" }, { ...order, status: "void" }], open({ "/status": "conflict" })],
  ["the same change twice", order, [{ status: "paid" }, { status: "paid" }], { status: "paid" }],
  ["sealed values", { token: "a1b2", mail: "a@b.c" }, [{ token: "c3d4", mail: "a@b.c" }, { token: "a1b2" }], { token: "c3d4" }],
  ["a quantity and a line", { lines: [pen] }, [{ lines: [pens] }, { lines: [pen, lamp] }], { lines: [pens, lamp] }],
  ["two new lines", [pen, book], [[pen, lamp, book], [pen, cup, book]], [pen, lamp, cup, book]],
  ["the same new lines", [pen], [[pen, lamp, cup], [pen, lamp, cup, book]], [pen, lamp, cup, book]],
  ["a removed line", [pen, book], [[book], [pen, book, lamp]], [book, lamp]],
  ["all lines removed", [pen], [[], [pen, lamp]], [lamp]],
  ["a removed and edited line", [pen, book], [[book], [pens, book]], open({ "/sku=pen": "conflict" })],
  ["an edited and removed line", [pen, book], [[pens, book], [book]], open({ "/sku=pen": "conflict" })],
  ["a new order", [pen, book, lamp], [[lamp, pen, book], [pens, book, cup, lamp]], [lamp, pens, book, cup]],
  ["a line behind a moved one", [pen, book, lamp], [[lamp, pen, book], [pen, book, lamp, cup]], [lamp, pen, book, cup]],
  ["a line behind one that moves back", [pen, book, lamp], [[pen, cup, book, lamp], [book, lamp, pen]], [cup, book, lamp, pen]],
  ["a new order of the second", [pen, book, lamp], [[pens, book, lamp], [lamp, pen, book]], [lamp, pens, book]],
  ["one new order, and one new line in two places", [pen, book], [[lamp, book, pen], [book, pen, lamp]], [lamp, book, pen]],
  ["two new places of one line", [pen, book, lamp, cup], [[book, lamp, pen, cup], [book, lamp, cup, pen]], open({ "": "conflict" })],
  ["identities that look like secrets", [id(1), id(2)], [[id(2)], [id(1), id(2), id(3)]], [id(2), id(3)]],
  ["a list without identities", { at: [3, 4] }, [{ at: [5, 4] }, { at: [3, 6] }], open({ "/at": "conflict" })],
  ["a declared identity", [{ n: 1 }], [[{ n: 1, x: 1 }], [{ n: 1 }, { n: 2 }]], [{ n: 1, x: 1 }, { n: 2 }], { "": { by: "n" } }],
  ["_id", [{ _id: "a" }], [[{ _id: "a", x: 1 }], [{ _id: "a" }, { _id: "b" }]], [{ _id: "a", x: 1 }, { _id: "b" }]],
  ["uuid, beside a sku that repeats", twoPens(1, 1), [twoPens(2, 1), twoPens(1, 3)], twoPens(2, 3)],
  ["whole", point(1, 1), [point(2, 1), point(1, 3)], open({ "/at": "conflict" }), { "/at": "whole" }],
  ["whole, changed once", point(1, 1), [point(2, 1), { ...point(1, 1), n: 1 }], { ...point(2, 1), n: 1 }, { "/at": "whole" }],
  ["whole and newest", point(1, 1), [point(2, 2), point(3, 1)], point(3, 1), { "/*": { whole: "newest" } }],
  ["whole at the root", { x: 1, y: 1 }, [{ x: 2, y: 1 }, { x: 1, y: 3 }], open({ "": "conflict" }), { "": "whole" }],
  ["whole above a sum", point(1, 1), [point(2, 1), point(2, 1)], point(2, 1), { "/at": "whole", "/at/x": "sum" }],
  ["a whole list", twoPens(1, 1), [twoPens(2, 1), twoPens(1, 3)], open({ "/l": "conflict" }), { "/l": "whole" }],
  ["whole elements", [pen], [[pens], [{ ...pen, x: 1 }, cup]], open({ "/sku=pen": "conflict" }), { "/*": "whole" }],
  ["a new object twice", {}, [{ a: { x: 1 } }, { a: { y: 2 } }], { a: { x: 1, y: 2 } }],
  ["another type", { a: { x: 1 } }, [{ a: 5 }, { a: { x: 2 } }], open({ "/a": "conflict" })],
  ["null is a value", { a: null, b: 1 }, [{ b: 1 }, { a: null, b: null }], { b: null }],
  ["sum", { n: 10 }, [{ n: 9 }, { n: 7 }], { n: 6 }, { "/n": "sum" }],
  ["sum of equal values", { n: 10 }, [{ n: 9 }, { n: 9 }, { n: 9 }], { n: 7 }, { "/n": "sum" }],
  ["sum of decimals", { n: 0 }, [{ n: 0.1 }, { n: 0.2 }], { n: 0.3 }, { "/n": "sum" }],
  ["sum in new lines", [], [[pen], [pens]], [{ ...pen, qty: 4 }], { "/*/qty": "sum" }],
  ["sum of a text", { n: 1 }, [{ n: "x" }, { n: 2 }], open({ "/n": "conflict" }), { "/n": "sum" }],
  ["set", { t: ["a", "b"] }, [{ t: ["b", "c"] }, { t: ["a", "b", "d"] }], { t: ["b", "c", "d"] }, { "/t": "set" }],
  ["set of objects", [{ a: 1 }], [[{ a: 2 }], [{ a: 1 }, { a: 3 }]], [{ a: 2 }, { a: 3 }], { "": "set" }],
  ["union", { t: [1] }, [{ t: [2] }, { t: [1, 3] }], { t: [2, 1, 3] }, { "/t": "union" }],
  ["max", { l: [pen] }, [{ l: [pens] }, { l: [{ ...pen, qty: 2 }] }], { l: [pens] }, { "/l/*/qty": "max" }],
  ["max only in a conflict", { n: 5 }, [{ n: 1 }, { n: 5, m: 1 }], { n: 1, m: 1 }, { "/n": "max" }],
  ["min of dates", { d: "2030-03" }, [{ d: "2030-01" }, { d: "2030-02" }], { d: "2030-01" }, { "/d": "min" }],
  ["newest for all but one", { a: 1, b: 1 }, [{ a: 2, b: 2 }, { a: 3, b: 3 }], open({ "/b": "conflict" }), { "": "newest", "/b": "ask" }],
  ["text in JSON", { s: "a\nb\nc" }, [{ s: "A\nb\nc" }, { s: "a\nb\nC" }], { s: "A\nb\nC" }, { "/s": "text" }],
  ["a removed text", { s: "a\nb", n: 1 }, [{ n: 1 }, { s: "a\nb", n: 2 }], { n: 2 }, { "/s": "text" }],
  ["a rule whose path is no pointer", { n: 10 }, [{ n: 9 }, { n: 7 }], { n: 6 }, { n: "max", "/n": "sum" }],
  ["a text", plainText("a\nb\nc\n"), ["A\nb\nc\n", "a\nB\nc\n", "a\nb\nC\n"].map(plainText), "A\nB\nC\n"],
  ["one line twice", plainText("a\nb\n"), ["x\nb\n", "y\nb\n"].map(plainText), open({ "": "conflict" })],
];

describe.each([
  ["all writers have records", false],
  ["only the first writer has a record, which keeps its earlier values", true],
])("%s", (_, plain) => {
  it.each(cases)("%s", (_name, base, sides, result, rules) => {
    const key = forked(base, sides, { plain, ...(rules && { rules }) });
    expect(key.result()).toEqual(result);
    if (!plain) expect(key.merge().ancestor()).toEqual({ value: base instanceof Raw ? base.source : base });
  });
});

describe("long histories", () => {
  it("applies `whole` to versions from before the rule, and merges their parts when it is removed", () => {
    const sides = [point(2, 1), point(1, 3)];
    const before = forked(point(1, 1), sides);
    const under = forked(point(1, 1), sides, { rules: { "/at": "whole" } });
    [before.rules, under.rules] = [under.rules, before.rules];
    expect(before.merge().open).toMatchObject([{ path: "/at", kind: "conflict", ancestor: { value: { x: 1, y: 1 } } }]);
    expect(under.result()).toEqual(point(2, 3));
  });

  it("learns the old order of a list from a version that has replaced it as a whole", () => {
    const key = new Key({}, "values");
    const start = key.put({ l: [pen, book, lamp] });
    const replaced = key.put({ l: 5 }, start);
    key.put({ l: 5 }, replaced);
    key.put({ l: [book, pen, lamp] }, start, { plain: true });
    key.put({ l: [pen, book, lamp, cup] }, replaced, { plain: true });
    expect(key.result()).toEqual({ l: [book, pen, lamp, cup] });
  });

  it("asks only about what both changed, also if a context is 1,000 writes old", () => {
    const key = new Key();
    const old = key.put({ ...order, visits: 0 });
    key.series(old, 1_000, (visits) => ({ ...order, status: "paid", visits }));
    key.put({ status: "void", total: 25, visits: 0 }, old);
    const { open: paths, value } = key.merge();
    expect(paths).toMatchObject([{ path: "/status", kind: "conflict", ancestor: { value: "new" } }]);
    expect(value).toEqual({ total: 25, visits: 1_000 });
  });

  it("compares each two of three texts with their own common ancestor", () => {
    const key = new Key();
    const start = key.put(plainText("a\nb\nc"));
    key.put(plainText("A\nb\nc"), start);
    const later = key.put(plainText("a\nB\nc"), start);
    for (const text of ["a\nB\nC", "a\nBB\nc"]) key.put(plainText(text), later);
    expect(key.result()).toBe("A\nBB\nC");
  });

  it("merges a text that was edited twice with an edit that has no record, if the bucket keeps values", () => {
    const key = new Key({}, "values");
    const start = key.put(plainText("a\nb\nc"));
    key.put(plainText("A\nB\nc"), key.put(plainText("A\nb\nc"), start));
    key.put(plainText("a\nb\nC"), start, { plain: true });
    expect(key.result()).toBe("A\nB\nC");
  });

  it("remembers who changed a field after a merge has taken it from one of two new objects", () => {
    const key = new Key();
    const empty = key.put({});
    const created = key.put({ o: { a: 1 } }, empty);
    key.put({ o: { a: 1, c: 1 } }, created);
    key.put({ o: { b: 1 } }, empty);
    key.put({ o: { a: 1, b: 2, c: 1 } });
    key.put({ o: { a: 1, c: 2 } }, created);
    expect(key.result()).toEqual(open({ "/o/c": "conflict" }));
  });

  it("lets a change win over the result of a rule", () => {
    for (const plain of [false, true]) {
      const key = forked({ qty: 1 }, [{ qty: 2 }, { qty: 5 }], { rules: { "/qty": "max" } });
      const [first] = key.race([{ qty: 5 }, { qty: 5 }], { plain });
      key.put({ qty: 3 }, first);
      expect(key.result()).toEqual({ qty: 3 });
    }
  });

  it("takes two different decisions for a conflict", () => {
    for (const plain of [false, true]) {
      const key = forked(order, [{ status: "paid" }, { status: "void" }]);
      key.race([{ status: "paid" }, { status: "void" }], { plain });
      expect(key.result()).toEqual(open({ "/status": "conflict" }));
    }
  });

  it("compares the stamps of changes, not of versions, for `newest`", () => {
    const key = new Key({ "/a": "newest" });
    key.put({ a: 0, b: 0 });
    const [first] = key.race([
      { a: 1, b: 0 },
      { a: 2, b: 0 },
    ]);
    key.put({ a: 1, b: 1 }, first);
    expect(key.result()).toEqual({ a: 2, b: 1 });
  });

  it("keeps what both sides add, far beyond the room of their records", () => {
    const key = new Key();
    const start = key.put([]);
    const list = (from: number, length: number): unknown[] => Array.from({ length }, (_, n) => id(from + n));
    key.series(start, 100, (n) => list(0, n));
    key.series(start, 100, (n) => list(100, n));
    expect(key.result()).toEqual(list(0, 200));
    for (const { changes, value } of key.state.siblings) {
      expect(changes?.length).toBeLessThanOrEqual(value.length + 512);
    }
  });

  it("keeps an element out of a set, however much both sides add and remove afterwards", () => {
    const key = new Key({ "": "set" });
    const start = key.put(["gone", "stays"]);
    const last = (side: string, n: number): string[] => Array.from({ length: 60 }, (_, at) => `${side}${n + at}`);
    key.series(start, 100, (n) => ["stays", ...last("a", n)]);
    key.series(start, 100, (n) => ["gone", "stays", ...last("b", n)]);
    expect(key.result()).toEqual(["stays", ...last("a", 100), ...last("b", 100)]);
  });

  it("lets an element that was added again win over its removal", () => {
    const key = new Key({ "": "set" });
    key.put(["a"]);
    const [first] = key.race([[], []]);
    key.put(["a"], first);
    expect(key.result()).toEqual(["a"]);
  });

  it("does not bring an element back by taking a writer without a record for the one that added it", () => {
    const key = new Key({ "/tags": "set" });
    const start = key.put({ tags: [], note: 0 });
    const added = key.put({ tags: ["a"], note: 0 });
    key.put({ tags: [], note: 0 });
    key.put({ tags: ["a"], note: 0 }, start);
    key.put(key.result());
    key.put({ tags: [], note: 0 });
    key.put({ tags: ["a"], note: 1 }, added, { plain: true });
    expect(key.result()).toEqual(open({ "/tags/a": "unknown" }));
  });

  it.each([
    ["one side counts", 0, 13],
    ["both count at the end", 1, 14],
  ])("adds up a counter that was idle while the records overflowed, if %s", (_, more, sum) => {
    const key = new Key({ "/lines/*/qty": "sum" });
    const order = (qty: number, side: string, fields: number): unknown => ({
      lines: [{ sku: "pen", qty }],
      ...Object.fromEntries(Array.from({ length: fields }, (_, n) => [`${side}${n}`, n])),
    });
    const start = key.put(order(10, "", 0));
    const [a, b] = ["a", "b"].map((side) => key.series(start, 100, (n) => order(10, side, n)));
    key.series(a!, 3, (n) => order(10 + n, "a", 100));
    key.put(order(10 + more, "b", 100), b);
    expect(key.result()).toMatchObject({ lines: [{ qty: sum }] });
  });

  it("keeps the record of a value with many idle counters small", () => {
    const key = new Key({ "/counts/*": "sum" });
    const numbers = (name: string, length: number) =>
      Object.fromEntries(Array.from({ length }, (_, n) => [`${name}${n}`, n]));
    const counts = numbers("c", 1_000);
    key.series(key.put({ counts }), 10, (n) => ({ counts, ...numbers("f", 40 * n) }));
    const [{ changes, value }] = key.state.siblings as [Sibling];
    expect(changes?.length).toBeLessThan(value.length / 2);
  });

  it("counts exactly, in bounded space, however many processes count", () => {
    const key = new Key({ "/n": "sum" });
    key.put({ n: 0 });
    const sizes = [];
    for (let round = 0; round < 6; round++) {
      const read = key.read();
      const { n } = key.result() as { n: number };
      for (let at = 0; at < 12; at++) key.put({ n: n + 1 }, read, { node: 1 + (round % 2) });
      sizes.push(key.state.siblings[0]?.changes?.length);
    }
    expect(key.result()).toEqual({ n: 72 });
    expect(sizes.at(-1)).toBeLessThanOrEqual(sizes.at(-3) ?? 0);
  });

  it("does not take entries for the elements of one identity for those of another", () => {
    const key = new Key({ "": { by: "a" } });
    const start = key.put([{ a: 1, b: 1, v: 0 }]);
    key.put([{ a: 1, b: 1, v: 1 }], start);
    key.rules = { "": { by: "b" } };
    key.put([{ a: 1, b: 1, v: 0, w: 1 }], start);
    expect(key.result()).toEqual([{ a: 1, b: 1, v: 1, w: 1 }]);
  });
});

describe("versions without records", () => {
  it("merges values that were created without a read, or after a delete", () => {
    const key = new Key();
    for (const value of [{ a: { x: 1 } }, { a: { y: 2 } }]) key.put(value, NOTHING_READ);
    expect(key.result()).toEqual({ a: { x: 1, y: 2 } });
    expect(key.merge().ancestor()).toEqual({ value: undefined });
    key.put(undefined);
    key.race([{ b: 1 }, { c: 2 }], { plain: true });
    expect(key.result()).toEqual({ b: 1, c: 2 });
  });

  it("says that it does not know, and applies no rule", () => {
    const key = new Key({ "/status": "newest", "/n": "sum" }, "off");
    key.put({ ...order, n: 10 });
    key.race([
      { ...order, status: "paid", n: 9 },
      { ...order, note: "gift", n: 9 },
    ]);
    expect(key.result()).toEqual(open({ "/status": "unknown", "/note": "unknown", "/n": "unknown" }));
    expect(key.merge().value).toEqual({ total: 30 });
    expect(key.merge().ancestor()).toBeUndefined();
  });

  it("applies no rule after an answer about an unknown path, which another writer need not have been asked", () => {
    const key = new Key({ "/n": "max" });
    const start = key.put({ n: 1 });
    key.put({ n: 9 }, start, { plain: true });
    key.put({ n: 7 }, start, { plain: true });
    key.race([{ n: 5 }, { n: 9 }], { plain: true });
    expect(key.result()).toEqual(open({ "/n": "unknown" }));
  });

  it("keeps the value beside a delete", () => {
    expect(forked(order, [undefined, { status: "paid" }]).result()).toEqual({ status: "paid" });
  });

  it("compares other values only as bytes", () => {
    const merge = forked(order, [new Raw("{"), order]).merge();
    expect(merge).toMatchObject({ kind: "bytes", reason: "a version is not JSON", open: [{ path: "" }] });
    const image = new Raw("x", "image/png");
    expect(textOf(forked(order, [image, image]).merge().bytes)).toBe("x");
  });
});

describe("the result", () => {
  it("keeps digits, layout and a member called __proto__", () => {
    const doc = (n: string, rest: string): Raw => new Raw(`{\r\n\t"n": ${n},\r\n\t"price": 1.50${rest}\r\n}\r\n`);
    const member = ',\r\n\t"__proto__": {\r\n\t\t"x": 1\r\n\t}';
    const sides = [doc("9007199254740993", ""), doc("9007199254740994", member)];
    const key = forked(doc("9007199254740992", ""), sides, { rules: { "/n": "sum" } });
    expect(textOf(key.merge().bytes)).toBe(doc("9007199254740995", member).source);
  });

  it("names who changed what, and takes answers", () => {
    const base = { status: "new", lines: [pen, book, lamp] };
    const key = forked(base, [
      { status: "paid", lines: [book, lamp] },
      { status: "void", lines: [pens, book, lamp, cup] },
    ]);
    const merge = key.merge();
    expect(merge.changed().map((paths) => paths.map(({ path }) => path))).toEqual([
      ["/status", "/lines/sku=pen"],
      ["/status", "/lines/sku=pen", "/lines/sku=cup"],
    ]);
    expect(merge.open).toMatchObject([
      {
        path: "/status",
        ancestor: { value: "new" },
        candidates: [{ value: "paid", versions: [0] }, { value: "void" }],
      },
      { path: "/lines/sku=pen", ancestor: { value: pen }, candidates: [{ value: undefined }, { value: pens }] },
    ]);
    const answers = merge.open.map(({ steps, candidates }) => ({ steps, value: candidates[0]?.value }));
    const decided = { status: "paid", lines: [book, lamp, cup] };
    expect(applyAnswers(merge.draft, answers)).toEqual(decided);
    expect(key.merge({ decide: ({ candidates }) => candidates[0] }).value).toEqual(decided);
  });

  it("is the same for values at the limit of nesting", () => {
    const deep = (inner: string): Raw => new Raw(`${'{"a":'.repeat(255)}${inner}${"}".repeat(255)}`);
    const { siblings } = forked(deep("{}"), [deep('{"x":1}'), deep('{"y":1}')]).state;
    expect(() => mergeVersions(siblings, {}, hashing).changed()).not.toThrow();
    expect(forked(order, [order, deep("[[]]")]).merge().reason).toContain("256 levels");
  });
});
