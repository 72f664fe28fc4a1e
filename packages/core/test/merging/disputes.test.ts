/** What keeps a conflicting value of a list or a text alive through later writes. */
import { describe, expect, it } from "vitest";
import type { MarkedCandidate } from "../../src/merging/record/record.js";
import { disputing } from "../../src/merging/sequences/rivals.js";
import { meet, sites } from "./sites.js";

describe("I2722: an item that equals a rival's, and is added elsewhere, ends no conflict", () => {
  it("in a text", () => {
    const [a, b] = sites({ text: "soup\nopen\ntea\n" }, { "/text": "text" });
    meet(a.save({ text: "soup\npaid\ntea\n" }), b.save({ text: "soup\nvoid\ntea\n" }));
    a.save({ text: "soup\nvoid\ntea\npaid\n" });
    expect(a.questions).toEqual({ "/text": ["soup\npaid\ntea\npaid\n", "soup\nvoid\ntea\npaid\n"] });
  });

  it("in a list", () => {
    const [a, b] = sites({ bill: ["soup", "water", "tea"] });
    meet(a.save({ bill: ["soup", "beer", "tea"] }), b.save({ bill: ["soup", "wine", "tea"] }));
    a.save({ bill: ["soup", "wine", "tea", "beer"] });
    expect(a.questions["/bill"]).toEqual(["beer", "wine"].map((drink) => ["soup", drink, "tea", "beer"]));
  });

  it("but one that is added next to the shown item does", () => {
    const [a, b] = sites({ bill: ["soup", "water", "tea"] });
    meet(a.save({ bill: ["soup", "beer", "tea"] }), b.save({ bill: ["soup", "wine", "tea"] }));
    a.save({ bill: ["soup", "wine", "beer", "tea"] });
    expect([a.value.bill, a.questions]).toEqual([["soup", "wine", "beer", "tea"], {}]);
  });
});

it("I2723: a conflicting list stays if only its order is its own", () => {
  const group = {};
  const candidateOf = (letters: string, from?: object): MarkedCandidate =>
    ({ value: letters.split(""), marks: [], versions: [], group: from }) as unknown as MarkedCandidate;
  const rivals = ["acbdxy", "dabcx", "acbdx"].map((letters) => candidateOf(letters, group));
  const kept = disputing(candidateOf("abcd"), rivals).map(({ candidate }) => (candidate.value as string[]).join(""));
  expect(kept).toEqual(["abcd", "acbdxy", "dabcx"]);
});
