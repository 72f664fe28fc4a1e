/**
 * A fault of a member is shown in its log, its metrics and the risk report. While it lasts, the member is not ready
 * (I152).
 */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import type { RiskView } from "../../../src/node/api/api.js";
import { Faults } from "../../../src/ports/faults.js";
import { TestCluster } from "../cluster.js";

function linesOf(cluster: TestCluster, name: string): readonly string[] {
  const outcome = cluster.wait<Outcome<RiskView>>((done) => cluster.node(name).risk(2_000, done));
  if (!outcome.ok) throw new Error(outcome.failure.detail);
  return outcome.value.lines;
}

it("I947: a start warns of a damaged record of the journal", () => {
  const cluster = TestCluster.of(1);
  const { storage } = cluster.member("n1");
  const partition = cluster.node("n1").ring.partitions + 1;
  const damaged = { partition, hash: 1n << 40n, key: Uint8Array.of(0), value: Uint8Array.of(1, 2, 3) };
  cluster.wait((done) => storage.apply({ records: [damaged] }, done));
  cluster.kill("n1");
  cluster.restart("n1");
  cluster.timeline.run(1_000);
  expect(cluster.log.filter((line) => line.includes("warn deduplication records are damaged"))).toHaveLength(1);
});

describe("a full disk", () => {
  it("makes its member not ready and is in the risk report, until there is space again", () => {
    const cluster = TestCluster.of(3, 1, { antiEntropyIntervalMs: 1_000, handoffIntervalMs: 500 });
    const { storage } = cluster.member("n2");
    storage.full = true;
    for (let i = 0; i < 10; i++) expect(cluster.put("n1", `k${i}`, "v").ok).toBe(true);
    cluster.timeline.run(100);
    expect(cluster.node("n2").ready()).toBe(false);
    expect(cluster.node("n1").ready()).toBe(true);
    expect(linesOf(cluster, "n1")).toContain(
      "the disk of n2 is full, and it stores nothing new: enlarge the disk, remove other files from it, or delete keys, a bucket or a table",
    );
    expect(cluster.node("n2").stats().faults["disk-full"]).toBeGreaterThanOrEqual(10);
    expect(cluster.log.filter((line) => line.includes("the disk is full"))).toHaveLength(1);
    storage.full = false;
    cluster.timeline.until(() => cluster.node("n2").ready(), 10_000, "hints or anti-entropy bring what it missed");
    expect(linesOf(cluster, "n3").join("\n")).toMatch(/the disk of n2 was full until/);
  });

  it("I945: lets a member start, which no other hears of until the start is on disk", () => {
    const cluster = TestCluster.of(3);
    expect(cluster.put("n1", "k", "v").ok).toBe(true);
    cluster.timeline.run(100);
    cluster.member("n2").storage.full = true;
    // Each of these starts has the same number. If the others heard of two, they would take the folder for a copy.
    for (let starts = 0; starts < 2; starts++) {
      cluster.kill("n2");
      cluster.restart("n2");
      cluster.timeline.run(10_000);
      expect([cluster.member("n2").fatal, cluster.node("n2").ready()]).toEqual([undefined, false]);
      expect(cluster.values("n2", "k", { local: true })).toEqual(["v"]);
    }
    cluster.member("n2").storage.full = false;
    cluster.timeline.until(() => cluster.put("n2", "other", "v").ok, 30_000, "it takes a write", 500);
    cluster.kill("n2");
    cluster.restart("n2");
    cluster.timeline.run(10_000);
    expect([cluster.member("n2").fatal, cluster.node("n2").ready()]).toEqual([undefined, true]);
  });

  it("leaves its member ready for reads while too few others have room for a write", () => {
    const cluster = TestCluster.of(4);
    const names = ["n1", "n2", "n3", "n4"];
    const whoIsReady = (full: readonly string[]): string[] => {
      for (const name of names) cluster.member(name).storage.full = full.includes(name);
      for (let i = 0; i < 20; i++) cluster.put(names[i % 4] as string, `${full.length}-${i}`, "v");
      cluster.timeline.run(5_000);
      return names.filter((name) => cluster.node(name).ready());
    };
    expect(whoIsReady(["n1", "n2"])).toEqual(["n3", "n4"]);
    expect(whoIsReady(["n1", "n2", "n3"])).toEqual(names);
    expect(whoIsReady(names)).toEqual(names);
    expect(whoIsReady(["n1"])).toEqual(["n2", "n3", "n4"]);
  });

  it("on two of three replicas fails a write, and the error contains the id of the log entry", () => {
    const cluster = TestCluster.of(3);
    for (const name of ["n2", "n3"]) cluster.member(name).storage.full = true;
    const failed = cluster.put("n1", "k", "v");
    if (failed.ok) throw new Error("two of three disks are full");
    const [, id = "none"] = /\((\S+) in the log\)$/.exec(failed.failure.detail) ?? [];
    expect(cluster.log.some((line) => line.includes("n1 error a request failed") && line.includes(id))).toBe(true);
    expect(linesOf(cluster, "n3").join("\n")).toContain(
      "1 request to n1 failed because of a fault in the node or its disk",
    );
  });

  it("stays in the report for an hour, and longer if its cause lasts", () => {
    let nowMs = 0;
    const faults = new Faults(() => {}, { monotonicMs: () => nowMs }, "n1");
    const kind = "disk-full";
    const other = "request-failed";
    for (const each of [kind, other]) faults.report(each, "it happened");
    faults.lasts(kind, true);
    nowMs = limits.faultShownMs - 1;
    expect(faults.recent()).toHaveLength(2);
    nowMs = limits.faultShownMs;
    expect(faults.recent()).toEqual([expect.objectContaining({ kind, isLasting: true })]);
  });
});
