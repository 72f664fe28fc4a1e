// tier: more
import { describe, expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { BucketChange } from "../../../src/node/api/api.js";
import type { Transacted } from "../../../src/wire/messages.js";
import type { TestCluster } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";
import { clusterWith, Worker } from "./worker.js";

const NAMES = ["n1", "n2", "n3"];
const keys = (count: number, value = "1"): string[] =>
  Array.from({ length: count }, (_, at) => `k${at}=${value}`).sort();
const tombstones = (cluster: TestCluster): number =>
  NAMES.reduce((sum, name) => sum + cluster.node(name).cluster().tombstones.count, 0);

function restartAll(cluster: TestCluster): void {
  for (const name of NAMES) cluster.cutPower(name);
  for (const name of NAMES) cluster.restart(name);
  cluster.settle();
}

const kinds: readonly (readonly [string, BucketChange])[] = [
  ["available", {}],
  ["consistent", { consistency: "consistent" }],
  ["ordered", { ordered: true }],
  ["ordered and consistent", { ordered: true, consistency: "consistent" }],
];

describe.each(kinds)("a bucket that is %s", (_, change) => {
  test("I1787: a new subscription gets the keys that exist, and then each write, delete and expiry once", () => {
    const { cluster, put } = clusterWith(change, 4);
    put("old", "1");
    put("gone", "1");
    put("gone", undefined);
    put("brief", "1", { ttlSeconds: 20 });
    const worker = new Worker(cluster, "n4").open();
    expect(worker.drain()).toEqual(["brief=1", "old=1"]);
    put("new", "2");
    put("old", undefined);
    expect(worker.drain()).toEqual(["new=2", "old="]);
    cluster.timeline.run(20_000);
    expect(worker.drain()).toEqual(["brief="]);
    expect(worker.status()).toMatchObject({ state: "running", backlog: 0, ageMs: 0, failing: 0 });
  });

  test("one from now gets no earlier key, not from a member that joins, nor when a second one begins", () => {
    const { cluster, put } = clusterWith(change);
    for (let at = 0; at < 40; at++) put(`k${at}`, "1");
    const worker = new Worker(cluster).open({ isFromNow: true });
    put("new", "2");
    cluster.start("n4");
    cluster.settle();
    expect(new Worker(cluster, "n2", "other").open().drain()).toEqual([...keys(40), "new=2"]);
    expect(worker.drain()).toEqual(["new=2"]);
  });

  test("after a power cut of all members, a worker gets only what it lacks, with the deletes and expiries", () => {
    const { cluster, put } = clusterWith(change);
    for (let at = 0; at < 300; at++) put(`k${at}`, "1", at === 0 ? { ttlSeconds: 60 } : {});
    const worker = new Worker(cluster).open();
    expect(worker.drain()).toHaveLength(300);
    put("k1", "2");
    put("k2", undefined);
    restartAll(cluster);
    cluster.timeline.run(15 * 60_000);
    expect(worker.status()).toMatchObject({ state: "idle", backlog: 3 });
    expect(worker.status().ageMs).toBeGreaterThan(15 * 60_000);
    expect(worker.drain()).toEqual(["k0=", "k1=2", "k2="]);
  });

  test("members that join, leave or come back without their disk repeat nothing, and lose nothing", () => {
    const { cluster, put } = clusterWith(change);
    const worker = new Worker(cluster).open();
    for (let at = 0; at < 50; at++) put(`k${at}`, "1");
    expect(worker.drain()).toEqual(keys(50));
    put("before", "2");
    cluster.start("n4");
    cluster.settle();
    cluster.leave("n2");
    cluster.settle();
    cluster.kill("n3");
    put("while", "3");
    cluster.timeline.run(30_000);
    cluster.start("n3", cluster.emptyStorage());
    cluster.settle();
    expect(worker.drain()).toEqual(["before=2", "while=3"]);
  });

  test("I1788: a tombstone stays until its delete is handled", () => {
    const { cluster, put } = clusterWith(change);
    put("k", "1");
    const worker = new Worker(cluster).open();
    worker.drain();
    put("k", undefined);
    cluster.timeline.run(15 * 60_000);
    expect(tombstones(cluster)).toBe(3);
    expect(worker.drain()).toEqual(["k="]);
    cluster.timeline.run(120_000);
    expect(tombstones(cluster)).toBe(0);
  });
});

test("a transaction that only reads a key, or is refused, delivers nothing", () => {
  const { cluster, put } = clusterWith({ consistency: "consistent" });
  put("k", "1");
  const worker = new Worker(cluster).open({ isFromNow: true });
  const write = { op: "put", bucket: "b", key: "other", value: cluster.bytes("2"), contentType: "text/plain" } as const;
  const run = (operations: object[]): Outcome<Transacted> =>
    cluster.wait((done) =>
      cluster.node("n1").transact({ kind: "transact", operations } as never, { via: "client", timeoutMs: 2_000 }, done),
    );
  run([write, { op: "check", bucket: "b", key: "k", ifAbsent: true }]);
  expect(worker.drain()).toEqual([]);
  valueOf(run([write, { op: "get", bucket: "b", key: "k" }, { op: "get", bucket: "b", key: "none" }]));
  expect(worker.drain()).toEqual(["other=2"]);
});

test("I2730: a write is delivered even if a leap of the clocks leaves its expiry in doubt", () => {
  const { cluster, put } = clusterWith({ consistency: "consistent" });
  const worker = new Worker(cluster).open();
  put("lease", "1", { ttlSeconds: 3_600 });
  for (const member of cluster.members.values()) member.skewMs = 10 * 3_600_000;
  cluster.timeline.run(3_000);
  expect(cluster.get("n1", "lease", { id: cluster.node("n1").keyOf("b", "lease").id })).toMatchObject({
    failure: { code: "clock-skew" },
  });
  expect(worker.drain()).toEqual(["lease=1"]);
  expect(worker.status()).toMatchObject({ backlog: 0, failing: 0 });
  for (const member of cluster.members.values()) member.skewMs = 0;
  cluster.timeline.run(3_000);
  put("lease", "2", { ttlSeconds: 5 });
  cluster.timeline.run(10_000);
  expect(worker.drain()).toEqual(["lease="]);
});

test("a subscription of a collection gets only its items, and holds no other tombstones", () => {
  const { cluster, put } = clusterWith({ ordered: true });
  const worker = new Worker(cluster).open({ key: "ada", prefix: "2026" });
  put("ada", "1", { sort: "2025-1" });
  put("ada", "2", { sort: "2026-1" });
  put("adam", "3", { sort: "2026-1" });
  put("adam", undefined, { sort: "2026-1" });
  cluster.timeline.run(120_000);
  expect(tombstones(cluster)).toBe(0);
  expect(worker.drain()).toEqual(["ada:2026-1=2"]);
  expect(() => worker.open({ key: "bob" })).toThrow(/exists with another key or prefix/);
});

describe("several workers", () => {
  test("I1789: a key that has changed again waits for its first handler, while other keys go on", () => {
    const { cluster, put } = clusterWith();
    const first = new Worker(cluster, "n1").open();
    const second = new Worker(cluster, "n2").open();
    put("k", "1");
    const held = first.work().changes.map(({ ticket }) => ticket);
    put("k", "2");
    put("other", "1");
    expect(second.drain()).toEqual(["other=1"]);
    for (let round = 0; round < 10; round++) {
      first.work({ working: held, limit: 0 });
      expect(second.drain()).toEqual([]);
    }
    first.work({ done: held, limit: 0 });
    expect(second.drain()).toEqual(["k=2"]);
  });

  test("the work of one that dies goes to another within 15 s, and its late report repeats a newer state", () => {
    const { cluster, put } = clusterWith();
    const first = new Worker(cluster, "n1").open();
    const second = new Worker(cluster, "n2").open();
    put("same", "1");
    put("changed", "1");
    cluster.timeline.run(100);
    const held = first.work().changes.map(({ ticket }) => ticket);
    expect(held).toHaveLength(2);
    put("changed", "2");
    cluster.timeline.run(11_000);
    expect(second.drain()).toEqual(["changed=2", "same=1"]);
    first.work({ done: held, limit: 0 });
    expect(new Set(second.drain())).toEqual(new Set(["changed=2"]));
  });

  test.each(NAMES)("they go on when %s dies", (name) => {
    const { cluster, put } = clusterWith();
    const worker = new Worker(cluster, name === "n1" ? "n2" : "n1").open();
    put("a", "1");
    worker.drain();
    put("b", "2");
    cluster.cutPower(name);
    cluster.timeline.run(10_000);
    expect(worker.drain()).toEqual(["b=2"]);
  });
});

test("a key that always fails blocks no other, is shown, and outlives a restart", () => {
  const { cluster, put } = clusterWith();
  const worker = new Worker(cluster).open();
  put("bad", "1");
  for (let at = 0; at < 30; at++) put(`k${at}`, "1");
  expect(worker.drain((key) => key === "bad")).toEqual(keys(30));
  restartAll(cluster);
  const failingKeys = [{ key: "bad", problem: "the handler has failed: no" }];
  expect(worker.status()).toMatchObject({ backlog: 1, failing: 1, failingKeys });
  expect(worker.drain()).toEqual(["bad=1"]);
  expect(worker.status()).toMatchObject({ backlog: 0, failing: 0 });
});

test("I1787: a write that one member has is stored on a majority before it is delivered", () => {
  const { cluster } = clusterWith();
  const worker = new Worker(cluster).open();
  worker.drain();
  for (const other of ["n1", "n2"]) cluster.cut("n3", other);
  valueOf(cluster.put("n3", "k", "1", { id: cluster.id("b", "k"), w: "one" }));
  for (const other of ["n1", "n2"]) cluster.heal("n3", other);
  expect(worker.work({ waitMs: 5_000 }).changes.map((each) => worker.text(each))).toEqual(["k=1"]);
  cluster.kill("n3");
  expect(cluster.values("n1", "k", { id: cluster.id("b", "k") })).toEqual(["1"]);
});

describe("I1790: a worker is told, and gets all keys again,", () => {
  test("after the deletion of the bucket, even much later", () => {
    const { cluster, put } = clusterWith();
    put("k", "1");
    const worker = new Worker(cluster).open();
    worker.drain();
    valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node("n1").deleteBucket("b", done)));
    cluster.timeline.run(15 * 60_000);
    put("new", "2");
    expect(worker.drain()).toEqual(["!the bucket was deleted", "new=2"]);
    expect(worker.drain()).toEqual([]);
  });

  test("after most replicas have lost their disks", () => {
    const { cluster, put } = clusterWith();
    put("k", "1");
    const worker = new Worker(cluster).open({ isFromNow: true });
    for (const name of ["n2", "n3"]) cluster.kill(name);
    cluster.timeline.run(30_000);
    for (const name of ["n2", "n3"]) valueOf(cluster.remove(name, "n1", true));
    cluster.settle();
    expect(worker.drain()).toEqual(["!most replicas of a partition have lost their data", "k=1"]);
  });
});

test("I1791: an abandoned subscription ends after its keep, frees its tombstones, and says so until it is deleted", () => {
  const { cluster, put } = clusterWith();
  const worker = new Worker(cluster).open({ keepMs: 120_000 });
  put("k", "1");
  for (let round = 0; round < 4; round++) {
    worker.drain();
    cluster.timeline.run(100_000);
  }
  put("k", undefined);
  expect(worker.status()).toMatchObject({ state: "idle", backlog: 1 });
  cluster.timeline.run(120_000);
  expect([worker.status().state, tombstones(cluster)]).toEqual(["ended", 0]);
  expect(() => worker.open()).toThrow(/has ended, because no worker has run it for 2 min/);
  valueOf(worker.send({ kind: "delete-subscription" }));
  expect(() => worker.work()).toThrow(/has no subscription job/);
  put("new", "2");
  expect(worker.open().drain()).toEqual(["new=2"]);
});

test("a ticket of another subscription's keys is refused, and so is a caller that may not list", () => {
  const { cluster, put } = clusterWith();
  put("secret", "1");
  const all = new Worker(cluster, "n1", "all").open();
  const one = new Worker(cluster, "n1", "one").open({ key: "k", lacksList: true });
  const done = all.work().changes.map(({ ticket }) => ticket);
  expect(() => one.work({ done })).toThrow(/is no ticket of this subscription/);
  expect(() => one.work({ done: ["?"] })).toThrow(/is no ticket of this subscription/);
  expect(() => all.work({ lacksList: true })).toThrow(/needs the permission list/);
  expect(() => all.open({ lacksList: true })).toThrow(/needs the permission list/);
});
