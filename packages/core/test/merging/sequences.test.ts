/** Lists without ids, and texts, after any number of saves (I905). */
import { describe, expect, it } from "vitest";
import { meet, sites, type Site } from "./sites.js";

const QUESTION = Symbol("a question");
const words = (letters: string): string[] => letters.split("").map((letter) => `${letter}!`);
const lines = (letters: string): string =>
  letters
    .split("")
    .map((letter) => `${letter}\n`)
    .join("");

function merged(first: unknown, saves: readonly (readonly unknown[])[], rules = {}): Site {
  const all = sites({ v: first }, rules);
  for (const [at, values] of saves.entries()) for (const v of values) all[at]!.save({ v });
  return meet(...all);
}

function expectResult(site: Site, result: unknown): void {
  if (result === QUESTION) expect(Object.keys(site.questions)).toEqual(["/v"]);
  else expect([site.value.v, site.questions]).toEqual([result, {}]);
}

// A letter is an element or a line. The saves of each writer are separated by spaces.
// prettier-ignore
const both: [name: string, first: string, saves: string[], result: string | typeof QUESTION][] = [
  ["two appends", "a", ["ab", "ac"], "abc"],
  ["three writers", "a", ["ab abx", "ac", "da"], "dabxc"],
  ["many saves", "a", ["ab abc abcd abcde", "aw awx awxy awxyz"], "abcdewxyz"],
  ["a removal and an insertion", "abc", ["ac", "abxc"], "axc"],
  ["two removals", "abc", ["bc", "ab"], "b"],
  ["the same removal", "abc", ["bc", "bc bcx"], "bcx"],
  ["runs that begin alike", "a", ["ax", "ax axy"], "axxy"],
  ["runs that have an item in common", "a", ["aApq", "aBpq"], "aApqBpq"],
  ["places among equal ones", "________", ["_A___A__", "___B___B"], "_A_B_A_B"],
  ["a name that goes to another slot", "__A_", ["A___", "_BA_"], "AB__"],
  ["a name that goes to the last slot", "A___", ["___A", "A_B_"], "__BA"],
  ["a mark that two move among empty slots", "x___", ["_x__", "__x_"], "_xx_"],
  ["two names for one slot", "__A_", ["A___", "B_A_"], QUESTION],
  ["a replacement behind an insertion", "ab", ["aB aC aD", "abx"], "aDx"],
  ["an insertion that was taken back", "a", ["ax axy ay", "az"], "ayz"],
  ["a removal and a later append", "ab", ["a ax", "aby"], "axy"],
  ["removals among equal ones", "p_q_r", ["q_r", "p_q"], "q"],
  ["one more of an equal one", "aa", ["aaa", "aab"], "aaab"],
  ["two replacements", "abc", ["axc", "ayc"], QUESTION],
  ["two replacements, saved often", "abc", ["axc auc avc awc", "ayc amc anc aoc"], QUESTION],
  ["a replacement and a removal", "abc", ["axc", "ac"], QUESTION],
];

describe("a list without ids", () => {
  // prettier-ignore
  const cases: typeof both = [
    ...both,
    ["all removed", "a", ["", "ab"], "b"],
    ["different elements after the same removal", "ab", ["a ax", "a ay"], "axy"],
    ["replacements in different places", "ab", ["xb", "ay"], "xy"],
    ["a move and a removal", "abc", ["cab", "ab"], "ab"],
    ["a move and an append", "abc", ["cab", "abcx"], "cabx"],
    ["an append and a move", "abc", ["abcx", "cab"], "cabx"],
    ["a move and an insertion beside its old place", "abcd", ["abxcd", "acdb"], "axcdb"],
    ["moves of different elements", "abcdef", ["bcadef", "abcfde"], "bcafde"],
    ["two moves of one element", "abcde", ["bcade", "bcdea"], QUESTION],
    ["the same run", "a", ["axy", "ax axy"], "axyxy"],
    ["a move and a replacement of one element", "abc", ["cab", "abC"], "Cab"],
    ["a replacement, and later a move, of one element", "abc", ["abX Xab", "abY"], QUESTION],
    ["a move that was taken back", "abc", ["cab abc", "abcx"], "abcx"],
  ];
  it.each(cases)("%s", (_, first, saves, result) => {
    const site = merged(
      words(first),
      saves.map((each) => each.split(" ").map(words)),
    );
    expectResult(site, result === QUESTION ? result : words(result));
  });

  it.each([
    [
      [5, 4],
      [3, 6],
    ],
    [
      [4, 5],
      [2, 3],
    ],
  ])("asks about the points %j and %j", (one, other) => {
    expect(merged([3, 4], [[one], [other]]).questions).toEqual({ "/v": [one, other] });
  });

  describe("of objects that a write changes and sorts", () => {
    const ranking = (scores: string): object[] => scores.split(" ").map(([name, score]) => ({ name, score: +score! }));
    it.each([
      ["different elements", "B6 A5 C3 D2", "A5 B4 D4 C3", ["B6 A5 D4 C3"]],
      ["one element alike", "B6 A5 C3 D2", "B6 A5 C3 D2 E1", ["B6 A5 C3 D2 E1"]],
      ["one element differently", "B6 A5 C3 D2", "B7 A5 C3 D2 E1", ["B6 A5 C3 D2 E1", "B7 A5 C3 D2 E1"]],
      ["all, beside a removal", "C9 B8 A7 D6", "A5 C3 D2", ["C9 B8 A7 D6", "C9 A7 D6"]],
      ["the first to the end", "B4 C3 D2 A1", "B4 C3 D2 A0", ["B4 C3 D2 A1", "B4 C3 D2 A0"]],
    ])("%s", (_, one, other, results) => {
      const site = merged(ranking("A5 B4 C3 D2"), [[ranking(one)], [ranking(other)]]);
      expect(site.questions["/v"] ?? [site.value.v]).toEqual(results.map(ranking));
    });
  });

  it.each([
    ["255,0,0", "0,255,0", "0,0,255"],
    ["5,0,0", "0,0,7", "0,0,9"],
    ["0,0,9,9", "9,9,8,8", "9,9,7,7"],
    ["1,0,0,0,0", "0,1,0,0,0", "0,0,1,0,0"],
  ])("takes no change of the tuple %s for a shift", (...all) => {
    const [first, one, other] = all.map((numbers) => numbers.split(",").map(Number));
    expect(merged(first, [[one], [other]]).questions).toEqual({ "/v": [one, other] });
  });

  it("keeps both readings of a window of equal numbers in conflict while it moves on", () => {
    const site = merged([2, 2, 2, 2, 2], [[[2, 2, 2, 2, 5]], [[2, 2, 2, 2, 6]]]);
    for (const reading of [6, 7]) site.update((value) => (value.v = [...value.v, reading].slice(-5)));
    expect(site.value.v).toEqual([2, 2, 6, 6, 7]);
    expect(site.questions["/v"]?.flat()).toContain(5);
  });

  it("keeps an appended number that is in conflict when another number is changed", () => {
    const site = merged([1, 2, 3], [[[1, 2, 3, 40]], [[1, 5, 3]]]).update(({ v }) => (v[0] = 7));
    expect(site.questions).toEqual({
      "/v": [
        [7, 2, 3, 40],
        [7, 5, 3],
      ],
    });
  });

  it.each([
    ["merges equal changes of elements without a counter", {}, { done: true }, true],
    ["asks about equal changes of a counter", { n: 10 }, { n: 9 }, false],
  ])("under a sum, %s", (_, first, next, isMerged) => {
    const site = merged([first], [[[next, "x"]], [[next]]], { "/v/*/n": "sum" });
    expectResult(site, isMerged ? [next, "x"] : QUESTION);
  });

  it("merges a tick that is saved with an append, and the same tick", () => {
    const tea = { done: false, t: "tea" };
    const ticked = { done: true, t: "tea" };
    const eggs = { done: false, t: "eggs" };
    expectResult(merged([tea], [[[ticked, eggs]], [[ticked]]]), [ticked, eggs]);
  });

  it("merges numbers and objects that are appended", () => {
    expectResult(merged([1], [[[1, 2]], [[1, { n: 3 }]]]), [1, 2, { n: 3 }]);
  });

  it.each([
    ["whole", QUESTION],
    ["newest", ["a", "c"]],
  ])("stays one value under the rule %s", (rule, result) => {
    expectResult(merged(["a"], [[["a", "b"]], [["a", "c"]]], { "/v": rule }), result);
  });

  it("keeps what two people add to a cart when a third adds more", () => {
    const cart = merged(["book"], [[["book", "pen"]], [["book", "ink"]]]);
    expectResult(
      cart.update(({ v }) => v.push("lamp")),
      ["book", "pen", "ink", "lamp"],
    );
  });

  it("merges with a third writer after two have made the same change", () => {
    const [a, b, c] = sites({ v: ["x"], n: 0 });
    meet(a.save({ v: ["x", "y"] }), b.save({ v: ["x", "y"] })).save({ n: 1 });
    expectResult(meet(a, c.save({ v: ["z", "x"] })), ["z", "x", "y", "y"]);
  });
});

describe("a text", () => {
  const rules = { "/v": "text" };
  it.each([
    ["do not ship", "do ship", "do not ship today", "!"],
    ["pay 10 eur", "pay 1.5 eur", "pay 5 eur", " by 1 May"],
    ["price 10", "price 12.50", "price 50.12", " EUR"],
    ["ok", "ok 👍", "ok fine", "!"],
    ["x = a", "x = -a", "x = a + b", "c"],
  ])("%j, changed to %j and %j, stays in conflict while one types on", (first, one, other, typed) => {
    const site = merged(first, [[one], [other]], rules).update((value) => (value.v += typed));
    expect(site.questions).toEqual({ "/v": [one, other + typed] });
  });

  it("leaves no conflict when one types on in a line that has the other's change, if the ancestor is known", () => {
    const [site] = sites({ v: "meet" }, rules);
    const read = site.read();
    for (const v of ["meet at noon", "meet Ada at noon"]) site.edit("put", { v }, { read });
    expectResult(
      site.update((value) => (value.v += "!")),
      "meet Ada at noon!",
    );
  });

  // prettier-ignore
  const cases: typeof both = [
    ...both,
    ["the first line and the last, saved often", "abc", ["xbc ubc vbc wbc", "aby abm abn abo"], "wbo"],
    ["neighbouring lines", "ab", ["xb", "ay"], "xy"],
    ["the same replacement", "abc", ["axc", "axc axcd"], "axcd"],
    ["two lines that are typed where one was deleted", "abc", ["ac axc", "ac ayc"], QUESTION],
  ];
  it.each(cases)("%s", (_, first, saves, result) => {
    const site = merged(
      lines(first),
      saves.map((each) => each.split(" ").map(lines)),
      rules,
    );
    expectResult(site, result === QUESTION ? result : lines(result));
  });

  it.each([
    ["CRLF", "a\nb\nc\n", "a\r\nb\r\nc\r\n", "a\nx\nc\n", "a\r\nx\r\nc\r\n"],
    ["CRLF with an edit", "a\nb\nc", "x\r\nb\r\nc", "a\nb\ny\nz", "x\r\nb\r\ny\r\nz"],
    ["LF", "a\r\nb\r\n", "a\nb\n", "a\r\nb\r\nc\r\n", "a\nb\nc\n"],
    ["a last line end", "a\nb", "a\nb\n", "a\nx", "a\nx\n"],
    ["two last lines", "a\r\nb", "a\r\nb\r\nc", "a\r\nb\r\nd", "a\r\nb\r\nc\r\nd"],
  ])("takes line ends alone for no conflict: %s", (_, first, one, other, result) => {
    expectResult(merged(first, [[one], [other]], rules), result);
  });

  it("gives each candidate the changes that are not disputed", () => {
    expect(merged(lines("abcde"), [[lines("xbcde"), lines("xbCde")], [lines("yzbcdE")]], rules).questions).toEqual({
      "/v": [lines("xbCdE"), lines("yzbCdE")],
    });
  });

  it("merges where the bucket keeps no earlier values", () => {
    const [a, b] = sites({ v: lines("abc") }, rules, "paths");
    expectResult(meet(a.save({ v: lines("xbc") }), b.save({ v: lines("aby") })), lines("xby"));
  });

  it("merges its copies as it has merged the originals", () => {
    const site = merged(lines("abc"), [["xbc", "ubc", "vbc"].map(lines), ["aby", "abm", "abn"].map(lines)], rules);
    site.replaceByCopy();
    expectResult(site, lines("vbn"));
  });
});

it.each([
  ["a list", {}, words, "ax", "a", "axy", "ay"],
  ["a text", { "/v": "text" }, lines, "ax", "az", "axy", "azy"],
])(
  "brings nothing back into %s from a write that both sides have applied",
  (_, rules, make, twice, one, other, result) => {
    const [a, b] = sites({ v: make("a") }, rules);
    const receipt = Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8);
    for (const site of [a, b]) site.edit("put", { v: make(twice) }, { read: site.read(), node: site.node, receipt });
    const { value } = meet(a.save({ v: make(one) }), b.save({ v: make(other) }));
    const itemsOf = (v: string | string[]): Set<string> => new Set(typeof v === "string" ? v.split("\n") : v);
    expect([itemsOf(value.v), value.v.length]).toEqual([itemsOf(make(result)), make(result).length]);
  },
);

it.each([
  ["a move", "bcaxy", "zbcaxy"],
  ["an insertion", "abcnxy", "zabcnxy"],
  ["an insertion behind it", "abcxyn", "zabcxyn"],
])("keeps %s on its side of what a write that both sides have applied has inserted", (_, edited, result) => {
  for (const [editor, first] of [
    [0, 0],
    [0, 1],
    [1, 0],
    [1, 1],
  ]) {
    const both = sites({ v: words("abc") });
    const receipt = Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8);
    for (const site of both) site.edit("put", { v: words("abcxy") }, { read: site.read(), node: site.node, receipt });
    for (const at of [first, 1 - first]) both[at].save({ v: words(at === editor ? edited : "zabcxy") });
    expect(meet(...both).value).toEqual({ v: words(result) });
  }
});

it("keeps a record that does not grow with the saves, and nothing of what they have replaced", () => {
  const [site] = sites({ text: "", list: [] }, { "/text": "text" });
  const sizes = [];
  for (let save = 0; save < 300; save++) {
    const last = Array.from({ length: 8 }, (_, at) => `secret number ${1000 + save + at}`);
    site.save({ text: last.join("\n") }).update(({ list }) => list.push(last[7]));
    if (save >= 8) site.update(({ list }) => list.shift());
    sizes.push(site.state.siblings[0]!.changes!.length);
  }
  expect(sizes.at(-1)).toBeLessThan(sizes[50]! * 1.2);
  expect(new TextDecoder().decode(site.state.siblings[0]!.changes)).not.toMatch(/secret/);
});

describe("a move in a list with ids", () => {
  const list = (ids: string): object => ({ v: ids.split("").map((id) => ({ id })) });

  it("stays if both writers have created the list", () => {
    const [a, b] = sites({});
    expect(meet(a.save(list("abc")), b.save(list("abc")).save(list("cab"))).value).toEqual(list("cab"));
  });
});

it.each([
  ["another move of it", ["bcade", "bcdea"], "bcade"],
  ["an edit of it", ["bcade", "Abcde"], "bcAde"],
  ["a move of another line", ["cabde", "acdeb"], "cadeb"],
])("I1475: a moved line of a text merges with %s", (_, saves, result) => {
  const site = merged(
    lines("abcde"),
    saves.map((each) => [lines(each)]),
    { "/v": "text" },
  );
  expectResult(site, lines(result));
});
