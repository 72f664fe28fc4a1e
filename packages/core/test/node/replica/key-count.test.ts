// tier: more
/** After a start, a node counts its keys without reading them. The scrub reads all records later. */
import { describe, expect, it } from "vitest";
import { keyIdOf } from "../../../src/base/key-id.js";
import { limits } from "../../../src/base/limits.js";
import { BucketTags, NO_TAG } from "../../../src/node/replica/bucket-tags.js";
import type { MetaWrite } from "../../../src/ports/storage.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

const named = (count: number): string[] => Array.from({ length: count }, (_, i) => `k${String(i).padStart(3, "0")}`);

/** Restarts the only member, and returns how many records it read until all keys were counted. */
function readsOfRestart(cluster: TestCluster, live: number): number {
  const { storage } = cluster.member("n1");
  cluster.kill("n1");
  let reads = 0;
  const scan = storage.scan.bind(storage);
  storage.scan = (partition, from, to, visit, done) =>
    scan(partition, from, to, (record) => (reads++, visit(record)), done);
  cluster.restart("n1");
  cluster.timeline.until(() => cluster.member("n1").node?.stats().liveKeys === live, 5_000, "counted");
  cluster.timeline.run(0);
  storage.scan = scan;
  return reads;
}

describe("counting keys after a start", () => {
  it("reads no records", () => {
    const cluster = TestCluster.of(1);
    for (const key of named(200)) cluster.put("n1", key, "v");
    for (const key of named(3)) cluster.put("n1", key, "w");
    for (const key of named(200).slice(190)) cluster.put("n1", key, undefined);
    expect(readsOfRestart(cluster, 190)).toBe(0);
    expect(cluster.node("n1").stats()).toMatchObject({ liveKeys: 190, conflicts: 3 });
    const buckets = cluster.wait((done) => cluster.node("n1").listBuckets(1_000, done));
    expect(buckets).toMatchObject({ ok: true, value: [{ name: "b", keys: 190 }] });
  });

  it("reads all records of a bucket whose number is damaged", () => {
    const cluster = TestCluster.of(1);
    for (const key of named(20)) cluster.put("n1", key, "v");
    expect(cluster.member("n1").storage.damageMeta("bucket-tag/")).toBe(1);
    expect(readsOfRestart(cluster, 20)).toBe(20);
    cluster.put("n1", "new", "v");
    // The damaged number is not given to another bucket.
    expect([...cluster.member("n1").storage.disk.meta.keys()]).toContain("bucket-tag/2");
    const buckets = cluster.wait((done) => cluster.node("n1").listBuckets(1_000, done));
    expect(buckets).toMatchObject({ ok: true, value: [{ name: "b", keys: 21 }] });
  });
});

describe("the keys of a bucket in the whole cluster", () => {
  it("are counted once each, although no member has all, and are called an estimate while one is down", () => {
    const cluster = TestCluster.of(4);
    for (const key of named(200)) cluster.put("n1", key, "v", { w: "all" });
    const counts = (name: string) => cluster.wait((done) => cluster.node(name).listBuckets(1_000, done));
    for (const name of ["n1", "n4"]) expect(counts(name)).toMatchObject({ value: [{ total: 200, estimated: false }] });
    cluster.kill("n4");
    cluster.timeline.run(20_000);
    const about = expect.toSatisfy((total: number) => Math.abs(total - 200) < 10);
    expect(counts("n1")).toMatchObject({ value: [{ total: about, estimated: true }] });
  });

  it.each([1, 4])("are exact or called an estimate while one of %i members counts after its start", (members) => {
    const cluster = TestCluster.of(members);
    for (const key of named(200)) cluster.put("n1", key, "v", { w: "all" });
    cluster.kill("n1");
    // A count that takes a while, as that of a large store does.
    const { storage } = cluster.member("n1");
    const scanIndex = storage.scanIndex.bind(storage);
    storage.scanIndex = (...given) => void cluster.timeline.after(100, () => scanIndex(...given));
    cluster.restart("n1");
    const counts = () => cluster.wait((done) => cluster.node("n1").listBuckets(1_000, done));
    cluster.timeline.run(2_000);
    expect(counts()).toMatchObject({ value: [{ estimated: true }] });
    cluster.timeline.run(60_000);
    expect(counts()).toMatchObject({ value: [{ total: 200, estimated: false }] });
  });

  it("I522: are not taken for none by a member that has not counted yet", () => {
    const cluster = TestCluster.of(1);
    for (const value of ["a", "b"]) cluster.put("n1", "k", value);
    cluster.kill("n1");
    const { storage } = cluster.member("n1");
    const scanIndex = storage.scanIndex.bind(storage);
    storage.scanIndex = (...given) => void cluster.timeline.after(10_000, () => scanIndex(...given));
    cluster.restart("n1");
    const lists = () => [
      cluster.wait((done) => cluster.node("n1").listBuckets(1_000, done)),
      cluster.wait((done) => cluster.node("n1").listConflicts({ limit: 10 }, 1_000, done)),
    ];
    cluster.timeline.run(2_000);
    expect(lists()).toMatchObject([{ failure: { code: "quorum-not-met" } }, { value: { partial: true } }]);
    storage.scanIndex = scanIndex;
    cluster.timeline.run(20_000);
    expect(lists()).toMatchObject([{ value: [{ total: 1 }] }, { value: { total: 1 } }]);
    expect(JSON.stringify(lists())).not.toContain("partial");
  });
});

describe("the number of a bucket in the index", () => {
  const idOf = (bucket: string): Uint8Array => keyIdOf(testPrimitives, 64, bucket, "k").id;

  it("is written with the bucket's first record, and again until one such batch is on disk", () => {
    const tags = new BucketTags(testPrimitives);
    const tag = tags.tagFor(idOf("b"));
    const fact = tags.factFor(tag) as MetaWrite;
    expect([tags.tagFor(idOf("b")), tags.factFor(tag)]).toEqual([tag, fact]);
    tags.proven(tag);
    expect(tags.factFor(tag)).toBe(undefined);
    expect(tags.tagFor(idOf("c"))).not.toBe(tag);
  });

  it('is "none" for further buckets when all 65,535 numbers are used', () => {
    const tags = new BucketTags(testPrimitives);
    for (let i = 1; i <= 65_535; i++) tags.tagFor(idOf(`b${i}`));
    expect(tags.tagFor(idOf("one too many"))).toBe(NO_TAG);
    expect(tags.tagFor(idOf("b65535"))).toBe(65_535);
    expect(tags.factFor(NO_TAG)).toBe(undefined);
  });
});

describe("the scrub", () => {
  it("finds a damaged record in its next round, even if no request reads it", () => {
    // A whole day passes, and the cluster has no other member to gossip with.
    const cluster = TestCluster.of(1, 1, { gossipIntervalMs: 10_000 });
    for (const key of named(300)) cluster.put("n1", key, "v");
    const damaged = (): number => cluster.node("n1").stats().damagedRecords;
    cluster.timeline.run(60_000);
    cluster.member("n1").storage.damage(cluster.place("k123"));
    cluster.timeline.run(60_000);
    expect(damaged()).toBe(0);
    cluster.timeline.run(limits.scrubIntervalMs);
    expect(damaged()).toBe(1);
    const { scrubbedRecords } = cluster.node("n1").stats();
    expect(scrubbedRecords).toBeGreaterThanOrEqual(300);
  });

  it("reads a few records at a time, with pauses", () => {
    const cluster = TestCluster.of(1);
    const inOnePartition = named(9_999)
      .filter((key) => cluster.place(key).partition === 0)
      .slice(0, 150);
    for (const key of inOnePartition) cluster.put("n1", key, "v");
    cluster.kill("n1");
    cluster.restart("n1");
    cluster.timeline.until(() => cluster.member("n1").node !== undefined, 1_000, "n1 is a node");
    const read = (): number => cluster.node("n1").stats().scrubbedRecords;
    cluster.timeline.run(limits.scrubDelayMs - 100);
    expect(read()).toBe(0);
    cluster.timeline.until(() => read() > 0, 1_000, "the scrub begins");
    expect(read()).toBeLessThanOrEqual(limits.scrubRecordsAtOnce);
    cluster.timeline.run(2 * limits.scrubPauseMs);
    expect(read()).toBeLessThanOrEqual(3 * limits.scrubRecordsAtOnce);
    cluster.timeline.run(4 * limits.scrubPauseMs);
    expect(read()).toBe(150);
  });
});
