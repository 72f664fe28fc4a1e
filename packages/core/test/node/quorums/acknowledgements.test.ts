/** A write is acknowledged only when enough of its present owners have it on disk, and is started by one owner only (I59, I312). */
import { describe, expect, it } from "vitest";
import { fail, ok, type Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import type { VersionsFunction } from "../../../src/merging/write/versions-function.js";
import type { Ran } from "../../../src/node/api/functions.js";
import type { PutCommand, PutDone } from "../../../src/wire/messages.js";
import { TestCluster } from "../cluster.js";
import { codeOf } from "../consensus/register-cluster.js";
import { scene } from "../scenes.js";
import { begun, holdBack, intercept, reassign, restartEmpty } from "../wiretap.js";

describe("a write while its partition changes owners", () => {
  it("goes to the new owners if the old ones refuse it", () => {
    const { cluster, a, b, c, d, e, partition, own } = scene(5);
    reassign(cluster, [b, c, d, e], partition, { to: [a, d, e] });
    expect(codeOf(cluster.put(a, "k", "v", { w: "all" }))).toBe("ok");
    expect([d, e].map(own)).toEqual([["v"], ["v"]]);
  });

  it("is sent again to owners that have refused its assignment and are still owners", () => {
    const { cluster, a, b, c, partition, own } = scene();
    reassign(cluster, [b, c], partition);
    expect(codeOf(cluster.put(a, "k", "v", { w: "all" }))).toBe("ok");
    expect([b, c].map(own)).toEqual([["v"], ["v"]]);
  });

  it("is not acknowledged by former owners, although they had it before they heard of the change", () => {
    const { cluster, a, d, e, partition } = scene(5);
    const release = holdBack(cluster, a, ["stores-said", "stored"]);
    const put = begun<Outcome<PutDone>>(cluster, (done) => cluster.begin(a, "k", "v", done));
    for (const name of [d, e]) cluster.kill(name);
    reassign(cluster, [a], partition, { to: [a, d, e] });
    release();
    expect(put()).toMatchObject({ failure: { code: "quorum-not-met", effect: "unknown" } });
  });

  it("fails if it asks for more copies than the partition has owners now", () => {
    const { cluster, a, b, c, partition } = scene();
    reassign(cluster, [b, c], partition, { to: [a, b] });
    expect(codeOf(cluster.put(a, "k", "v", { w: 3 }))).toBe("quorum-not-met");
    expect(cluster.put(a, "k", "v", { w: 3 })).toMatchObject({ failure: { code: "quorum-not-met", effect: "none" } });
  });

  it("does not count the copy of a coordinator that has lost the partition, if it is strict", () => {
    const { cluster, a, b, c, partition } = scene(3, { hints: true });
    cluster.kill(c);
    cluster.timeline.run(15_000);
    const command = cluster.putCommand("k", "v", { sloppy: false });
    const request = cluster.node(a).request(command.id, { via: "client", timeoutMs: 2_000 });
    reassign(cluster, [a, b], partition, { to: [b, c] });
    expect(codeOf(cluster.wait((done) => cluster.node(a).put(request, command, done)))).toBe("quorum-not-met");
  });
});

it("a member on a new disk counts its own copy once an owner has confirmed the write, but not after a fallback has", () => {
  const { cluster, a, b, c } = scene(4, { hints: true });
  restartEmpty(cluster, b);
  for (const name of [a, c]) cluster.cut(b, name);
  expect(codeOf(cluster.put(b, "k", "v"))).toBe("quorum-not-met");
  cluster.heal(a, b);
  cluster.timeline.run(500);
  expect(codeOf(cluster.put(b, "k", "v", { sloppy: false }))).toBe("ok");
});

it.each(["hangs", "is full"])("a member on a new disk does not count its own copy if that disk %s", (fault) => {
  const { cluster, b, c } = scene();
  restartEmpty(cluster, b);
  cluster.kill(c);
  const { storage } = cluster.member(b);
  if (fault === "hangs") storage.flushMs = 60_000;
  else storage.full = true;
  expect(cluster.put(b, "k", "v").ok).toBe(false);
});

it("a coordinator that is no owner refuses a write for which it cannot keep a hint", () => {
  const { cluster, a, b, c, d, own } = scene(4, { hints: true });
  for (const name of [a, b, c]) cluster.kill(name);
  // As when its queue of hints is full.
  cluster.node(d).hints.take = () => undefined;
  expect([codeOf(cluster.put(d, "k", "v", { w: 1 })), own(d)]).toEqual(["overloaded", []]);
});

it("a write that has failed without effect is not applied when its coordinator's disk answers at last", () => {
  const { cluster, a, own } = scene();
  const { storage } = cluster.member(a);
  storage.readDelayMs = 3_000;
  expect(cluster.put(a, "k", "v")).toMatchObject({ failure: { effect: "none" } });
  storage.readDelayMs = 0;
  cluster.timeline.run(3_000);
  expect(own(a)).toEqual([]);
});

it("no fallback gets a state unless the coordinator has noted that on disk, or the state could outlive its tombstone", () => {
  const { cluster, a, c, d, own } = scene(4, { hints: true });
  cluster.kill(c);
  cluster.member(a).storage.full = true;
  expect([cluster.put(a, "k", "v").ok, own(d)]).toEqual([false, []]);
});

const write: VersionsFunction<"one-replica" | "quorum"> = {
  name: "write",
  weightOf: () => 0,
  needs: (need) => need,
  run: () => ok({ versions: [{ value: Uint8Array.of(1) }] }),
  write: () => {},
  read: () => "quorum",
};

function beginFunction(cluster: TestCluster, argument: "one-replica" | "quorum") {
  const node = cluster.node("n1");
  const request = node.request(cluster.id("b", "k"), { via: "node", timeoutMs: 5_000 });
  return begun<Outcome<Ran>>(cluster, (done) =>
    node.functions.run(request, { function: write, argument }, undefined, done),
  );
}

describe("a function at the only owner that is up", () => {
  function alone() {
    const cluster = TestCluster.of(3, 1, {}, { functions: [write] });
    for (const name of ["n2", "n3"]) cluster.kill(name);
    const begin = (argument: "one-replica" | "quorum") => beginFunction(cluster, argument);
    return { storage: cluster.member("n1").storage, begin };
  }

  it.each(["hangs", "is full"])("fails if the disk %s, although one copy would do", (fault) => {
    const { storage, begin } = alone();
    if (fault === "hangs") storage.flushMs = 60_000;
    else storage.full = true;
    expect(begin("one-replica")().ok).toBe(false);
  });

  it("fails if it needs a quorum, also behind one that does not", () => {
    const { begin } = alone();
    const calls = (["one-replica", "one-replica", "quorum"] as const).map(begin);
    expect(calls.map((outcome) => outcome().ok)).toEqual([true, true, false]);
  });
});

it("a function for which one copy will do succeeds although the other owners read, and never confirm its write", () => {
  const cluster = TestCluster.of(3, 1, {}, { functions: [write] });
  for (const name of ["n2", "n3"]) holdBack(cluster, name, ["store", "stores"]);
  const begunAtMs = cluster.timeline.nowMs;
  expect(beginFunction(cluster, "one-replica")().ok).toBe(true);
  expect(cluster.timeline.nowMs - begunAtMs).toBeLessThan(2 * limits.quorumWaitMs);
});

describe("a forwarded write whose owner may have started it", () => {
  /** The owners report a failure after which another owner could be asked. Returns the commands that they get. */
  function withFailingOwners() {
    const forwarding = scene(4, { hints: true });
    const { cluster, a, b, c, d } = forwarding;
    const asked: PutCommand[] = [];
    const { failure } = fail("storage-failed", "the disk has failed", "unknown");
    intercept(cluster, d, (message, deliver) =>
      deliver(message.kind === "put-done" ? { kind: "failed", failure } : message),
    );
    for (const name of [a, b, c]) {
      intercept(cluster, name, (message, deliver) => {
        if (message.kind === "put") asked.push(message);
        deliver(message);
      });
    }
    return { ...forwarding, asked };
  }
  const operation = { id: new Uint8Array(16).fill(1), check: 1n, maybeRetry: false };

  it.each<[string, string | undefined, Partial<PutCommand>]>([
    ["it has no operation id", "v", { sloppy: false }],
    ["it deletes whatever it finds", undefined, { operation }],
  ])("goes to no second owner if %s", (_, value, more) => {
    const { cluster, d, asked } = withFailingOwners();
    expect(cluster.put(d, "k", value, more)).toMatchObject({ failure: { effect: "unknown" } });
    expect(asked).toHaveLength(1);
  });

  it("reaches the next owners as a retry, so that they search for the first attempt", () => {
    const { cluster, d, asked } = withFailingOwners();
    cluster.put(d, "k", "v", { operation, sloppy: false });
    expect(asked.map((put) => put.operation?.maybeRetry)).toEqual([false, true, true]);
  });
});
