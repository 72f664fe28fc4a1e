// tier: more
/** A snapshot of a running node's disk is noticed when it is put back, and no other disk is taken for one (I1150 to I1153). */
import { describe, expect, it } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { ownTicksMetaName } from "../../../src/node/boot/tick-records.js";
import { reinstate } from "../../../src/node/start/reinstating.js";
import { beginNewCluster } from "../../../src/node/start/restoring.js";
import type { Message } from "../../../src/wire/messages.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";
import { ConsistentBucket } from "../consensus/consistent-bucket.js";
import { TestStorage } from "../test-storage.js";
import { intercept } from "../wiretap.js";

const OLD_COPY = /^copy: the data directory of n3 is an old copy, such as a restored snapshot: n\d+ knows of later/;
const quick = { reapIntervalMs: 200, messageLifeMs: 500 };
const names = ["n1", "n2", "n3"];
const keys = Array.from({ length: 20 }, (_, i) => `k${i}`);

function snapshotOf(cluster: TestCluster, name: string): TestStorage {
  const { disk } = cluster.member(name).storage;
  return new TestStorage((delayMs, run) => void cluster.timeline.after(delayMs, run), disk.clone());
}

/** Like the real process, a node that has reported a fatal error ends. */
function untilRefused(cluster: TestCluster, name = "n3"): string | undefined {
  const member = cluster.member(name);
  for (let ms = 0; ms < 5_000 && member.fatal === undefined; ms++) cluster.timeline.run(1);
  if (member.fatal !== undefined) cluster.kill(name);
  return member.fatal;
}

/**
 * Delays the messages that a member's node receives from now on by the time that `delayOf` gives. Infinity loses them.
 * Its greetings no longer show what it knows, like those of release 0.5.
 */
function delay(cluster: TestCluster, name: string, delayOf: (message: Message, from: string) => number): void {
  const { dispatcher, copyGate } = cluster.node(name);
  copyGate.answerTo = () => undefined;
  const receive = dispatcher.receive.bind(dispatcher);
  dispatcher.receive = (envelope, link) => {
    const ms = delayOf(envelope.message, link.hello.name);
    if (ms === 0) receive(envelope, link);
    else if (ms < Infinity) cluster.timeline.after(ms, () => receive(envelope, link));
  };
}

const isStored = (cluster: TestCluster, name: string, key: string): boolean =>
  cluster.member(name).storage.disk.get(cluster.place(key)) !== undefined;
const areReaped = (cluster: TestCluster): boolean =>
  keys.every((key) => [...cluster.members.keys()].every((name) => !isStored(cluster, name, key)));
const found = (cluster: TestCluster, via = "n1"): string[] => keys.filter((key) => cluster.values(via, key).length > 0);

function filled(count = 3): TestCluster {
  const cluster = TestCluster.of(count, 1, quick);
  for (const key of keys) cluster.put(cluster.owners(key)[0]!, key, "v", { w: "all" });
  return cluster;
}

/** Through owners, because the tombstone of a forwarded delete is kept for retries. */
function deleteAll(cluster: TestCluster): void {
  for (const key of keys) cluster.put(cluster.owners(key)[0]!, key, undefined, { w: "all" });
}

/** n3 is dead, and the snapshot has keys whose tombstones are gone. */
function reapedSinceSnapshot(count = 3): { cluster: TestCluster; snapshot: TestStorage } {
  const cluster = filled(count);
  const snapshot = snapshotOf(cluster, "n3");
  deleteAll(cluster);
  cluster.timeline.until(() => areReaped(cluster), 60_000, "the tombstones are reaped", 10);
  cluster.kill("n3");
  return { cluster, snapshot };
}

function expectAccepted(cluster: TestCluster): void {
  cluster.settle();
  cluster.timeline.run(4_000);
  for (const { node, fatal } of cluster.members.values()) expect([fatal, node?.ready()]).toEqual([undefined, true]);
}

describe("a snapshot of a running node that is put back", () => {
  it.each([3, 4, 7])("is refused among %i members, and an empty directory in its place has no deleted key", (count) => {
    const { cluster, snapshot } = reapedSinceSnapshot(count);
    cluster.start("n3", snapshot);
    expect(untilRefused(cluster)).toMatch(OLD_COPY);
    cluster.start("n3", snapshot);
    expect(untilRefused(cluster)).toMatch(/was refused before/);
    cluster.start("n3", cluster.emptyStorage());
    expectAccepted(cluster);
    expect(found(cluster, "n3")).toEqual([]);
  });

  it("gives its records to no member and no client before it has heard the others", () => {
    const { cluster, snapshot } = reapedSinceSnapshot();
    for (const name of ["n1", "n2"]) delay(cluster, name, ({ kind }) => (kind === "start" ? 900 : 0));
    const copy = cluster.start("n3", snapshot);
    const answers: unknown[] = [];
    while (copy.fatal === undefined && cluster.timeline.nowMs < 60_000 && answers.length < 2_000) {
      cluster.timeline.run(50);
      for (const name of copy.node === undefined ? [] : names)
        for (const key of keys) cluster.beginGet(name, key, (got) => answers.push(got.ok && got.value.body.length));
    }
    cluster.kill("n3");
    cluster.timeline.run(3_000);
    expect(answers.length).toBeGreaterThan(500);
    expect(answers.filter(Boolean)).toEqual([]);
    expect(found(cluster)).toEqual([]);
  });

  it("answers no read of a member that it cannot ask about its start", () => {
    const { cluster, snapshot } = reapedSinceSnapshot();
    for (const name of ["n1", "n2"]) delay(cluster, name, ({ kind }) => (/^(start|tick)$/.test(kind) ? Infinity : 0));
    cluster.start("n3", snapshot);
    cluster.timeline.run(limits.cloneCheckMs + 3_000);
    const sizes: number[] = [];
    for (const key of keys)
      cluster.beginGet("n1", key, (got) => sizes.push(got.ok ? got.value.body.length : 0), { r: "all" });
    cluster.timeline.until(() => sizes.length === keys.length, 10_000, "all answers");
    expect([sizes.filter(Boolean), found(cluster)]).toEqual([[], []]);
  });

  it("sends no old value along with a client's write before it has heard the others", () => {
    const { cluster, snapshot } = reapedSinceSnapshot();
    for (const name of ["n1", "n2"]) delay(cluster, name, ({ kind }) => (kind === "start" ? 2_500 : 0));
    cluster.start("n3", snapshot);
    cluster.timeline.run(200);
    // The write waits for only half of its time. Its state then has the deleted value as a sibling.
    for (const key of keys) cluster.begin("n3", key, "new", () => {});
    expect(untilRefused(cluster)).toMatch(OLD_COPY);
    expect(keys.filter((key) => cluster.values("n1", key).includes("v"))).toEqual([]);
  });

  it("is refused at its first tick if its question about the start is lost", () => {
    const { cluster, snapshot } = reapedSinceSnapshot();
    for (const name of ["n1", "n2"]) delay(cluster, name, ({ kind }) => (kind === "start" ? Infinity : 0));
    cluster.start("n3", snapshot);
    expect(untilRefused(cluster) ?? "accepted").toMatch(OLD_COPY);
  });

  it.each([
    ["an idle node", 1_000],
    ["a node that has just written", 0],
  ])("of %s books no seat twice, though the member that knows responds last", (_, idleMs) => {
    const cluster = TestCluster.of(3);
    const seats = ConsistentBucket.in(cluster);
    seats.put("n1", "first", "v");
    cluster.timeline.run(idleMs);
    const snapshot = snapshotOf(cluster, "n3");
    cluster.stop("n2");
    for (const key of keys) expect(seats.put("n1", key, "Ada", { ifAbsent: true })).toMatchObject({ ok: true });
    cluster.kill("n3");
    delay(cluster, "n1", () => 2_000);
    const copy = cluster.start("n3", snapshot);
    cluster.restart("n2");
    const booked: string[] = [];
    cluster.timeline.run(100);
    for (const key of keys)
      cluster.begin("n2", key, "Bob", ({ ok }) => ok && booked.push(key), { id: seats.id(key), ifAbsent: true });
    cluster.timeline.run(5_000);
    expect(booked).toEqual([]);
    expect(copy.fatal).toMatch(OLD_COPY);
  });

  it("is refused 30 ms after the first write that follows a pause", () => {
    const cluster = filled();
    cluster.timeline.run(1_000);
    const snapshot = snapshotOf(cluster, "n3");
    cluster.put("n1", "later", "v", { w: "all" });
    cluster.timeline.run(30);
    cluster.kill("n3");
    cluster.start("n3", snapshot);
    expect(untilRefused(cluster)).toMatch(OLD_COPY);
  });

  it("is refused after a power cut of all members, also if it has run alone several times", () => {
    const { cluster, snapshot } = reapedSinceSnapshot();
    for (const name of ["n1", "n2"]) cluster.cutPower(name);
    for (let i = 0; i < 6; i++) {
      if (i > 0) cluster.kill("n3");
      cluster.start("n3", snapshot);
      cluster.timeline.run(4_000);
    }
    for (const name of ["n1", "n2"]) cluster.restart(name);
    expect(untilRefused(cluster)).toMatch(OLD_COPY);
    cluster.timeline.run(4_000);
    expect(found(cluster)).toEqual([]);
  });

  it("is refused by a member that was down during the writes, once that has met the original", () => {
    const cluster = filled();
    const snapshot = snapshotOf(cluster, "n3");
    cluster.kill("n2");
    cluster.put("n1", "later", "v");
    cluster.timeline.run(5_000);
    cluster.restart("n2");
    cluster.timeline.run(1_000);
    for (const name of ["n1", "n3"]) cluster.kill(name);
    cluster.start("n3", snapshot);
    expect(untilRefused(cluster)).toMatch(OLD_COPY);
  });

  it("with its memory is refused when gossip shows that the others have seen it run for longer", () => {
    const cluster = filled();
    cluster.timeline.run(1_000);
    // A process cannot be copied here. So the others get what its lost future would have sent them.
    const { dispatcher, membership } = cluster.node("n3");
    const { instance } = membership.memberTable.member("n3")!;
    const future = filled();
    future.timeline.run(1_000);
    expect(future.node("n3").membership.memberTable.instanceOf("n3")).toBe(instance);
    const sent: Parameters<typeof dispatcher.receive>[] = [];
    const original = future.node("n1").dispatcher.receive.bind(future.node("n1").dispatcher);
    future.node("n1").dispatcher.receive = (envelope, link) => {
      if (link.hello.name === "n3" && ["gossip", "tick"].includes(envelope.message.kind))
        sent.push([structuredClone(envelope), { ...link, hello: link.hello, reply: () => {} }]);
      original(envelope, link);
    };
    deleteAll(future);
    future.timeline.run(10_000);
    for (const message of sent) cluster.node("n1").dispatcher.receive(...message);
    expect(untilRefused(cluster)).toMatch(OLD_COPY);
  });

  it("runs again when it is reinstated", () => {
    const { cluster, snapshot } = reapedSinceSnapshot();
    cluster.start("n3", snapshot);
    expect(untilRefused(cluster)).toMatch(OLD_COPY);
    cluster.wait((done) => reinstate(testPrimitives, snapshot, 1_700_000_000_000, done));
    cluster.start("n3", snapshot);
    expectAccepted(cluster);
  });
});

describe("while writes keep coming", () => {
  function keepWriting(cluster: TestCluster, ms: number): void {
    const key = keys.find((each) => cluster.owners(each).includes("n3"))!;
    const untilMs = cluster.timeline.nowMs + ms;
    while (cluster.timeline.nowMs < untilMs) {
      cluster.put("n3", key, "v", { w: "all", context: cluster.contextOf("n3", key) });
      cluster.timeline.run(10);
    }
  }

  it.each(["n1", "n2", "n4", "n5"])("%s alone refuses a snapshot that is one tick old", (witness) => {
    const cluster = filled(5);
    keepWriting(cluster, 1_000);
    const snapshot = snapshotOf(cluster, "n3");
    keepWriting(cluster, limits.tickIntervalMs + 3 * limits.tickFlushWaitMs);
    for (const name of cluster.members.keys()) if (name !== witness) cluster.kill(name);
    cluster.start("n3", snapshot);
    expect(untilRefused(cluster)).toMatch(OLD_COPY);
  });

  it("each tick gets one response, and each witness is asked in turn", () => {
    const cluster = filled(5);
    keepWriting(cluster, 500);
    const ticks: string[] = [];
    const responses: string[] = [];
    intercept(cluster, "n1", (message, deliver, from) => {
      if (message.kind === "tick" && from === "n3") ticks.push(from);
      deliver(message);
    });
    intercept(cluster, "n3", (message, deliver, from) => {
      if (message.kind === "start-said") responses.push(from);
      deliver(message);
    });
    keepWriting(cluster, 3_000);
    expect(ticks.length).toBeGreaterThan(20);
    expect(responses.length).toBeLessThan(1.5 * ticks.length);
    expect(new Set(responses).size).toBe(4);
  });

  it("tombstones are still reaped", () => {
    const cluster = filled(5);
    const written = keys.find((each) => cluster.owners(each).includes("n3"));
    deleteAll(cluster);
    const isLeft = (key: string): boolean => key !== written && isStored(cluster, cluster.owners(key)[0]!, key);
    for (let seconds = 0; seconds < 20 && keys.some(isLeft); seconds++) keepWriting(cluster, 1_000);
    expect(keys.filter(isLeft)).toEqual([]);
  });
});

describe("tombstones", () => {
  it("stay until other members have stored a tick of each member that follows them", () => {
    const cluster = filled();
    cluster.timeline.run(1_000);
    let lateMs = Infinity;
    for (const name of ["n1", "n2"])
      delay(cluster, name, ({ kind }, from) => (kind === "tick" && from === "n3" ? lateMs : 0));
    deleteAll(cluster);
    cluster.timeline.run(20_000);
    expect(keys.filter((key) => !isStored(cluster, "n1", key))).toEqual([]);
    lateMs = 0;
    cluster.timeline.until(() => areReaped(cluster), 20_000, "the tombstones are reaped", 10);
  });
});

describe("a data directory that has not gone back in time", () => {
  it("is accepted after kills and power cuts of all members at any moment of a tick", () => {
    const cluster = filled();
    for (let afterMs = 0; afterMs < 32; afterMs += 3) {
      for (const key of keys) cluster.begin("n1", key, "w", () => {});
      cluster.timeline.run(afterMs);
      for (const name of names) cluster.cutPower(name);
      for (const name of names) cluster.restart(name);
      cluster.timeline.run(400);
      expect(names.map((name) => cluster.member(name).fatal)).toEqual([undefined, undefined, undefined]);
    }
    expectAccepted(cluster);
  });

  it("is accepted after a power cut while a slow disk flushes a tick", () => {
    const cluster = filled();
    cluster.timeline.run(2_000);
    const { storage } = cluster.member("n3");
    storage.flushMs = 500;
    cluster.put("n1", "k0", "w");
    cluster.timeline.run(100);
    cluster.cutPower("n3");
    storage.flushMs = 2;
    cluster.restart("n3");
    expect(untilRefused(cluster)).toBeUndefined();
  });

  it("is accepted after its disk was full, and after its record of ticks was damaged", () => {
    const cluster = filled();
    const { storage } = cluster.member("n3");
    storage.full = true;
    for (const key of keys) cluster.put("n1", key, "w");
    cluster.timeline.run(2_000);
    cluster.kill("n3");
    cluster.restart("n3");
    cluster.timeline.run(2_000);
    storage.full = false;
    expectAccepted(cluster);
    cluster.kill("n3");
    expect(storage.damageMeta(ownTicksMetaName)).toBe(1);
    cluster.restart("n3");
    expectAccepted(cluster);
  });

  it("is accepted in a cluster that is restored from backups of different moments", () => {
    const cluster = filled();
    const backups = names.map((name) => {
      for (const key of keys) cluster.put("n1", key, name);
      cluster.timeline.run(500);
      return snapshotOf(cluster, name);
    });
    for (const name of names) cluster.kill(name);
    for (const backup of backups) cluster.wait((done) => beginNewCluster(testPrimitives, backup, "new", 0, done));
    for (const [at, name] of names.entries()) cluster.start(name, backups[at]);
    expectAccepted(cluster);
  });
});

describe("ticks", () => {
  /** Counts the batches that the members give their stores from now on. */
  function countWrites(cluster: TestCluster): string[] {
    const written: string[] = [];
    for (const { storage } of cluster.members.values()) {
      const apply = storage.apply.bind(storage);
      storage.apply = (batch, done) => {
        written.push(...(batch.meta ?? []).map(({ name }) => name).filter((name) => /^(ticks|witnessed)/.test(name)));
        apply(batch, done);
      };
    }
    return written;
  }

  it("end when the writes end", () => {
    const cluster = filled();
    const written = countWrites(cluster);
    cluster.timeline.run(1_000);
    expect(written.splice(0)).not.toEqual([]);
    cluster.timeline.run(30_000);
    expect(written).toEqual([]);
  });

  it("are not counted by a cluster's only member", () => {
    const cluster = TestCluster.of(1);
    const written = countWrites(cluster);
    for (const key of keys) cluster.put("n1", key, "v");
    cluster.timeline.run(1_000);
    expect(written).toEqual([]);
  });
});
