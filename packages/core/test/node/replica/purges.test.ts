// tier: more
/** A purge erases a key's history and hints from every disk, also where its tombstone never arrives (I1773). */
import { describe, expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import type { PastVersion } from "../../../src/node/api/api.js";
import { asPurging, type PurgeScope } from "../../../src/versions/operation.js";
import { TestCluster } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";
import { Sites } from "../links/sites.js";
import { disputed } from "./disputed.js";

const SPREAD_MS = 3 * limits.purgeIntervalMs;
let purges = 0;

function purge(cluster: TestCluster, via: string, key = "k", scope: PurgeScope = "key"): void {
  const id = new Uint8Array(16).fill(1);
  new DataView(id.buffer).setUint32(12, ++purges);
  const operation = asPurging({ id, check: 1n, maybeRetry: false }, scope);
  valueOf(cluster.put(via, key, undefined, { operation }));
  cluster.timeline.run(20);
}

function withLww(cluster = TestCluster.of(4)): TestCluster {
  valueOf(cluster.wait((done) => cluster.node("n1").setBucketConfig("b", { conflicts: "lww" }, done)));
  cluster.timeline.run(5_000);
  return cluster;
}

function write(cluster: TestCluster, via: string, key: string, ...values: readonly (string | undefined)[]): void {
  for (const value of values) {
    valueOf(cluster.put(via, key, value));
    cluster.timeline.run(20);
  }
}

function history(cluster: TestCluster, via: string, key = "k"): string[] {
  const found = cluster.wait<Outcome<readonly PastVersion[]>>((done) =>
    cluster.node(via).valueHistory.read(cluster.id("b", key), 1_000, done),
  );
  return valueOf(found).map(({ value }) => cluster.text(value));
}

function holders(cluster: TestCluster, secret = "SECRET"): string[] {
  return [...cluster.members.values()]
    .filter(({ storage }) => [...storage.disk.records()].some(({ value }) => Buffer.from(value).includes(secret)))
    .map(({ name }) => name);
}

const outsider = (cluster: TestCluster): string =>
  [...cluster.members.keys()].find((name) => !cluster.owners("k").includes(name)) as string;

test("a delete keeps the values of a conflict in the history, and a purge erases them, also later", () => {
  const sides = { ada: { address: "SECRET a" }, bob: { address: "SECRET b" } };
  const { cluster, lines } = disputed(TestCluster.of(4), { address: "" }, sides);
  write(cluster, "n1", "k", undefined);
  expect([lines().length, holders(cluster).length]).toEqual([2, 1]);
  purge(cluster, "n2");
  expect([holders(cluster), lines()]).toEqual([[], []]);
});

test("a purge keeps nothing of the conflict that it deletes", () => {
  const { cluster, lines } = disputed(TestCluster.of(4), { n: "" }, { ada: { n: "SECRET" }, bob: { n: "SECRETS" } });
  purge(cluster, "n2");
  expect([holders(cluster), lines()]).toEqual([[], []]);
});

test("other keys keep their history, and so does the key's next life", () => {
  const cluster = withLww();
  write(cluster, "n1", "k", "SECRET 1", "SECRET 2");
  write(cluster, "n1", "k2", "one", "two");
  purge(cluster, "n1");
  write(cluster, "n1", "k", "new", "newer");
  expect([holders(cluster), history(cluster, "n2"), history(cluster, "n2", "k2")]).toEqual([[], ["new"], ["one"]]);
});

describe("an owner that was down", () => {
  function missed(...later: string[]) {
    const cluster = withLww();
    const [down, other] = cluster.owners("k") as [string, string];
    write(cluster, down, "k", "SECRET 1", "SECRET 2");
    cluster.kill(down);
    cluster.timeline.run(15_000);
    purge(cluster, other);
    write(cluster, other, "k", ...later);
    // The others must remember the purge on their disks.
    for (const name of cluster.members.keys()) {
      if (name !== down) cluster.kill(name);
      cluster.restart(name);
    }
    cluster.settle();
    return { cluster, down, other };
  }

  test("erases its history when it gets the tombstone", () => {
    const { cluster } = missed();
    cluster.timeline.run(20_000);
    expect(holders(cluster)).toEqual([]);
  });

  test("erases it although a later write has replaced the tombstone", () => {
    const { cluster, down, other } = missed("new");
    expect([holders(cluster), history(cluster, other)]).toEqual([[down], []]);
    cluster.timeline.run(SPREAD_MS);
    expect([holders(cluster), cluster.values(down, "k")]).toEqual([[], ["new"]]);
  });
});

test("a prefix erases the history of keys that were deleted before, on members that do not own its key", () => {
  const cluster = withLww();
  const keys = Array.from({ length: 12 }, (_, at) => `acme/${at}`);
  for (const key of keys) write(cluster, cluster.owners(key)[0] as string, key, "SECRET", undefined);
  write(cluster, "n1", "acmes", "one", "two");
  expect(holders(cluster)).toHaveLength(4);
  purge(cluster, "n1", "acme/", "prefix");
  cluster.timeline.run(SPREAD_MS);
  expect([holders(cluster), history(cluster, "n3", "acmes")]).toEqual([[], ["one"]]);
});

test("a member learns of more purges than fit in one response", () => {
  const cluster = withLww();
  const keys = Array.from({ length: 600 }, (_, at) => `key ${at}`);
  const ofN4 = keys.filter((key) => cluster.owners(key).includes("n4")).slice(-20);
  for (const key of ofN4) write(cluster, "n4", key, "SECRET", "SECRET too");
  cluster.kill("n4");
  cluster.timeline.run(15_000);
  for (const key of keys) purge(cluster, "n1", key);
  for (const key of ofN4) write(cluster, "n1", key, "new");
  cluster.restart("n4");
  cluster.timeline.run(SPREAD_MS);
  expect(holders(cluster)).toEqual([]);
});

test("a fallback drops its hinted copy, although the owner stays down and the fallback has missed the purge", () => {
  const cluster = TestCluster.of(4);
  const [down, other] = cluster.owners("k") as [string, string];
  const fallback = outsider(cluster);
  cluster.kill(down);
  cluster.timeline.run(15_000);
  write(cluster, other, "k", "SECRET");
  cluster.kill(fallback);
  cluster.timeline.run(15_000);
  purge(cluster, other);
  cluster.restart(fallback);
  cluster.timeline.run(5_000);
  expect(holders(cluster)).toEqual([fallback]);
  cluster.timeline.run(180_000);
  expect(holders(cluster)).toEqual([]);
});

test.each(["key", "prefix"] as const)("a linked site erases its own history of the %s after an outage", (scope) => {
  const sites = new Sites();
  const [hq, shop] = ["hq", "shop"].map((name) => withLww(sites.found(name))) as [TestCluster, TestCluster];
  sites.link("shop", "hq");
  write(shop, "n1", scope === "key" ? "k" : "k2", "SECRET 1", "SECRET 2", undefined);
  sites.wait("hq", "shop");
  sites.isCut = true;
  purge(hq, "n1", "k", scope);
  expect(holders(shop)).not.toEqual([]);
  sites.isCut = false;
  sites.wait("shop", "hq");
  sites.timeline.run(1_000);
  expect([holders(hq), holders(shop)]).toEqual([[], []]);
});
