/**
 * Lists from the whole cluster. A key that exists all the time is listed exactly once and a deleted key never; a list
 * is complete or fails (I22).
 */
import { describe, expect, it, vi } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { ConflictPage, KeyPage } from "../../../src/node/api/api.js";
import { RangeService } from "../../../src/node/ranges/range-service.js";
import { TestCluster } from "../cluster.js";

function page(cluster: TestCluster, name: string, limit: number, cursor?: string, prefix = ""): Outcome<KeyPage> {
  const query = { bucket: "b", prefix, limit, ...(cursor !== undefined && { cursor }) };
  return cluster.wait((done) => cluster.node(name).listKeys(query, 2_000, done));
}

function allKeys(cluster: TestCluster, name: string, limit: number, prefix = "", between = (): void => {}): string[] {
  const keys: string[] = [];
  let cursor: string | undefined;
  do {
    const outcome = page(cluster, name, limit, cursor, prefix);
    if (!outcome.ok) throw new Error(`${outcome.failure.code}: ${outcome.failure.detail}`);
    expect(outcome.value.keys.length).toBeLessThanOrEqual(limit);
    keys.push(...outcome.value.keys);
    cursor = outcome.value.cursor ?? undefined;
    between();
  } while (cursor !== undefined);
  return keys;
}

const named = (count: number): string[] => Array.from({ length: count }, (_, i) => `k${String(i).padStart(3, "0")}`);

describe("the list of keys", () => {
  it("has each key once, with pages of any size and through any node", () => {
    const cluster = TestCluster.of(5);
    for (const key of named(60)) cluster.put("n1", key, "v");
    for (const [name, limit] of [
      ["n1", 1],
      ["n2", 7],
      ["n5", 60],
      ["n3", 1_000],
    ] as const) {
      expect(allKeys(cluster, name, limit).sort()).toEqual(named(60));
    }
    expect(allKeys(cluster, "n4", 5, "k01").sort()).toEqual(named(60).filter((key) => key.startsWith("k01")));
  });

  it("with a rare prefix ends after the given time, and its cursor leads to the remaining keys", () => {
    const cluster = TestCluster.of(3);
    for (let i = 0; i < 300; i++) cluster.put("n1", i % 100 === 0 ? `rare-${i}` : `k${i}`, "v", { w: "all" });
    const found: string[] = [];
    let cursor: string | undefined;
    let pages = 0;
    do {
      const query = { bucket: "b", prefix: "rare-", limit: 10, withinMs: 1, ...(cursor !== undefined && { cursor }) };
      const page = cluster.wait<Outcome<KeyPage>>((done) => cluster.node("n2").listKeys(query, 5_000, done));
      if (!page.ok) throw new Error(page.failure.detail);
      found.push(...page.value.keys);
      cursor = page.value.cursor ?? undefined;
      pages++;
    } while (cursor !== undefined);
    expect(found.sort()).toEqual(["rare-0", "rare-100", "rare-200"]);
    expect(pages).toBeGreaterThan(1);
  });

  it("for an export has the states on which owners agree, and none for keys that must be read alone", () => {
    const cluster = TestCluster.of(3);
    const all = { w: "all" } as const;
    cluster.put("n1", "plain", "v", all);
    for (const value of ["1", "2"]) cluster.put("n1", "siblings", value, all);
    cluster.put("n1", "brief", "v", { ...all, ttlSeconds: 60 });
    cluster.put("n1", "large", "v".repeat(20_000), all);
    cluster.put("n1", "deleted", "v", all);
    cluster.put("n1", "deleted", undefined, { ...all, context: cluster.contextOf("n1", "deleted") });
    const old = cluster.put("n1", "differs", "old", all);
    cluster.cut("n1", "n2");
    cluster.cut("n1", "n3");
    // n1 has the old state only, and must not show it.
    cluster.put("n2", "differs", "new", { context: old.ok ? old.value.context : new Uint8Array() });
    cluster.heal("n1", "n2");
    cluster.heal("n1", "n3");
    const query = { bucket: "b", prefix: "", limit: 100, withStates: true };
    const page = cluster.wait<Outcome<KeyPage>>((done) => cluster.node("n1").listKeys(query, 2_000, done));
    const { keys = [], states = [] } = page.ok ? page.value : {};
    const { states: codec } = cluster.node("n1");
    const shown = keys.map((key, at) => {
      const body = states[at] ?? new Uint8Array();
      return [
        key,
        body.length === 0 ? "read it" : cluster.text(codec.decode(body).siblings[0]?.value ?? new Uint8Array()),
      ];
    });
    expect(Object.fromEntries(shown)).toEqual({
      plain: "v",
      siblings: "read it",
      brief: "read it",
      large: "read it",
      differs: "read it",
    });
  });

  it("of one bucket reads no key of another", () => {
    const cluster = TestCluster.of(1);
    for (const key of named(40)) cluster.put("n1", key, "v");
    cluster.put("n1", "k", "v", { id: cluster.id("other", "k") });
    const { storage } = cluster.member("n1");
    const reads = (["peek", "get", "scan"] as const).map((method) => vi.spyOn(storage, method));
    const query = { bucket: "other", prefix: "", limit: 100 };
    const outcome = cluster.wait<Outcome<KeyPage>>((done) => cluster.node("n1").listKeys(query, 2_000, done));
    expect(outcome).toMatchObject({ ok: true, value: { keys: ["k"] } });
    expect(reads.map(({ mock }) => mock.calls.length)).toEqual([1, 0, 0]);
  });

  it("ends when its client is gone", () => {
    const cluster = TestCluster.of(3);
    for (const key of named(40)) cluster.put("n1", key, "v");
    let steps = 0;
    const query = { bucket: "b", prefix: "", limit: 100, isWanted: () => ++steps < 2 };
    const outcome = cluster.wait<Outcome<KeyPage>>((done) => cluster.node("n1").listKeys(query, 2_000, done));
    expect([outcome.ok, steps]).toEqual([false, 2]);
  });

  it("has all keys that exist all the time, while others are written and deleted between pages", () => {
    const cluster = TestCluster.of(3);
    for (const key of named(40)) cluster.put("n1", key, "v");
    let turn = 0;
    const churn = (): void => {
      cluster.put("n2", `new${turn}`, "v");
      cluster.put("n3", `k${String(turn).padStart(3, "0")}`, undefined);
      turn++;
    };
    const listed = allKeys(cluster, "n1", 4, "", churn);
    expect(new Set(listed).size).toBe(listed.length);
    for (const key of named(40).slice(turn)) expect(listed).toContain(key);
  });

  it("has no deleted key, even if one replica missed the delete and another has a damaged record", () => {
    const cluster = TestCluster.of(3, 1, { readRepair: false });
    for (const key of named(12)) cluster.put("n1", key, "v", { w: "all" });
    cluster.kill("n3");
    for (const key of named(4)) cluster.put("n1", key, undefined);
    cluster.put("n1", "born later", "v");
    cluster.restart("n3");
    cluster.settle();
    cluster.member("n2").storage.damage(cluster.place("k007"));
    const expected = [...named(12).slice(4), "born later"].sort();
    for (const name of ["n1", "n2", "n3"]) expect(allKeys(cluster, name, 5).sort()).toEqual(expected);
  });

  it("reads all keys on which the owners disagree, at most 32 at once", () => {
    const cluster = TestCluster.of(3, 1, { readRepair: false, requestsInFlightMax: 4 });
    const inOnePartition = named(9_999)
      .filter((key) => cluster.place(key).partition === 0)
      .slice(0, 80);
    cluster.kill("n3");
    for (const key of inOnePartition) cluster.put("n1", key, "v");
    cluster.restart("n3");
    cluster.settle();
    let listed: number | undefined;
    let peak = 0;
    cluster.node("n3").listKeys({ bucket: "b", prefix: "", limit: 1_000 }, 2_000, (outcome) => {
      listed = outcome.ok ? outcome.value.keys.length : 0;
    });
    cluster.timeline.until(
      () => {
        peak = Math.max(peak, cluster.node("n3").pendingCalls);
        return listed !== undefined;
      },
      2_000,
      "listed",
    );
    expect(listed).toBe(80);
    // 32 keys at a time, each with a call to two other owners.
    expect(peak).toBeLessThanOrEqual(2 * 32);
  });

  it("fails if too few owners answer, instead of leaving keys out", () => {
    const cluster = TestCluster.of(3);
    for (const key of named(10)) cluster.put("n1", key, "v", { w: "all" });
    cluster.kill("n2");
    expect(allKeys(cluster, "n1", 100).sort()).toEqual(named(10));
    cluster.kill("n3");
    expect(page(cluster, "n1", 100)).toMatchObject({
      ok: false,
      failure: { code: "quorum-not-met", needed: 2, received: 1 },
    });
  });

  it("asks another owner if one does not answer", () => {
    const cluster = TestCluster.of(3);
    for (const key of named(10)) cluster.put("n1", key, "v", { w: "all" });
    cluster.member("n2").alive = false;
    expect(allKeys(cluster, "n1", 100).sort()).toEqual(named(10));
  });

  it("leaves out pages of a faulty owner that lead nowhere, and so ends", () => {
    const cluster = TestCluster.of(3);
    for (const key of named(30)) cluster.put("n1", key, "v", { w: "all" });
    const handle = Object.getOwnPropertyDescriptor(RangeService.prototype, "handle")?.value as RangeService["handle"];
    const none = new Uint8Array();
    const lying = vi.spyOn(RangeService.prototype, "handle").mockImplementation(function (
      this: RangeService,
      ask,
      answer,
    ) {
      if (this.parts.environment.self !== "n2") return handle.call(this, ask, answer);
      answer({
        kind: "range-said",
        parts: ask.parts.map(() => ({ status: "ok", entries: none, states: none, cut: ask.from })),
      });
    });
    try {
      expect(allKeys(cluster, "n1", 7).sort()).toEqual(named(30));
    } finally {
      lying.mockRestore();
    }
  });

  it("refuses an invalid cursor", () => {
    const cluster = TestCluster.of(1);
    for (const cursor of ["!", "AAA", "__8B", "__8B!", "__________________"]) {
      expect(page(cluster, "n1", 10, cursor)).toMatchObject({ ok: false, failure: { code: "bad-parameter" } });
    }
  });

  it("is the same from stores that answer reads later", () => {
    const cluster = new TestCluster(1, {}, { partitions: 64, replicas: 3 }, 1);
    for (const name of ["n1", "n2", "n3"]) cluster.start(name);
    cluster.settle();
    for (const key of named(20)) cluster.put("n1", key, "v");
    expect(allKeys(cluster, "n2", 6).sort()).toEqual(named(20));
  });
});

describe("the list of conflicts", () => {
  const conflicts = (cluster: TestCluster, limit: number, cursor?: string): Outcome<ConflictPage> =>
    cluster.wait((done) =>
      cluster.node("n2").listConflicts({ limit, ...(cursor !== undefined && { cursor }) }, 2_000, done),
    );

  it("has each key with siblings once, until it is resolved", () => {
    const cluster = TestCluster.of(3);
    for (const key of named(5)) for (const name of ["n1", "n2"]) cluster.put(name, key, name, { w: "all" });
    cluster.put("n1", "k001", "resolved", { context: cluster.contextOf("n1", "k001"), w: "all" });
    const first = conflicts(cluster, 3);
    expect(first).toMatchObject({
      ok: true,
      value: { total: 4, conflicts: [{ key: "k000" }, { key: "k002" }, { key: "k003" }] },
    });
    const cursor = first.ok ? (first.value.cursor ?? undefined) : undefined;
    expect(conflicts(cluster, 3, cursor)).toMatchObject({
      ok: true,
      value: { conflicts: [{ key: "k004" }], cursor: null },
    });
  });

  it("refuses an invalid cursor", () => {
    expect(conflicts(TestCluster.of(2), 3, "=")).toMatchObject({ ok: false, failure: { code: "bad-parameter" } });
  });
});

describe("a node's count of its keys", () => {
  const liveKeys = (cluster: TestCluster, name: string): number => cluster.node(name).stats().liveKeys;

  it("is right after each write and delete, and is counted again after a start", () => {
    const cluster = TestCluster.of(3);
    for (const key of named(20)) cluster.put("n1", key, "v", { w: "all" });
    for (const key of named(5)) cluster.put("n1", key, undefined, { w: "all" });
    for (const name of ["n1", "n2", "n3"]) expect(liveKeys(cluster, name)).toBe(15);
    cluster.kill("n2");
    cluster.restart("n2");
    cluster.settle();
    cluster.timeline.until(() => liveKeys(cluster, "n2") === 15, 2_000, "counted");
  });

  it("is right even if keys change while it is counted", () => {
    const cluster = new TestCluster(1, {}, { partitions: 64, replicas: 3 }, 20);
    cluster.start("n1");
    cluster.settle();
    for (const key of named(10)) cluster.put("n1", key, "v");
    cluster.kill("n1");
    cluster.restart("n1");
    cluster.timeline.until(() => cluster.member("n1").node !== undefined, 1_000, "n1 is a node");
    let waiting = 0;
    for (let i = 0; i < 60; i++) {
      waiting++;
      cluster.begin("n1", `k${String(i).padStart(3, "0")}`, i % 3 === 0 ? undefined : "w", () => waiting--);
      cluster.timeline.run(15);
    }
    cluster.timeline.until(() => waiting === 0, 5_000, "all written");
    cluster.timeline.run(5_000);
    expect(liveKeys(cluster, "n1")).toBe(allKeys(cluster, "n1", 1_000).length);
  });

  it("is right after the node has undone writes because its disk was full", () => {
    const cluster = TestCluster.of(1);
    cluster.put("n1", "k", "v");
    cluster.member("n1").storage.full = true;
    for (const key of named(5)) expect(cluster.put("n1", key, "v").ok).toBe(false);
    cluster.member("n1").storage.full = false;
    cluster.timeline.run(3_000);
    expect(liveKeys(cluster, "n1")).toBe(1);
  });
});
