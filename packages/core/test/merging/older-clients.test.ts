/** A client of an earlier release is shown another merge than this release's (I907). test/upgrade has the same with the real client. */
import { describe, expect, it } from "vitest";
import type { OlderRelease } from "../../src/base/document-action.js";
import { besideConflicts } from "../../src/merging/write/beside-conflicts.js";
import { showDocument } from "../../src/merging/read/document.js";
import { asReadBy } from "../../src/merging/write/older-clients.js";
import { meet, sites, type Site } from "./sites.js";
import { bytesOf, hashing } from "./support.js";

function updateAs(olderRelease: OlderRelease, site: Site, change: (value: Site["value"]) => unknown): Site {
  const { versions, context } = site.read();
  const options = { ...hashing, olderRelease };
  const value = structuredClone(showDocument(asReadBy(olderRelease, versions, hashing), site.rules, hashing)?.value);
  change(value);
  const written = { value: bytesOf(JSON.stringify(value)), contentType: "application/json" };
  for (const version of besideConflicts(versions, written, site.rules, options)) site.store(version, context, 1);
  return site;
}

function cart(): Site {
  const [a, b] = sites({ items: ["book"], n: 0 });
  return meet(a.save({ items: ["book", "pen"] }), b.save({ items: ["book", "ink"] }));
}

it.each([
  ["an append", (value) => value.items.push("lamp"), ["book", "pen", "ink", "lamp"]],
  ["a removal", (value) => value.items.pop(), ["book", "pen"]],
  ["another field", (value) => value.n++, ["book", "pen", "ink"]],
  ["its own merge", (value) => value.items.push("pen"), ["book", "ink", "pen"]],
  ["the other candidate", (value) => (value.items = ["book", "pen"]), ["book", "pen"]],
  ["a new list", (value) => (value.items = ["cup"]), ["cup", "pen"]],
])("to a list that it takes for a question: %s", (_, change, items) => {
  const site = updateAs("0.3", cart(), change);
  expect([site.value.items, site.questions]).toEqual([items, {}]);
});

it.each([
  ["a sale", (value) => value.n--, { "/n": [497, 96] }],
  ["the other candidate, as it has seen it", (value) => (value.n = 500), {}],
])("to a sum of which it has missed a sale: %s", (_, change, questions) => {
  const [a, b] = sites({ n: 100 }, { "/n": "sum" });
  meet(a.replace({ n: 500 }), b.patch({ increment: { "/n": -1 } }));
  meet(a.patch({ increment: { "/n": -1 } }), b.patch({ increment: { "/n": -1 } }));
  expect(updateAs("0.3", a, change).questions).toEqual(questions);
});

describe("a client of release 0.5", () => {
  const cards = (ids: string): object[] => Array.from(ids, (id) => ({ id }));

  it.each([
    ["another field", (value) => value.n++, "cabdeghf"],
    ["a move", (value) => value.cards.push(value.cards.shift()), "cbdeghfa"],
  ])("keeps the move that it has seen only in a conflict: %s", (_, change, ids) => {
    const [a, b] = sites({ cards: cards("abcdefgh"), n: 0 });
    meet(a.save({ cards: cards("cabdefgh") }), b.save({ cards: cards("abcdeghf") }));
    expect([updateAs("0.5", a, change).value.cards, a.questions]).toEqual([cards(ids), {}]);
  });

  it("keeps the edit of a removed value that it has seen only in a conflict", () => {
    const [a, b, c] = sites({ card: { x: 0, y: 0 }, n: 0 });
    meet(a.save({ card: null }), b.save({ card: { x: 1, y: 0 } }), c.save({ card: { x: 0, y: 1 } }));
    expect(updateAs("0.5", a, (value) => value.n++).questions).toEqual({ "/card": [null, { x: 1, y: 1 }] });
  });
});
