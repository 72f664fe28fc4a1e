/** A save that both sides of a network partition have run adds its line once, also where some versions repeat an id (I2711). */
import { describe, expect, it } from "vitest";
import { meet, sites, type Site } from "./sites.js";
import type { Read } from "./support.js";

/** The first letter of a name is the line's id. */
const lineOf = (name: string): object => ({ sku: name[0], name });
const namesOf = (site: Site): string[] => site.value.lines.map(({ name }: { name: string }) => name).sort();
const add = (site: Site, name: string): Site => site.update(({ lines }) => lines.push(lineOf(name)), "put");
const writeBack = (site: Site): Site => site.save({});

function send(site: Site, read: Read, names: string[], save = 7): void {
  site.edit("put", { lines: names.map(lineOf) }, { read, node: site.node, receipt: new Uint8Array(8).fill(save) });
}

it("a resent line with an id of its own is kept once beside a repeated id", () => {
  const [a, b] = sites({ lines: [lineOf("a1")] });
  const read = a.read();
  add(b, "a2");
  for (const site of [a, b]) send(site, read, ["a1", "x1"]);
  writeBack(b);
  add(a, "y1");
  expect([namesOf(meet(a, b)), a.questions]).toEqual([["a1", "a2", "x1", "y1"], {}]);
});

it("a resent line that repeats an id is kept once after one attempt was merged with another list", () => {
  const [a, b] = sites({ lines: [lineOf("a1")] });
  const read = a.read();
  add(b, "z1");
  for (const site of [a, b]) send(site, read, ["a1", "a2"]);
  writeBack(b);
  add(a, "y1");
  expect([namesOf(meet(a, b)), a.questions]).toEqual([["a1", "a2", "y1", "z1"], {}]);
});

it("equal lines of two users both stay if they repeat an id", () => {
  const [a, b] = sites({ lines: [lineOf("a1")] });
  add(add(a, "y1"), "a2");
  add(b, "a2");
  expect(namesOf(meet(a, b))).toEqual(["a1", "a2", "a2", "y1"]);
});

it("equal lines of two saves both stay beside a repeated id", () => {
  const [a, b] = sites({ lines: [lineOf("a1")] });
  for (const site of [a, b]) send(site, site.read(), ["a1", "x1"], site.node);
  add(add(b, "a2"), "y1");
  expect(namesOf(meet(a, b))).toEqual(["a1", "a2", "x1", "x1", "y1"]);
});

it.each([
  ["as it was", ["a", "x", "y"]],
  ["moved", ["x", "a", "y"]],
  ["removed", ["a", "y"]],
])("a resend with a base changes nothing if the document has its element: %s", (_, later) => {
  const [site] = sites({ list: ["a"] });
  const how = { read: site.read(), base: site.value, receipt: new Uint8Array(8).fill(7), attempt: "retry" } as const;
  site.edit("put", { list: ["a", "x"] }, how);
  site.save({ list: ["a", "x", "y"] }).save({ list: later });
  site.edit("put", { list: ["a", "x"] }, { ...how, isForgotten: true });
  expect([site.value, site.questions]).toEqual([{ list: later }, {}]);
});

it("a resend with a base counts its vote once, and another user's equal save is not taken for it", () => {
  const pollOf = (votes: number): object => ({ options: [{ label: "pizza", votes }] });
  const [site] = sites(pollOf(0), { "/options/*/votes": "sum" });
  const how = { read: site.read(), base: site.value, receipt: new Uint8Array(8).fill(7), attempt: "retry" } as const;
  site.edit("put", pollOf(1), how);
  site.edit("put", pollOf(1), { ...how, isForgotten: true });
  expect([site.value, site.questions]).toEqual([pollOf(1), {}]);
  site.edit("put", pollOf(1), { ...how, isForgotten: true, receipt: new Uint8Array(8).fill(8) });
  expect(Object.keys(site.questions)).toEqual(["/options"]);
});

describe("I2713: what one side has done to a resent line holds", () => {
  const edit = (site: Site, change: (lines: { name: string }[]) => unknown): Site =>
    site.update(({ lines }) => change(lines), "put");
  const remove = (site: Site, name: string): Site =>
    edit(site, (lines) => lines.splice(lines.map((line) => line.name).indexOf(name), 1));
  const rename = (site: Site, name: string, to: string): Site =>
    edit(site, (lines) =>
      Object.assign(
        lines.find((line) => line.name === name)!,
        { name: to },
      ),
    );

  const firstSides: Record<string, [(site: Site) => unknown, string[]]> = {
    "it is removed": [(site) => remove(site, "x1"), []],
    "it is changed": [(site) => rename(site, "x1", "x2"), ["x2"]],
    "a new line gets its id": [(site) => add(remove(site, "x1"), "x2"), ["x2"]],
    "it is removed while its id is repeated": [(site) => add(remove(add(site, "x2"), "x1"), "z1"), ["x2", "z1"]],
    "it is removed before an id is repeated": [(site) => add(add(remove(site, "x1"), "z1"), "z2"), ["z1", "z2"]],
    "it is left alone": [(site) => add(site, "z1"), ["x1", "z1"]],
  };
  const secondSides: Record<string, [(site: Site) => unknown, string[]]> = {
    "a write-back": [writeBack, []],
    "another line": [(site) => add(site, "y1"), ["y1"]],
    "a repeated id": [(site) => add(site, "a2"), ["a2"]],
    "an id that was repeated for a while": [(site) => add(remove(add(site, "a2"), "a2"), "y1"), ["y1"]],
  };
  const cases = Object.keys(firstSides).flatMap((first) => Object.keys(secondSides).map((second) => [first, second]));

  it.each(cases)("%s, beside %s", (first, second) => {
    const [a, b] = sites({ lines: [lineOf("a1")] });
    const read = a.read();
    for (const site of [a, b]) send(site, read, ["a1", "x1"]);
    const [onA, ofA] = firstSides[first!]!;
    const [onB, ofB] = secondSides[second!]!;
    onA(a);
    onB(b);
    const expected = ["a1", ...ofA, ...ofB].sort();
    expect([namesOf(meet(a, b)), a.questions]).toEqual([expected, {}]);
    expect(namesOf(meet(add(a, "n1"), b))).toEqual([...expected, "n1"].sort());
  });

  it("also if the line repeats an id when it is sent", () => {
    const [a, b] = sites({ lines: [lineOf("a1")] });
    const read = a.read();
    for (const site of [a, b]) send(site, read, ["a1", "a2"]);
    add(remove(a, "a2"), "z1");
    add(b, "y1");
    expect([namesOf(meet(a, b)), a.questions]).toEqual([["a1", "y1", "z1"], {}]);
  });

  it("also if the line has a counter", () => {
    const [a, b] = sites({ lines: [lineOf("a1")] }, { "/lines/*/qty": "sum" });
    const how = { read: a.read(), receipt: new Uint8Array(8).fill(7) };
    for (const site of [a, b])
      site.edit("put", { lines: [lineOf("a1"), { ...lineOf("x1"), qty: 2 }] }, { ...how, node: site.node });
    remove(a, "x1");
    add(b, "y1");
    expect([namesOf(meet(a, b)), a.questions]).toEqual([["a1", "y1"], {}]);
  });

  it("but a change on the other side is a conflict with its removal", () => {
    const [a, b] = sites({ lines: [lineOf("a1")] });
    const read = a.read();
    for (const site of [a, b]) send(site, read, ["a1", "x1"]);
    remove(a, "x1");
    rename(b, "x1", "x2");
    expect(Object.values(meet(a, b).questions).flat()).toContainEqual(lineOf("x2"));
  });

  it("and an equal line of another save stays", () => {
    const [a, b] = sites({ lines: [lineOf("a1")] });
    const read = a.read();
    for (const site of [a, b]) send(site, read, ["a1", "x1"], site.node);
    add(remove(add(a, "x2"), "x1"), "z1");
    add(add(b, "y1"), "a2");
    expect(namesOf(meet(a, b))).toContain("x1");
  });
});

it("I2714: a save with an old base is no copy of a list that has repeated an id since", () => {
  const [site] = sites({ lines: ["a1", "b1"].map(lineOf) });
  const how = { read: site.read(), base: site.value, isForgotten: true };
  add(add(site, "c1"), "b2").update(({ lines }) => (lines[0].name = "a2"), "put");
  site.edit("put", { lines: ["a3", "b1"].map(lineOf) }, how);
  const rest = ["b1", "c1", "b2"];
  expect(site.questions).toEqual({ "/lines": ["a2", "a3"].map((name) => [name, ...rest].map(lineOf)) });
});
