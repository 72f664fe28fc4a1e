// tier: more
/** An expired value frees its space a minute later, also if its record must stay (I1165 to I1167). */
import { describe, expect, test } from "vitest";
import { decodeRecord } from "../../../src/replication/record.js";
import { touchOf } from "../../../src/versions/touch.js";
import type { PutCommand } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";
import { Sites } from "../links/sites.js";
import { Follower } from "../watch/follower.js";

const QUICK = { reapIntervalMs: 2_000, gossipIntervalMs: 1_000 };
const LARGE = "v".repeat(2_000);
const DUE_MS = 75_000;
const JSON_PUT = { contentType: "application/json", document: { action: "put" } } as const;

const named = (id: number, more = {}): Partial<PutCommand> => ({
  operation: { id: new Uint8Array(16).fill(id), check: 7n << 40n, maybeRetry: false, ...more },
});

/** The size of the key's state on each member that is up. */
function sizes(cluster: TestCluster, key = "k"): number[] {
  const place = cluster.place(key);
  return [...cluster.members.values()].flatMap(({ storage, alive }) => {
    const stored = alive && storage.disk.record(place);
    return stored ? (decodeRecord(testPrimitives, place.hash, stored.value)?.body.length ?? NaN) : [];
  });
}

const isSmall = (cluster: TestCluster, key = "k"): boolean => sizes(cluster, key).every((bytes) => bytes < 300);

function untilSmall(cluster: TestCluster, withinMs: number, key = "k"): void {
  cluster.timeline.until(() => isSmall(cluster, key), withinMs, `the value of ${key} to go`, 1_000);
}

function configure(cluster: TestCluster, conflicts: string): void {
  cluster.wait((done) => cluster.node("n1").setBucketConfig("b", { conflicts }, done));
}

describe.each(["siblings", "lww"])("with %s", (conflicts) => {
  test("the value of a named write goes after a minute, and a retry does not bring it back", () => {
    const cluster = TestCluster.of(4, 1, QUICK, { partitions: 64 });
    configure(cluster, conflicts);
    cluster.put("n1", "k", LARGE, { ttlSeconds: 2, ...named(1) });
    cluster.timeline.run(55_000);
    expect(Math.min(...sizes(cluster))).toBeGreaterThan(LARGE.length);
    untilSmall(cluster, DUE_MS - 55_000);
    expect(sizes(cluster)).toHaveLength(3);

    for (const name of cluster.members.keys()) {
      expect(cluster.put(name, "k", LARGE, { ttlSeconds: 2, ...named(1, { maybeRetry: true }) }).ok).toBe(true);
      expect(cluster.values(name, "k")).toEqual([]);
    }
    expect(isSmall(cluster)).toBe(true);
    expect(cluster.node("n1").stats().divergentStates).toBe(0);

    cluster.put("n2", "k", "new", { context: cluster.contextOf("n2", "k") });
    expect(cluster.values("n3", "k")).toEqual(["new"]);
  });

  test("in a chain of sites, a touch that an offline site made in time keeps the value", () => {
    const sites = new Sites();
    const [hq, shop, till] = ["hq", "shop", "till"].map((name) => sites.found(name, 1, QUICK));
    configure(hq, conflicts);
    sites.link("shop", "hq");
    sites.link("till", "shop");
    hq.put("n1", "k", LARGE, { ttlSeconds: 30 });
    sites.wait("shop", "hq");
    sites.wait("till", "shop");
    shop.stop("n1");
    const read = till.get("n1", "k");
    const touch = touchOf(till.stateOf(read).siblings);
    till.put("n1", "k", LARGE, { ttlSeconds: 3_600, context: read.value.context, touch });
    till.stop("n1");
    sites.timeline.run(30_000 + DUE_MS);
    expect(isSmall(hq), "no other site has confirmed the time").toBe(false);

    shop.start("n1");
    untilSmall(shop, 60_000);
    till.start("n1");
    till.settle();
    sites.wait("till", "shop");
    sites.wait("shop", "hq");
    for (const site of [hq, shop, till]) expect(site.values("n1", "k")).toEqual([LARGE]);
  });
});

test("an emptied version goes with its record, is reported to no watcher, and counts as no conflict", () => {
  const cluster = TestCluster.of(1, 1, QUICK, { partitions: 64 });
  cluster.put("n1", "k", LARGE, { ttlSeconds: 2, ...named(1) });
  const follower = new Follower(cluster, "n1");
  expect(Array.from({ length: DUE_MS / 1_000 }, () => follower.drain()).flat()).toEqual(["k="]);
  expect(isSmall(cluster)).toBe(true);
  expect(cluster.node("n1").stats()).toMatchObject({ tombstones: 1, tombstonesReaped: 0, conflicts: 0, liveKeys: 0 });
  cluster.timeline.until(() => sizes(cluster).length === 0, 600_000, "the record to go", 5_000);
});

test("an expired sibling goes from beside a value that stays", () => {
  const cluster = TestCluster.of(3, 1, QUICK, { partitions: 64 });
  cluster.put("n1", "k", "stays");
  cluster.put("n2", "k", LARGE, { ttlSeconds: 2 });
  untilSmall(cluster, DUE_MS);
  expect(cluster.values("n3", "k")).toEqual(["stays"]);
  expect(cluster.node("n1").stats()).toMatchObject({ conflicts: 0, liveKeys: 1 });
});

test("an edit that a concurrent one prolongs stays", () => {
  const cluster = TestCluster.of(1, 1, QUICK, { partitions: 64 });
  const { context } = cluster.put("n1", "k", "{}", JSON_PUT).value;
  cluster.put("n1", "k", JSON.stringify({ a: LARGE }), { ...JSON_PUT, context, ttlSeconds: 2, ...named(1) });
  cluster.put("n1", "k", JSON.stringify({ b: LARGE }), { ...JSON_PUT, context, ttlSeconds: 100, ...named(2) });
  cluster.timeline.run(95_000);
  expect(cluster.values("n1", "k")).toHaveLength(2);
  cluster.timeline.until(() => sizes(cluster)[0] < 500, DUE_MS, "both edits to go", 1_000);
});

test("a replica that is down may hold a later expiry, so the value waits for it", () => {
  const cluster = TestCluster.of(3, 1, QUICK, { partitions: 64 });
  cluster.put("n1", "k", LARGE, { ttlSeconds: 2, w: "all", ...named(1) });
  cluster.stop("n3");
  cluster.timeline.run(DUE_MS + 10_000);
  expect(Math.min(...sizes(cluster))).toBeGreaterThan(LARGE.length);
  cluster.start("n3");
  untilSmall(cluster, 30_000);
  expect(sizes(cluster)).toHaveLength(3);
});

test.each([{}, { readOnly: true }, { prefix: "k/" }])("both ends of the link %o free values and documents", (terms) => {
  const sites = new Sites();
  const hq = sites.found("hq", 3, QUICK);
  const shop = sites.found("shop", 1, QUICK);
  sites.link("shop", "hq", terms);
  hq.put("n1", "k/plain", LARGE, { ttlSeconds: 5 });
  const { context } = hq.put("n1", "k/edited", "{}", JSON_PUT).value;
  hq.put("n1", "k/edited", JSON.stringify({ a: LARGE }), { ...JSON_PUT, context, ttlSeconds: 5 });
  sites.wait("shop", "hq");
  expect([isSmall(shop, "k/plain"), isSmall(shop, "k/edited")]).toEqual([false, false]);
  const areSmall = (): boolean => [hq, shop].every((site) => isSmall(site, "k/plain") && isSmall(site, "k/edited"));
  sites.timeline.until(areSmall, DUE_MS + 10_000, "all values to go", 1_000);

  expect([...sizes(hq, "k/plain"), ...sizes(shop, "k/plain")], "the link holds the tombstones").toHaveLength(4);
  hq.put("n1", "k/plain", "new");
  sites.wait("shop", "hq");
  expect([shop.values("n1", "k/plain"), shop.values("n1", "k/edited")]).toEqual([["new"], []]);
  expect(sites.status("shop", "hq").state).toBe("live");
});

test("in a chain of sites, an edit waits for an offline site whose edit may prolong it", () => {
  const sites = new Sites();
  const [hq, shop, till] = ["hq", "shop", "till"].map((name) => sites.found(name, 1, QUICK));
  sites.link("shop", "hq");
  sites.link("till", "shop");
  const { context } = hq.put("n1", "k", "{}", JSON_PUT).value;
  sites.wait("shop", "hq");
  sites.wait("till", "shop");
  shop.stop("n1");
  till.put("n1", "k", '{"b":1}', { ...JSON_PUT, context: till.contextOf("n1", "k"), ttlSeconds: 200 });
  till.stop("n1");
  shop.start("n1");
  hq.put("n1", "k", JSON.stringify({ a: LARGE }), { ...JSON_PUT, context, ttlSeconds: 2 });
  sites.timeline.run(DUE_MS + 30_000);

  till.start("n1");
  till.settle();
  sites.wait("till", "shop");
  sites.wait("shop", "hq");
  for (const site of [hq, shop, till]) expect(site.values("n1", "k")).toHaveLength(2);
  sites.timeline.until(() => [hq, shop, till].every((site) => sizes(site)[0] < 500), 200_000, "all to empty it", 1_000);
});
