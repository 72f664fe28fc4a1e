// tier: more
/** Deleting a bucket: nothing of it stays or comes back, and the deletion itself takes no space for ever (I233, I234). */
import { expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import type { BucketChange, KeyPage } from "../../../src/node/api/api.js";
import { HASH_MAX } from "../../../src/ports/storage.js";
import { TestCluster } from "../cluster.js";

const DEFAULTS = { n: 3, r: "quorum", w: "quorum", conflicts: "siblings" };
const KEYS = Array.from({ length: 20 }, (_, at) => `k${at}`);

function valueOf<T>(outcome: Outcome<T>): T {
  if (!outcome.ok) throw new Error(outcome.failure.detail);
  return outcome.value;
}

const configure = (cluster: TestCluster, name: string, change: BucketChange, bucket = "b") =>
  valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node(name).setBucketConfig(bucket, change, done)));
const remove = (cluster: TestCluster, name: string, bucket = "b") =>
  valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node(name).deleteBucket(bucket, done)));

function listed(cluster: TestCluster, name: string): readonly string[] {
  const query = { bucket: "b", prefix: "", limit: 100 };
  return valueOf(cluster.wait<Outcome<KeyPage>>((done) => cluster.node(name).listKeys(query, 2_000, done))).keys;
}

/** The ids of all records in a member's store; `overwritten` for each such value. */
function stored(cluster: TestCluster, name: string): string[] {
  const ids: string[] = [];
  const { partitions } = cluster.founding;
  for (let partition = 0; partition <= partitions; partition++) {
    const take = ({ key }: { key: Uint8Array }) =>
      ids.push(partition < partitions ? cluster.text(key) : "overwritten") > 0;
    cluster.wait((done) => cluster.member(name).storage.scan(partition, 0n, HASH_MAX, take, done));
  }
  return ids.sort();
}

/** The number and size of a member's facts on disk. */
function facts(cluster: TestCluster, name: string, prefix = ""): { count: number; text: string } {
  const found = { count: 0, text: "" };
  const take = (key: string, value: Uint8Array): void => {
    found.count++;
    found.text += key + String.fromCharCode(...value);
  };
  cluster.wait<void>((done) => cluster.member(name).storage.scanMeta(prefix, take, () => done()));
  return found;
}

test("removes keys, conflicts, settings, overwritten values and undo records, and nothing of other buckets", () => {
  const cluster = TestCluster.of(4);
  for (const key of KEYS) for (const name of ["n1", "n2"]) cluster.put(name, key, name);
  configure(cluster, "n2", { conflicts: "lww" });
  for (const value of ["old", "new"]) cluster.put("n1", "lww", value);
  configure(cluster, "n3", { conflicts: "siblings", w: "all" });
  cluster.put("n1", "", "stays", { id: cluster.id("bb", "k"), w: "all" });
  for (const bucket of ["b", "bb"])
    cluster.put("n1", "", `{"bucket":"${bucket}"}\nstate`, { id: cluster.id("_kvorum", `key/${bucket}`) });
  const everywhere = () => [...new Set([...cluster.members.keys()].flatMap((name) => stored(cluster, name)))].sort();
  expect(everywhere()).toContain("overwritten");

  expect(remove(cluster, "n4")).toEqual(DEFAULTS);
  for (const name of cluster.members.keys()) {
    const node = cluster.node(name);
    expect(node.bucketConfig("b")).toEqual(DEFAULTS);
    expect(cluster.wait((done) => node.listBuckets(1_000, done))).toMatchObject({ value: [{ name: "bb" }] });
    expect(cluster.wait((done) => node.listConflicts({ limit: 9 }, 1_000, done))).toMatchObject({
      value: { total: 0 },
    });
    expect(cluster.values(name, "k1")).toEqual([]);
    expect(listed(cluster, name)).toEqual([]);
  }
  cluster.timeline.run(2_000);
  expect(everywhere()).toEqual(["_kvorum/key/bb", "bb/k"]);
});

test("the name can be used again at once, also through a member whose clock is behind", () => {
  const cluster = TestCluster.of(3);
  cluster.member("n1").skewMs = 1_500;
  cluster.member("n3").skewMs = -400;
  cluster.put("n1", "k", "old");
  const context = cluster.contextOf("n1", "k");
  remove(cluster, "n2");
  expect(cluster.values("n3", "k")).toEqual([]);
  expect(cluster.put("n3", "k", "new", { ifAbsent: true }).ok).toBe(true);
  cluster.put("n3", "other", "new");
  cluster.timeline.run(200_000);
  expect(cluster.values("n1", "other", { r: "all" })).toEqual(["new"]);
  cluster.put("n1", "k", undefined, { context });
  expect(cluster.values("n2", "k", { r: "all" })).toEqual(["new"]);
});

test("nothing comes back with a member that was down: no copy, no hint, no write that only it has", () => {
  const cluster = TestCluster.of(4);
  configure(cluster, "n4", { ttl: 9_000 });
  for (const key of KEYS) cluster.put("n1", key, "old", { w: "all" });
  for (const name of ["n1", "n2", "n3"]) cluster.cut("n4", name);
  for (const key of KEYS) cluster.put("n4", `alone-${key}`, "old", { w: 1 });
  cluster.kill("n4");
  for (const name of ["n1", "n2", "n3"]) cluster.heal("n4", name);
  cluster.timeline.run(5_000);
  for (const key of KEYS) cluster.put("n1", `hinted-${key}`, "old");
  remove(cluster, "n1");
  cluster.put("n2", "k1", "new");
  cluster.timeline.run(200_000);

  cluster.restart("n4");
  cluster.timeline.until(() => cluster.member("n4").node !== undefined, 1_000, "a node");
  for (const key of KEYS) expect(cluster.values("n4", key, { r: 1 })).not.toContain("old");
  cluster.timeline.run(200_000);
  for (const name of cluster.members.keys()) {
    expect(listed(cluster, name)).toEqual(["k1"]);
    expect(stored(cluster, name).filter((id) => id !== "b/k1")).toEqual([]);
    expect(cluster.node(name).bucketConfig("b")).toEqual(DEFAULTS);
    expect(cluster.node(name).stats().hintsPending).toBe(0);
  }
  expect(cluster.values("n4", "k1", { r: "all" })).toEqual(["new"]);
});

test("also covers keys and settings from a time when the clock was a year ahead", () => {
  const cluster = TestCluster.of(1);
  cluster.member("n1").skewMs = 365 * 86_400_000;
  cluster.timeline.run(1_000);
  configure(cluster, "n1", { r: "one" });
  cluster.put("n1", "k", "old");
  cluster.member("n1").skewMs = 0;
  cluster.timeline.run(1_000);
  expect(remove(cluster, "n1")).toEqual(DEFAULTS);
  cluster.put("n1", "other", "new");
  cluster.timeline.run(1_000);
  expect(listed(cluster, "n1")).toEqual(["other"]);
});

test("creating and deleting buckets without end needs no more and more space", () => {
  const cluster = TestCluster.of(3, 1, { gossipIntervalMs: 1_000 });
  const counts: number[] = [];
  for (let round = 0; round < 2; round++) {
    for (let at = 0; at < 10; at++) {
      const bucket = `tenant-${round}-${at}`;
      configure(cluster, "n1", { r: "one" }, bucket);
      cluster.put("n2", "", "value", { id: cluster.id(bucket, "k") });
      cluster.timeline.run(100);
      remove(cluster, "n2", bucket);
      cluster.timeline.run(100);
    }
    cluster.timeline.run(limits.receiptLifeMs + 20_000);
    counts.push(["n1", "n2", "n3"].reduce((sum, name) => sum + facts(cluster, name).count, 0));
    for (const name of ["n1", "n2", "n3"]) expect(facts(cluster, name).text).not.toContain("tenant");
  }
  expect(counts[1]).toBe(counts[0]);
  expect(facts(cluster, "n1", "bucket-tag/").count).toBe(1);
});

test("is refused without a majority, and for the system's bucket", () => {
  const cluster = TestCluster.of(3);
  cluster.put("n1", "k", "kept", { w: "all" });
  expect(() => remove(cluster, "n1", "_kvorum")).toThrow("belongs to the cluster");
  for (const name of ["n2", "n3"]) cluster.kill(name);
  expect(() => remove(cluster, "n1")).toThrow("nothing was changed");
  expect(cluster.values("n1", "k", { r: 1 })).toEqual(["kept"]);
});
