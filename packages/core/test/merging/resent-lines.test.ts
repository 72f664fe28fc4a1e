/** A save that both sides of a network partition have run adds its line once, also where some versions repeat an id (I2711). */
import { expect, it } from "vitest";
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
