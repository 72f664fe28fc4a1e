/** I1190: what a schema derives merges with the versions of writers that have no such schema, and loses nothing. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { count } from "../counts.js";
import { meet, sites, type Site } from "./sites.js";

const SUMS = { "/count": "sum", "/qty": "sum" } as const;

/** An edit through a schema that renames `count`. */
function migrating(site: Site, by = 0): Site {
  const { count: qty, ...rest } = site.value;
  const start = [{ count: qty }, { qty }];
  site.edit("put", { ...rest, qty: qty + by }, { read: site.read(), node: site.node, start });
  return site;
}

it("a version without a record does not remove a field that it has never had", () => {
  const [a, b] = sites({ count: 5, title: "milk" }, SUMS, "values");
  const read = b.read();
  const node = b.node;
  b.edit("put", { count: 5, title: "tea" }, { read, node, isForgotten: true });
  const { value, questions } = meet(migrating(a), b);
  expect([value, questions]).toEqual([{ qty: 5, title: "tea" }, {}]);
});

it("a migration keeps the increments of the old field that only its own side has seen", () => {
  const [a, b] = sites({ count: 5 }, SUMS);
  a.patch({ increment: { "/count": 2 } });
  expect(meet(migrating(a), migrating(b, -1)).value).toEqual({ qty: 6 });
});

it("migrations of a counter that both sides have changed are a conflict, and not its double", () => {
  const [a, b, c] = sites({ count: 5, title: "milk" }, SUMS);
  a.patch({ increment: { "/count": 1 } });
  b.patch({ increment: { "/count": 2 } });
  c.save({ title: "tea" });
  expect(meet(migrating(a), migrating(b), c).questions).toEqual({ "/qty": [6, 7] });
});

it("no start, however wrong, makes a write fail or show another value than it has written", async () => {
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof({ maxDepth: 2 }, fc.constantFrom(0, 1, 7, "x", "x\ny", null), tie("object"), tie("list")),
    object: fc.dictionary(fc.constantFrom("id", "n", "s"), tie("value")),
    list: fc.array(tie("value"), { maxLength: 3 }),
  }));
  const document = fc.dictionary(fc.constantFrom("n", "s", "t", "u"), value, { noNullPrototype: true });
  const rules = { "/n": "sum", "/*/n": "sum", "/s": "set", "/t": "text" } as const;
  const write = fc.record({ next: document, shown: document, stored: fc.option(document), learns: fc.boolean() });
  const property = fc.property(document, fc.array(write, { maxLength: 5 }), (first, writes) => {
    const all = sites(first, rules);
    for (const [at, { next, shown, stored, learns }] of writes.entries()) {
      const site = all[at % 2]!;
      if (learns) meet(...all);
      const isAlone = site.read().versions.length === 1;
      const done = site.edit("put", next, { read: site.read(), node: site.node, start: [stored ?? site.value, shown] });
      if (typeof done === "string") expect(done).toBe("siblings");
      else if (isAlone) expect(JSON.stringify(site.value)).toBe(JSON.stringify(next));
    }
    expect(meet(...all).value).toBeDefined();
  });
  await fc.assert(property, { numRuns: count(300, 30_000) });
});
