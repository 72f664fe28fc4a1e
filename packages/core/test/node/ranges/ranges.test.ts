/** Ranges, scans and indexes at their limits: large collections, little memory, full disks, damage, splits, and bad input. */
import { expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { ItemPage } from "../../../src/node/api/ranges.js";
import type { Transacted } from "../../../src/wire/messages.js";
import { valueOf } from "../consensus/register-cluster.js";
import { spaces } from "../../../src/ordering/spaces.js";
import { spanUnder } from "../../../src/ordering/span.js";
import { BY_PARTS, Shelf, UNREPAIRED, type Query } from "./shelf.js";

const ALL = ["n1", "n2", "n3"];
const sorts = (shelf: Shelf, by: string, query: Query): unknown[] => shelf.read([by], query).map(({ sort }) => sort);
const failureOf = (outcome: Outcome<unknown>) => (outcome.ok ? undefined : outcome.failure);

/** Returns what lets the build go on. */
function loseOrder({ cluster }: Shelf, name: string): () => void {
  const { storage } = cluster.member(name);
  const scan = storage.scan.bind(storage);
  const held: (() => void)[] = [];
  storage.scan = (...asked) => void held.push(() => scan(...asked));
  storage.loseOrder();
  return () => {
    storage.scan = scan;
    for (const run of held) run();
  };
}

test("I413: while an owner builds its order the others answer at once, and without them the error says why", () => {
  const shelf = new Shelf("ordered");
  const { timeline } = shelf.cluster;
  shelf.fill("k", 5);
  const goOn = loseOrder(shelf, "n1");
  const startMs = timeline.nowMs;
  for (const by of ALL) for (const query of [{ key: "k" }, {}]) expect(shelf.read([by], query)).toEqual(shelf.rows);
  expect(timeline.nowMs - startMs).toBeLessThan(50);
  shelf.cluster.kill("n3");
  expect(failureOf(shelf.page("n1", { key: "k" }, 1_000))).toMatchObject({
    code: "overloaded",
    detail: expect.stringMatching(/still sorting/),
    retryAfterMs: 1_000,
  });
  shelf.write("n1", "k", "meanwhile", "v");
  timeline.after(500, goOn);
  expect(shelf.read(["n1"], { key: "k" })).toEqual(shelf.rows);
});

test("a scan passes through a large collection in its order, and goes on behind an item that does not exist", () => {
  const shelf = new Shelf("ordered", { members: 1 });
  shelf.fill("large", 400);
  for (let at = 0; at < 30; at++) shelf.write("n1", `k${at}`, "", "v");
  const all = shelf.read(["n1"], { limit: 70 });
  const at = all.findIndex(({ key }) => key === "large");
  expect([all.length, all.slice(at, at + 400)]).toEqual([430, shelf.rows.slice(0, 400)]);
  expect(shelf.read(["n1"], { after: { key: "large", sort: "00009x" } })).toEqual(all.slice(at + 10));
  const index = Math.floor((Number(shelf.keyOf("large").hash >> 48n) * 1e6) / 2 ** 16);
  const inSegments = [-1, 0, 1].map(
    (step) => shelf.read(["n1"], { segment: { index: index + step, total: 1e6 } }).length,
  );
  expect(inSegments).toEqual([0, 400, 0]);
});

test.each(["ordered", "ordered-consistent"] as const)(
  "owners that agree cost one round trip, and a page ends at its bytes: %s",
  (kind) => {
    const shelf = new Shelf(kind);
    const { timeline } = shelf.cluster;
    shelf.fill("k", 20, "v".repeat(1_000));
    timeline.run(100);
    const startMs = timeline.nowMs;
    expect(valueOf(shelf.page("n2", { key: "k", limit: 20 }))).toMatchObject({ items: { length: 20 }, cursor: null });
    expect(timeline.nowMs - startMs).toBeLessThanOrEqual(3);
    expect(valueOf(shelf.page("n2", { key: "k", bytesMax: 2_500 })).items).toHaveLength(3);
  },
);

test.each([false, true])("I414: an owner with a damaged record does not answer for it; order lost: %s", (isLost) => {
  const shelf = new Shelf("ordered", UNREPAIRED);
  shelf.without("n3", () => shelf.write("n1", "k", "1", "v"));
  const { id, hash, partition } = shelf.keyOf("k", "1");
  shelf.cluster.kill("n2");
  shelf.cluster.member("n1").storage.damage({ key: id, hash, partition });
  if (isLost) shelf.cluster.member("n1").storage.loseOrder();
  for (const query of [{ key: "k" }, {}]) expect(failureOf(shelf.page("n3", query))?.code).toBe("quorum-not-met");
  shelf.cluster.restart("n2");
  shelf.cluster.timeline.until(() => shelf.cluster.node("n1").healing === 0, 60_000, "the repair", 100);
  shelf.cluster.timeline.run(1_100);
  shelf.cluster.kill("n2");
  expect(sorts(shelf, "n3", { key: "k" })).toEqual(["1"]);
});

test("I414: a partition whose only record is damaged does not seem empty after a start", () => {
  const shelf = new Shelf("ordered", { members: 1 });
  shelf.write("n1", "k", "1", "v");
  const { id, hash, partition } = shelf.keyOf("k", "1");
  shelf.cluster.kill("n1");
  const { storage } = shelf.cluster.member("n1");
  storage.damage({ key: id, hash, partition });
  // The log's index knows of the damage, and so does not show the record.
  storage.scanIndex = (each, _from, _to, _visit, done) =>
    done(each === partition ? { damaged: 1, hashes: [hash] } : { damaged: 0 });
  shelf.cluster.restart("n1");
  shelf.cluster.timeline.run(500);
  expect(shelf.page("n1", { key: "k" }).ok).toBe(false);
});

test("I416: a write that a full disk has refused leaves the item in the index", () => {
  const shelf = new Shelf("ordered", { members: 1 });
  shelf.indexes = [BY_PARTS];
  shelf.write("n1", "k", "1", "red,1");
  expect(sorts(shelf, "n1", { index: "parts", equal: ["red"] })).toEqual(["1"]);
  shelf.cluster.member("n1").storage.full = true;
  expect(() => shelf.write("n1", "k", "1", "blue,1")).toThrow("storage-full");
  expect(sorts(shelf, "n1", { index: "parts", equal: [] })).toEqual(["1"]);
});

test("I416: a transaction is in ranges and indexes as soon as it is acknowledged", () => {
  const shelf = new Shelf("ordered-consistent");
  const { cluster } = shelf;
  shelf.indexes = [BY_PARTS];
  const operations = ["1", "2"].map(
    (sort) => ({ op: "put", bucket: "b", key: "k", sort, value: cluster.bytes(`red,${sort}`) }) as const,
  );
  const pages: Outcome<ItemPage>[] = [];
  const read = (outcome: Outcome<Transacted>): void => {
    valueOf(outcome);
    for (const query of [{ key: "k" }, { index: "parts", equal: ["red"] }])
      shelf.begin("n2", query, (page) => pages.push(page));
  };
  cluster.node("n1").transact({ kind: "transact", operations }, { via: "client", timeoutMs: 2_000 }, read);
  cluster.timeline.until(() => pages.length === 2, 2_000, "the pages");
  expect(pages.map((page) => valueOf(page).items.length)).toEqual([2, 2]);
});

test("an index is built for existing items, is ready then, and is dropped with its definition", () => {
  const shelf = new Shelf("ordered");
  const { cluster } = shelf;
  const isReady = (): Outcome<boolean> =>
    cluster.wait((done) => cluster.node("n1").indexes.isReady("b", "parts", 5_000, done));
  for (let at = 0; at < 6; at++) shelf.write("n1", `k${at}`, "s", `red,${at >> 1}`);
  expect(failureOf(isReady())?.code).toBe("not-found");
  for (const name of ALL) cluster.member(name).storage.readDelayMs = 100;
  shelf.indexes = [BY_PARTS];
  expect(isReady()).toEqual({ ok: true, value: false });
  cluster.timeline.run(5_000);
  expect(isReady()).toEqual({ ok: true, value: true });
  const keys = (more: object): string[] =>
    shelf.read(ALL, { index: "parts", equal: [], ...more }).map(({ key }) => key);
  const after = { indexKey: ["red", "1"], key: "k2", sort: "s" };
  expect([keys({ after }), keys({ after, reverse: true })]).toEqual([
    ["k3", "k4", "k5"],
    ["k1", "k0"],
  ]);
  expect([0, 1, 2].flatMap((index) => keys({ segment: { index, total: 3 } })).sort()).toEqual(keys({}));
  shelf.indexes = [];
  cluster.timeline.run(5_000);
  const span = spanUnder(Uint8Array.of(spaces.index));
  expect(cluster.wait((done) => cluster.member("n2").storage.range(span, 1, done))).toEqual([]);
});

test("a member that is cut off refuses, unless the query is content with fewer owners", () => {
  const shelf = new Shelf("ordered");
  shelf.indexes = [BY_PARTS];
  shelf.write("n1", "k", "1", "red,1");
  for (const other of ["n2", "n3"]) shelf.cluster.cut("n1", other);
  for (const query of [{ key: "k" }, {}, { index: "parts", equal: [] }]) {
    expect(sorts(shelf, "n1", { ...query, orFewer: true })).toEqual(["1"]);
    expect(failureOf(shelf.page("n1", query, 1_000))?.code).toBe("quorum-not-met");
  }
});

test("a bucket that was deleted and created again has none of its former items", () => {
  const shelf = new Shelf("ordered");
  shelf.write("n1", "k", "old", "v");
  expect(sorts(shelf, "n1", { key: "k" })).toEqual(["old"]);
  valueOf(shelf.cluster.wait<Outcome<unknown>>((done) => shelf.cluster.node("n1").deleteBucket("b", done)));
  expect(failureOf(shelf.page("n1", { key: "k" }))).toMatchObject({
    code: "kind-fixed",
    detail: expect.stringMatching(/not ordered/),
  });
  shelf.cluster.timeline.run(1_000);
  shelf.create();
  shelf.write("n1", "k", "new", "v");
  expect(sorts(shelf, "n1", { key: "k" })).toEqual(["new"]);
});

test("bad input is refused with its cause", () => {
  const shelf = new Shelf("ordered-consistent", { members: 1 });
  shelf.fill("k", 2);
  const { cursor } = valueOf(shelf.page("n1", { key: "k", limit: 1 }));
  const refused: readonly (readonly [Query, RegExp])[] = [
    [{ key: "" }, /key is empty/],
    [{ key: "k", limit: 0 }, /1-10000 items/],
    [{ key: "k", r: 1 }, /r cannot be 1/],
    [{ key: "k", cursor: "?" }, /cursor/],
    [{ key: "k", cursor, reverse: true }, /cursor/],
    [{ key: "k", start: "x".repeat(70_000) }, /bound is longer/],
    [{ segment: { index: 2, total: 2 } }, /no segment 2 of 2/],
  ];
  for (const [query, detail] of refused)
    expect(failureOf(shelf.page("n1", query))).toMatchObject({
      code: "bad-parameter",
      detail: expect.stringMatching(detail),
    });
});

test("I576: the index entry that a damaged record has left goes when queries meet it", () => {
  const shelf = new Shelf("ordered");
  const { cluster } = shelf;
  const { storage } = cluster.member("n2");
  shelf.indexes = [BY_PARTS];
  shelf.write("n1", "k", "1", "red,1");
  cluster.timeline.run(2_000);
  const { partition, hash, id } = shelf.keyOf("k", "1");
  storage.damage({ partition, hash, key: id });
  shelf.write("n1", "k", "1", "blue,1");
  const entries = (): unknown => {
    cluster.timeline.run(5_000);
    return cluster.wait((done) => storage.range(spanUnder(Uint8Array.of(spaces.index)), 9, done));
  };
  expect(entries()).toHaveLength(2);
  expect(sorts(shelf, "n1", { index: "parts", equal: [], r: "all" })).toEqual(["1"]);
  expect(entries()).toHaveLength(1);
});

test("a member that has built an index past a damaged record does not answer for its partition", () => {
  const shelf = new Shelf("ordered", { members: 1 });
  shelf.write("n1", "k", "1", "red,1");
  const { partition, hash, id } = shelf.keyOf("k", "1");
  shelf.cluster.member("n1").storage.damage({ partition, hash, key: id });
  shelf.indexes = [BY_PARTS];
  expect(failureOf(shelf.page("n1", { index: "parts", equal: [] }))?.code).toBe("quorum-not-met");
});

test("an item with a concurrent delete beside its value has no single value, as in a read of it", () => {
  const shelf = new Shelf("ordered", { members: 1 });
  const { cluster } = shelf;
  const { id } = shelf.keyOf("k", "1");
  const { context } = valueOf(cluster.put("n1", "", "old", { id }));
  for (const value of ["new", undefined]) valueOf(cluster.put("n1", "", value, { id, context }));
  expect(valueOf(shelf.page("n1", { key: "k" })).items.map(({ value }) => value)).toEqual([undefined]);
});
