// tier: more
/**
 * What a coordinator does with a write, and what it tells the client if the write fails (Dynamo §4.3, §4.5; I6,
 * I13, I15 and I19).
 */
import { describe, expect, it } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { valued, versionsOf } from "../../../src/versions/key-state.js";
import type { OperationTag, PutCommand } from "../../../src/wire/messages.js";
import { count } from "../../counts.js";
import { TestCluster } from "../cluster.js";

function tagged(cluster: TestCluster, id: string, key: string, value: string | undefined, attempt?: number) {
  const command = cluster.putCommand(key, value);
  const operation: OperationTag = cluster.node("n1").operationOf(id, command, attempt);
  return { operation };
}

const dotsOf = (cluster: TestCluster, name: string, key = "k"): number =>
  valued(cluster.stateOf(cluster.get(name, key, { r: "all" }))).length;

describe("a retry of a write (I13)", () => {
  it("creates no second version, through any coordinator that has the first", () => {
    const cluster = TestCluster.of(3);
    const more = tagged(cluster, "id", "k", "v");
    for (const name of ["n1", "n2", "n3", "n1"]) expect(cluster.put(name, "k", "v", more).ok).toBe(true);
    expect(dotsOf(cluster, "n1")).toBe(1);
  });

  it("keeps half of its time for the write while a silent owner is asked for the first attempt", () => {
    const cluster = TestCluster.of(3, 1, { gossipIntervalMs: 1_000 });
    // A new key needs no search.
    cluster.put("n1", "k", "earlier");
    cluster.member("n3").alive = false;
    const node = cluster.node("n1");
    const command = cluster.putCommand("k", "v", tagged(cluster, "id", "k", "v", 2));
    const timeoutMs = 0.8 * limits.fallbackAfterMs;
    const request = node.request(command.id, { via: "client", timeoutMs });
    expect(cluster.wait((done) => node.put(request, command, done))).toMatchObject({ ok: true });
    expect(request.deadlineAtMs - cluster.timeline.nowMs).toBeGreaterThan(0.4 * timeoutMs);
    expect(request.deadlineAtMs - cluster.timeline.nowMs).toBeLessThan(0.6 * timeoutMs);
  });

  it("succeeds after a failed first attempt, and brings that attempt's version to W disks", () => {
    const cluster = TestCluster.of(3);
    cluster.cut("n1", "n2");
    cluster.cut("n1", "n3");
    const unknown = { ok: false, failure: { code: "quorum-not-met", effect: "unknown" } };
    expect(cluster.put("n1", "k", "v", tagged(cluster, "id", "k", "v", 1))).toMatchObject(unknown);
    // This retry cannot read the owners. So it writes nothing, and the effect of the first attempt stays unknown.
    expect(cluster.put("n1", "k", "v", tagged(cluster, "id", "k", "v", 2))).toMatchObject(unknown);
    cluster.heal("n1", "n2");
    cluster.heal("n1", "n3");
    expect(cluster.put("n1", "k", "v", { ...tagged(cluster, "id", "k", "v", 3), w: "all" })).toMatchObject({
      ok: true,
    });
    expect(dotsOf(cluster, "n3")).toBe(1);
  });

  it("becomes one version with the first attempt, even if both were written on separated members", () => {
    const cluster = TestCluster.of(3);
    for (const [a, b] of [
      ["n1", "n2"],
      ["n1", "n3"],
      ["n2", "n3"],
    ] as const)
      cluster.cut(a, b);
    const more = tagged(cluster, "id", "k", "v", 1);
    for (const name of ["n1", "n2"]) cluster.put(name, "k", "v", more);
    for (const [a, b] of [
      ["n1", "n2"],
      ["n1", "n3"],
      ["n2", "n3"],
    ] as const)
      cluster.heal(a, b);
    cluster.timeline.run(2_000);
    expect(cluster.values("n3", "k", { r: "all" })).toEqual(["v"]);
  });

  it("needs a quorum to search for the first attempt, while a first attempt needs none", () => {
    const cluster = TestCluster.of(3);
    cluster.cut("n1", "n2");
    cluster.cut("n1", "n3");
    expect(cluster.put("n1", "k", "v", { ...tagged(cluster, "a", "k", "v", 1), w: "one" }).ok).toBe(true);
    expect(cluster.put("n1", "k", "w", { ...tagged(cluster, "b", "k", "w", 2), w: "one" }).ok).toBe(false);
  });

  it("must be the same write: the id is refused for another value or key, unless the first attempt never started", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v", tagged(cluster, "id", "k", "v"));
    const mismatch = { ok: false, failure: { code: "idempotency-mismatch", effect: "none" } };
    expect(cluster.put("n1", "k", "w", tagged(cluster, "id", "k", "w"))).toMatchObject(mismatch);
    expect(cluster.put("n1", "other", "v", tagged(cluster, "id", "other", "v"))).toMatchObject(mismatch);
    // n2 has not seen the id, but the key's state contains it.
    expect(cluster.put("n2", "k", "w", tagged(cluster, "id", "k", "w"))).toMatchObject(mismatch);
    const tooLong = "x".repeat(2_000_000);
    expect(cluster.put("n1", "k2", tooLong, tagged(cluster, "new", "k2", tooLong))).toMatchObject({
      failure: { code: "too-large" },
    });
    expect(cluster.put("n1", "k2", "short", tagged(cluster, "new", "k2", "short")).ok).toBe(true);
  });

  it("with If-None-Match succeeds if the first attempt created the key", () => {
    const cluster = TestCluster.of(3);
    const more: Partial<PutCommand> = { ...tagged(cluster, "id", "k", "v"), ifAbsent: true };
    expect(cluster.put("n1", "k", "v", more).ok).toBe(true);
    expect(cluster.put("n2", "k", "v", more).ok).toBe(true);
    expect(cluster.put("n2", "k", "w", { ifAbsent: true })).toMatchObject({
      failure: { code: "exists", effect: "none" },
    });
    expect(dotsOf(cluster, "n1")).toBe(1);
  });
});

describe("a node that does not own the key forwards the request (P5)", () => {
  /** A key that n5 does not own, in a cluster of five. */
  function foreignKey(cluster: TestCluster): string {
    const keys = Array.from({ length: 50 }, (_, i) => `k${i}`);
    return keys.find((key) => !cluster.owners(key).includes("n5")) as string;
  }

  it("only once: a node that gets a forwarded request and does not own the key refuses it", () => {
    const cluster = TestCluster.of(5);
    const key = foreignKey(cluster);
    expect(cluster.put("n5", key, "v", { hops: 1 })).toMatchObject({ failure: { code: "not-owner", effect: "none" } });
    expect(cluster.get("n5", key, { hops: 1 })).toMatchObject({ failure: { code: "not-owner", effect: "none" } });
    expect(cluster.put("n5", key, "v").ok).toBe(true);
  });

  it("to the next owner only if the first certainly did not start the write, so that no second version is created", () => {
    for (let seed = 1; seed <= count(4, 100); seed++) {
      const cluster = TestCluster.of(5, seed);
      const key = foreignKey(cluster);
      const [first, second] = cluster.owners(key) as [string, string];
      cluster.kill(first);
      cluster.cut("n5", second);
      const put = cluster.put("n5", key, "v");
      cluster.timeline.run(1_000);
      const stood = cluster.values(cluster.owners(key)[2] as string, key, { r: 2 });
      expect(stood.length).toBeLessThanOrEqual(1);
      if (put.ok) expect(stood).toEqual(["v"]);
    }
  });

  /** Cuts the connection to the first owner that n5 sends a write to, `afterMs` after sending. */
  function loseFirst(cluster: TestCluster, afterMs: number): { readonly asked: string[] } {
    const { endpoint } = cluster.member("n5");
    const send = endpoint?.send.bind(endpoint);
    if (endpoint === undefined || send === undefined) throw new Error("n5 has no endpoint");
    const asked: string[] = [];
    endpoint.send = (to, envelope) => {
      const name = to.slice(0, 2);
      const isFirst = envelope.message.kind === "put" && asked.push(name) === 1;
      if (isFirst) cluster.timeline.after(afterMs, () => cluster.cut("n5", name));
      return send(to, envelope);
    };
    return { asked };
  }

  /** After 3 ms the owner has received the write but cannot answer; after 0 ms it does not receive it. */
  const LOST_AFTER_MS = [3, 0] as const;

  it("to one owner only, if the write is strict and has no operation id: a second owner would create a second version", () => {
    const cluster = TestCluster.of(5);
    const key = foreignKey(cluster);
    const { asked } = loseFirst(cluster, LOST_AFTER_MS[0]);
    expect(cluster.put("n5", key, "v", { sloppy: false })).toMatchObject({
      ok: false,
      failure: { effect: "unknown" },
    });
    cluster.timeline.run(1_000);
    expect(asked).toHaveLength(1);
    const [owner] = cluster.owners(key) as [string];
    expect(cluster.values(owner, key, { r: "all" })).toEqual(["v"]);
  });

  it("to the next owner when the first is silent, if the write is sloppy or has an operation id; one version remains", () => {
    for (const sloppy of [true, false]) {
      for (const afterMs of LOST_AFTER_MS) {
        const cluster = TestCluster.of(5);
        const key = foreignKey(cluster);
        const { asked } = loseFirst(cluster, afterMs);
        const more = sloppy ? {} : tagged(cluster, "id", key, "v");
        expect(cluster.put("n5", key, "v", { ...more, sloppy })).toMatchObject({ ok: true });
        expect(asked).toHaveLength(2);
        cluster.heal("n5", asked[0] as string);
        cluster.timeline.run(2_000);
        const [owner] = cluster.owners(key) as [string];
        expect(cluster.values(owner, key, { r: "all" })).toEqual(["v"]);
      }
    }
  });

  it("to one owner only, if it is a blind delete: a second owner might delete what was written in between", () => {
    const cluster = TestCluster.of(5);
    const key = foreignKey(cluster);
    const { asked } = loseFirst(cluster, LOST_AFTER_MS[1]);
    expect(cluster.put("n5", key, undefined)).toMatchObject({ ok: false, failure: { effect: "unknown" } });
    expect(asked).toHaveLength(1);
  });

  it("and if two owners then each create a version of the write, a write that replaces one replaces both", () => {
    const cluster = TestCluster.of(5);
    const key = foreignKey(cluster);
    const [a, b, c] = cluster.owners(key) as [string, string, string];
    // The owners cannot reach each other, so the second one cannot find the first attempt.
    for (const [one, other] of [
      [a, b],
      [a, c],
      [b, c],
    ] as const)
      cluster.cut(one, other);
    const { asked } = loseFirst(cluster, LOST_AFTER_MS[0]);
    const outcome = cluster.put("n5", key, "v", { w: 1 });
    expect(outcome).toMatchObject({ ok: true });
    expect(asked).toHaveLength(2);
    const second = asked[1] as string;
    expect(cluster.put(second, key, "w", { w: 1, context: cluster.contextOf(second, key) }).ok).toBe(true);
    for (const [one, other] of [
      [a, b],
      [a, c],
      [b, c],
    ] as const)
      cluster.heal(one, other);
    cluster.heal("n5", asked[0] as string);
    cluster.timeline.run(5_000);
    for (const owner of [a, b, c]) expect(cluster.values(owner, key, { r: "all" })).toEqual(["w"]);
  });

  it("and takes a sloppy write itself in time, if all owners have fallen silent and still seem up", () => {
    const cluster = TestCluster.of(5, 1, { gossipIntervalMs: 1_000 });
    const key = foreignKey(cluster);
    for (const owner of cluster.owners(key)) cluster.member(owner).alive = false;
    expect(cluster.put("n5", key, "v")).toMatchObject({ ok: true, value: { fallbacks: 2 } });
  });

  it('and reports effect "unknown" if an owner may have received the write, and "none" if certainly none did', () => {
    const cluster = TestCluster.of(5);
    const key = foreignKey(cluster);
    for (const owner of cluster.owners(key)) cluster.member(owner).alive = false;
    for (const more of [{ sloppy: false }, { w: "all" }] as const)
      expect(cluster.put("n5", key, "v", more)).toMatchObject({ ok: false, failure: { effect: "unknown" } });
    for (const owner of cluster.owners(key)) cluster.kill(owner);
    cluster.timeline.run(100);
    expect(cluster.put("n5", key, "v", { sloppy: false })).toMatchObject({ ok: false, failure: { effect: "none" } });
  });

  it("and reports how many replicas the owner reached, if that owner could not reach a quorum", () => {
    const cluster = TestCluster.of(5);
    const key = foreignKey(cluster);
    const [first, ...others] = cluster.owners(key) as [string, ...string[]];
    // These two owners receive messages but do not answer.
    for (const other of others) cluster.member(other).alive = false;
    cluster.cut("n5", others[0] as string);
    cluster.cut("n5", others[1] as string);
    expect(cluster.put("n5", key, "v", { sloppy: false })).toMatchObject({
      failure: { code: "quorum-not-met", needed: 2, received: 1, effect: "unknown" },
    });
    expect(cluster.owners(key)).toContain(first);
  });
});

describe("a write", () => {
  it('fails with "storage-full" if too many replicas have no space, while reads still work', () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v", { w: "all" });
    for (const name of ["n2", "n3"]) cluster.member(name).storage.full = true;
    expect(cluster.put("n1", "k", "w")).toMatchObject({
      failure: { code: "storage-full", needed: 2, received: 1, effect: "unknown" },
    });
    expect(cluster.get("n2", "k").ok).toBe(true);
    cluster.member("n2").storage.full = false;
    expect(cluster.put("n1", "k", "x").ok).toBe(true);
  });

  it("is not acknowledged if its flush fails, and then the node ends and accepts no more", () => {
    const cluster = TestCluster.of(3);
    cluster.member("n1").storage.failing = true;
    cluster.put("n1", "k", "v");
    cluster.timeline.run(50);
    expect(cluster.member("n1").fatal).toMatch(/^storage: an fsync failed/);
    expect(cluster.put("n1", "k", "w")).toMatchObject({ failure: { code: "storage-failed", effect: "none" } });
    expect(cluster.node("n1").ready()).toBe(false);
  });

  it("that can no longer reach W waits briefly for the remaining replies, and reports how many replicas have it", () => {
    const cluster = TestCluster.of(3);
    cluster.kill("n3");
    cluster.timeline.run(50);
    for (const name of ["n1", "n2"]) cluster.member(name).storage.flushMs = 50;
    expect(cluster.put("n1", "k", "v", { w: "all" })).toMatchObject({ failure: { needed: 3, received: 2 } });
    cluster.member("n2").alive = false;
    const start = cluster.timeline.nowMs;
    expect(cluster.put("n1", "k", "v", { w: "all" })).toMatchObject({ failure: { needed: 3, received: 1 } });
    expect(cluster.timeline.nowMs - start).toBeLessThan(limits.failureGraceMs + 50);
  });

  it("is acknowledged only after W members have flushed it", () => {
    const cluster = TestCluster.of(3);
    for (const name of ["n2", "n3"]) cluster.member(name).storage.flushMs = 300;
    const start = cluster.timeline.nowMs;
    expect(cluster.put("n1", "k", "v").ok).toBe(true);
    expect(cluster.timeline.nowMs - start).toBeGreaterThanOrEqual(300);
  });

  it("is answered after two minutes at the latest, even if its client allows more", () => {
    const cluster = TestCluster.of(3);
    for (const name of ["n2", "n3"]) cluster.member(name).alive = false;
    let answered = false;
    const command = cluster.putCommand("k", "v");
    const request = cluster.node("n1").request(command.id, { via: "client", timeoutMs: 2 ** 32 });
    cluster.node("n1").put(request, command, () => (answered = true));
    cluster.timeline.run(121_000);
    expect(answered).toBe(true);
    expect(cluster.node("n1").stats().requestsInFlight).toBe(0);
  });

  it('is refused with "overloaded" if too many requests are in flight', () => {
    const cluster = TestCluster.of(3, 1, { requestsInFlightMax: 2 });
    const codes: string[] = [];
    for (let i = 0; i < 4; i++) {
      cluster.begin("n1", `k${i}`, "v", (outcome) => codes.push(outcome.ok ? "ok" : outcome.failure.code));
    }
    expect(codes).toEqual(["overloaded", "overloaded"]);
    cluster.timeline.run(100);
    expect(codes).toEqual(["overloaded", "overloaded", "ok", "ok"]);
    expect(cluster.node("n1").stats().requestsInFlight).toBe(0);
  });

  it("without a context is refused if the key has too many siblings, but one with a context is accepted", () => {
    const cluster = TestCluster.of(3, 1, { siblingsMax: 30 });
    for (let i = 0; i < 30; i++) expect(cluster.put("n1", "k", `${i}`, { w: "all" }).ok).toBe(true);
    expect(cluster.put("n1", "k", "more")).toMatchObject({ failure: { code: "too-many-siblings", effect: "none" } });
    expect(cluster.node("n1").stats().siblingWarnings).toBeGreaterThan(0);
    const context = cluster.contextOf("n1", "k");
    expect(cluster.put("n1", "k", "one", { context }).ok).toBe(true);
    expect(cluster.values("n1", "k")).toEqual(["one"]);
  });
});

describe("a delete", () => {
  it("with a context removes what its client has read, and keeps a value that was written concurrently", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "seen");
    const context = cluster.contextOf("n1", "k");
    cluster.put("n2", "k", "unseen");
    expect(cluster.put("n1", "k", undefined, { context }).ok).toBe(true);
    expect(cluster.values("n3", "k")).toEqual(["unseen"]);
  });

  it("without a context removes what a quorum has, and also succeeds if there is nothing", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "a");
    cluster.put("n2", "k", "b");
    expect(cluster.put("n3", "k", undefined).ok).toBe(true);
    expect(cluster.values("n1", "k")).toEqual([]);
    expect(cluster.put("n3", "k", undefined).ok).toBe(true);
    expect(cluster.put("n3", "never", undefined)).toMatchObject({ ok: true });
  });

  it("leaves a context with which the key can be written again, and the old value does not come back", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "old", { w: "all" });
    cluster.put("n1", "k", undefined, { context: cluster.contextOf("n1", "k"), w: "all" });
    const got = cluster.get("n2", "k");
    expect(got.ok && got.value.context.length > 0).toBe(true);
    expect(versionsOf(cluster.stateOf(got)).map(({ deleted }) => deleted)).toEqual([true]);
    cluster.put("n2", "k", "new");
    for (const name of ["n1", "n2", "n3"]) expect(cluster.values(name, "k")).toEqual(["new"]);
  });
});
