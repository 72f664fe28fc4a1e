/**
 * With replicas in three zones, a whole zone may fail: every key can still be read and written with a strict quorum
 * (I38).
 */
import { describe, expect, it } from "vitest";
import { TestCluster } from "../cluster.js";

const ZONES: Readonly<Record<string, string>> = { n1: "a", n2: "a", n3: "b", n4: "b", n5: "c", n6: "c" };
const KEYS = Array.from({ length: 40 }, (_, i) => `k${i}`);

function spread(): TestCluster {
  const cluster = new TestCluster(1);
  for (const [name, zone] of Object.entries(ZONES)) cluster.start(name, undefined, zone);
  cluster.settle();
  return cluster;
}

describe("in a cluster of three zones", () => {
  it("each key has one owner in each zone, and its first fallbacks are in different zones", () => {
    const cluster = spread();
    for (const key of KEYS) {
      expect(
        cluster
          .owners(key)
          .map((name) => ZONES[name])
          .sort(),
      ).toEqual(["a", "b", "c"]);
      const { fallbacks } = cluster.node("n1").place(cluster.id("b", key));
      expect(
        fallbacks
          .slice(0, 3)
          .map((name) => ZONES[name])
          .sort(),
      ).toEqual(["a", "b", "c"]);
    }
  });

  it.each(["a", "b", "c"])(
    "every key can be read and written with a strict quorum after zone %s has failed",
    (lost) => {
      const cluster = spread();
      for (const key of KEYS) cluster.put("n1", key, "before");
      const left = Object.keys(ZONES).filter((name) => ZONES[name] !== lost);
      for (const name of Object.keys(ZONES)) if (!left.includes(name)) cluster.kill(name);
      for (const [i, key] of KEYS.entries()) {
        const through = left[i % left.length] as string;
        expect(cluster.values(through, key, { sloppy: false })).toEqual(["before"]);
        expect(cluster.put(through, key, "after", { sloppy: false })).toMatchObject({
          ok: true,
          value: { received: 2 },
        });
        expect(cluster.values(through, key, { sloppy: false })).toEqual(["after", "before"]);
      }
    },
  );
});

describe("a member that restarts with another zone", () => {
  const zoneOf = (cluster: TestCluster, name: string): unknown =>
    cluster.node("n1").membership.memberTable.member(name)?.zone;
  const warnings = (cluster: TestCluster): string[] => cluster.log.filter((line) => line.includes("--change-zone"));

  it("stays in its zone and warns, also with an empty folder, but not if it is given no zone", () => {
    const cluster = spread();
    for (const [zone, isEmpty, count] of [
      ["default", false, 0],
      ["a", false, 0],
      ["b", false, 1],
      ["b", true, 2],
    ] as const) {
      cluster.kill("n2");
      cluster.start("n2", isEmpty ? cluster.emptyStorage() : undefined, zone);
      cluster.settle();
      expect([zoneOf(cluster, "n2"), warnings(cluster).length]).toEqual(["a", count]);
    }
  });

  it("moves on request, and the replicas are spread again with all their data", () => {
    const cluster = new TestCluster(1, { changesZone: true, antiEntropy: false, readRepair: false });
    for (const [name, zone] of Object.entries({ n1: "a", n2: "a", n3: "b", n4: "b" }))
      cluster.start(name, undefined, zone);
    cluster.settle();
    for (const key of KEYS) cluster.put("n1", key, key);
    expect(KEYS.some((key) => !cluster.owners(key).includes("n4"))).toBe(true);
    cluster.kill("n4");
    cluster.start("n4", undefined, "c");
    cluster.timeline.until(() => zoneOf(cluster, "n4") === "c", 60_000, "the zone has changed");
    cluster.settle();
    for (const key of KEYS) {
      expect(cluster.owners(key)).toEqual(expect.arrayContaining(["n3", "n4"]));
      expect(cluster.values("n4", key, { local: true })).toEqual([key]);
    }
  });
});
