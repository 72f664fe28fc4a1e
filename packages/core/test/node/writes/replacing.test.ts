/**
 * What a PUT replaces without a context from a read: the current versions, or the same client's earlier writes. And
 * PUTs that say when their value expires.
 */
import { describe, expect, test } from "vitest";
import { CURRENT_CONTEXT } from "../../../src/versions/context-token.js";
import type { OperationTag } from "../../../src/wire/messages.js";
import { TestCluster } from "../cluster.js";

/** The operation id of a client's write number `count`. */
function named(client: number, count: number): OperationTag {
  const id = new Uint8Array(16).fill(client, 0, 9);
  id[14] = Math.floor(count / 256);
  id[15] = count % 256;
  return { id, check: BigInt(client * 1000 + count), maybeRetry: false };
}

const siblingsOf = (cluster: TestCluster, ...put: Parameters<TestCluster["put"]>): number => {
  const done = cluster.put(...put);
  if (!done.ok) throw new Error(done.failure.detail);
  return done.value.siblings;
};

describe("a put that replaces the current versions", () => {
  test("leaves one version, through any member, and its answer has the number of siblings", () => {
    const cluster = TestCluster.of(4);
    expect(siblingsOf(cluster, "n1", "k", "a", { w: "all" })).toBe(1);
    expect(siblingsOf(cluster, "n2", "k", "b", { w: "all" })).toBe(2);
    for (const name of ["n1", "n2", "n3", "n4"]) {
      expect(siblingsOf(cluster, name, "k", name, { context: CURRENT_CONTEXT })).toBe(1);
      expect(cluster.values("n1", "k", { r: "all" })).toEqual([name]);
    }
    expect(siblingsOf(cluster, "n3", "k", undefined, { context: CURRENT_CONTEXT })).toBe(0);
    expect(cluster.values("n1", "k")).toEqual([]);
  });

  test("fails and writes nothing if it cannot read the current versions from a quorum", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "a", { w: "all" });
    cluster.kill("n2");
    cluster.kill("n3");
    const refused = cluster.put("n1", "k", "b", { context: CURRENT_CONTEXT, w: 1 });
    expect(refused).toMatchObject({ ok: false, failure: { code: "quorum-not-met", effect: "none" } });
    expect(cluster.values("n1", "k", { local: true })).toEqual(["a"]);
  });
});

describe("a put that replaces its client's own earlier writes", () => {
  test("does so without a context, and keeps the writes of others", () => {
    const cluster = TestCluster.of(3);
    const all = { w: "all", replacesOwn: true } as const;
    cluster.put("n1", "k", "other", { ...all, operation: named(2, 1) });
    cluster.put("n2", "k", "unnamed", { w: "all" });
    for (const count of [1, 2, 3, 300]) {
      const name = `n${(count % 3) + 1}`;
      expect(siblingsOf(cluster, name, "k", `mine ${count}`, { ...all, operation: named(1, count) })).toBe(3);
    }
    expect(cluster.values("n1", "k")).toEqual(["mine 300", "other", "unnamed"]);
  });

  test("keeps a later write of the same client if it arrives late, and replaces nothing if it does not ask for that", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "second", { w: "all", replacesOwn: true, operation: named(1, 2) });
    cluster.put("n1", "k", "first, late", { w: "all", replacesOwn: true, operation: named(1, 1) });
    expect(cluster.values("n1", "k")).toEqual(["first, late", "second"]);
    cluster.put("n1", "k", "blind", { w: "all", operation: named(1, 3) });
    expect(cluster.values("n1", "k")).toEqual(["blind", "first, late", "second"]);
  });
});

describe("a put that says when its value expires", () => {
  test("expires at that time on every member; with a time in the past it only replaces", () => {
    const cluster = TestCluster.of(3);
    const nowMs = 1_700_000_000_000 + cluster.timeline.nowMs;
    cluster.put("n1", "k", "v", { w: "all", expiresAtMs: nowMs + 10_000 });
    cluster.timeline.run(9_000);
    expect(cluster.values("n2", "k")).toEqual(["v"]);
    cluster.timeline.run(1_500);
    expect(cluster.values("n2", "k")).toEqual([]);
    cluster.put("n1", "j", "old", { w: "all" });
    expect(siblingsOf(cluster, "n1", "j", "over", { context: CURRENT_CONTEXT, expiresAtMs: nowMs })).toBe(0);
    expect(cluster.values("n3", "j")).toEqual([]);
  });
});
