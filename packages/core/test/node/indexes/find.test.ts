// tier: more
/** The indexes in a bucket's settings, on a cluster in memory: one test for each way in which a find can go wrong. */
import { expect, test, vi } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { BucketChange } from "../../../src/node/api/api.js";
import { indexesToBuild } from "../../../src/node/api/index-settings.js";
import { documentIndexes } from "../../../src/node/order/document-indexes.js";
import type { Transacted } from "../../../src/wire/transaction-messages.js";
import { testPrimitives } from "../../primitives.js";
import { valueOf } from "../consensus/register-cluster.js";
import { UNREPAIRED } from "../ranges/shelf.js";
import { Library, type Asked } from "./library.js";

const failureOf = (outcome: Outcome<unknown>) => (outcome.ok ? undefined : outcome.failure);
const ALL = ["n1", "n2", "n3"];
const byN = { paths: ["/n"] };
const byTag = { paths: ["/tags/*", "/n"] };
const mine = { paths: ["/n"], local: true };

function indexed(change: BucketChange, ...options: ConstructorParameters<typeof Library>): Library {
  const library = new Library(...options);
  valueOf(library.configure(change));
  return library;
}

const withN = (library: Library, n: number, by?: string): string[] => library.found({ index: "byN", equal: [n] }, by);

test("I1001: a document is found by its merged value, and at no sibling's place", () => {
  const library = indexed({ indexes: { both: { paths: ["/a", "/b"] }, byN }, merge: { "/n": "sum" } }, "plain");
  library.save("k", { a: 0, b: 0, n: 10 });
  library.race("k", [
    { a: 1, b: 0, n: 9 },
    { a: 0, b: 1, n: 9 },
  ]);
  expect([8, 9, 10].map((n) => withN(library, n))).toEqual([["k"], [], []]);
  expect(library.found({ index: "both" })).toEqual(["k"]);
  expect([0, 1].map((b) => library.found({ index: "both", equal: [1, b] }))).toEqual([[], ["k"]]);
});

test("I1001: at a conflict the newest value counts, and a value outlives a concurrent delete", () => {
  const library = indexed({ indexes: { byN } }, "plain");
  for (const key of ["k", "raced"]) library.save(key, { n: 0 });
  library.race("k", [{ n: 2 }, { n: 1 }]);
  library.race("raced", [{ n: 3 }, undefined]);
  expect([0, 1, 2, 3].map((n) => withN(library, n))).toEqual([[], ["k"], [], ["raced"]]);
});

test("a document that matches only as a merge is found once a read has brought its siblings together", () => {
  const library = indexed({ indexes: { byN }, merge: { "/n": "sum" } }, "plain", { hints: false, antiEntropy: false });
  const { cluster } = library;
  library.save("k", { n: 10 }, { w: "all" });
  const context = cluster.contextOf("n1", "k");
  const pairs = [
    ["n1", "n2"],
    ["n1", "n3"],
    ["n2", "n3"],
  ] as const;
  for (const [a, b] of pairs) cluster.cut(a, b);
  for (const by of ["n1", "n2"]) library.save("k", { n: 9 }, { context, w: 1 }, by);
  cluster.timeline.run(10_000);
  for (const [a, b] of pairs) cluster.heal(a, b);
  cluster.settle();
  valueOf(cluster.get("n1", "k", { r: "all" }));
  cluster.timeline.run(100);
  expect([8, 9].map((n) => withN(library, n))).toEqual([["k"], []]);
});

test("I1003: a rule that reaches an index builds it again, and other changes keep it", () => {
  const library = indexed({ indexes: { byN } }, "plain", { members: 1 });
  const ids = (): string[] =>
    library.cluster
      .node("n1")
      .indexesOf("b")
      .map(({ id }) => id);
  library.save("k", { n: 10 });
  library.race("k", [{ n: 9 }, { n: 7 }]);
  const before = ids();
  const unrelated = { merge: { "/other": "sum" }, r: "all", ttl: 900, indexes: { renamed: byN, byN } } as const;
  for (const change of [unrelated, { changes: "values" } as const]) valueOf(library.configure(change));
  expect([ids(), withN(library, 7)]).toEqual([before, ["k"]]);
  valueOf(library.configure({ merge: { "/n": "sum" } }));
  expect([6, 7].map((n) => withN(library, n))).toEqual([["k"], []]);
  library.save("k", { n: 1 });
  library.cluster.timeline.run(3_000);
  expect(library.storedEntries()).toHaveLength(1);
  valueOf(library.configure({ merge: null }));
  expect([ids(), withN(library, 1)]).toEqual([before, ["k"]]);
});

test("I1015: an index of release 0.4 is built again, and members still ask for it by its id of then", () => {
  const { id, peerId } = documentIndexes(testPrimitives, { indexes: { byN } }).get("byN") ?? {};
  expect(peerId).toBe("187ae8b1788018f7");
  expect(id).not.toBe(peerId);
});

test("I1003: the rules that count are those at, above and below the top-level fields", () => {
  const indexes = { deep: { paths: ["/a/b"] }, listed: { paths: ["/*/n"] } };
  const rebuiltBy = (path: string): string[] => indexesToBuild({ indexes }, { indexes, merge: { [path]: "newest" } });
  for (const path of ["", "/a", "/a/c", "/*", "/*/x"]) expect(rebuiltBy(path)).toEqual(["deep", "listed"]);
  expect(rebuiltBy("/ab")).toEqual(["listed"]);
  const one = { "/a": "max", "/a/b": "sum" } as const;
  const other = { "/a/b": "sum", "/a": "max" } as const;
  expect(indexesToBuild({ indexes, merge: one }, { indexes, merge: other })).toEqual([]);
});

test("siblings are merged only if the merge can move them, and a value is parsed once for all indexes", () => {
  const library = new Library("plain", { members: 1 });
  library.save("k", { n: 1, x: 0 });
  library.race("k", [
    { n: 1, x: 1 },
    { n: 1, x: 2 },
  ]);
  const { siblings } = library.cluster.stateOf(library.cluster.get("n1", "k"));
  const isMerged = (change: Parameters<typeof documentIndexes>[1]): boolean =>
    documentIndexes(testPrimitives, change).get("byN")?.mergedOf?.(testPrimitives, siblings) !== undefined;
  expect(isMerged({ indexes: { byN }, merge: { "/x": "sum" } })).toBe(false);
  expect(isMerged({ indexes: { byN }, merge: { "/n": "sum" } })).toBe(true);
  expect(isMerged({ indexes: { byN, byX: { paths: ["/x"] } } })).toBe(true);
  const parse = vi.spyOn(JSON, "parse");
  const value = { ...siblings[0] } as (typeof siblings)[0];
  for (const index of documentIndexes(testPrimitives, { indexes: { byN, byTag } }).values()) index.keysOf(value, "k");
  const { length } = parse.mock.calls;
  parse.mockRestore();
  expect(length).toBe(1);
});

test("I1004: a local index shows only its key's items, and needs only its key's owners", () => {
  const library = indexed({ indexes: { mine } }, "ordered", { members: 5 });
  const keys = ["ada", "ad", "adam", ...Array.from({ length: 30 }, (_, at) => `user${at}`)];
  for (const key of keys) library.save({ key, sort: "s" }, { n: 1 });
  const owners = library.ownersOf("ada");
  for (const name of library.cluster.members.keys()) if (!owners.includes(name)) library.cluster.kill(name);
  for (const filter of [{}, { equal: [1] }, { start: 0, reverse: true }])
    expect(library.found({ index: "mine", key: "ada", ...filter }, owners[0])).toEqual(["ada"]);
});

test("each result's cursor continues behind it, also among equal values and after its document has gone", () => {
  const library = indexed({ indexes: { byN } }, "ordered");
  for (const key of ["k10", "k1", "k2"]) for (const sort of ["", "a"]) library.save({ key, sort }, { n: 1 });
  for (const reverse of [false, true]) {
    const all = library.find({ index: "byN", reverse });
    expect(all.map(({ key }) => key).join()).toBe(reverse ? "k2,k2,k10,k10,k1,k1" : "k1,k1,k10,k10,k2,k2");
    for (const [at, { cursor }] of valueOf(library.findPage({ index: "byN", reverse })).items.entries())
      expect(library.find({ index: "byN", reverse, cursor, limit: 2 }, ALL)).toEqual(all.slice(at + 1));
  }
  const [first] = valueOf(library.findPage({ index: "byN" })).items;
  library.save({ key: "k1", sort: "" }, undefined);
  valueOf(library.configure({ merge: { "/n": "max" } }));
  expect(library.found({ index: "byN", cursor: first?.cursor })).toHaveLength(5);
});

test("I1007: a query that does not suit its index is refused with the cause", () => {
  const library = indexed({ indexes: { byN, byTag, mine, byM: { paths: ["/m"] } } }, "ordered", { members: 1 });
  for (const sort of ["1", "2"]) library.save({ key: "k", sort }, { n: 1, tags: ["a", "b"] });
  const cursorOf = (asked: Asked): string => valueOf(library.findPage({ ...asked, limit: 1 })).cursor as string;
  const cursor = cursorOf({ index: "byN" });
  const refused: readonly (readonly [Asked, RegExp])[] = [
    [{ index: "a b" }, /an index's name is/],
    [{ index: "mine" }, /is local, so a search needs the key/],
    [{ index: "mine", key: "" }, /key is empty/],
    [{ index: "byN", key: "k" }, /is not local/],
    [{ index: "byN", equal: [1, 2] }, /has only the paths \/n, and equal has 2/],
    [{ index: "byN", equal: [1], end: 2 }, /no path left/],
    [{ index: "byTag", prefix: "a" }, /equal needs a value for each of \/tags\/\*$/],
    [{ index: "byN", start: 1, end: "2" }, /its own type/],
    [{ index: "byN", limit: 0 }, /1-10000 items/],
    [{ index: "byN", cursor: "?" }, /cursor/],
    [{ index: "byN", cursor: cursor.slice(0, -2) }, /cursor/],
    [{ index: "byN", cursor, reverse: true }, /cursor/],
    [{ index: "byN", cursor, prefix: "a" }, /cursor/],
    [{ index: "byM", cursor }, /cursor/],
    [{ index: "byN", cursor: valueOf(library.page("n1", { key: "k", limit: 1 })).cursor as string }, /cursor/],
    [{ index: "byTag", equal: ["b"], cursor: cursorOf({ index: "byTag", equal: ["a"] }) }, /cursor/],
    [{ index: "mine", key: "other", cursor: cursorOf({ index: "mine", key: "k" }) }, /cursor/],
  ];
  for (const [asked, detail] of refused)
    expect(failureOf(library.findPage(asked)), JSON.stringify(asked)).toMatchObject({
      code: "bad-parameter",
      detail: expect.stringMatching(detail),
    });
  for (const index of ["byX", "constructor"])
    expect(failureOf(library.findPage({ index }))).toMatchObject({
      code: "not-found",
      detail: `the bucket b has no index ${index}; it has byN, byTag, mine, byM`,
    });
  valueOf(library.configure({ indexes: { byN: { paths: ["/other"] } } }));
  expect(failureOf(library.findPage({ index: "byN", cursor }))?.detail).toMatch(/cursor/);
});

test("I1007: a member that has missed a new index does not deny it", () => {
  const library = new Library("plain", { gossipIntervalMs: 2_000 });
  const { cluster } = library;
  library.save("k", { n: 1 });
  for (const other of ["n1", "n2"]) cluster.cut("n3", other);
  valueOf(library.configure({ indexes: { byN } }));
  expect(failureOf(library.findPage({ index: "byN" }, "n3", 500))?.code).toBe("quorum-not-met");
  for (const other of ["n1", "n2"]) cluster.heal("n3", other);
  expect(withN(library, 1, "n3")).toEqual(["k"]);
});

test("I1006: a build shows its progress, gives no shorter list, misses no write, and is kept by a restart", () => {
  const library = new Library("plain");
  const { cluster } = library;
  for (let at = 0; at < 40; at++) library.save(`k${at}`, { n: 1 });
  for (const name of ALL) cluster.member(name).storage.readDelayMs = 100;
  valueOf(library.configure({ indexes: { byN } }));
  expect(failureOf(library.findPage({ index: "byN" }, "n1", 500))).toMatchObject({
    code: "overloaded",
    retryAfterMs: 1_000,
  });
  expect(library.views()).toMatchObject([{ name: "byN", paths: ["/n"], local: false, ready: false, progress: 0 }]);
  expect(ALL.map((name) => cluster.node(name).ready())).toEqual([true, true, true]);
  for (let at = 0; at < 40; at += 4) library.save(`k${at}`, { n: 2 });
  cluster.timeline.run(20_000);
  expect([1, 2].map((n) => withN(library, n).length)).toEqual([30, 10]);

  cluster.kill("n3");
  const members = [1, 1, null].map((progress, at) => ({ node: ALL[at], progress }));
  expect(library.views()).toEqual([{ name: "byN", paths: ["/n"], local: false, ready: true, progress: 1, members }]);
  cluster.kill("n2");
  expect(library.views()[0]?.ready).toBe(false);
  cluster.restart("n2");
  cluster.timeline.until(() => cluster.member("n2").node !== undefined, 10_000, "the start");
  expect(cluster.node("n2").order.unfinished).toEqual([]);
});

test("I1006: a member that starts during a build is ready without the index", () => {
  const library = new Library("plain", { members: 1 });
  const { cluster } = library;
  for (let at = 0; at < 40; at++) library.save(`k${at}`, { n: 1 });
  cluster.member("n1").storage.readDelayMs = 100;
  valueOf(library.configure({ indexes: { byN } }));
  cluster.kill("n1");
  cluster.restart("n1");
  cluster.timeline.until(() => cluster.member("n1").node?.ready() === true, 60_000, "readiness");
  expect(cluster.node("n1").order.unfinished).toHaveLength(1);
  cluster.timeline.run(20_000);
  expect(withN(library, 1)).toHaveLength(40);
});

test("expired and deleted documents, other values than JSON and a deleted bucket are left out", () => {
  const library = indexed({ indexes: { byN } }, "plain", UNREPAIRED);
  const { cluster } = library;
  for (const key of ["kept", "deleted"]) library.save(key, { n: 1 });
  library.save("expired", { n: 1 }, { ttlSeconds: 1 });
  library.without("n3", () => library.save("deleted", undefined));
  library.save("retyped", { n: 1 }, { contentType: "image/png" });
  library.save("sniffed", { n: 1 }, { contentType: "application/x-www-form-urlencoded" });
  valueOf(cluster.put("n1", "broken", '{"n":1', { contentType: "application/json" }));
  expect(library.found({ index: "byN" }, "n3")).toEqual(["kept", "sniffed"]);
  library.save("retyped", { n: 1 });
  expect(withN(library, 1)).toEqual(["kept", "retyped", "sniffed"]);
  valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node("n1").deleteBucket("b", done)));
  expect(failureOf(library.findPage({ index: "byN" }))?.code).toBe("not-found");
  valueOf(library.configure({ indexes: { byN } }));
  library.save("new", { n: 1 });
  expect(withN(library, 1)).toEqual(["new"]);
});

test("I1008: an index refuses no write, takes all elements of a list, and counts a list that is too large", () => {
  const library = indexed({ indexes: { byTag } }, "plain", { members: 1 });
  const { cluster } = library;
  const tags = Array.from({ length: 20_000 }, (_, at) => 1_000 + at);
  const cut = (): number => cluster.node("n1").stats().indexListsCut;
  const withTag = (tag: number): string[] => library.found({ index: "byTag", equal: [tag] });
  expect(withTag(0)).toEqual([]);
  library.save("full", { tags: tags.flatMap((tag) => [tag, tag]) });
  expect([withTag(1_256), withTag(20_999), cut()]).toEqual([["full"], ["full"], 0]);
  library.save("full", { tags: [1_000] });
  expect([withTag(1_000), withTag(20_999)]).toEqual([["full"], []]);
  const long = "k".repeat(1_000);
  library.save(long, { tags });
  expect([withTag(1_300), withTag(20_999), cut()]).toEqual([[long], [], 1]);
  const deep = (n: number): string => `{"tags":[300],"n":${"[".repeat(50_000)}${n}${"]".repeat(50_000)}}`;
  for (const n of [1, 2]) valueOf(cluster.put("n1", "deep", deep(n), { contentType: "application/json" }));
  expect(valueOf(library.findPage({ index: "byTag", equal: [300] })).items).toHaveLength(1);
});

test("a transaction is found as soon as it is acknowledged", () => {
  const library = indexed({ indexes: { byN } }, "consistent");
  const { cluster } = library;
  const put = { op: "put", bucket: "b", value: cluster.bytes('{"n":1}'), contentType: "application/json" } as const;
  const operations = ["1", "2"].map((key) => ({ ...put, key }));
  valueOf(
    cluster.wait<Outcome<Transacted>>((done) =>
      cluster.node("n1").transact({ kind: "transact", operations }, { via: "client", timeoutMs: 2_000 }, done),
    ),
  );
  expect(withN(library, 1, "n2")).toEqual(["1", "2"]);
});

test("I1009: a page reads as much of a bucket that is ten times as large", () => {
  const costWith = (documents: number): number => {
    const library = indexed({ indexes: { byN } }, "plain", { members: 1 });
    for (let at = 0; at < documents; at++) library.save(`k${at}`, { n: at % 2 });
    library.cluster.timeline.run(2_000);
    // The first find after a start also looks for documents that a wrong clock has unlisted.
    expect(withN(library, 2)).toEqual([]);
    const { storage } = library.cluster.member("n1");
    const range = vi.spyOn(storage, "range");
    const get = vi.spyOn(storage, "get");
    const scan = vi.spyOn(storage, "scan");
    expect(valueOf(library.findPage({ index: "byN", equal: [1], limit: 20 })).items).toHaveLength(20);
    expect(scan).not.toHaveBeenCalled();
    return range.mock.calls.reduce((sum, [, limit]) => sum + limit, get.mock.calls.length);
  };
  const small = costWith(60);
  expect([small <= 45, costWith(600)]).toEqual([true, small]);
});

test.each(["plain", "ordered"] as const)("I1009: only the first find passes expired documents: %s", (kind) => {
  const library = indexed({ indexes: { byN } }, kind, { readDelayMs: 1 });
  const { cluster } = library;
  const names = (key: string) => ({ key, sort: kind === "ordered" ? "s" : undefined });
  for (let n = 0; n < 120; n++) library.save(names(`k${n}`), { n }, n % 40 === 39 ? {} : { ttlSeconds: 3 });
  // Reaping waits for this member.
  library.without("n3", () => {
    cluster.timeline.run(4_000);
    expect(library.found({ index: "byN", limit: 2 })).toEqual(["k39", "k79", "k119"]);
    cluster.timeline.run(100);
    expect(library.storedEntries().length).toBeLessThan(10);
    const get = vi.spyOn(cluster.member("n1").storage, "get");
    expect(library.found({ index: "byN" })).toEqual(["k39", "k79", "k119"]);
    expect(get.mock.calls.length).toBeLessThan(20);
    library.save(names("k5"), { n: 5 });
  });
  expect(library.found({ index: "byN", end: 40 }, "n3")).toEqual(["k5", "k39"]);
});

test("a find goes on behind more expired bytes than a member reads for one answer", () => {
  const library = indexed({ indexes: { byN } }, "plain", { members: 1 });
  for (let n = 0; n < 20; n++) library.save(`k${n}`, { n, text: "x".repeat(260_000) }, { ttlSeconds: 3 });
  library.save("kept", { n: 20 });
  library.cluster.timeline.run(4_000);
  expect(library.found({ index: "byN" })).toEqual(["kept"]);
});

test.each([false, true])(
  "I564: documents that a wrong clock has taken out of an index return; restart: %s",
  (restarts) => {
    const library = indexed({ indexes: { byN } }, "plain", { members: 1 });
    const { cluster } = library;
    for (let n = 0; n < 100; n++) library.save(`k${n}`, { n }, { ttlSeconds: 3_600 });
    cluster.member("n1").skewMs = 7_200_000;
    expect(library.found({ index: "byN" })).toEqual([]);
    cluster.timeline.run(10);
    expect(library.storedEntries()).toHaveLength(0);
    cluster.member("n1").skewMs = 0;
    if (restarts) library.without("n1", () => {});
    expect(library.found({ index: "byN" })).toHaveLength(100);
  },
);

test("indexes stay through changes that do not name them, and a local one needs an ordered bucket", () => {
  const library = indexed({ indexes: { byN } }, "plain");
  expect(failureOf(library.configure({ indexes: { mine } }))?.detail).toMatch(/mine is local, which needs an ordered/);
  for (const change of [{}, { ttl: 60 }, { merge: null }, { consistency: "consistent" } as const])
    expect(valueOf(library.configure(change, "n2")).indexes).toEqual({ byN });
  expect(valueOf(library.configure({ ordered: true, indexes: { mine } })).indexes).toEqual({ mine });
  expect(failureOf(library.configure({ ordered: false }))?.code).toBe("kind-fixed");
  expect(valueOf(library.configure({ indexes: null }))).not.toHaveProperty("indexes");
});

test("the largest indexes fit into a bucket's fact beside the largest rules", () => {
  const library = new Library("ordered", { members: 1 });
  const change = {
    merge: { [`/${"m".repeat(3_060)}`]: "sum" },
    indexes: { i: { paths: [`/${"p".repeat(579)}`] } },
  } as const;
  expect([change.merge, change.indexes].map((each) => JSON.stringify(each).length)).toEqual([3_071, 600]);
  valueOf(
    library.configure({
      ...change,
      ttl: 3_000_000_000,
      r: "quorum",
      w: "quorum",
      changes: "values",
      conflicts: "siblings",
    }),
  );
});

test("I1241: a * covers the fields of an object, also at the top and in a merge", () => {
  const indexes = { byLine: { paths: ["/lines/*/sku"] }, byAny: { paths: ["/*"] } };
  const library = indexed({ indexes, merge: { "/lines/*/n": "sum" } }, "plain");
  library.save("fields", { lines: { a: { sku: "x" }, b: { sku: "y" }, c: { sku: "x" } } });
  library.save("list", { lines: [{ sku: "x" }] });
  expect(["x", "y"].map((sku) => library.found({ index: "byLine", equal: [sku] }))).toEqual([
    ["fields", "list"],
    ["fields"],
  ]);
  valueOf(library.configure({ merge: null }));
  library.save("raced", { a: 1, b: 2 });
  library.race("raced", [
    { a: 3, b: 2 },
    { a: 1, b: 4 },
  ]);
  expect([1, 2, 3, 4].map((n) => library.found({ index: "byAny", equal: [n] }).length)).toEqual([0, 0, 1, 1]);
});

test.each([
  ["plain", /r: 1/],
  ["consistent", /majority/],
] as const)("with two of three replicas down, a find in a %s bucket says what would help", (kind, advice) => {
  const library = indexed({ indexes: { byN } }, kind);
  library.save("k", { n: 1 });
  expect(withN(library, 1)).toEqual(["k"]);
  for (const other of ["n2", "n3"]) library.cluster.cut("n1", other);
  expect(failureOf(library.findPage({ index: "byN" }))?.detail).toMatch(advice);
  if (kind === "plain") expect(library.found({ index: "byN", r: 1 })).toEqual(["k"]);
});
