// tier: more
/** The wall clock of one member is wrong by hours. It must still treat expired values like the other members. */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { isWide } from "../../../src/node/membership/clock/cluster-clock.js";
import type { RiskView } from "../../../src/replication/risk.js";
import { valued } from "../../../src/versions/key-state.js";
import { TestCluster } from "../cluster.js";

const SECOND = 1_000;
const HOUR = 3_600 * SECOND;
const ROUND_MS = 200;
const NAMES = ["n1", "n2", "n3"] as const;

function asked<T>(cluster: TestCluster, ask: (done: (outcome: Outcome<T>) => void) => void): T {
  const outcome = cluster.wait<Outcome<T>>(ask);
  if (!outcome.ok) throw new Error(outcome.failure.detail);
  return outcome.value;
}

const keys = (cluster: TestCluster, name: string): readonly string[] =>
  asked<{ keys: readonly string[] }>(cluster, (done) =>
    cluster.node(name).listKeys({ bucket: "b", prefix: "", limit: 100 }, 2_000, done),
  ).keys;

const conflicts = (cluster: TestCluster, name: string): number =>
  asked<{ total: number }>(cluster, (done) => cluster.node(name).listConflicts({ limit: 10 }, 2_000, done)).total;

const buckets = (cluster: TestCluster, name: string): readonly { keys: number }[] =>
  asked<readonly { keys: number }[]>(cluster, (done) => cluster.node(name).listBuckets(2_000, done));

describe.each([
  ["ahead", 2 * HOUR],
  ["behind", -2 * HOUR],
])("while the clock of one member is two hours %s", (_, skewMs) => {
  describe.each(NAMES)("the member %s", (wrong) => {
    const clusterWithWrongClock = (): TestCluster => {
      const cluster = TestCluster.of(3);
      cluster.put("n1", "lock", "held", { ttlSeconds: 60, w: "all" });
      cluster.put("n2", "lock2", "a", { ttlSeconds: 60, w: "all" });
      cluster.put("n3", "lock2", "b", { ttlSeconds: 60, w: "all" });
      cluster.member(wrong).skewMs = skewMs;
      return cluster;
    };

    it("shows, lists and counts values that have not expired, and does not let a client replace a lock that is held", () => {
      const cluster = clusterWithWrongClock();
      for (const laterMs of [0, 30 * SECOND]) {
        cluster.timeline.run(laterMs);
        for (const name of NAMES) {
          expect(cluster.values(name, "lock")).toEqual(["held"]);
          expect(cluster.values(name, "lock", { local: true })).toEqual(["held"]);
          expect(cluster.put(name, "lock", "stolen", { ifAbsent: true })).toMatchObject({
            ok: false,
            failure: { code: "exists" },
          });
          expect([...keys(cluster, name)].sort()).toEqual(["lock", "lock2"]);
          expect(conflicts(cluster, name)).toBe(1);
          expect(buckets(cluster, name)).toMatchObject([{ keys: 2 }]);
          expect(cluster.node(name).stats()).toMatchObject({ liveKeys: 2, tombstones: 0, conflicts: 1 });
        }
      }
    });

    it("hides expired values, and lets a client take a lock that has expired", () => {
      const cluster = clusterWithWrongClock();
      cluster.timeline.run(61 * SECOND);
      for (const name of NAMES) {
        expect(cluster.values(name, "lock")).toEqual([]);
        expect(keys(cluster, name)).toEqual([]);
        expect(conflicts(cluster, name)).toBe(0);
        expect(cluster.node(name).stats()).toMatchObject({ liveKeys: 0, conflicts: 0 });
      }
      expect(cluster.put(wrong, "lock", "mine", { ifAbsent: true })).toMatchObject({ ok: true });
    });

    it("gives a value with a TTL the right expiry time and stamp", () => {
      const cluster = clusterWithWrongClock();
      expect(cluster.put(wrong, "k", "v", { ttlSeconds: 30, w: "all" })).toMatchObject({ ok: true });
      const [sibling] = valued(cluster.stateOf(cluster.get("n1", "k")));
      const trueMs = 1_700_000_000_000 + cluster.timeline.nowMs;
      expect(Math.abs((sibling?.expiresAtMs ?? 0) - trueMs - 30 * SECOND)).toBeLessThan(SECOND);
      cluster.timeline.run(29 * SECOND);
      for (const name of NAMES) expect(cluster.values(name, "k")).toEqual(["v"]);
      cluster.timeline.run(2 * SECOND);
      for (const name of NAMES) expect(cluster.values(name, "k")).toEqual([]);
    });

    it("is named with the error of its clock in every member's status, and logs it once", () => {
      const cluster = clusterWithWrongClock();
      cluster.timeline.run(2 * SECOND);
      const words = `its clock is 2 h ${skewMs > 0 ? "ahead of" : "behind"} the other members'`;
      for (const name of NAMES) {
        const told = cluster
          .node(name)
          .cluster()
          .members.filter(({ why }) => why.includes("its clock"));
        expect(told.map((member) => [member.name, member.why.slice(-words.length)])).toEqual([[wrong, words]]);
        const trueAheadMs = name === wrong ? skewMs : 0;
        expect(Math.abs(cluster.node(name).stats().clockAheadMs - trueAheadMs)).toBeLessThan(100);
      }
      cluster.member(wrong).skewMs = 0;
      cluster.timeline.run(2 * SECOND);
      const logged = cluster.log.filter((line) => line.includes("clock"));
      expect(logged).toEqual([
        expect.stringMatching(new RegExp(`${wrong} warn this machine's clock is 2 h .*; correct it`)),
        expect.stringMatching(new RegExp(`${wrong} info this machine's clock agrees`)),
      ]);
    });

    it("gets the right time before its first answer after a restart", () => {
      const cluster = clusterWithWrongClock();
      cluster.kill(wrong);
      cluster.restart(wrong);
      cluster.timeline.until(() => cluster.member(wrong).node !== undefined, SECOND, "it is up");
      // Metrics are read before the node knows the time, and repeatedly.
      for (let i = 0; i < 20; i++) {
        cluster.node(wrong).stats();
        cluster.timeline.run(1);
      }
      expect(cluster.values(wrong, "lock")).toEqual(["held"]);
      expect(cluster.put(wrong, "lock", "stolen", { ifAbsent: true })).toMatchObject({ ok: false });
      cluster.timeline.run(3 * SECOND);
      expect(cluster.node(wrong).stats()).toMatchObject({ liveKeys: 2, conflicts: 1, tombstones: 0 });
    });
  });
});

it("a clock that jumps while its member runs neither brings back expired values nor hides others", () => {
  const cluster = TestCluster.of(3);
  cluster.put("n1", "short", "v", { ttlSeconds: 5, w: "all" });
  cluster.put("n1", "long", "v", { ttlSeconds: 600, w: "all" });
  cluster.timeline.run(6 * SECOND);
  for (const skewMs of [HOUR, -HOUR, 0, 365 * 24 * HOUR, 0]) {
    cluster.member("n2").skewMs = skewMs;
    expect(cluster.values("n2", "short")).toEqual([]);
    expect(cluster.values("n2", "long")).toEqual(["v"]);
  }
});

it.each([2 * HOUR, -2 * HOUR, -20 * SECOND])(
  "of two clocks that differ by %d ms, neither is called wrong (I554)",
  (skewMs) => {
    const cluster = TestCluster.of(3);
    for (const name of NAMES) cluster.kill(name);
    cluster.member("n2").skewMs = skewMs;
    const riskAt = (name: string): RiskView => asked(cluster, (done) => cluster.node(name).risk(2_000, done));
    for (const name of ["n1", "n2"]) cluster.restart(name);
    cluster.timeline.run(30 * SECOND);
    for (const { lines, wrongClocks } of [riskAt("n1"), riskAt("n2")]) {
      expect(lines.filter((line) => line.includes("clock"))).toEqual([
        expect.stringMatching(/^the clocks of n[12] and n[12] differ/),
      ]);
      expect(wrongClocks).toEqual([]);
    }
    expect(cluster.log.join()).not.toContain("correct it");
    cluster.restart("n3");
    cluster.timeline.run(30 * SECOND);
    expect(riskAt("n1").wrongClocks).toMatchObject([{ name: "n2" }]);
  },
);

it("many members whose time is not proven accept a TTL one round after the one wrong clock was set right", () => {
  const cluster = TestCluster.of(8, 1, { gossipIntervalMs: ROUND_MS });
  const members = [...cluster.members.values()];
  // No two clocks agree closely, so after a restart of all no time is proven.
  for (const [at, member] of members.entries()) {
    cluster.kill(member.name);
    member.skewMs = at === 5 ? HOUR : at * 3 * SECOND;
  }
  for (const { name } of members) cluster.restart(name);
  const refusing = (): string[] =>
    members.flatMap(({ name }) => {
      const doubt = cluster.member(name).node?.membership.clockDoubt;
      return doubt !== undefined && isWide(doubt) ? name : [];
    });
  cluster.timeline.until(() => refusing().length === members.length, 30 * SECOND, "all know the wrong clock", 100);
  expect(cluster.put("n1", "k", "v", { ttlSeconds: 600 })).toMatchObject({ failure: { code: "clock-skew" } });
  // A clock is known only from its own member, and random rounds would take long to bring each one there.
  cluster.member("n6").skewMs = 15 * SECOND;
  cluster.timeline.run(ROUND_MS + 10);
  expect(refusing()).toEqual([]);
  expect(cluster.put("n1", "k", "v", { ttlSeconds: 600 }).ok).toBe(true);
});
