/** What operators see of a slow member: the cluster's view, the risk report, the numbers for the metrics, and the log (I1440, I1441). */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { RiskView } from "../../../src/node/api/api.js";
import { TestCluster } from "../cluster.js";

const NAMES = ["n1", "n2", "n3"];
const RISK_TIMEOUT_MS = 5_000;
const newCluster = (): TestCluster => TestCluster.of(3, 1, { gossipIntervalMs: 1_000 });

/** Lets time pass while n1 and n2 take writes. */
function serve(cluster: TestCluster, durationMs: number): void {
  for (let ms = 0; ms < durationMs; ms += 50) {
    cluster.begin(ms % 100 === 0 ? "n1" : "n2", `k${cluster.timeline.nowMs}`, "v", () => {});
    cluster.timeline.run(50);
  }
}

/** n3 stands still for 500 ms of each 600, until the result is called. */
function limp(cluster: TestCluster): () => void {
  let isLimping = true;
  const step = (): void => {
    if (!isLimping) return;
    const wake = cluster.pause("n3");
    cluster.timeline.after(500, () => wake());
    cluster.timeline.after(600, step);
  };
  step();
  return () => void (isLimping = false);
}

function slowDisk(cluster: TestCluster): () => void {
  const { storage } = cluster.member("n3");
  const { flushMs } = storage;
  storage.flushMs = 400;
  return () => void (storage.flushMs = flushMs);
}

function risk(cluster: TestCluster, name: string): RiskView {
  const outcome = cluster.wait<Outcome<RiskView>>((done) => cluster.node(name).risk(RISK_TIMEOUT_MS, done));
  if (!outcome.ok) throw new Error(outcome.failure.detail);
  return outcome.value;
}

const loggedBy = (cluster: TestCluster, name: string): string[] =>
  cluster.log.flatMap(
    (line) => new RegExp(`^\\d+ ${name} (\\w+ member .*slow \\{"member":"\\w+")`).exec(line)?.[1] ?? [],
  );

describe("a slow member", () => {
  it.each([
    ["limps", limp],
    ["has a slow disk", slowDisk],
  ])("that %s is named by every member, itself included, until it has recovered", (_, slowDown) => {
    const cluster = newCluster();
    const recover = slowDown(cluster);
    for (const name of NAMES) {
      serve(cluster, 3_000);
      const node = cluster.node(name);
      const slow = node.cluster().members.filter((member) => "slow" in member);
      expect(slow).toMatchObject([{ name: "n3", status: "up", slow: true, why: expect.stringContaining("slow") }]);
      expect(Object.fromEntries(node.stats().slowByMember)).toEqual({ n1: false, n2: false, n3: true });
      const askedAtMs = cluster.timeline.nowMs;
      const view = risk(cluster, name);
      expect(cluster.timeline.nowMs - askedAtMs).toBeLessThan(1_200);
      expect(view).toMatchObject({ membersSlow: ["n3"], membersDown: [] });
      expect(view.lines).toContainEqual(expect.stringMatching(/^n3 is slow: .*CPU, swap, disk and network$/));
      expect(view).toMatchObject({ ok: true, verdict: { level: "fine" } });
    }
    recover();
    serve(cluster, 20_000);
    for (const name of NAMES) {
      expect(JSON.stringify([cluster.node(name).cluster(), risk(cluster, name)])).not.toMatch(/slow/i);
      expect(loggedBy(cluster, name)).toEqual([
        'warn member slow {"member":"n3"',
        'info member no longer slow {"member":"n3"',
      ]);
    }
  });

  it("is named in a cluster without requests, if it limps", () => {
    const cluster = newCluster();
    limp(cluster);
    cluster.timeline.run(5_000);
    for (const name of NAMES) expect(risk(cluster, name).membersSlow).toEqual(["n3"]);
  });

  it("that hangs is down for the risk report, and is not said to have recovered when it turns suspect", () => {
    const cluster = newCluster();
    cluster.pause("n3");
    serve(cluster, 2_000);
    expect(cluster.node("n1").cluster().members[2]).toMatchObject({ status: "up", slow: true });
    const view = risk(cluster, "n1");
    expect([view.ok, view.membersDown, view.membersSlow]).toEqual([false, ["n3"], undefined]);
    serve(cluster, 15_000);
    expect(cluster.node("n1").cluster().members[2]).not.toHaveProperty("slow");
    expect(loggedBy(cluster, "n1")).toEqual(['warn member slow {"member":"n3"']);
  });
});
