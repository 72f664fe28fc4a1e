/** Members report their backlog, which is undelivered hints and transfers, to each other by gossip. */
import { describe, expect, it } from "vitest";
import { BacklogReport, NO_BACKLOG } from "../../../src/node/membership/gossip/backlog-report.js";
import { TestCluster } from "../cluster.js";

describe("a member's backlog", () => {
  it("is reported at once when it changes, and otherwise once a minute", () => {
    let wallMs = 5_000;
    const report = new BacklogReport({ monotonicMs: () => wallMs, wallMs: () => wallMs, after: () => () => {} });
    expect(report.due(NO_BACKLOG)).toEqual({ ...NO_BACKLOG, reportedAtMs: 5_000 });
    expect(report.due(NO_BACKLOG)).toBe(undefined);
    wallMs = 6_000;
    const owed = { ...NO_BACKLOG, hints: 1, oldestHintMs: 5_900 };
    expect(report.due(owed)).toEqual({ ...owed, reportedAtMs: 6_000 });
    wallMs = 7_000;
    expect(Array.from({ length: 30 }, () => report.due(owed)).filter((said) => said !== undefined)).toEqual([]);
    wallMs = 66_000;
    expect(report.due(owed)).toEqual({ ...owed, reportedAtMs: 66_000 });
  });

  it("reaches every member", () => {
    const cluster = TestCluster.of(3);
    const reportedAtMs = (): number => cluster.node("n1").membership.backlogOf("n3")?.reportedAtMs ?? 0;
    cluster.timeline.until(() => reportedAtMs() > 0, 5_000, "n1 knows what n3 owes");
    expect(cluster.node("n1").membership.backlogOf("n3")).toMatchObject({ hints: 0, oldestTransferMs: 0 });
    expect(cluster.node("n1").membership.backlogOf("n9")).toBe(undefined);
  });
});
