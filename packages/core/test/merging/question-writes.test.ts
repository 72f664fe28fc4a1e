/** A write closes a conflict only if it says so, or if nothing is lost by it (I622, I906, I908). */
import { describe, expect, it } from "vitest";
import { meet, sites, type Site } from "./sites.js";

describe.each([undefined, "off"] as const)("a scalar that two writers have set (changes: %s)", (changes) => {
  function disputed(one: unknown = 70, other: unknown = 150, first: unknown = 0, rules = {}): [Site, Site, Site] {
    const [a, b, c] = sites({ x: first }, rules, changes);
    meet(a.save({ x: one }), b.save({ x: other }), c);
    return [a, b, c];
  }

  const valuesOf = (site: Site): Set<unknown> => new Set(site.questions["/x"]);

  it("keeps the other value through updates and saves", () => {
    const [a] = disputed();
    expect(a.update((value) => value.x++).questions).toEqual({ "/x": [70, 151] });
    expect(a.save({ x: 3 }).save({ note: "" }).questions).toEqual({ "/x": [70, 3] });
    expect([a.save({ x: null }).save({ x: [1] }).questions, a.state.siblings.length]).toEqual([{ "/x": [70, [1]] }, 2]);
  });

  it("keeps the other value under the rule `whole`", () => {
    const [a] = disputed({ cents: 1, in: "EUR" }, { cents: 2, in: "JPY" }, {}, { "/x": "whole" });
    expect(a.update(({ x }) => x.cents++).questions["/x"]).toEqual([
      { cents: 1, in: "EUR" },
      { cents: 3, in: "JPY" },
    ]);
  });

  it.each([
    ["Window seat. Paid.", ["Allergic to nuts", "Window seat. Paid."]],
    ["Not Allergic to nuts", ["Allergic to nuts", "Not Allergic to nuts"]],
    ["Window seat. Allergic to nuts.", undefined],
    ["Allergic to nuts", undefined],
  ])("after the note %s", (x, left) => {
    const [a] = disputed("Allergic to nuts", "Window seat.", "");
    expect([a.save({ x }).value.x, a.questions["/x"]]).toEqual([x, left]);
  });

  it("keeps a third value when a write equals the second", () => {
    const [a, b, c] = sites({ x: 0 }, {}, changes);
    expect(meet(a.save({ x: 1 }), b.save({ x: 2 }), c.save({ x: 3 })).save({ x: 1 }).questions).toEqual({
      "/x": [2, 1],
    });
  });

  it("keeps concurrent edits, also beside a resolution", () => {
    const [a, b, c] = disputed();
    expect(valuesOf(meet(a.save({ x: 1 }), b.save({ x: 2 })))).toEqual(new Set([70, 1, 2]));
    expect(valuesOf(a.learn(c.decide({ "/x": 3 })))).toEqual(new Set([70, 1, 2, 3]));
  });

  it.runIf(changes === undefined)("does not get the edited value back from a write of another field", () => {
    const [a, b] = disputed();
    expect(meet(a.save({ x: 1 }), b.save({ note: "" })).questions).toEqual({ "/x": [70, 1] });
    expect(a.show().questions[0]?.candidates.map(({ writer }) => writer)).toEqual(["a", "a"]);
  });

  it.runIf(changes === undefined)("names the writer and the site of each value after edits", () => {
    const [, , c] = disputed();
    const { siblings } = c.save({ x: 1 }).save({ x: 2 }).save({ note: "" }).state;
    const names = { [0xabcdef0001]: "rome", [0xabcdef0002]: "oslo", [0xabcdef0003]: "bern" };
    const { questions } = c.show({ ...c.read(), versions: siblings.map((each) => ({ ...each, sites: names })) });
    expect(questions[0]?.candidates).toMatchObject([
      { value: 70, writer: "a", site: "rome" },
      { value: 2, writer: "c", site: "bern" },
    ]);
  });

  it.each([
    ["decide", (site: Site) => site.decide({ "/x": 1 })],
    ["a patch that sets it", (site: Site) => site.patch({ set: { "/x": 1 } })],
    ["a put without a context", (site: Site) => site.replace({ x: 1 })],
    ["its removal", (site: Site) => site.update((value) => delete value.x)],
  ])("is resolved by %s", (_, write) => {
    const site = write(disputed()[0].save({ x: 5 }));
    expect([site.questions, site.state.siblings.length]).toEqual([{}, 1]);
  });

  it("I2650: keeps six values if a history takes the others, and else all", () => {
    const [a, b] = disputed();
    for (let round = 1; round <= 5; round++) meet(a.save({ x: round }), b.save({ x: -round }));
    const left = changes === "off" ? [70, 1, 2, 3, 4, 5, 9] : [1, 2, 3, 4, 5, 9];
    expect([valuesOf(a.save({ x: 9 })), a.value.x]).toEqual([new Set(left), 9]);
  });
});

it("a count that reaches the other count of its conflict does not end it", () => {
  const sell = (site: Site): Site => site.update((value) => value.free--);
  const [a, b] = sites({ free: 100 });
  meet(sell(sell(sell(a))), sell(b));
  expect(sell(a.save({ note: "" })).questions).toEqual({ "/free": [97, 98] });
  expect(sell(a).questions).toEqual({ "/free": [97, 97] });
  expect(sell(a).questions).toEqual({ "/free": [96, 96] });
});

it("an edit inside one conflicting object leaves the other's own value of that field", () => {
  const [a, b, c] = sites({ o: { note: "", n: 0 } });
  meet(c.save({ o: null }), a.save({ o: { note: "nuts", n: 0 } }), b.save({ o: { note: "window", n: 0 } }));
  expect(a.save({ o: { note: "window, paid", n: 1 } }).questions).toEqual({
    "/o": [null, { note: "nuts", n: 1 }, { note: "window, paid", n: 1 }],
  });
});

describe("a sum that was set while a till was offline", () => {
  function stock(first: object | undefined = { n: 100 }, changes?: "off"): [Site, Site, Site] {
    const [office, till, other] = sites(first, { "/n": "sum" }, changes);
    meet(office.replace({ n: 500 }), till.patch({ increment: { "/n": -1 } }), other);
    return [office, till, other];
  }

  it.each([
    ["an increment", (site: Site) => site.patch({ increment: { "/n": -1 } })],
    ["an update", (site: Site) => site.update((value) => value.n--)],
    ["a form", (site: Site) => site.save({ n: site.value.n - 1 })],
  ])("counts %s for both candidates", (_, sell) => {
    for (const changes of [undefined, "off"] as const) {
      const [, till] = stock(undefined, changes);
      expect(sell(till).questions).toEqual({ "/n": [499, 98] });
      expect(sell(till.save({ note: "" })).questions).toEqual({ "/n": [498, 97] });
    }
    expect(sell(stock({})[1]).questions).toEqual({ "/n": [499, -2] });
  });

  it("counts equal sales of several tills, whenever they meet", () => {
    const [a, b, c] = stock();
    for (let round = 1; round <= 20; round++) {
      for (const till of [a, b, c]) till.update((value) => value.n--);
      [a, b, c][round % 3]!.learn([a, b, c][(round + 1) % 3]!);
    }
    expect(meet(a, b, c).questions).toEqual({ "/n": [440, 39] });
    expect(a.save({ note: "" }).state.siblings).toHaveLength(2);
  });

  it("takes no increment for the choice of the candidate that it happens to reach", () => {
    expect(stock()[0].patch({ increment: { "/n": 401 } }).questions).toEqual({ "/n": [901, 500] });
  });

  it.each([
    ["decide", (site: Site) => site.decide({ "/n": 480 }), 480],
    ["a patch that sets the shown number", (site: Site) => site.patch({ set: { "/n": 99 } }), 99],
    ["a put of the shown number without a context", (site: Site) => site.replace({ n: 99 }), 99],
    ["a form with another candidate", (site: Site) => site.save({ n: 500 }), 500],
    ["a patch that sets it", (site: Site) => site.patch({ set: { "/n": 480 }, increment: { "/n": 1 } }), 481],
    ["a put without a context", (site: Site) => site.replace({ n: 480 }), 480],
    ["an update to another candidate", (site: Site) => site.update((value) => (value.n = 500)), 500],
    ["an update to the sum of all changes", (site: Site) => site.update((value) => (value.n = 499)), 499],
  ])("is decided by %s", (_, write, n) => {
    const site = write(stock()[0]);
    expect([site.value, site.questions, site.state.siblings.length]).toEqual([{ n }, {}, 1]);
  });

  it("takes the sales that a decision has missed from its number", () => {
    const [office, till] = stock();
    meet(
      till.update((value) => value.n--),
      office,
    ).patch({ increment: { "/n": -2 } });
    office.decide({ "/n": 480 }).patch({ increment: { "/n": -10 } });
    expect([meet(office, till).value, office.questions]).toEqual([{ n: 468 }, {}]);
  });

  it("keeps the writers and the times of the candidates", () => {
    const [office, , other] = stock();
    const named = (): unknown => other.show().questions[0]?.candidates.map(({ writer, stamp }) => [writer, stamp]);
    const before = named();
    meet(other.update((value) => value.n--).save({ note: "" }), office.save({ more: 1 })).save({ note: "." });
    expect([named(), before]).toMatchObject([
      before,
      [
        ["a", expect.any(Number)],
        ["b", expect.any(Number)],
      ],
    ]);
  });
});

it.each([undefined, "off"] as const)(
  "a sum whose equal numbers may hide a change stays in question (%s)",
  (changes) => {
    const [a, b] = sites({ n: 10 }, { "/n": "sum" }, changes);
    for (const site of [a, b]) site.put({ n: 9 }, site.read(), { node: site.node, plain: true });
    expect(meet(a, b).questions).toEqual({ "/n": [9] });
    expect(a.save({ note: "" }).questions).toEqual({ "/n": [9] });
    expect(a.update((value) => value.n--).update((value) => value.n--).questions).toEqual({ "/n": [7] });
    if (changes === undefined) {
      meet(a, b);
      for (const site of [a, b]) site.patch({ increment: { "/n": -1 } });
      expect(meet(a, b).questions).toEqual({ "/n": [5] });
    }
    expect(a.decide({ "/n": 4 }).questions).toEqual({});
  },
);

it("names the writer of a candidate, and not that of its version", () => {
  const [a, b, c] = sites({ title: "" });
  c.learn(a.save({ title: "Rome" })).save({ note: "" });
  meet(c, b.save({ title: "Paris" }).save({ more: 1 }));
  const writers = (): unknown => c.show().questions[0]?.candidates.map(({ writer }) => writer);
  expect(writers()).toEqual(["a", "b"]);
  c.replaceByCopy();
  expect(writers()).toEqual(["a", "b"]);
});

describe("a text of which two writers have changed one line", () => {
  const lines = (letters: string): string => letters.split("").join("\n");
  function note(one = "xbcde", other = "ybcde", changes?: "off"): [Site, Site, Site] {
    const [a, b, c] = sites({ t: lines("abcde") }, { "/t": "text" }, changes);
    meet(a.save({ t: lines(one) }), b.save({ t: lines(other) }), c);
    return [a, b, c];
  }
  const candidates = (site: Site): unknown =>
    (site.questions["/t"] ?? [site.value.t]).map((t) => t.replaceAll("\n", "")).join(" ");

  it.each([
    ["an append", "ybcdef", "xbcdef ybcdef"],
    ["an edit of another line", "yBcde", "xBcde yBcde"],
    ["a removal of another line", "ycde", "xcde ycde"],
    ["a line before the disputed one", "zybcde", "zxbcde zybcde"],
    ["a rewrite of the line", "zbcde", "xbcde zbcde"],
    ["a removal of the line", "bcde", "xbcde bcde"],
    ["the other candidate", "xbcde", "xbcde"],
    ["both lines", "xybcde", "xybcde"],
    ["a new text", "new", "xew new"],
  ])("after %s", (_, saved, result) => {
    expect(candidates(note()[1].save({ t: lines(saved) }))).toBe(result);
    if (!"zn".includes(saved[0]!))
      expect(candidates(note(undefined, undefined, "off")[1].save({ t: lines(saved) }))).toBe(result);
  });

  it("loses no line to a save whose context covers only the candidate that was shown", () => {
    const [a] = note();
    const own = a.save({ t: lines("ybcdef") }).state.siblings.reduce((x, y) => (y.stamp > x.stamp ? y : x));
    a.edit(
      "put",
      { t: lines("ybcdefg") },
      { read: { versions: [own], context: { vector: own.clock, stamp: own.stamp } } },
    );
    expect(candidates(a)).toMatch(/xbcde.* ybcdefg/);
  });

  it("keeps a line whose writer, still offline, removes the disputed line beside it", () => {
    const [a, b, c] = sites({ t: lines("abc") }, { "/t": "text" });
    a.save({ t: lines("xBc") });
    c.save({ t: lines("bc") }).save({ t: lines("Bc") });
    const merged = a.learn(c, b.save({ t: lines("ayc") })).save({ n: 1 });
    expect(candidates(merged.learn(b.save({ t: lines("yc") })))).toMatch(/y/);
  });

  it("closes one dispute and leaves the other", () => {
    const [a] = note("xbcdX", "ybcdY");
    expect(candidates(a.save({ t: lines("xbcdY") }))).toBe("xbcdX xbcdY");
    expect(candidates(a.save({ t: lines("xbcdYX") }))).toBe("xbcdYX");
  });

  it("stays open while only a part of the disputed lines is rewritten", () => {
    expect(candidates(note("xXcde", "yYcde")[0].save({ t: lines("zYcde") }))).toBe("xXcde zYcde");
  });

  it("merges the concurrent edits of other lines into both candidates", () => {
    const [a, b, c] = note();
    meet(a.save({ t: lines("yBcde") }), b.save({ t: lines("ybcdef") }).save({ t: lines("ybcdefg") }), c.save({ n: 1 }));
    expect(candidates(a)).toBe("xBcdefg yBcdefg");
    expect(a.save({ n: 2 }).state.siblings).toHaveLength(2);
  });

  it("needs no further candidates for a further dispute", () => {
    const [a, b] = note();
    expect(candidates(meet(a.save({ t: lines("ybPde") }), b.save({ t: lines("ybQde") })))).toBe("xbPde ybQde");
  });

  it("merges a decision with an edit that it has missed", () => {
    const [a, b] = note();
    expect(candidates(meet(a.decide({ "/t": lines("xbcde") }), b.save({ t: lines("ybcdef") })))).toBe("xbcdef");
  });

  it("asks about two different decisions", () => {
    const [a, b] = note();
    expect(candidates(meet(a.decide({ "/t": lines("xbcde") }), b.decide({ "/t": lines("ybcde") })))).toBe(
      "xbcde ybcde",
    );
  });

  it("lets a writer that is still offline go on", () => {
    const [a, b, c] = sites({ t: lines("abcde") }, { "/t": "text" });
    c.learn(a.save({ t: lines("xbcde") }), b.save({ t: lines("ybcde") })).save({ t: lines("ybcdef") });
    expect(candidates(c.learn(a.save({ t: lines("Xbcde") }), b.save({ t: lines("ybCde") })))).toBe("ybCdef XbCdef");
  });
});

describe("two lists that were created without records", () => {
  function carts(): [Site, Site, Site] {
    const [a, b, c] = sites(undefined);
    a.put({ l: ["book", "pen"] }, undefined, { node: a.node });
    b.put({ l: ["book", "ink"] }, undefined, { node: b.node });
    meet(a, b, c);
    return [a, b, c];
  }

  it("get each append and each removal, also concurrent ones", () => {
    const [a, b, c] = carts();
    meet(
      a.update(({ l }) => l.push("lamp")),
      b.update(({ l }) => l.push("cup")),
      c.update(({ l }) => l.shift()),
    );
    expect(a.questions).toEqual({
      "/l": [
        ["pen", "lamp", "cup"],
        ["ink", "lamp", "cup"],
      ],
    });
    expect(a.update(({ l }) => l.shift()).questions).toEqual({
      "/l": [
        ["pen", "lamp", "cup"],
        ["lamp", "cup"],
      ],
    });
  });

  it.each([[["book", "pen"]], [["book", "ink", "pen"]]])("are decided by %j", (l) => {
    const site = carts()[0].save({ l });
    expect([site.value, site.questions]).toEqual([{ l }, {}]);
  });

  it("are not decided by a new list", () => {
    expect(carts()[0].save({ l: ["book", "cup"] }).questions).toEqual({
      "/l": [
        ["book", "pen"],
        ["book", "cup"],
      ],
    });
  });

  it("get an element that is put before the disputed ones in that place", () => {
    expect(carts()[0].update(({ l }) => l.splice(1, 0, "lamp")).questions).toEqual({
      "/l": [
        ["book", "lamp", "pen"],
        ["book", "lamp", "ink"],
      ],
    });
  });

  it("keep a third candidate when a removal leaves the second", () => {
    const [a, b, c] = sites(undefined);
    for (const [at, l] of [["pen"], ["ink"], ["ink", "cup"]].entries())
      [a, b, c][at]!.put({ l }, undefined, { node: at + 1 });
    meet(a, b, c);
    expect(a.update(({ l }) => l.pop()).questions).toEqual({ "/l": [["pen"], ["ink"]] });
  });

  it("are not decided by null", () => {
    expect(carts()[0].save({ l: null }).questions).toEqual({ "/l": [["book", "pen"], null] });
  });

  it.each([[[3, 7]], [[4, 5]]])("keep the other point when a write has the new point %j", (at) => {
    const [a, b] = sites({ at: [3, 4] });
    expect(meet(a.save({ at: [5, 4] }), b.save({ at: [3, 6] })).save({ at }).questions).toEqual({
      "/at": [[5, 4], at],
    });
  });
});

describe("a part that one writer has removed and another has edited", () => {
  const rules = { "/lines/*/qty": "sum", "/tags": "set" } as const;
  function order(): [Site, Site, Site] {
    const [a, b, c] = sites({ lines: [{ id: 1, qty: 1 }], tags: ["x"] }, rules);
    meet(a.replace({ lines: [] }), b.save({ lines: [{ id: 1, qty: 2 }], tags: ["x", "y"] }), c);
    return [a, b, c];
  }

  it("stays in question through edits, which merge with each other", () => {
    const [a, b, c] = order();
    for (let round = 0; round < 3; round++) {
      for (const site of [a, b]) site.update(({ lines }) => lines[0].qty++).patch({ add: { "/tags": [site.name] } });
      meet(a, b, c.update(({ lines }) => (lines[0].note = round)).patch({ remove: { "/tags": ["x"] } }));
    }
    expect(a.questions).toEqual({
      "/lines/id=1": [undefined, { id: 1, qty: 8, note: 2 }],
      "/tags": [undefined, ["y", "a", "b"]],
    });
  });

  it("keeps a few candidates, and shows the newest, while its edits conflict again and again", () => {
    const [a, b] = order();
    for (let round = 0; round < 8; round++) {
      for (const site of [a, b]) site.update(({ lines: [line] }) => [line.qty++, (line.by = site.name + round)]);
      meet(a, b);
    }
    const writers = ["a2", "a3", "a4", "a5", "a6", "a7", "b7"];
    expect(a.questions["/lines/id=1"]).toEqual(writers.map((by) => ({ id: 1, qty: 18, by })));
  });

  it("is kept by a decision, with the edit that this has missed", () => {
    const [a, b] = order();
    meet(
      a.decide({ "/lines/id=1": { id: 1, qty: 2 }, "/tags": [] }),
      b.update(({ lines }) => (lines[0].note = "gift")),
    );
    expect([a.value.lines, a.questions]).toEqual([[{ id: 1, qty: 2, note: "gift" }], {}]);
  });

  it("is decided by its removal", () => {
    expect(order()[0].save({ lines: [], tags: undefined }).questions).toEqual({});
  });

  it("keeps the elements of the other when a program creates the list again", () => {
    const [a, b] = sites({ l: ["book"] });
    meet(a.save({ l: ["book", "pen"] }), b.save({ l: undefined })).save({ l: ["lamp"] });
    expect(a.questions).toEqual({ "/l": [["book", "pen", "lamp"], ["lamp"]] });
  });
});
