// tier: more
/** Repeated reads of a queue do not pay for its deleted items. The tests count records and entries. */
import { expect, test } from "vitest";
import { UNCONFIRMED } from "../../../src/node/order/listing-entries.js";
import { spanUnder } from "../../../src/ordering/span.js";
import { count } from "../../counts.js";
import { valueOf } from "../consensus/register-cluster.js";
import { BY_PARTS, Shelf, UNREPAIRED, type Query } from "./shelf.js";
import { items, ORDERED, sortOf, workOf, writeAll } from "./work.js";

const INDEX = { index: BY_PARTS.id, equal: ["job"] };
const JOB = "job,1";
const READS: readonly Query[] = [{ key: "q" }, {}, INDEX, { ...INDEX, key: "q" }];

function indexedShelf(...[kind, settings]: ConstructorParameters<typeof Shelf>): Shelf {
  const shelf = new Shelf(kind, settings);
  shelf.indexes = [BY_PARTS];
  return shelf;
}

function firstOf(shelf: Shelf, by: string, query: Query): string | undefined {
  return valueOf(shelf.page(by, { limit: 1, ...query })).items[0]?.sort;
}

function unconfirmedAt({ cluster }: Shelf, name: string): number {
  return cluster.member(name).storage.disk.order.take(spanUnder(UNCONFIRMED), Infinity).length;
}

test("I1105: the owners confirm tombstones as fast as they are written", () => {
  const shelf = new Shelf("ordered-consistent");
  const all = items("q", 1_601);
  writeAll(shelf, all, "v");
  // So the deletes come in waves of 200, one for each flush, and a step of the confirmation takes a flush too.
  for (const { storage } of shelf.cluster.members.values()) storage.flushMs = 200;
  for (let at = 0; at < 1_600; at += 200) {
    writeAll(shelf, all.slice(at, at + 200));
    expect(unconfirmedAt(shelf, "n1")).toBeLessThanOrEqual(600);
  }
  expect(firstOf(shelf, "n1", { key: "q" })).toBe("01600");
});

test("I1105: readers pass the tombstones that were left from before a start only a few times", () => {
  const shelf = new Shelf("ordered-consistent", { members: 1 });
  writeAll(shelf, items("q", 1_501), "v");
  writeAll(shelf, items("q", 1_500));
  expect(unconfirmedAt(shelf, "n1")).toBe(1_500);
  shelf.cluster.kill("n1");
  shelf.cluster.restart("n1");
  shelf.cluster.member("n1").storage.flushMs = 20;
  shelf.cluster.settle();
  expect(unconfirmedAt(shelf, "n1")).toBeGreaterThan(1_000);
  const { records } = workOf(shelf, () => {
    for (let round = 0; round < 20; round++) {
      expect(firstOf(shelf, "n1", { key: "q" })).toBe("01500");
      shelf.cluster.timeline.run(20);
    }
  });
  expect(records).toBeLessThan(6 * 1_500);
});

test.each([
  ["ordered", 3],
  ["ordered-consistent", 4],
] as const)(
  "I1106: reads go round an owner that has missed the deletes, and show none of its items: %s, %i members",
  (kind, members) => {
    const shelf = indexedShelf(kind, { members, ...UNREPAIRED });
    const all = items("q", 301);
    const [stale, other] = shelf.ownersOf("q") as [string, string];
    const through = [...shelf.cluster.members.keys()];
    writeAll(shelf, all, JOB);
    shelf.without(stale, () => writeAll(shelf, all.toSpliced(150, 1), undefined, {}, other));
    const reads = [...READS, { key: "q", reverse: true }, { ...INDEX, reverse: true }];
    for (const by of through) {
      for (const query of reads)
        for (const limit of [1, 100]) {
          const work = workOf(shelf, () =>
            expect(shelf.read([by], { ...query, limit })).toMatchObject([{ sort: "00150" }]),
          );
          // Each owner looks at a whole page, but few of the items are read from a quorum.
          expect(work.records, JSON.stringify([by, query, limit])).toBeLessThan(3 * limit + 60);
        }
      expect(workOf(shelf, () => expect(shelf.list([by], { limit: 1 })).toEqual(["q"])).records).toBeLessThan(60);
    }
    // The stale owner is needed now. Only it and `other` have the new item.
    shelf.without(shelf.ownersOf("q")[2] as string, () => {
      shelf.write(other, "q", "00007", JOB);
      for (const query of READS) expect(shelf.read([stale], query).map(({ sort }) => sort)).toEqual(["00007", "00150"]);
    });
    for (const by of through) for (const query of READS) expect(firstOf(shelf, by, query)).toBe("00007");
  },
);

test("I1106: a consistent query of a local index takes no candidates from an owner that has missed the deletes", () => {
  const shelf = indexedShelf("ordered-consistent", UNREPAIRED);
  writeAll(shelf, items("q", 101), JOB);
  shelf.without("n3", () => writeAll(shelf, items("q", 100)));
  const query = { bucket: "b", key: "q", limit: 10, ...INDEX };
  const found = shelf.cluster.wait((done) =>
    shelf.cluster.node("n3").indexes.candidates(query, { via: "client", timeoutMs: 5_000 }, done),
  );
  expect(found).toMatchObject({ value: { names: [{ sort: "00100" }] } });
});

test.each(ORDERED)("I1106: an owner that has missed the deletes, and is needed, is passed only once: %s", (kind) => {
  const shelf = indexedShelf(kind, { ...UNREPAIRED, readRepair: true });
  writeAll(shelf, items("q", 101), JOB);
  shelf.without("n3", () => writeAll(shelf, items("q", 100)));
  shelf.without("n1", () => {
    expect(firstOf(shelf, "n3", INDEX)).toBe("00100");
    shelf.cluster.timeline.run(500);
    for (const query of READS) expect(workOf(shelf, () => firstOf(shelf, "n3", query)).records).toBeLessThan(10);
  });
});

test.each([
  ["ordered", 4, "all up"],
  ["ordered-consistent", 1, "all up"],
  ["ordered-consistent", 3, "one down"],
] as const)(
  "I1108: a late step of a steady queue costs what an early one costs: %s, %i members, %s",
  (kind, members, state) => {
    const shelf = indexedShelf(kind, { members });
    writeAll(shelf, items("q", 10), JOB);
    if (state === "one down") shelf.cluster.kill("n3");
    let first = 0;
    const step = (query: Query): number => {
      const { records, entries } = workOf(shelf, () => expect(firstOf(shelf, "n1", query)).toBe(sortOf(first)));
      shelf.write("n1", "q", sortOf(first), undefined);
      shelf.write("n1", "q", sortOf(10 + first++), JOB);
      return records + entries;
    };
    const costs = Array.from({ length: count(40, 500) }, () => READS.reduce((sum, query) => sum + step(query), 0));
    // The median leaves out the reads during which the reaper or the scrub has run.
    const medianOf = (some: number[]): number => some.sort((a, b) => a - b)[some.length >>> 1] as number;
    expect(medianOf(costs.slice(-10))).toBeLessThanOrEqual(1.5 * medianOf(costs.slice(0, 10)));
  },
);
