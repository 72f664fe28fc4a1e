// tier: more
/** A tombstone is removed only when no older version can return (I50 to I53). */
import { describe, expect, it } from "vitest";
import { ok } from "../../../src/base/failure.js";
import type { NodeSettings } from "../../../src/node/api/settings.js";
import { Hangup } from "../../../src/ports/hangup.js";
import { decodeRecord, type LocalRecord } from "../../../src/replication/record.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

const quick: Partial<NodeSettings> = { reapIntervalMs: 200, messageLifeMs: 500 };
const names = ["n1", "n2", "n3"];

/** What a member has on disk for the key; undefined if nothing. */
function recordOn(cluster: TestCluster, name: string, key: string): LocalRecord | undefined {
  const { storage } = cluster.member(name);
  const place = cluster.place(key);
  let found: LocalRecord | undefined;
  storage.get(place, (outcome) => {
    if (outcome.kind === "damaged") throw new Error("damaged");
    found = outcome.kind === "found" ? decodeRecord(testPrimitives, place.hash, outcome.value.slice()) : undefined;
  });
  return found;
}

function onDisk(cluster: TestCluster, name: string, key: string): { readonly reaped: boolean } | undefined {
  const record = recordOn(cluster, name, key);
  return record && { reaped: record.reaped === true };
}

const bodyOn = (cluster: TestCluster, name: string, key: string) => recordOn(cluster, name, key)?.body as Uint8Array;

const isGone = (cluster: TestCluster, key: string, of = names): boolean =>
  of.every((name) => onDisk(cluster, name, key) === undefined);

function untilGone(cluster: TestCluster, key: string): void {
  cluster.timeline.until(() => isGone(cluster, key), 60_000, `${key} is reaped`, 10);
}

function deleted(settings: Partial<NodeSettings> = quick, key = "k"): TestCluster {
  const cluster = TestCluster.of(3, 1, settings);
  cluster.put("n1", key, "v", { w: "all" });
  cluster.put("n2", key, undefined, { w: "all" });
  return cluster;
}

/** n3 runs again, and has neither state. Nothing repairs it. */
function deletedWithoutN3() {
  const healers = { readRepair: false, hints: false, antiEntropy: false };
  const cluster = TestCluster.of(3, 1, { ...quick, ...healers, messageLifeMs: 20_000 });
  cluster.cut("n1", "n3");
  cluster.put("n1", "k", "v");
  const value = bodyOn(cluster, "n1", "k");
  cluster.put("n1", "k", undefined);
  const tombstone = bodyOn(cluster, "n1", "k");
  cluster.kill("n3");
  cluster.heal("n1", "n3");
  cluster.restart("n3");
  cluster.settle();
  return { cluster, value, tombstone };
}

/** Another member sends a state. */
function store(cluster: TestCluster, name: string, key: string, body: Uint8Array): void {
  const node = cluster.node(name);
  const place = cluster.place(key);
  const { epoch, phase } = node.placement(place.partition);
  const link = {
    hangup: new Hangup(),
    hello: { kind: "hello", role: "member", name: "n9", instance: 9, process: 0 },
    reply: () => {},
  } as const;
  const message = { kind: "store", id: place.key, body, complete: false, epoch, phase } as const;
  node.dispatcher.receive({ requestId: 1, deadlineMs: 100, message }, link);
}

const why = (cluster: TestCluster): string => {
  const reasons = names.map((name) => cluster.node(name).cluster().tombstones.oldest?.why ?? "");
  return reasons.filter((reason) => reason !== "").join("; ");
};

describe("a tombstone", () => {
  it("is removed from every replica when all have it and no older version is in flight", () => {
    const cluster = deleted();
    expect(isGone(cluster, "k")).toBe(false);
    untilGone(cluster, "k");
    expect(cluster.values("n1", "k")).toEqual([]);
    for (const name of names) expect(cluster.node(name).stats().tombstones).toBe(0);
    cluster.timeline.run(1_000);
    // The reason why a tombstone waits must not be reported for a removed one.
    cluster.kill("n3");
    cluster.put("n1", "other", undefined);
    for (const name of ["n1", "n2"]) expect(cluster.node(name).stats().oldestTombstoneMs).toBe(0);
    cluster.restart("n3");
    cluster.settle();
    expect(["n1", "n2"].map((name) => cluster.node(name).stats().tombstonesReaped)).toEqual([1, 1]);
  });

  it("stays while a replica is down, and the cluster status names that replica", () => {
    const cluster = deleted();
    cluster.kill("n3");
    cluster.timeline.run(120_000);
    expect(onDisk(cluster, "n1", "k")).toEqual({ reaped: false });
    expect(onDisk(cluster, "n2", "k")).toEqual({ reaped: false });
    expect(["n1", "n2"].some((name) => cluster.node(name).cluster().tombstones.oldest?.why.includes("n3"))).toBe(true);
    cluster.restart("n3");
    cluster.settle();
    untilGone(cluster, "k");
  });

  it("stays while a replica still has the deleted value, and hides that value in reads", () => {
    const cluster = TestCluster.of(3, 1, { ...quick, readRepair: false, hints: false, antiEntropy: false });
    cluster.put("n1", "k", "v", { w: "all" });
    cluster.kill("n3");
    cluster.put("n1", "k", undefined);
    cluster.restart("n3");
    cluster.settle();
    cluster.timeline.run(60_000);
    expect(onDisk(cluster, "n1", "k")).toEqual({ reaped: false });
    expect(why(cluster)).toContain("holds another state");
    expect(cluster.values("n3", "k", { r: "all" })).toEqual([]);
  });

  it("is removed if the other replicas have neither the value nor the tombstone", () => {
    const cluster = TestCluster.of(3, 1, { ...quick, readRepair: false, hints: false, antiEntropy: false });
    cluster.kill("n3");
    cluster.put("n1", "k", "v");
    cluster.put("n1", "k", undefined);
    cluster.restart("n3");
    cluster.settle();
    untilGone(cluster, "k");
  });

  it.each([
    ["the deleted value", ["value"]],
    ["the deleted value and then the tombstone", ["value", "tombstone"]],
  ])("is not marked if a replica that had nothing gets %s during the check", (_, arrivals) => {
    const { cluster, ...bodies } = deletedWithoutN3();
    cluster.timeline.until(() => why(cluster).includes("may still arrive"), 60_000, "the check waits", 50);
    for (const each of arrivals) store(cluster, "n3", "k", bodies[each]);
    cluster.timeline.until(() => why(cluster).includes("n3 holds another state"), 60_000, "n3 stops it", 50);
    expect(["n1", "n2"].map((name) => onDisk(cluster, name, "k"))).toEqual([{ reaped: false }, { reaped: false }]);
    expect(cluster.values("n3", "k", { r: "all" })).toEqual([]);
  });

  it("stays for as long as a client may retry a write to the key, because the retry would bring the value back", () => {
    const cluster = TestCluster.of(3, 1, quick);
    const operation = cluster.node("n1").operationOf("once", cluster.putCommand("k", "v"), 1);
    cluster.put("n1", "k", "v", { w: "all", operation });
    cluster.put("n2", "k", undefined, { w: "all" });
    cluster.timeline.run(9 * 60_000);
    expect(isGone(cluster, "k")).toBe(false);
    expect(why(cluster)).toContain("retry");
    const again = cluster.put("n1", "k", "v", { operation: { ...operation, maybeRetry: true } });
    expect(again.ok).toBe(true);
    expect(cluster.values("n1", "k")).toEqual([]);
    cluster.timeline.run(2 * 60_000);
    expect(isGone(cluster, "k")).toBe(true);
  });

  it("is not removed if a write replaces it in the meantime", () => {
    const cluster = deleted();
    const { node } = cluster.member("n1");
    let written = false;
    cluster.timeline.until(
      () => {
        if (!written && names.some((name) => onDisk(cluster, name, "k")?.reaped === true)) {
          cluster.begin("n2", "k", "again", () => {});
          written = true;
        }
        return written;
      },
      60_000,
      "a mark",
    );
    cluster.timeline.run(30_000);
    expect(node).toBeDefined();
    for (const name of names) expect(cluster.values(name, "k")).toEqual(["again"]);
  });

  it("that was removed does not affect new writes to the key, even with an old context", () => {
    const cluster = deleted();
    const before = cluster.contextOf("n1", "k");
    untilGone(cluster, "k");
    for (const name of names) {
      cluster.put(name, "k", `by ${name}`, { context: before, w: "all" });
      expect(cluster.values("n1", "k")).toContain(`by ${name}`);
    }
  });

  it("is also removed in a cluster of one", () => {
    const cluster = TestCluster.of(1, 1, quick);
    cluster.put("n1", "k", "v");
    cluster.put("n1", "k", undefined);
    cluster.timeline.until(() => isGone(cluster, "k", ["n1"]), 60_000, "k is reaped", 10);
  });

  it("of an expired value is removed a minute after the value has expired", () => {
    const cluster = TestCluster.of(3, 1, quick);
    cluster.put("n1", "k", "v", { w: "all", ttlSeconds: 5 });
    cluster.put("n1", "stays", "v", { w: "all" });
    cluster.timeline.run(60_000);
    expect(isGone(cluster, "k")).toBe(false);
    cluster.timeline.run(20_000);
    expect(isGone(cluster, "k")).toBe(true);
    expect(cluster.values("n2", "stays")).toEqual(["v"]);
  });
});

describe("a tombstone that is marked for removal", () => {
  /** Runs until the owners have marked the tombstone, then cuts all connections between them. */
  function markedAndCut(cluster = deleted()): { readonly cluster: TestCluster; readonly marked: readonly string[] } {
    cluster.timeline.until(
      () => names.every((name) => onDisk(cluster, name, "k")?.reaped !== false),
      60_000,
      "all have marked it",
    );
    for (const [a, b] of [
      ["n1", "n2"],
      ["n1", "n3"],
      ["n2", "n3"],
    ] as const)
      cluster.cut(a, b);
    return { cluster, marked: names.filter((name) => onDisk(cluster, name, "k")?.reaped === true) };
  }

  it("is removed after a restart of all nodes", () => {
    const { cluster, marked } = markedAndCut();
    expect(marked.length).toBeGreaterThan(0);
    for (const name of names) cluster.kill(name);
    for (const name of names) cluster.restart(name);
    for (const [a, b] of [
      ["n1", "n2"],
      ["n1", "n3"],
      ["n2", "n3"],
    ] as const)
      cluster.heal(a, b);
    cluster.settle();
    untilGone(cluster, "k");
  });

  it('counts as "not found", and the node ignores it if another member sends it again', () => {
    const { cluster, marked } = markedAndCut();
    const [name = ""] = marked;
    expect(cluster.get(name, "k", { local: true })).toMatchObject(ok({ body: new Uint8Array() }));
    store(cluster, name, "k", bodyOn(cluster, name, "k"));
    expect(onDisk(cluster, name, "k")).toEqual({ reaped: true });
  });

  it("counts again when a member sends the deleted value, so that repair can bring it there", () => {
    const cluster = TestCluster.of(3, 1, quick);
    cluster.put("n1", "k", "v", { w: "all" });
    const value = bodyOn(cluster, "n1", "k");
    cluster.put("n2", "k", undefined, { w: "all" });
    const [name = ""] = markedAndCut(cluster).marked;
    const tombstone = bodyOn(cluster, name, "k");
    store(cluster, name, "k", value);
    expect(onDisk(cluster, name, "k")).toEqual({ reaped: false });
    expect(cluster.get(name, "k", { local: true })).toMatchObject(ok({ body: tombstone }));
  });
});

describe("an unanswered message with an older version", () => {
  it("delays the removal of the tombstone for as long as it may still arrive", () => {
    const cluster = TestCluster.of(3, 1, { reapIntervalMs: 200, messageLifeMs: 20_000 });
    cluster.put("n1", "k", "v", { w: "all" });
    // The coordinator does not wait for the third owner's reply, so the state that it sent there counts as in flight.
    cluster.put("n2", "k", undefined, { w: 2 });
    const startMs = cluster.timeline.nowMs;
    untilGone(cluster, "k");
    expect(cluster.timeline.nowMs - startMs).toBeGreaterThan(19_000);
  });
});
