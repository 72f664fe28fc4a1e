/** An element that a resolution has kept against its removal is still the element that concurrent writers edit (I2721). */
import { describe, expect, it } from "vitest";
import { meet, sites, type Site } from "./sites.js";

const change = (site: Site, from: string, to: string): Site =>
  site.update(({ list }) => (list[list.indexOf(from)] = to), "put");

/** All three sites have a conflict between the removal of an element and its edit. */
function inConflict(): [Site, Site, Site] {
  const [a, b, c] = sites({ list: ["tea", "milk", "rice"] });
  a.save({ list: ["tea", "rice"] });
  change(b, "milk", "oat milk");
  meet(a, b, c);
  return [a, b, c];
}

const keep = (site: Site): Site => site.decide({ "/list": ["tea", "oat milk", "rice"] });
const milksOf = (site: Site): string[][] =>
  ((site.questions["/list"] ?? [site.value.list]) as string[][]).map((list) =>
    list.filter((each) => each.includes("milk")),
  );

describe("after a resolution has kept an element", () => {
  it("a concurrent edit of it does not double it", () => {
    const [a, b] = inConflict();
    keep(a);
    change(b, "oat milk", "cold oat milk");
    expect(milksOf(meet(a, b)).flat()).toContain("cold oat milk");
    expect(Math.max(...milksOf(a).map(({ length }) => length))).toBe(1);
  });

  it("it is still there once when the resolving side has gone on", () => {
    const [a, b, c] = inConflict();
    c.learn(keep(a));
    change(b, "oat milk", "cold oat milk");
    meet(a, b).update(({ list }) => list.push("figs"), "put");
    change(c, "oat milk", "warm oat milk");
    expect(milksOf(meet(a, c)).flat()).toEqual(expect.arrayContaining(["cold oat milk", "warm oat milk"]));
    expect(Math.max(...milksOf(a).map(({ length }) => length))).toBe(1);
  });

  it("a concurrent edit of another element leaves the conflict resolved", () => {
    const [a, b] = inConflict();
    keep(a);
    change(b, "rice", "brown rice");
    expect([meet(a, b).value.list, a.questions]).toEqual([["tea", "oat milk", "brown rice"], {}]);
  });

  it("an equal resolution does not double it", () => {
    const [a, b] = inConflict();
    expect([meet(keep(a), keep(b)).value.list, a.questions]).toEqual([["tea", "oat milk", "rice"], {}]);
  });

  it("a late version of the side that removed it does not remove it again", () => {
    const [a, b, c] = sites({ list: ["tea", "milk", "rice"] });
    c.learn(a.save({ list: ["tea", "rice"] })).save({ list: ["tea", "rice", "figs"] });
    keep(meet(a, change(b, "milk", "oat milk")));
    expect([meet(a, c).value.list, a.questions]).toEqual([["tea", "oat milk", "rice", "figs"], {}]);
  });
});
