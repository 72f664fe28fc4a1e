// tier: more
/**
 * A damaged record is repaired from the other owners, even if no request reads it. Until then its node answers "don't
 * know" (I49).
 */
import { describe, expect, it } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { RecordEncoder, digestOf } from "../../../src/replication/record.js";
import type { NodeSettings } from "../../../src/node/api/settings.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

const ALONE: Partial<NodeSettings> = { readRepair: false, antiEntropy: false, hints: false };

/** Damages a member's record of a key, and reads it there so that the member notices. */
function damageSeen(cluster: TestCluster, name: string, key: string): void {
  cluster.member(name).storage.damage(cluster.place(key));
  cluster.get(name, key, { local: true });
}

function stats(cluster: TestCluster, name: string) {
  return cluster.node(name).stats();
}

describe("a damaged record", () => {
  it("is found by the scrub and repaired, even if no request reads it", () => {
    const cluster = TestCluster.of(3, 1, ALONE);
    for (let i = 0; i < 300; i++) cluster.put("n1", `k${i}`, "v");
    for (let i = 0; i < 300; i += 10) cluster.member("n1").storage.damage(cluster.place(`k${i}`));
    // The scrub begins a round soon after a start; the next one would follow a day later.
    cluster.stop("n1");
    cluster.restart("n1");
    cluster.settle();
    cluster.timeline.until(() => stats(cluster, "n1").healedRecords === 30, 600_000, "healed", 100);
    expect(stats(cluster, "n1")).toMatchObject({ damagedRecords: 30, lostRecords: 0 });
    for (let i = 0; i < 300; i++) expect(cluster.values("n1", `k${i}`, { local: true })).toEqual(["v"]);
    cluster.timeline.run(1_000);
    expect(cluster.node("n1").digests()).toEqual(cluster.node("n2").digests());
  });

  it("is counted once, also if a slow scan reports it after its repair", () => {
    const cluster = TestCluster.of(3, 7, ALONE);
    cluster.put("n1", "k", "v");
    const place = cluster.place("k");
    const { storage } = cluster.member("n1");
    const scan = storage.scan.bind(storage);
    let slowScans = 0;
    // As the log does: it notes the damaged record, reads the ones beside it from disk, and only then reports.
    storage.scan = (partition, from, to, visit, done, only) => {
      if (partition !== place.partition || storage.peek(place) !== undefined) {
        return scan(partition, from, to, visit, done, only);
      }
      slowScans++;
      storage.after(30_000, () => done({ damaged: 1, hashes: [place.hash] }));
    };
    cluster.stop("n1");
    storage.damage(place);
    cluster.restart("n1");
    cluster.settle();
    cluster.timeline.until(() => slowScans > 0, 60_000, "a scan meets the record", 100);
    cluster.get("n1", "k", { local: true });
    cluster.timeline.run(120_000);
    expect(stats(cluster, "n1")).toMatchObject({ damagedRecords: 1, healedRecords: 1, lostRecords: 0 });
  });

  it("counts as healed if a read has repaired it first", () => {
    const cluster = TestCluster.of(3, 8, { antiEntropy: false, hints: false });
    cluster.put("n1", "k", "v", { w: "all" });
    cluster.kill("n3");
    damageSeen(cluster, "n1", "k");
    // The pauses between its tries grow meanwhile.
    cluster.timeline.run(60_000);
    cluster.restart("n3");
    cluster.settle();
    expect(stats(cluster, "n1").healedRecords).toBe(0);
    cluster.get("n2", "k", { r: "all" });
    cluster.timeline.run(100);
    expect(cluster.values("n1", "k", { local: true })).toEqual(["v"]);
    cluster.timeline.run(120_000);
    expect(stats(cluster, "n1")).toMatchObject({ damagedRecords: 1, healedRecords: 1, lostRecords: 0 });
  });

  it('counts as repaired only when every other owner has answered, and as "unknown" until then', () => {
    const cluster = TestCluster.of(3, 2, ALONE);
    cluster.put("n1", "k", "v");
    cluster.kill("n3");
    damageSeen(cluster, "n1", "k");
    cluster.timeline.run(20_000);
    expect(stats(cluster, "n1").healedRecords).toBe(0);
    // n1 has already merged n2's copy, but n3 may have seen more writes.
    expect(cluster.get("n1", "k", { r: "all" }).ok).toBe(false);
    cluster.restart("n3");
    cluster.settle();
    cluster.timeline.until(() => stats(cluster, "n1").healedRecords === 1, 120_000, "healed", 100);
    expect(cluster.values("n1", "k", { r: "all" })).toEqual(["v"]);
  });

  it("is removed and reported as lost if no other owner has a copy", () => {
    const cluster = TestCluster.of(3, 3, ALONE);
    cluster.cut("n1", "n2");
    cluster.cut("n1", "n3");
    cluster.put("n1", "k", "v", { w: 1, sloppy: false });
    cluster.heal("n1", "n2");
    cluster.heal("n1", "n3");
    cluster.settle();
    cluster.timeline.run(2_000);
    damageSeen(cluster, "n1", "k");
    cluster.timeline.until(() => stats(cluster, "n1").lostRecords === 1, 120_000, "given up", 100);
    expect(cluster.log.some((line) => line.includes("damaged record lost"))).toBe(true);
    // Now all three owners answer that the key does not exist.
    expect(cluster.values("n1", "k", { r: "all" })).toEqual([]);
  });

  it("is repaired from the remaining copies if other owners' records are damaged too, and the loss is reported", () => {
    for (const sound of [0, 1]) {
      const cluster = TestCluster.of(3, 6, ALONE);
      cluster.put("n1", "k", "v", { w: "all" });
      cluster.timeline.run(1_000);
      for (const name of ["n1", "n2", "n3"].slice(sound)) damageSeen(cluster, name, "k");
      const isOver = (): boolean => cluster.get("n1", "k", { r: "all" }).ok;
      cluster.timeline.until(isOver, 120_000, "the read succeeds", 100);
      expect(cluster.values("n1", "k", { r: "all" })).toEqual(sound === 1 ? ["v"] : []);
      expect(["n1", "n2", "n3"].some((name) => stats(cluster, name).lostRecords > 0)).toBe(true);
      expect(cluster.put("n1", "k", "again", { w: "all" }).ok).toBe(true);
    }
  });

  it('stays "unknown" in a cluster of one, which has no other owner to ask', () => {
    const cluster = TestCluster.of(1, 4, ALONE);
    cluster.put("n1", "k", "v");
    damageSeen(cluster, "n1", "k");
    cluster.timeline.run(60_000);
    expect(stats(cluster, "n1")).toMatchObject({ healedRecords: 0, lostRecords: 0 });
    expect(cluster.get("n1", "k").ok).toBe(false);
  });

  it("keeps a value that was written to it before its repair", () => {
    const cluster = TestCluster.of(3, 5, ALONE);
    cluster.put("n1", "k", "old");
    damageSeen(cluster, "n1", "k");
    cluster.put("n1", "k", "new");
    cluster.timeline.run(20_000);
    expect(cluster.values("n1", "k", { local: true })).toEqual(["new", "old"]);
    expect(cluster.values("n2", "k", { r: "all" })).toEqual(["new", "old"]);
  });
});

describe("two different values under one dot", () => {
  it("are found by comparing hash trees, kept as siblings on all replicas, and counted", () => {
    const cluster = TestCluster.of(3, 6, ALONE);
    cluster.put("n1", "k", "one");
    // As after a broken encoder or a flipped bit in memory: the record's checksum is right, but its value differs from
    // the others'.
    const place = cluster.place("k");
    const { storage } = cluster.member("n3");
    const state = cluster.stateOf(cluster.get("n3", "k", { local: true }));
    const [sibling] = state.siblings;
    if (sibling === undefined) throw new Error("no sibling");
    const forged = { ...state, siblings: [{ ...sibling, value: cluster.bytes("two") }] };
    const body = cluster.node("n3").states.encode(forged);
    const digest = digestOf(testPrimitives, place.hash, body);
    const value = new RecordEncoder(testPrimitives).encode(place.hash, {
      body,
      digest,
      incomplete: false,
      lifetime: undefined,
    });
    cluster.stop("n3");
    cluster.wait<true>((done) => storage.apply({ records: [{ ...place, value, digest, mark: 1 }] }, () => done(true)));
    cluster.restart("n3");
    cluster.settle();
    cluster.wait<true>((done) => cluster.node("n1").repair(() => done(true)));
    cluster.timeline.run(10_000);
    for (const name of ["n1", "n2", "n3"]) expect(cluster.values(name, "k", { local: true })).toEqual(["one", "two"]);
    const alarms = ["n1", "n2", "n3"].reduce((sum, name) => sum + stats(cluster, name).divergentStates, 0);
    expect(alarms).toBeGreaterThan(0);
  });
});

describe("an index entry that differs from its record", () => {
  it("is found by the scrub, checked a second time, and reported", () => {
    const cluster = TestCluster.of(1, 7, ALONE);
    for (let i = 0; i < 20; i++) cluster.put("n1", `k${i}`, "v");
    const { disk } = cluster.member("n1").storage;
    cluster.stop("n1");
    const place = cluster.place("k7");
    const records = disk.partitions.get(place.partition) ?? [];
    const at = records.findIndex(({ hash }) => hash === place.hash);
    records[at] = { ...(records[at] as (typeof records)[number]), digest: 77n };
    cluster.restart("n1");
    cluster.timeline.until(() => cluster.member("n1").node?.ready() === true, 10_000, "n1 is back");
    cluster.timeline.until(() => stats(cluster, "n1").treeMismatches > 0, 60_000, "found", 100);
    expect(stats(cluster, "n1").treeMismatches).toBe(1);
    expect(cluster.log.some((line) => line.includes("the index says something else"))).toBe(true);
  });

  it("is not reported if it differs only because the key is written while the scrub reads it", () => {
    const cluster = new TestCluster(8, ALONE, { partitions: 64, replicas: 1 }, 3);
    cluster.start("n1");
    cluster.settle();
    for (let round = 0; round < 100; round++) {
      for (let i = 0; i < 10; i++) cluster.begin("n1", `k${i}`, `${round}`, () => {});
      cluster.timeline.run(20);
      if (round % 20 === 19) {
        // The second look comes a second later, and a restart resets the count.
        cluster.timeline.run(2_000);
        expect(stats(cluster, "n1").treeMismatches).toBe(0);
        cluster.stop("n1");
        cluster.restart("n1");
        cluster.timeline.run(limits.scrubDelayMs - 1_000);
        const hasBegun = (): boolean => (cluster.member("n1").node?.stats().scrubbedRecords ?? 0) > 0;
        cluster.timeline.until(hasBegun, 60_000, "the scrub begins", 20);
      }
    }
    cluster.timeline.run(5_000);
    expect(stats(cluster, "n1").treeMismatches).toBe(0);
  });
});
