/** Equal content is not the same change (I1700 to I1704). */
// oxlint-disable typescript/no-explicit-any -- each case has a shape of its own
import { describe, expect, it } from "vitest";
import type { DocumentAction } from "../../src/base/document-action.js";
import type { MergeRules } from "../../src/checks.js";
import { DocumentKey, type Editing } from "./document-key.js";
import type { Read } from "./support.js";

const BEER = { item: "beer" };
const PATCH = "application/merge-patch+json";
const receiptOf = (n: number): Uint8Array => Uint8Array.of(n, 7, 7, 7, 0, 0, 0, 0);

interface Race extends Editing {
  readonly rules?: MergeRules;
  readonly action?: DocumentAction;
  /** Whether the writes are attempts of one. */
  readonly isOne?: boolean;
}

/** Each of `values` is written from one read of `start`, through a node that knows nothing of the others. */
function raced(
  start: unknown,
  values: readonly unknown[],
  { rules, action = "put", isOne, ...how }: Race = {},
): DocumentKey {
  const key = new DocumentKey(rules);
  if (start !== undefined) key.edit("put", start);
  const read = key.read();
  for (const [at, value] of values.entries())
    key.edit(action, value, { read, node: at + 1, attempt: "retry", receipt: receiptOf(isOne ? 9 : at + 1), ...how });
  return key;
}

const twice = (start: unknown, value: unknown, how?: Race): DocumentKey => raced(start, [value, value], how);

function shown(key: DocumentKey): { value: any; open: Record<string, unknown[]> } {
  const { value, questions } = key.show();
  return {
    value,
    open: Object.fromEntries(questions.map(({ path, candidates }) => [path, candidates.map((each) => each.value)])),
  };
}

const clean = (value: unknown) => ({ value, open: {} });

function update(key: DocumentKey, change: (value: any) => void, read: Read = key.read(), node = 1): void {
  const value = structuredClone(key.show(read).value);
  change(value);
  key.edit("update", value, { read, node, attempt: "retry" });
}

describe("I1700: equal additions to an array are all kept", () => {
  const cases: [string, unknown, unknown, unknown][] = [
    ["objects", { bill: [] }, { bill: [BEER] }, { bill: [BEER, BEER] }],
    ["strings", { bill: ["tea"] }, { bill: ["tea", "beer"] }, { bill: ["tea", "beer", "beer"] }],
    ["numbers", { tips: [2] }, { tips: [2, 2] }, { tips: [2, 2, 2] }],
    ["runs at the start", ["z"], ["x", "y", "z"], ["x", "y", "x", "y", "z"]],
    ["a new array", {}, { bill: [BEER] }, { bill: [BEER, BEER] }],
    ["a new document", undefined, { bill: [BEER] }, { bill: [BEER, BEER] }],
    ["beside an equal replacement", ["a"], ["A", "b"], ["A", "b", "b"]],
    [
      "a repeated id",
      [{ sku: "pen" }],
      [{ sku: "pen" }, { sku: "pen" }],
      [{ sku: "pen" }, { sku: "pen" }, { sku: "pen" }],
    ],
    [
      "inside equal parents",
      { tables: [{ id: 1, order: { bill: [] } }], state: "a" },
      { tables: [{ id: 1, order: { bill: [BEER] } }], state: "b" },
      { tables: [{ id: 1, order: { bill: [BEER, BEER] } }], state: "b" },
    ],
  ];
  describe.each(["put", "update"] as const)("by %s", (action) => {
    it.each(cases)("%s", (_, start, value, merged) => {
      expect(shown(twice(start, value, { action }))).toEqual(clean(merged));
      expect(shown(twice(start, value, { action, receipt: undefined }))).toEqual(clean(merged));
    });
    it.each(cases)("and a retry adds once: %s", (_, start, value) => {
      expect(shown(twice(start, value, { action, isOne: true }))).toEqual(clean(value));
    });
  });

  it("for three writers, of which one has changed another field too", () => {
    const key = raced({ bill: [], n: "a" }, [
      { bill: [BEER], n: "a" },
      { bill: [BEER], n: "b" },
      { bill: [BEER], n: "a" },
    ]);
    expect(shown(key)).toEqual(clean({ bill: [BEER, BEER, BEER], n: "b" }));
  });

  it("after later writes on one side, and after the merge", () => {
    const key = raced({ bill: [], n: "a" }, []);
    const read = key.read();
    const own = key.edit("put", { bill: [BEER], n: "a" }, { read }) as Read;
    key.edit("put", { bill: [BEER], n: "b" }, { read: own });
    key.edit("put", { bill: [BEER], n: "a" }, { read, node: 2 });
    const merged = key.read();
    update(key, ({ bill }) => bill.push(BEER), merged);
    update(key, ({ bill }) => bill.push(BEER), merged, 2);
    expect(shown(key).value.bill).toHaveLength(4);
    update(key, ({ bill }) => bill.pop());
    expect(shown(key)).toEqual(clean({ bill: [BEER, BEER, BEER], n: "b" }));
  });

  it("while another element is in conflict", () => {
    const key = raced(
      ["a", "z"],
      [
        ["X", "z"],
        ["Y", "z"],
      ],
    );
    const read = key.read();
    for (const node of [1, 2]) update(key, (list) => list.push("beer"), read, node);
    expect(shown(key).open).toEqual({
      "": [
        ["X", "z", "beer", "beer"],
        ["Y", "z", "beer", "beer"],
      ],
    });
  });

  it("after an export and an import", () => {
    const key = twice({ bill: [] }, { bill: [BEER] });
    key.replaceByCopy();
    expect(shown(key)).toEqual(clean({ bill: [BEER, BEER] }));
  });

  it("or are a conflict, inside an element without an id", () => {
    const next = [{ bill: [BEER] }];
    expect(shown(twice([{ bill: [] }], next)).open).toEqual({ "": [next, next] });
  });
});

describe("I1701: what nobody has added does not double", () => {
  it("the elements of an initial value", () => {
    const key = twice(undefined, { tags: ["inbox", "x"] }, { action: "update", initial: { tags: ["inbox"] } });
    expect(shown(key)).toEqual(clean({ tags: ["inbox", "x", "x"] }));
  });

  it("those of a schema's default", () => {
    const key = twice(
      { n: "a" },
      { n: "b", tags: ["inbox"], limit: 5 },
      { action: "update", start: [{}, { tags: ["inbox"], limit: 5 }] },
    );
    expect(shown(key)).toEqual(clean({ n: "b", tags: ["inbox"], limit: 5 }));
  });

  it("those that a migration has added to an array", () => {
    const start = [{ tags: ["a"] }, { tags: ["a", "inbox"] }];
    const key = twice({ tags: ["a"] }, { tags: ["a", "inbox", "x"] }, { action: "update", start });
    expect(shown(key)).toEqual(clean({ tags: ["a", "inbox", "x", "x"] }));
  });

  it.each([
    ["a renamed array", { items: ["a", "a"] }, { lines: ["a", "a"] }],
    ["a sorted array", ["b", "a", "b", "a"], ["a", "a", "b", "b"]],
    ["an element with one id", [], [{ id: 1 }]],
  ])("%s", (_, start, value) => expect(shown(twice(start, value))).toEqual(clean(value)));

  it.each([
    ["patches", "patch", PATCH],
    ["puts without a context", "put", undefined],
  ] as const)("an array that two %s assign", (_, action, contentType) => {
    const key = raced({ tags: ["a"], n: 1 }, []);
    const before = key.state;
    const sides = [1, 2].flatMap((node) => {
      key.state = before;
      key.edit(action, { tags: ["a", "b"], more: ["c"], n: 2 }, { node, contentType, receipt: receiptOf(node) });
      return key.state.siblings;
    });
    expect(key.show({ ...key.read(), versions: sides })).toMatchObject({
      value: { tags: ["a", "b"], more: ["c"], n: 2 },
      questions: [],
    });
  });

  it("an element that two equal resolutions keep", () => {
    const key = raced(["a", "b"], [["a", "B"], ["a"]]);
    const read = key.read();
    for (const node of [1, 2]) key.edit("decide", { "": ["a", "B"] }, { read, node, receipt: receiptOf(node + 2) });
    expect(shown(key)).toEqual(clean(["a", "B"]));
  });

  it("equal lines of a text, and members of a set", () => {
    const rules = { "/notes": "text", "/tags": "set" } as const;
    const value = { notes: "a\nb\n", tags: ["x"] };
    expect(shown(twice({ notes: "a\n", tags: [] }, value, { rules, action: "update" }))).toEqual(clean(value));
  });
});

describe("I1702: equal results of two computations are a conflict", () => {
  const votes = { "/options/*/votes": "sum" } as const;
  const cases: [string, unknown, any, string, unknown, MergeRules?][] = [
    ["a number", { seats: 10 }, { seats: 9 }, "/seats", 9],
    ["the whole document", 10, 9, "", 9],
    ["a new field", {}, { likes: 1 }, "/likes", 1],
    ["a new document", undefined, { likes: 1, dislikes: 0 }, "/likes", 1],
    ["a new element", [], [{ id: 7, qty: 1 }], "/id=7/qty", 1],
    ["in an element with an id", [{ id: 7, qty: 1 }], [{ id: 7, qty: 2 }], "/id=7/qty", 2],
    ["in an element without one", [{ qty: 1 }], [{ qty: 2 }], "", [{ qty: 2 }]],
    ["in a tuple", { score: [0, 0] }, { score: [1, 0] }, "/score", [1, 0]],
    ["a new array of numbers", {}, { tips: [2] }, "/tips", [2]],
    ["a longer string", { log: "a" }, { log: "ab" }, "/log", "ab"],
    ["under the rule whole", { p: { cents: 10 } }, { p: { cents: 9 } }, "/p", { cents: 9 }, { "/p": "whole" }],
    ["beside a counter", { seats: 10, n: 0 }, { seats: 9, n: 0 }, "/seats", 9, { "/n": "sum" }],
  ];
  it.each(cases)("%s", (_, start, value, path, equal, rules) => {
    expect(shown(twice(start, value, { action: "update", rules }))).toEqual({
      value,
      open: { [path]: [equal, equal] },
    });
  });
  it.each(cases)("but not for a retry, nor for forms: %s", (_, start, value, _path, _equal, rules) => {
    expect(shown(twice(start, value, { action: "update", isOne: true, rules }))).toEqual(clean(value));
    expect(shown(twice(start, value, { rules }))).toEqual(clean(value));
  });

  it("with the ancestor and one value for each of three writers", () => {
    const key = raced({ n: 10 }, [{ n: 9 }, { n: 9 }, { n: 9 }], { action: "update" });
    expect(key.show().questions).toMatchObject([
      { kind: "conflict", ancestor: { value: 10 }, candidates: [{}, {}, {}] },
    ]);
  });

  it("which stays open through other writes, also concurrent ones, until it is resolved", () => {
    const key = twice({ n: 10, a: "", b: "" }, { n: 9, a: "", b: "" }, { action: "update" });
    update(key, (value) => (value.a = "x"));
    const read = key.read();
    update(key, (value) => (value.a = "y"), read);
    update(key, (value) => (value.b = "z"), read, 2);
    expect(shown(key)).toEqual({ value: { n: 9, a: "y", b: "z" }, open: { "/n": [9, 9] } });
    for (const _ of "12") update(key, (value) => value.n--);
    expect(shown(key).open).toEqual({ "/n": [7, 7] });
    key.edit("decide", { "/n": 6 }, { read: key.read() });
    expect(shown(key)).toEqual(clean({ n: 6, a: "y", b: "z" }));
  });

  it("unless a rule decides, or both assign a word, or the number is a constant beside a counter", () => {
    const rules = { "/top": "max", "/lines/*/qty": "sum" } as const;
    const key = twice(
      { top: 1, state: "new", lines: [] },
      { top: 2, state: "paid", lines: [{ sku: "pen", qty: 1, cents: 250 }] },
      { action: "update", rules },
    );
    expect(shown(key)).toEqual(clean({ top: 2, state: "paid", lines: [{ sku: "pen", qty: 2, cents: 250 }] }));
  });

  it("for two votes under sum in an array without ids, also through the next vote", () => {
    const poll = (n: number) => ({ options: [{ votes: n }] });
    expect(shown(twice(poll(0), poll(1), { rules: votes, isOne: true }))).toEqual(clean(poll(1)));
    const key = twice(poll(0), poll(1), { rules: votes });
    expect(shown(key).open).toEqual({ "/options": [[{ votes: 1 }], [{ votes: 1 }]] });
    update(key, ({ options }) => options[0].votes++);
    expect(shown(key).open).toEqual({ "/options": [[{ votes: 2 }], [{ votes: 2 }]] });
    key.edit("decide", { "/options": [{ votes: 3 }] }, { read: key.read() });
    expect(shown(key)).toEqual(clean(poll(3)));
  });

  it("for an element without an id, if one writer has also appended", () => {
    const key = raced([{ qty: 1 }], [[{ qty: 2 }, "x"], [{ qty: 2 }]], { action: "update" });
    expect(Object.keys(shown(key).open)).toEqual([""]);
  });
});

describe.each([
  ["with ids", (id: string): unknown => ({ id, tags: ["t"], votes: 3 })],
  ["without ids", (id: string): unknown => id],
])("cards %s", (kind, card) => {
  const cards = (ids: string): unknown[] => ids.split("").map(card);
  const board = (todo: string, doing: string, done: string) => ({
    todo: cards(todo),
    doing: cards(doing),
    done: cards(done),
  });
  const paths = (...lists: string[]): string[] => lists.map((list) => (kind === "with ids" ? `${list}/id=a` : list));
  const rules = { "/*/*/votes": "sum" } as const;

  it("I1703: that two writers move to different columns are a conflict, and are shown once", () => {
    const key = raced(board("ab", "c", ""), [board("b", "cax", ""), board("b", "c", "a")], { rules });
    const expectOpen = (value: unknown): void => {
      expect(shown(key).value).toEqual(value);
      expect(Object.keys(shown(key).open)).toEqual(paths("/doing", "/done"));
    };
    expectOpen(board("b", "cx", "a"));
    update(key, ({ todo }) => todo.pop());
    expectOpen(board("", "cx", "a"));
    const first = Object.entries(shown(key).open).map(([path, values], at) => {
      const value = values.find((each) => JSON.stringify(each ?? null).includes('"a"') === (at === 0));
      return value === undefined ? [path] : [path, value];
    });
    key.edit("decide", first, { read: key.read() });
    expect(shown(key)).toEqual(clean(board("", "cax", "")));
  });

  it("I1703: also if a column is new, or one writer has moved the card twice", () => {
    const created = raced({ todo: cards("a") }, [
      { todo: [], doing: cards("a") },
      { todo: [], doneCards: cards("a") },
    ]);
    expect(shown(created).value).toEqual({ todo: [], doing: [], doneCards: cards("a") });
    const key = raced(board("a", "", ""), []);
    const read = key.read();
    key.edit("put", board("", "", "a"), { read: key.edit("put", board("", "a", ""), { read }) as Read });
    key.edit("put", board("", "a", ""), { read, node: 2 });
    expect(shown(key).value).toEqual(board("", "a", ""));
    expect(Object.keys(shown(key).open)).toEqual(paths("/doing", "/done"));
  });

  it.each(["put", "update"] as const)("I1703: that two writers move to one column by %s arrive once", (action) => {
    const key = raced(board("ab", "c", ""), [board("b", "ac", ""), board("b", "acx", "")], { rules, action });
    expect(shown(key)).toEqual(clean(board("b", "acx", "")));
    expect(shown(twice(board("a", "", ""), board("", "a", ""), { action }))).toEqual(clean(board("", "a", "")));
  });

  it("I1703: that two writers add to different columns, or that are different cards, are no conflict", () => {
    expect(shown(raced(board("", "", ""), [board("", "a", ""), board("", "", "a")]))).toEqual(
      clean(board("", "a", "a")),
    );
    expect(shown(raced(board("ab", "", ""), [board("b", "a", ""), board("a", "", "b")]))).toEqual(
      clean(board("", "a", "b")),
    );
  });

  it("I1704: that two writers drag up by one and far down leave the other drags merged", () => {
    const key = raced({ list: cards("abcdefghijk") }, [{ list: cards("acbdefgkhij") }, { list: cards("abdefcghijk") }]);
    expect(shown(key)).toMatchObject({ value: { list: cards("abdefcgkhij") }, open: { "/list": [{}, {}] } });
  });

  it.each([
    ["up and down by one", "acbde", "abdce"],
    ["down by one, and far up", "abdce", "cabde"],
    ["up by one, and far down", "acbde", "abdec"],
    ["far up and far down", "cabde", "abdec"],
  ])("I1704: that two writers drag %s are a conflict", (_, one, other) => {
    const key = raced({ list: cards("abcde"), n: "a" }, [
      { list: cards(`${one}x`), n: "a" },
      { list: cards(other), n: "a" },
    ]);
    for (const n of ["b", "c"]) {
      expect(Object.keys(shown(key).open)).toEqual(["/list"]);
      expect(shown(key).value.list.filter((each: any) => (each.id ?? each) !== "x")).toEqual(cards(other));
      expect(shown(key).value.list).toHaveLength(6);
      update(key, (value) => (value.n = n));
    }
  });

  it.each([
    ["the same way", "acbde", "acbde", "acbde"],
    ["to the same place", "cabde", "cabde", "cabde"],
    ["up by one, and further up", "acbde", "cabde", "cabde"],
    ["apart from each other", "bacde", "abced", "baced"],
  ])("I1704: that two writers drag %s merge", (_, one, other, merged) => {
    expect(shown(raced(cards("abcde"), [cards(one), cards(other)]))).toEqual(clean(cards(merged)));
  });
});

describe("a write beside an open conflict of an array without ids", () => {
  const rules = { "/options/*/votes": "sum" } as const;
  const poll = (votes: number) => ({ options: [{ label: "pizza", votes }] });

  it("keeps the conflict if a vote happens to give the other value's number", () => {
    const key = raced(poll(0), [poll(4), poll(3)], { rules });
    update(key, (value) => value.options[0].votes++);
    expect(shown(key)).toEqual({ value: poll(4), open: { "/options": [poll(5).options, poll(4).options] } });
  });

  it("removes an element whose position is disputed from both orders", () => {
    const key = raced("abcde".split(""), ["cabde".split(""), "abdec".split("")]);
    expect(Object.keys(shown(key).open)).toEqual([""]);
    update(key, (value) => value.splice(value.indexOf("c"), 1));
    expect(shown(key)).toEqual(clean("abde".split("")));
  });

  it("I2720: shows an element once if a writer drags it to its place in the other order, while another writes", () => {
    const key = raced("abcdefghij".split(""), ["cabdehfgij".split(""), "abdecfgijh".split("")]);
    const early = key.read();
    update(key, (value) => value.unshift(...value.splice(value.indexOf("c"), 1)));
    update(key, (value) => value.push("x"));
    update(key, (value) => value.push("y"), early, 2);
    const { value, open } = shown(key);
    expect(Object.keys(open)).toEqual([""]);
    for (const list of [value, ...(open[""] as string[][])]) expect(list.toSorted().join("")).toBe("abcdefghijxy");
  });
});
