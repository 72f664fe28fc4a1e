/** A read counts only the copies that must have every acknowledged write, on the fast path and on the general one (I17, I59). */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { VersionsRead } from "../../../src/node/api/functions.js";
import { readQuorum } from "../../../src/node/quorums/quorum-plan.js";
import { STABLE, SWITCHING } from "../../../src/ring/assignment.js";
import { placementOf } from "../../../src/ring/placement.js";
import type { Got } from "../../../src/wire/messages.js";
import type { Member } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";
import { scene } from "../scenes.js";
import { begun, holdBack, intercept, ownState, reassign, restartEmpty, store } from "../wiretap.js";

const READ = { kind: "get", r: undefined, sloppy: false, local: false, hops: 0 } as const;

describe("a read while its partition changes owners", () => {
  it("does not return the copy of a coordinator that has lost the partition while its disk was reading", () => {
    const { cluster, all, a, b, c, partition, replace, shown } = scene();
    replace(a, "old", { w: "all" });
    cluster.member(a).storage.readDelayMs = 100;
    const read = begun<Outcome<Got>>(cluster, (done) => cluster.beginGet(a, "k", done, { r: 1, sloppy: false }));
    reassign(cluster, all, partition, { to: [b, c] });
    replace(b, "new");
    expect(shown(read())).toEqual(["new"]);
  });

  it("uses the owners of the time at which it begins, and not of the time at which it arrived", () => {
    const { cluster, all, a, b, c, partition, replace, shown } = scene();
    replace(a, "old", { w: "all" });
    const id = cluster.id("b", "k");
    const request = cluster.node(a).request(id, { via: "client", timeoutMs: 2_000 });
    reassign(cluster, all, partition, { to: [b, c] });
    replace(b, "new");
    expect(shown(cluster.wait((done) => cluster.node(a).get(request, { ...READ, id, r: 1 }, done)))).toEqual(["new"]);
  });

  it("succeeds if the replicas know a newer assignment than its coordinator, or an older one", () => {
    const { cluster, a, b, c, partition, replace } = scene();
    replace(a, "v", { w: "all" });
    for (const ahead of [[b, c], [a]]) {
      reassign(cluster, ahead, partition);
      expect(cluster.values(a, "k", { r: "all" })).toEqual(["v"]);
    }
  });

  it("is answered once, although a replica reports a newer assignment after the answer", () => {
    const { cluster, a, b, partition, replace, shown } = scene(3, { readRepair: true });
    replace(a, "v", { w: "all" });
    reassign(cluster, [b], partition);
    const read = begun<Outcome<Got>>(cluster, (done) => cluster.beginGet(a, "k", done, { r: 1, explain: true }));
    cluster.timeline.run(3_000);
    expect([shown(read()), cluster.node(a).statesInFlight]).toEqual([["v"], 0]);
  });

  it("does not count the late reply of a former owner, once it has heard of the new ones", () => {
    const { cluster, a, b, c, partition, replace, shown } = scene();
    replace(a, "old", { w: "all" });
    reassign(cluster, [b], partition, { to: [b] });
    replace(b, "new");
    const releaseFormer = holdBack(cluster, a, ["digested"], c);
    const releaseNew = holdBack(cluster, a, ["fetched"], b);
    const read = begun<Outcome<Got>>(cluster, (done) => cluster.beginGet(a, "k", done, { explain: true }));
    for (const release of [releaseFormer, releaseNew]) {
      cluster.timeline.run(20);
      release();
    }
    cluster.timeline.run(3_000);
    expect([shown(read()), cluster.node(a).statesInFlight]).toEqual([["new"], 0]);
  });

  it("does not count the old owners once reads have switched to the new ones", () => {
    const { cluster, all, a, b, c, partition, replace, shown } = scene();
    replace(a, "v", { w: "all" });
    reassign(cluster, all, partition, { from: [a, b, c], to: [b, c], phase: SWITCHING });
    cluster.kill(c);
    expect(shown(cluster.get(a, "k"))).toBe("quorum-not-met");
  });

  it("needs a majority of the owners that writes have counted on, also if some were removed since", () => {
    const assignment = { epoch: 1, from: [], to: ["a", "b", "c", "d", "e"], phase: STABLE } as const;
    const placement = placementOf(assignment, (name) => name < "d");
    expect(readQuorum(placement, "quorum", 5)).toMatchObject({ value: { needed: 3 } });
  });
});

describe("a read does not count", () => {
  it("an owner that has lost its disk and got an old state back", () => {
    const { cluster, a, b, c, without, replace, shown } = scene();
    replace(a, "old", { w: "all" });
    without(a, () => replace(b, "new"));
    restartEmpty(cluster, b);
    const old = ownState(cluster, a);
    expect(store(cluster, b, old)).toMatchObject({ status: "durable" });
    cluster.kill(c);
    for (const name of [a, b]) expect(shown(cluster.get(name, "k"))).toBe("quorum-not-met");
    // Without a copy of its own, the coordinator asks for the whole state.
    cluster.member(a).storage.damage(cluster.place("k"));
    expect(shown(cluster.get(a, "k", { r: 1 }))).toBe("quorum-not-met");
  });

  it("a coordinator that is no owner, as proof that the key does not exist", () => {
    const { cluster, a, b, c, d, replace, shown } = scene(4, { hints: true });
    replace(a, "v", { w: "all" });
    for (const name of [a, b, c]) cluster.kill(name);
    expect(shown(cluster.get(d, "k", { r: 1 }))).toBe("quorum-not-met");
  });

  it("a reply whose state cannot be decoded", () => {
    const { cluster, a, b, c, without, replace, shown } = scene();
    without(a, () => replace(b, "new"));
    cluster.kill(c);
    intercept(cluster, a, (message, deliver) =>
      deliver(message.kind === "fetched" ? { ...message, body: message.body?.subarray(0, 9) } : message),
    );
    expect(shown(cluster.get(a, "k"))).toBe("quorum-not-met");
  });
});

describe("a read whose coordinator's copy changes while the other owners are asked", () => {
  it.each([["old"], [undefined]])("returns an acknowledged write that a full disk takes back, to %s", (before) => {
    const { cluster, a, b, replace, shown } = scene();
    if (before !== undefined) replace(a, before, { w: "all" });
    const { storage } = cluster.member(a);
    storage.flushMs = 30;
    storage.full = true;
    replace(b, "new");
    const release = holdBack(cluster, a, ["digests-said", "digested"]);
    const read = begun<Outcome<Got>>(cluster, (done) => cluster.beginGet(a, "k", done));
    cluster.timeline.run(40);
    release();
    expect(shown(read())).toEqual(["new"]);
  });

  it("returns the value if the record has left the memory", () => {
    const { cluster, a, replace, shown } = scene();
    replace(a, "v", { w: "all" });
    const read = begun<Outcome<Got>>(cluster, (done) => cluster.beginGet(a, "k", done));
    cluster.member(a).storage.readDelayMs = 1;
    expect(shown(read())).toEqual(["v"]);
  });
});

it("I470: a read that would be content with one replica still asks a quorum while it can", () => {
  const { cluster, a, b, without, replace } = scene();
  replace(a, "old", { w: "all" });
  without(a, () => replace(b, "new"));
  const node = cluster.node(a);
  const request = node.request(cluster.id("b", "k"), { via: "node", timeoutMs: 2_000 });
  const read = cluster.wait<Outcome<VersionsRead>>((done) => node.functions.readVersions(request, done));
  expect(read).toMatchObject({ value: { isFromQuorum: true, state: { siblings: [{ value: cluster.bytes("new") }] } } });
});

it("a read of expired values returns none that is still alive", () => {
  const { cluster, a } = scene();
  for (const ttlSeconds of [1, 60]) {
    const key = `lives ${ttlSeconds} s`;
    cluster.put(a, key, "v", { ttlSeconds });
    cluster.timeline.run(1_100);
    const request = cluster.node(a).request(cluster.id("b", key), { via: "node", timeoutMs: 2_000 });
    expect(cluster.wait((done) => cluster.node(a).getExpired(request, done))).toMatchObject({
      value: { length: Number(ttlSeconds === 1) },
    });
  }
});

describe("when the store uses its memory again", () => {
  /** Returns a function that overwrites the records which the store has shown so far. */
  function lend({ storage }: Member): () => void {
    const peek = storage.peek.bind(storage);
    const lent: Uint8Array[] = [];
    storage.peek = (key) => {
      const record = peek(key);
      return record instanceof Uint8Array ? lent[lent.push(record.slice()) - 1] : record;
    };
    return () => lent.splice(0).forEach((record) => record.fill(0));
  }

  it("the result of a read stays valid for a program in the node's process", () => {
    const { cluster, a, replace, shown } = scene();
    replace(a, "v", { w: "all" });
    const reuse = lend(cluster.member(a));
    const id = cluster.id("b", "k");
    const request = cluster.node(a).request(id, { via: "embedded", timeoutMs: 2_000 });
    const got = cluster.wait<Outcome<Got>>((done) => cluster.node(a).get(request, { ...READ, id }, done));
    reuse();
    expect(shown(got)).toEqual(["v"]);
  });

  it("a retry still has the state that it has read", () => {
    const { cluster, a, own } = scene();
    const operation = { id: new Uint8Array(16).fill(1), check: 1n, maybeRetry: true };
    cluster.put(a, "k", "v", { operation, w: "all" });
    const reuse = lend(cluster.member(a));
    const { storage } = cluster.member(a);
    const get = storage.get.bind(storage);
    storage.get = (key, done) => {
      reuse();
      get(key, done);
    };
    expect([cluster.put(a, "k", "v", { operation }).ok, own(a)]).toEqual([true, ["v"]]);
  });
});

it("a read shows nothing from before its bucket's deletion, although an owner that has missed the deletion sends it", () => {
  const { cluster, a, c, replace, shown, own } = scene();
  replace(a, "old", { w: "all" });
  holdBack(cluster, c, ["gossip", "facts-kept"]);
  cluster.node(a).deleteBucket("b", () => {});
  cluster.timeline.until(() => own(a).length === 0, 10_000, "the deletion", 100);
  valueOf(cluster.put(a, "k", "new", { w: "all" }));
  expect(own(c)).toEqual(["new", "old"]);
  expect(shown(cluster.get(a, "k", { r: "all" }))).toEqual(["new"]);
});
