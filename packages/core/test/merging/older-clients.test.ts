/** A client of release 0.3 is shown another merge than this release's (I907). test/upgrade has the same with the real client. */
import { expect, it } from "vitest";
import { besideConflicts } from "../../src/merging/write/beside-conflicts.js";
import { showDocument } from "../../src/merging/read/document.js";
import { asReadBy } from "../../src/merging/write/older-clients.js";
import { meet, sites, type Site } from "./sites.js";
import { bytesOf, hashing } from "./support.js";

function updateAsRelease03(site: Site, change: (value: Site["value"]) => unknown): Site {
  const { versions, context } = site.read();
  const options = { ...hashing, olderRelease: "0.3" as const };
  const value = structuredClone(showDocument(asReadBy("0.3", versions, hashing), site.rules, hashing)?.value);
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
  const site = updateAsRelease03(cart(), change);
  expect([site.value.items, site.questions]).toEqual([items, {}]);
});

it.each([
  ["a sale", (value) => value.n--, { "/n": [497, 96] }],
  ["the other candidate, as it has seen it", (value) => (value.n = 500), {}],
])("to a sum of which it has missed a sale: %s", (_, change, questions) => {
  const [a, b] = sites({ n: 100 }, { "/n": "sum" });
  meet(a.replace({ n: 500 }), b.patch({ increment: { "/n": -1 } }));
  meet(a.patch({ increment: { "/n": -1 } }), b.patch({ increment: { "/n": -1 } }));
  expect(updateAsRelease03(a, change).questions).toEqual(questions);
});
