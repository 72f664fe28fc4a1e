// tier: more
/** Sloppy quorums and hinted handoff (Dynamo §4.6; I32 to I36), on real nodes in virtual time. */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { Explanation } from "../../../src/node/api/api.js";
import { rankOf } from "../../../src/ports/reserve.js";
import { hintPrefix } from "../../../src/replication/hint.js";
import { live } from "../../../src/versions/key-state.js";
import { TestCluster } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";

/** No value in these tests expires, so any time will do. */
const NOW = 0;
const QUICK = { handoffIntervalMs: 200 };

/** Five nodes, and a key that n5 does not own, with its owners and the other two nodes. */
function five(settings = {}) {
  const cluster = TestCluster.of(5, 1, { ...QUICK, ...settings });
  for (let i = 0; ; i++) {
    const key = `k${i}`;
    const owners = cluster.owners(key);
    if (owners.includes("n5")) continue;
    const others = ["n1", "n2", "n3", "n4", "n5"].filter((name) => !owners.includes(name));
    return { cluster, key, owners: owners as [string, string, string], others: others as [string, string] };
  }
}

const hintsAt = (cluster: TestCluster, name: string): number => cluster.node(name).stats().hintsPending;
const hints = (cluster: TestCluster): number =>
  [...cluster.members.values()].filter(({ alive }) => alive).reduce((sum, { name }) => sum + hintsAt(cluster, name), 0);

/** Restarts members, and waits until they have read their identity from their disks. */
function restart(cluster: TestCluster, ...names: string[]): void {
  for (const name of names) cluster.restart(name);
  cluster.timeline.until(() => names.every((name) => cluster.member(name).node !== undefined), 5_000, "started", 1);
}

/** Kills members, and waits until all others consider them down. */
function kill(cluster: TestCluster, ...names: string[]): void {
  for (const name of names) cluster.kill(name);
  const rest = [...cluster.members.values()].filter(({ alive }) => alive);
  cluster.timeline.until(
    () => rest.every(({ node }) => names.every((name) => node?.membership.status(name) === "down")),
    60_000,
    `${names.join(", ")} down`,
    10,
  );
}

const local = (cluster: TestCluster, name: string, key: string): string[] =>
  cluster.values(name, key, { local: true, sloppy: false });

function drained(cluster: TestCluster): void {
  const isOwing = (): boolean => [...cluster.members.values()].some(({ alive, node }) => alive && node?.owesCopies);
  cluster.timeline.until(() => !isOwing(), 60_000, "no hints or copies", 10);
}

describe("a sloppy quorum", () => {
  it("accepts reads and writes while two of a key's three owners are down; a strict quorum fails and reports how many replied", () => {
    const { cluster, key, owners } = five();
    kill(cluster, owners[0], owners[1]);
    expect(cluster.put(owners[2], key, "v")).toMatchObject({ ok: true, value: { needed: 2 } });
    for (const name of [owners[2], "n5"]) {
      expect(cluster.get(name, key)).toMatchObject({ ok: true, value: { needed: 2, received: 2, fallbacks: 1 } });
      expect(cluster.values(name, key)).toEqual(["v"]);
    }
    const strict = { failure: { code: "quorum-not-met", needed: 2, received: 1 } };
    expect(cluster.put(owners[2], key, "w", { sloppy: false })).toMatchObject(strict);
    expect(cluster.get(owners[2], key, { sloppy: false })).toMatchObject(strict);
  });

  it("accepts them while all three owners are down: the node that gets the request coordinates as a fallback", () => {
    const { cluster, key, owners, others } = five();
    kill(cluster, ...owners);
    const put = cluster.put("n5", key, "v");
    expect(put).toMatchObject({ ok: true, value: { needed: 2, received: 2, fallbacks: 2 } });
    for (const name of others) expect(cluster.values(name, key)).toEqual(["v"]);
    const [sibling] = live(cluster.stateOf(cluster.get("n5", key)), NOW);
    expect(sibling?.origin).toEqual({ node: "n5", fallback: true, context: false });
    // Both fallbacks have the write, and at least one of them keeps a hint for each owner.
    expect(hints(cluster)).toBeGreaterThanOrEqual(3);
  });

  it("believes that a key does not exist if an owner says so, but not if only fallbacks do", () => {
    const { cluster, key, owners } = five();
    kill(cluster, owners[0], owners[1]);
    expect(cluster.get("n5", key)).toMatchObject({ ok: true, value: { received: 2, fallbacks: 1 } });
    kill(cluster, owners[2]);
    expect(cluster.get("n5", key)).toMatchObject({
      failure: { code: "quorum-not-met", needed: 2, received: 0, effect: "none" },
    });
  });

  it("accepts a retry although no owner can say whether the first attempt succeeded, and does not write it twice if a fallback has it", () => {
    const { cluster, key, owners } = five();
    // Without a majority, a conditional write needs a bucket that its member knows (I1146).
    expect(cluster.wait<{ ok: boolean }>((done) => cluster.node("n5").setBucketConfig("b", {}, done)).ok).toBe(true);
    kill(cluster, ...owners);
    const operation = { id: new Uint8Array(16).fill(7), check: 9n, maybeRetry: true };
    for (const name of ["n5", "n5"]) expect(cluster.put(name, key, "v", { operation }).ok).toBe(true);
    expect(cluster.values("n5", key)).toEqual(["v"]);
    expect(cluster.put("n5", key, "w", { ifAbsent: true })).toMatchObject({ failure: { code: "exists" } });
    expect(cluster.put("n5", "another", undefined).ok).toBe(
      cluster.owners("another").some((name) => !owners.includes(name)),
    );
  });

  it("does not use fallbacks while the owners answer", () => {
    const { cluster, owners } = five();
    for (let i = 0; i < 50; i++) {
      const put = cluster.put(`n${(i % 5) + 1}`, `k${i}`, "v");
      expect(put).toMatchObject({ ok: true, value: { fallbacks: 0 } });
      expect(cluster.get(`n${(i % 5) + 1}`, `k${i}`)).toMatchObject({ ok: true, value: { fallbacks: 0 } });
    }
    cluster.timeline.run(5_000);
    expect([hints(cluster), cluster.node(owners[0]).stats().hintsReplayed]).toEqual([0, 0]);
  });

  it("uses a fallback soon after an owner has stopped answering, long before the deadline", () => {
    const { cluster, key, owners } = five();
    for (const name of [owners[1], owners[2]]) cluster.cut(owners[0], name);
    const startMs = cluster.timeline.nowMs;
    expect(cluster.put(owners[0], key, "v")).toMatchObject({ ok: true, value: { fallbacks: 1 } });
    expect(cluster.values(owners[0], key)).toEqual(["v"]);
    expect(cluster.timeline.nowMs - startMs).toBeLessThan(1_500);
  });

  it("uses members that are only suspected to be down, if there are no others", () => {
    const { cluster, key, owners, others } = five();
    kill(cluster, ...owners);
    const [other = ""] = others.filter((name) => name !== "n5");
    cluster.cut("n5", other);
    cluster.timeline.until(() => cluster.node("n5").membership.status(other) === "suspect", 5_000, "suspect", 1);
    cluster.heal("n5", other);
    expect(cluster.put("n5", key, "v")).toMatchObject({ ok: true, value: { received: 2, fallbacks: 2 } });
  });

  it("is as strict as a strict one if hints are switched off", () => {
    const { cluster, key, owners } = five({ hints: false });
    kill(cluster, owners[0], owners[1]);
    expect(cluster.put(owners[2], key, "v")).toMatchObject({ failure: { code: "quorum-not-met", received: 1 } });
    expect(cluster.get(owners[2], key)).toMatchObject({ failure: { code: "quorum-not-met" } });
    expect(hints(cluster)).toBe(0);
  });
});

describe("a hint", () => {
  it("brings a write to the owners that missed it, without any request, and is deleted afterwards", () => {
    const { cluster, key, owners, others } = five();
    kill(cluster, ...owners);
    cluster.put("n5", key, "v");
    restart(cluster, ...owners);
    drained(cluster);
    for (const owner of owners) expect(local(cluster, owner, key)).toEqual(["v"]);
    for (const other of others) {
      expect(cluster.get(other, key, { local: true })).toMatchObject({ ok: true, value: { body: new Uint8Array() } });
      expect([...cluster.member(other).storage.disk.meta.keys()].filter((name) => name.startsWith(hintPrefix))).toEqual(
        [],
      );
    }
  });

  it("is kept by the coordinator if there is no fallback, as in a cluster of three", () => {
    const cluster = TestCluster.of(3, 1, QUICK);
    kill(cluster, "n3");
    expect(cluster.put("n1", "k", "v")).toMatchObject({ ok: true, value: { received: 2, fallbacks: 0 } });
    expect(hints(cluster)).toBe(1);
    restart(cluster, "n3");
    drained(cluster);
    expect(local(cluster, "n3", "k")).toEqual(["v"]);
    expect(local(cluster, "n1", "k")).toEqual(["v"]);
  });

  it("is also kept for an owner that did not answer a successful write, sloppy or strict", () => {
    for (const sloppy of [true, false]) {
      const cluster = TestCluster.of(3, 1, QUICK);
      cluster.cut("n1", "n3");
      expect(cluster.put("n1", "k", "v", { sloppy })).toMatchObject({ ok: true });
      cluster.timeline.until(() => hintsAt(cluster, "n1") === 1, 4_000, "n1 owes n3", 10);
      cluster.heal("n1", "n3");
      drained(cluster);
      expect(local(cluster, "n3", "k")).toEqual(["v"]);
    }
  });

  it("is also kept if the coordinator's own disk answers last, and the memory for waiting is freed once", () => {
    const cluster = TestCluster.of(3, 1, QUICK);
    const disk = cluster.member("n1").storage as { flushMs: number };
    disk.flushMs = 4_000;
    cluster.cut("n1", "n3");
    expect(cluster.put("n1", "k", "v", { w: 1 })).toMatchObject({ ok: true, value: { received: 1 } });
    cluster.timeline.until(() => hintsAt(cluster, "n1") === 1, 12_000, "n1 owes n3", 10);
    expect(cluster.node("n1").hints.waits.bytes).toBe(0);
    disk.flushMs = 2;
    cluster.heal("n1", "n3");
    drained(cluster);
    expect(local(cluster, "n3", "k")).toEqual(["v"]);
  });

  it("survives a power cut, because it is on disk together with the state", () => {
    const { cluster, key, owners, others } = five();
    kill(cluster, ...owners);
    cluster.put("n5", key, "v");
    for (const other of others) cluster.cutPower(other);
    restart(cluster, ...others, ...owners);
    expect(hintsAt(cluster, "n5")).toBeGreaterThan(0);
    drained(cluster);
    for (const owner of owners) expect(local(cluster, owner, key)).toEqual(["v"]);
  });

  it("that is damaged on disk is restored from its name and the record that it belongs to", () => {
    const { cluster, key, owners, others } = five();
    kill(cluster, ...owners);
    cluster.put("n5", key, "v");
    for (const other of others) {
      cluster.kill(other);
      const { meta } = cluster.member(other).storage.disk;
      for (const [name, value] of meta) if (name.startsWith(hintPrefix)) meta.set(name, value.fill(0, 12));
    }
    restart(cluster, ...others, ...owners);
    drained(cluster);
    for (const owner of owners) expect(local(cluster, owner, key)).toEqual(["v"]);
  });

  it("remains for a newer write that the owner missed while an older one was handed over", () => {
    const { cluster, key, owners } = five();
    kill(cluster, owners[0]);
    cluster.put(owners[1], key, "v");
    restart(cluster, owners[0]);
    cluster.timeline.run(1);
    // The owner misses a second write while the hint for the first is handed over.
    cluster.timeline.until(() => cluster.node(owners[1]).membership.seemsAlive(owners[0]), 10_000, "seen", 1);
    cluster.cut(owners[1], owners[0]);
    cluster.put(owners[1], key, "w", { context: cluster.contextOf(owners[1], key) });
    cluster.heal(owners[1], owners[0]);
    drained(cluster);
    expect(local(cluster, owners[0], key)).toEqual(["w"]);
  });

  it("goes to another owner if its target stays down for longer than `hintRedirectAfterMs`", () => {
    const { cluster, key, owners, others } = five({ hintRedirectAfterMs: 20_000 });
    kill(cluster, ...owners);
    cluster.put("n5", key, "v");
    const [dead, ...back] = owners;
    restart(cluster, ...back);
    cluster.timeline.until(
      // Right after their start these members still answer "don't know" for keys that they lack.
      () => back.every((name) => cluster.get(name, key, { local: true }).ok && local(cluster, name, key).length === 1),
      15_000,
      "two have it",
      10,
    );
    expect(hints(cluster)).toBeGreaterThan(0);
    drained(cluster);
    expect(cluster.node("n5").membership.status(dead as string)).toBe("down");
    for (const other of others) expect(local(cluster, other, key)).toEqual([]);
  });

  it.each([3, 5])("I946: does not keep a full one of %i members from removing expired values", (size) => {
    const cluster = TestCluster.of(size, 1, { ...QUICK, reapIntervalMs: 2_000, messageLifeMs: 500 });
    const keys = Array.from({ length: 400 }, (_, i) => `k${i}`);
    const { partition } = cluster.place("k0");
    const neighbour = keys.findLast((key) => cluster.place(key).partition === partition) as string;
    const [first, , full] = cluster.owners("k0") as [string, string, string];
    cluster.put(first, "k0", "expires", { ttlSeconds: 1 });
    cluster.timeline.run(100);
    // As the log does, it refuses values, and takes the writes that free space.
    const { storage } = cluster.member(full);
    const apply = storage.apply.bind(storage);
    storage.apply = (batch, done) => (rankOf(batch) === "value" ? done("full") : apply(batch, done));
    cluster.put(first, neighbour, "stays");
    cluster.timeline.until(() => hints(cluster) > 0, 5_000, "a hint is kept", 10);
    cluster.timeline.until(() => storage.peek(cluster.place("k0")) === "absent", 120_000, "the value is removed", 500);
    expect(cluster.values(first, neighbour)).toEqual(["stays"]);
  });

  it("goes to the new instance if its target was replaced, once that has reached another owner", () => {
    const { cluster, key, owners } = five();
    const [target = ""] = owners.filter((name) => name !== "n1");
    const [coordinator = ""] = owners.filter((name) => name !== target);
    kill(cluster, target);
    cluster.put(coordinator, key, "v");
    cluster.timeline.until(() => hints(cluster) > 0, 5_000, "a hint");
    const holder = ["n1", "n2", "n3", "n4", "n5"].find(
      (name) => name !== target && hintsAt(cluster, name) > 0,
    ) as string;
    // The new instance reaches only the holder of the hint.
    for (const name of cluster.members.keys()) if (name !== target && name !== holder) cluster.cut(name, target);
    cluster.start(target, cluster.emptyStorage());
    cluster.heal("n1", target);
    cluster.timeline.until(() => cluster.member(target).node !== undefined, 5_000, "started", 1);
    if (holder !== "n1") cluster.cut("n1", target);
    cluster.timeline.run(2_000);
    // Neither of the two can tell whether their assignment is the present one (I312).
    expect(hintsAt(cluster, holder)).toBe(1);
    cluster.heal(coordinator, target);
    drained(cluster);
    expect(cluster.node(holder).stats().hintsReplayed).toBe(1);
    expect(local(cluster, target, key)).toEqual(["v"]);
  });

  it("takes the fallback's copy with it when it is delivered: the fallback's next write to the key has a new actor", () => {
    const { cluster, key, owners } = five();
    const dotOf = (name: string): string =>
      JSON.stringify(live(cluster.stateOf(cluster.get(name, key)), NOW)[0]?.dot.actor);
    kill(cluster, ...owners);
    cluster.put("n5", key, "v");
    const first = dotOf("n5");
    restart(cluster, ...owners);
    drained(cluster);
    kill(cluster, ...owners);
    cluster.put("n5", key, "w");
    expect(cluster.values("n5", key)).toEqual(["w"]);
    expect(dotOf("n5")).not.toBe(first);
    restart(cluster, ...owners);
    drained(cluster);
    for (const owner of owners) expect(local(cluster, owner, key)).toEqual(["v", "w"]);
  });

  it('is refused if the node has no room for hints: existing hints stay, and the write fails with effect "none"', () => {
    const { cluster, key, owners, others } = five();
    kill(cluster, ...owners);
    for (const name of others) {
      const limits = cluster.node(name).hints.queue.limits as { hintsMax: number };
      limits.hintsMax = 0;
    }
    expect(cluster.put("n5", key, "v")).toMatchObject({ failure: { code: "overloaded", effect: "none" } });
    expect(hints(cluster)).toBe(0);
  });

  it("is delivered during an orderly stop of its holder, if the owner is up", () => {
    const { cluster, key, owners } = five({ handoffIntervalMs: 3_600_000 });
    kill(cluster, owners[0]);
    cluster.put(owners[1], key, "v");
    cluster.timeline.until(() => hints(cluster) > 0, 5_000, "a hint");
    const [holder] = [...cluster.members.keys()].filter(
      (name) => cluster.member(name).alive && hintsAt(cluster, name) > 0,
    );
    restart(cluster, owners[0]);
    cluster.settle();
    const isSeen = (): boolean => cluster.node(holder as string).membership.seemsAlive(owners[0]);
    cluster.timeline.until(isSeen, 5_000, "its holder sees the owner up");
    expect(hints(cluster)).toBe(1);
    cluster.stop(holder as string);
    expect(local(cluster, owners[0], key)).toEqual(["v"]);
  });

  it("appears in explain, which shows the fallback that holds the write, and afterwards that all owners agree", () => {
    const { cluster, key, owners } = five();
    const explained = () =>
      cluster.wait<Outcome<Explanation>>((done) => cluster.node("n5").explain(cluster.id("b", key), 1_000, done));
    const roles = (): string[] => {
      const outcome = explained();
      return outcome.ok ? outcome.value.replicas.map(({ role, reply }) => `${role} ${reply}`) : [];
    };
    kill(cluster, ...owners);
    cluster.put("n5", key, "v");
    expect(roles()).toEqual(["primary timeout", "primary timeout", "primary timeout", "fallback ok", "fallback ok"]);
    restart(cluster, ...owners);
    drained(cluster);
    expect(roles()).toEqual(["primary ok", "primary ok", "primary ok"]);
    expect(explained()).toMatchObject({ ok: true, value: { agree: true } });
  });

  it("appears in the cluster status of every member until it is delivered", () => {
    const { cluster, key, owners } = five();
    kill(cluster, owners[0]);
    const sinceMs = 1_700_000_000_000 + cluster.timeline.nowMs;
    cluster.put(owners[1], key, "v");
    const seen = () =>
      cluster
        .node("n5")
        .cluster()
        .members.reduce((sum, member) => sum + member.hints, 0);
    cluster.timeline.until(() => seen() === 1, 5_000, "n5 shows it", 10);
    const debts = cluster
      .node("n5")
      .cluster()
      .members.map(({ name }) => cluster.node("n5").membership.backlogOf(name));
    const owing = debts.find((debt) => debt?.hints === 1);
    expect(owing?.oldestHintMs).toBeGreaterThanOrEqual(sinceMs);
    expect(owing?.hintBytes).toBeGreaterThan(0);
    restart(cluster, owners[0]);
    drained(cluster);
    cluster.timeline.until(() => seen() === 0, 5_000, "n5 shows none", 10);
  });
});

describe("a copy that a write counts on", () => {
  it("goes to no other owner while the fallback's reply may be on its way, though its hint is overdue", () => {
    const { cluster, key, owners } = five({ hintRedirectAfterMs: 1, messageLifeMs: 3_000 });
    kill(cluster, owners[0]);
    expect(cluster.put(owners[1], key, "v", { w: 3 })).toMatchObject({ ok: true, value: { fallbacks: 1 } });
    cluster.timeline.run(2_000);
    expect(hints(cluster)).toBe(1);
    drained(cluster);
  });

  it("is not taken by a member that has recorded its own removal", () => {
    const { cluster, key, owners } = five();
    cluster.put(owners[0], key, "v");
    const id = cluster.id("b", key);
    const { body } = valueOf(cluster.get(owners[0], key));
    const leaver = cluster.node("n5");
    const { memberTable } = leaver.membership;
    leaver.leave("n5", () => {});
    cluster.timeline.until(() => !memberTable.isMember("n5"), 60_000, "n5 has removed itself", 1);
    // From a coordinator that has not heard of the removal yet.
    const target = { name: owners[1], instance: memberTable.instanceOf(owners[1])! };
    const message = { kind: "store-hint", id, body, ...target } as const;
    cluster.member(owners[0]).endpoint!.send("n5:7401", { requestId: 1, deadlineMs: 1_000, message });
    cluster.timeline.run(20);
    expect([hintsAt(cluster, "n5"), cluster.member("n5").storage.disk.get(cluster.place(key))]).toEqual([0, undefined]);
  });
});
