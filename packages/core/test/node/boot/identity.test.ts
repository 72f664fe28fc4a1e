// tier: more
/**
 * A data folder belongs to one member and may run once at a time: restarts, copies, backups, replaced and removed
 * members (I25, I55, I80).
 */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { BucketConfig } from "../../../src/node/api/api.js";
import { encodeDisowned } from "../../../src/node/api/identity.js";
import { reinstate, type Reinstated } from "../../../src/node/start/reinstating.js";
import { bootMetaName, decodeBoot } from "../../../src/node/replica/actors.js";
import type { ReadOutcome } from "../../../src/ports/storage.js";
import { testPrimitives } from "../../primitives.js";
import { formatActor, formatDot } from "../../../src/versions/actor.js";
import { valued } from "../../../src/versions/key-state.js";
import { TestCluster } from "../cluster.js";
import { TestStorage } from "../test-storage.js";

/** A copy of the data folder on another disk. */
function copyOf(cluster: TestCluster, storage: TestStorage): TestStorage {
  return new TestStorage((delayMs, run) => void cluster.timeline.after(delayMs, run), storage.disk.clone());
}

describe("a node that starts on an existing data folder", () => {
  it("is the same member as before, and needs no seeds", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v", { w: "all" });
    const instance = cluster.node("n2").membership.memberTable.members()[1]?.instance;
    cluster.kill("n2");
    cluster.restart("n2");
    cluster.settle();
    expect(cluster.node("n2").membership.memberTable.members()[1]?.instance).toBe(instance);
    expect(cluster.values("n2", "k", { local: true })).toEqual(["v"]);
  });

  it("is refused if the folder is a copy whose original is running, and the original continues", () => {
    const cluster = TestCluster.of(3);
    const copy = cluster.launchAs("n2", "elsewhere:7401", copyOf(cluster, cluster.member("n2").storage));
    cluster.timeline.run(5_000);
    expect(copy.fatal).toMatch(/^copy: .*copied or restored/);
    expect(cluster.member("n2").fatal).toBe(undefined);
    expect(
      cluster
        .node("n1")
        .cluster()
        .members.map(({ status }) => status),
    ).toEqual(["up", "up", "up"]);
  });

  it("continues as the same member at a new address, if its old process has ended", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "k", "v", { w: "all" });
    const { storage } = cluster.member("n2");
    cluster.stop("n2");
    const moved = cluster.launchAs("n2", "elsewhere:7401", storage);
    cluster.timeline.until(
      () => cluster.node("n1").membership.memberTable.addressOf("n2")?.address === "elsewhere:7401",
      5_000,
      "moved",
    );
    expect(moved.fatal).toBe(undefined);
    expect(cluster.values("n1", "k", { r: "all" })).toEqual(["v"]);
  });

  it("is refused if the folder was restored from a backup, because members remember later starts", () => {
    const cluster = TestCluster.of(3);
    const backup = copyOf(cluster, cluster.member("n2").storage);
    for (let i = 0; i < 2; i++) {
      cluster.kill("n2");
      cluster.restart("n2");
      cluster.settle();
    }
    cluster.kill("n2");
    const restored = cluster.start("n2", backup);
    cluster.timeline.run(5_000);
    expect(restored.fatal).toMatch(/^copy: .*copied or restored/);
    // An orderly stop must not mark the folder as clean: the restored node has created dots under this identity.
    cluster.stop("n2");
    const last = cluster.wait<ReadOutcome>((done) => backup.getMeta(bootMetaName, done));
    expect(decodeBoot(testPrimitives, last)).toMatchObject({ clean: false });
  });

  it("from a backup admits no joining node before it has asked another member about itself", () => {
    const cluster = TestCluster.of(2);
    const backup = copyOf(cluster, cluster.member("n1").storage);
    cluster.kill("n1");
    cluster.restart("n1");
    cluster.settle();
    cluster.put("n1", "k", "since the backup");
    cluster.kill("n1");
    const restored = cluster.start("n1", backup);
    cluster.cut("n1", "n2");
    const joiner = cluster.start("n3");
    cluster.timeline.run(2_000);
    expect(joiner.node).toBe(undefined);
    cluster.heal("n1", "n2");
    cluster.timeline.run(2_000);
    expect(restored.fatal).toMatch(/^copy: .*copied or restored/);
  });

  it("from a backup is refused at its second start, if the first was killed before it could ask a member", () => {
    const cluster = TestCluster.of(3);
    cluster.kill("n2");
    const backup = copyOf(cluster, cluster.member("n2").storage);
    cluster.restart("n2");
    cluster.settle();
    cluster.kill("n2");
    // The first start has the number that members remember, the second the next one.
    const first = cluster.start("n2", backup);
    cluster.timeline.until(() => first.node !== undefined, 1_000, "it has begun", 1);
    cluster.kill("n2");
    const second = cluster.start("n2", backup);
    cluster.timeline.run(5_000);
    expect(second.fatal).toMatch(/^copy: .*copied or restored/);
  });

  it("from a backup does not undo the newer facts of the original: the other members keep them, also on disk", () => {
    const cluster = TestCluster.of(3);
    cluster.kill("n2");
    const backup = copyOf(cluster, cluster.member("n2").storage);
    cluster.restart("n2");
    cluster.settle();
    const said = cluster.wait<Outcome<BucketConfig>>((reply) =>
      cluster.node("n2").setBucketConfig("b", { conflicts: "lww" }, reply),
    );
    expect(said.ok).toBe(true);
    cluster.launchAs("n4", "n4:7401", cluster.emptyStorage(), ["n2:7401"]);
    cluster.timeline.until(() => cluster.node("n1").membership.memberTable.isMember("n4"), 5_000, "n4 is known");
    cluster.timeline.run(2_000);
    cluster.kill("n2");
    for (const [name, lastsMs] of [
      ["its first start", 1],
      ["its second", 5_000],
    ] as const) {
      const copy = cluster.start("n2", backup);
      cluster.timeline.until(() => copy.node !== undefined, 1_000, name, 1);
      cluster.timeline.run(lastsMs);
      if (lastsMs === 1) cluster.kill("n2");
      else expect(copy.fatal).toMatch(/^copy: .*copied or restored/);
    }
    for (const name of ["n1", "n3"]) {
      cluster.kill(name);
      const again = cluster.restart(name);
      cluster.timeline.until(() => again.node !== undefined, 1_000, `${name} is up again`);
      expect(cluster.node(name).membership.memberTable.isMember("n4")).toBe(true);
      expect(cluster.node(name).bucketConfig("b").conflicts).toBe("lww");
    }
  });

  it("is accepted although its process was killed 20 times right after the start", () => {
    const cluster = TestCluster.of(3);
    const { storage } = cluster.member("n2");
    for (let i = 0; i < 20; i++) {
      cluster.kill("n2");
      const member = cluster.start("n2", storage);
      cluster.timeline.until(() => member.node !== undefined, 1_000, "it has begun", 1);
      if (i % 3 === 0) cluster.timeline.run(200);
      expect(member.fatal).toBe(undefined);
    }
    cluster.settle();
    cluster.timeline.run(5_000);
    expect(cluster.member("n2").fatal).toBe(undefined);
    expect(cluster.node("n2").ready()).toBe(true);
  });

  it("from a backup of a cluster's only member creates no dot a second time, though no other member can detect the backup", () => {
    const cluster = TestCluster.of(1);
    const dotOf = (key: string): string =>
      valued(cluster.stateOf(cluster.get("n1", key)))
        .map(({ dot }) => formatDot(dot))
        .join();
    cluster.put("n1", "k", "before");
    cluster.stop("n1");
    const backup = copyOf(cluster, cluster.member("n1").storage);
    cluster.restart("n1");
    cluster.settle();
    const lost = ["k", "new"].map((key) => {
      cluster.put("n1", key, "lost");
      return dotOf(key);
    });
    cluster.kill("n1");
    const restored = cluster.start("n1", backup);
    cluster.timeline.until(() => restored.node?.ready() === true, 1_000, "it is ready at once");
    for (const key of ["k", "new"]) {
      cluster.put("n1", key, "by the copy");
      expect(lost.filter((dot) => dotOf(key).includes(dot))).toEqual([]);
    }
  });

  describe("a restarted node that has not yet asked other members whether its folder is an old copy", () => {
    /**
     * Starts n2 three times and returns a copy of its folder from after the first. Only n1 and n3 remember the later
     * starts.
     */
    function withBackup(): { readonly cluster: TestCluster; readonly backup: TestStorage } {
      const cluster = TestCluster.of(3, 1, { hints: false, antiEntropy: false });
      cluster.put("n2", "old", "v", { w: "all" });
      cluster.stop("n2");
      const backup = copyOf(cluster, cluster.member("n2").storage);
      cluster.restart("n2");
      cluster.settle();
      for (let i = 0; i < 5; i++) cluster.put("n2", `k${i}`, "by the original", { w: "all" });
      cluster.kill("n2");
      return { cluster, backup };
    }

    it('creates no dot that the original may have created, and answers "unknown" for keys that it lacks', () => {
      const { cluster, backup } = withBackup();
      const dotsOf = (name: string, key: string): string[] =>
        valued(cluster.stateOf(cluster.get(name, key, { local: true }))).map(({ dot }) => formatDot(dot));
      const before = new Set(["old", "k0", "k1", "k2", "k3", "k4"].flatMap((key) => dotsOf("n1", key)));
      for (const other of ["n1", "n3"]) cluster.cut("n2", other);
      const restored = cluster.start("n2", backup);
      cluster.timeline.run(50);
      expect(cluster.get("n2", "k0", { local: true })).toMatchObject({ ok: false });
      for (const key of ["old", "k0", "new"]) {
        expect(cluster.put("n2", key, "by the copy", { w: 1, sloppy: false })).toMatchObject({ ok: true });
      }
      for (const key of ["old", "k0", "new"]) {
        const minted = dotsOf("n2", key).filter((dot) => !dotsOf("n1", key).includes(dot));
        expect(minted).toHaveLength(1);
        for (const dot of minted) expect(before.has(dot)).toBe(false);
      }
      for (const other of ["n1", "n3"]) cluster.heal("n2", other);
      cluster.timeline.until(() => restored.fatal !== undefined, 20_000, "it is found out");
      expect(restored.fatal).toMatch(/^copy: .*copied or restored/);
    });

    it("continues with its earlier actors once others have answered, and serves reads even if all others are down", () => {
      const cluster = TestCluster.of(3);
      cluster.put("n2", "k", "v", { w: "all" });
      const actorOf = (): string[] =>
        valued(cluster.stateOf(cluster.get("n2", "k"))).map(({ dot }) => formatActor(dot.actor));
      const [actor] = actorOf();
      cluster.stop("n2");
      cluster.restart("n2");
      cluster.settle();
      cluster.timeline.until(() => cluster.node("n2").ready(), 100, "the others have answered");
      expect(cluster.node("n2").isSyncing(cluster.place("k").partition)).toBe(false);
      cluster.put("n2", "k", "w", { context: cluster.contextOf("n2", "k") });
      expect(actorOf()).toEqual([actor]);
      for (const name of ["n1", "n2", "n3"]) cluster.kill(name);
      cluster.restart("n2");
      cluster.timeline.until(
        () => cluster.member("n2").node !== undefined && cluster.get("n2", "k", { local: true }).ok,
        10_000,
        "it answers though it is alone",
      );
    });

    it("is refused at every later start, if it was refused once", () => {
      const { cluster, backup } = withBackup();
      const restored = cluster.start("n2", backup);
      cluster.timeline.until(() => restored.fatal !== undefined, 5_000, "it is found out");
      cluster.stop("n2");
      const again = cluster.start("n2", backup);
      cluster.timeline.run(1_000);
      expect(again.fatal).toMatch(/^copy: .*was refused before/);
    });
  });

  describe("a folder that was refused as a copy and then reinstated by an operator", () => {
    const reinstated = (cluster: TestCluster, storage: TestStorage): Reinstated | string =>
      cluster.wait((done) => reinstate(testPrimitives, storage, 1_700_000_000_000 + cluster.timeline.nowMs, done));

    /**
     * Marks n2's folder as refused and reinstates it. This happened to all members of a cluster that mistook its own
     * gossip for a second process.
     */
    function refused(cluster: TestCluster, name: string): TestStorage {
      const { storage } = cluster.member(name);
      const reason = "copied: by whom it was";
      cluster.stop(name);
      cluster.wait((done) => storage.apply({ meta: [encodeDisowned(testPrimitives, reason)] }, () => done(true)));
      expect(reinstated(cluster, storage)).toEqual({ name, reason });
      return storage;
    }

    it("continues with all its data, even if this happened to every member", () => {
      const cluster = TestCluster.of(3);
      cluster.put("n1", "k", "v", { w: "all" });
      for (const name of ["n1", "n2", "n3"]) refused(cluster, name);
      for (const name of ["n1", "n2", "n3"]) cluster.restart(name);
      cluster.settle();
      for (const name of ["n1", "n2", "n3"]) expect(cluster.values(name, "k", { local: true })).toEqual(["v"]);
      cluster.put("n2", "k", "w", { w: "all", context: cluster.contextOf("n2", "k") });
      expect(cluster.values("n3", "k", { r: "all" })).toEqual(["w"]);
    });

    it('answers "unknown" until it was compared with the others, and creates no dots under its earlier actors', () => {
      const cluster = TestCluster.of(3, 1, { antiEntropy: false, hints: false, readRepair: false });
      const actorOf = (): string =>
        valued(cluster.stateOf(cluster.get("n2", "k", { local: true }))).map(({ dot }) => formatActor(dot.actor))[0] ??
        "";
      cluster.put("n2", "k", "v", { w: "all" });
      const before = actorOf();
      const storage = refused(cluster, "n2");
      cluster.put("n1", "later", "v", { w: 2 });
      for (const other of ["n1", "n3"]) cluster.cut("n2", other);
      cluster.start("n2", storage);
      cluster.timeline.run(5_000);
      expect(cluster.get("n2", "later", { local: true })).toMatchObject({ ok: false });
      for (const other of ["n1", "n3"]) cluster.heal("n2", other);
      cluster.settle();
      expect(cluster.values("n2", "later", { local: true })).toEqual(["v"]);
      cluster.put("n2", "k", "w", { context: cluster.contextOf("n2", "k") });
      expect(actorOf()).not.toBe(before);
    });

    it("is accepted once the copy that was started in the meantime has stopped, which is then refused", () => {
      const cluster = TestCluster.of(3);
      cluster.stop("n2");
      const { storage } = cluster.member("n2");
      const copy = cluster.launchAs("n2", "elsewhere:7401", copyOf(cluster, storage), []);
      for (let i = 0; i < 3; i++) cluster.timeline.run(1_000);
      const old = cluster.launchAs("n2", "n2:7401", storage, []);
      cluster.timeline.until(() => old.fatal !== undefined, 5_000, "the old one is refused");
      old.alive = false;
      old.endpoint?.close(() => {});
      expect(reinstated(cluster, storage)).toMatchObject({ name: "n2" });
      const again = cluster.start("n2", storage);
      const addressOfN2 = (): string | undefined => cluster.node("n1").membership.memberTable.addressOf("n2")?.address;
      cluster.timeline.run(30_000);
      expect([copy.fatal, addressOfN2()]).toEqual([undefined, "elsewhere:7401"]);
      copy.alive = false;
      copy.endpoint?.close(() => {});
      cluster.timeline.until(() => addressOfN2() === "n2:7401", 10_000, "the reinstated folder is accepted");
      const late = cluster.launchAs("n2", "elsewhere:7401", copyOf(cluster, copy.storage), []);
      cluster.timeline.until(() => late.fatal !== undefined, 10_000, "the copy is refused");
      expect([late.fatal?.slice(0, 13), again.fatal]).toEqual(["copy: copied:", undefined]);
    });

    it("is reinstated also if it had not been refused, unless no member has used it", () => {
      const cluster = TestCluster.of(1);
      cluster.put("n1", "k", "v");
      cluster.stop("n1");
      expect(reinstated(cluster, cluster.member("n1").storage)).toMatchObject({ name: "n1" });
      cluster.restart("n1");
      cluster.settle();
      expect([cluster.values("n1", "k"), cluster.values("n1", "absent")]).toEqual([["v"], []]);
      expect(reinstated(cluster, cluster.emptyStorage())).toBe("fine");
    });
  });

  it("is refused if the member was replaced in the meantime", () => {
    const cluster = TestCluster.of(3);
    const old = cluster.member("n3").storage;
    cluster.kill("n3");
    cluster.timeline.run(15_000);
    cluster.start("n3", cluster.emptyStorage());
    cluster.settle();
    const back = cluster.launchAs("n3", "old:7401", old);
    cluster.timeline.run(2_000);
    expect(back.fatal).toMatch(/^identity: .*replaced by a new instance/);
    expect(cluster.member("n3").fatal).toBe(undefined);
  });

  it("is refused if the member was removed in the meantime, and gossip does not bring the member back", () => {
    const cluster = TestCluster.of(3);
    const removed = cluster
      .node("n1")
      .membership.memberTable.members()
      .find(({ name }) => name === "n3");
    const by = cluster.node("n1").membership.memberTable.members()[0]?.instance ?? 0;
    const stamp = cluster.stampNow();
    cluster.kill("n3");
    cluster.wait<boolean>((done) =>
      cluster
        .node("n1")
        .membership.memberTable.record(
          { kind: "removed", stamp, by, name: "n3", instance: removed?.instance ?? 0 },
          done,
        ),
    );
    cluster.timeline.run(2_000);
    const back = cluster.restart("n3");
    cluster.timeline.run(5_000);
    expect(back.fatal).toMatch(/^identity: .*removed from the cluster/);
    for (const name of ["n1", "n2"]) expect(cluster.node(name).membership.memberTable.isMember("n3")).toBe(false);
  });

  it("ends if a seed belongs to another cluster, but ignores a foreign node that contacts it later", () => {
    const cluster = TestCluster.of(2);
    const stranger = cluster.launchAs("x1", "x1:7401", cluster.emptyStorage(), []);
    cluster.timeline.run(100);
    expect(stranger.node).toBeDefined();
    cluster.kill("n2");
    const lost = cluster.launchAs("n2", "n2:7401", cluster.member("n2").storage, ["x1:7401"]);
    cluster.timeline.run(1_000);
    expect(lost.fatal).toMatch(/^identity: the seed x1:7401 belongs to a different cluster/);
    cluster.node("n1").refused("x1:7401", "cluster 0: another", "foreign-cluster");
    expect(cluster.member("n1").fatal).toBe(undefined);
  });
});
