// tier: more
/**
 * The paper's sentences on GET and PUT, one test for each (Dynamo §4.5, "Execution of get() and put() operations"). A
 * replica answers with a state, "not found" or "don't know" (I17).
 */
import { describe, expect, it } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { Hangup } from "../../../src/ports/hangup.js";
import { encodeAssignments } from "../../../src/ring/assignment-codec.js";
import { testPrimitives } from "../../primitives.js";
import { hasFastPath, TestCluster } from "../cluster.js";

/** With three members, every key is on all of them. */
const three = (settings = {}): TestCluster => TestCluster.of(3, 1, settings);

function messages(cluster: TestCluster): string[] {
  const kinds: string[] = [];
  for (const member of cluster.members.values()) {
    const { endpoint } = member;
    if (endpoint === undefined) continue;
    const send = endpoint.send.bind(endpoint);
    endpoint.send = (to, envelope) => {
      kinds.push(`${member.name}>${to.split(":")[0]} ${envelope.message.kind}`);
      return send(to, envelope);
    };
  }
  return kinds;
}

/** On the fast path, requests share messages, whose kinds are plural. */
const toOthers = (kind: string): string[] => ["n2", "n3"].map((name) => `n1>${name} ${kind}${hasFastPath ? "s" : ""}`);

describe("Dynamo §4.5", () => {
  it("any storage node is eligible to receive client get and put operations for any key", () => {
    const cluster = TestCluster.of(5);
    for (let i = 0; i < 10; i++) {
      expect(cluster.put(`n${(i % 5) + 1}`, `k${i}`, `v${i}`).ok).toBe(true);
      expect(cluster.values(`n${((i + 2) % 5) + 1}`, `k${i}`)).toEqual([`v${i}`]);
    }
  });

  it("the coordinator sends the new version to the N highest-ranked reachable nodes, not the request", () => {
    const cluster = three();
    const sent = messages(cluster);
    cluster.put("n1", "k", "v");
    expect(sent.filter((each) => /put|store/.test(each))).toEqual(toOthers("store"));
  });

  it("if at least W nodes respond the write is considered successful", () => {
    const cluster = three();
    cluster.kill("n3");
    expect(cluster.put("n1", "k", "v")).toMatchObject({ ok: true, value: { needed: 2, received: 2 } });
    cluster.kill("n2");
    expect(cluster.put("n1", "k", "w")).toMatchObject({
      ok: false,
      failure: { code: "quorum-not-met", needed: 2, received: 1, effect: "unknown" },
    });
  });

  it("the coordinator waits for R responses before returning the result", () => {
    const cluster = three();
    cluster.put("n1", "k", "v", { w: "all" });
    cluster.kill("n3");
    expect(cluster.get("n1", "k")).toMatchObject({ ok: true, value: { needed: 2, received: 2 } });
    expect(cluster.get("n1", "k", { r: "one" })).toMatchObject({ ok: true, value: { needed: 1 } });
    expect(cluster.get("n1", "k", { r: "all" })).toMatchObject({
      ok: false,
      failure: { code: "quorum-not-met", needed: 3, received: 2 },
    });
  });

  it("it returns all the versions it deems to be causally unrelated", () => {
    const cluster = three();
    cluster.put("n1", "k", "a");
    cluster.put("n2", "k", "b");
    expect(cluster.values("n3", "k")).toEqual(["a", "b"]);
  });

  it("if all replicas agree, one full state and the others' digests are enough", () => {
    const cluster = three();
    cluster.put("n1", "k", "v", { w: "all" });
    const sent = messages(cluster);
    cluster.values("n1", "k");
    cluster.timeline.run(50);
    expect(sent.filter((each) => /fetch|digest|store/.test(each))).toEqual(toOthers("digest"));
  });

  it("read repair updates outdated replicas after the answer, unless it is switched off", () => {
    for (const readRepair of [true, false]) {
      const cluster = three({ readRepair });
      cluster.put("n1", "k", "old", { w: "all" });
      cluster.kill("n3");
      cluster.put("n1", "k", "new", { context: cluster.contextOf("n1", "k") });
      cluster.restart("n3");
      cluster.settle();
      expect(cluster.values("n1", "k")).toEqual(["new"]);
      // A write may be on its way: what differs is looked at again before it is repaired.
      cluster.timeline.run(limits.exchangePauseMs + 50);
      expect(cluster.values("n3", "k", { local: true })).toEqual([readRepair ? "new" : "old"]);
    }
  });

  it("read repair does not bring back a deleted value from a member that missed the delete", () => {
    const cluster = three();
    cluster.put("n1", "k", "v", { w: "all" });
    cluster.kill("n3");
    cluster.put("n1", "k", undefined, { context: cluster.contextOf("n1", "k") });
    cluster.restart("n3");
    cluster.settle();
    for (const name of ["n3", "n1", "n2"]) expect(cluster.values(name, "k")).toEqual([]);
    cluster.timeline.run(50);
    for (const name of ["n3", "n1", "n2"]) expect(cluster.values(name, "k", { local: true })).toEqual([]);
  });
});

describe("a read on a member whose disk hangs", () => {
  it("fails at its deadline, also if it asks only this member", () => {
    const cluster = three();
    cluster.put("n1", "k", "v", { w: "all" });
    cluster.member("n1").storage.readDelayMs = 60_000;
    expect(cluster.get("n1", "k", { local: true })).toMatchObject({ ok: false, failure: { received: 0 } });
    expect(cluster.get("n1", "k")).toMatchObject({ ok: false, failure: { code: "quorum-not-met" } });
    expect(cluster.node("n1").stats().requestsInFlight).toBe(0);
    cluster.timeline.run(60_000);
    expect(cluster.put("n2", "k", "w").ok).toBe(true);
  });
});

describe("read repair after an answered read", () => {
  it("waits for a silent owner only briefly, and then repairs the owners that have answered", () => {
    const cluster = three();
    cluster.put("n1", "k", "v", { w: "all" });
    cluster.cut("n1", "n2");
    const context = cluster.contextOf("n1", "k");
    cluster.put("n1", "k", "w", { context });
    cluster.heal("n1", "n2");
    // n3 receives requests but answers none.
    const silent = cluster.member("n3");
    silent.alive = false;
    expect(cluster.values("n1", "k")).toEqual(["w"]);
    cluster.timeline.run(1_100);
    expect(cluster.values("n2", "k", { local: true })).toEqual(["w"]);
  });
});

describe("a read whose replica has a newer assignment", () => {
  it("asks the new owners, and leaves nothing in flight that would delay the removal of tombstones", () => {
    const cluster = three();
    cluster.put("n1", "k", "v");
    cluster.timeline.run(5_000);
    const replica = cluster.node("n2");
    const { partition } = replica.keyOf("b", "k");
    const epoch = replica.placement(partition).epoch + 1;
    const owners = replica.placement(partition).all;
    const assignment = { epoch, from: [], to: owners, phase: 3 } as const;
    const records = encodeAssignments(testPrimitives.text, [{ partition, assignment }]);
    const receive = replica.dispatcher.receive.bind(replica.dispatcher);
    let isFenced = false;
    replica.dispatcher.receive = (envelope, link) => {
      if (isFenced || envelope.message.kind !== "digest") return receive(envelope, link);
      isFenced = true;
      link.reply(envelope.requestId, { kind: "fenced", records });
    };
    // An explained read takes the general path.
    expect(cluster.get("n1", "k", { r: "all", explain: true }).ok).toBe(true);
    expect([isFenced, cluster.node("n1").placement(partition).epoch]).toEqual([true, epoch]);
    cluster.timeline.run(5_000);
    expect(cluster.node("n1").statesInFlight).toBe(0);
  });
});

describe("a replica that cannot know whether it has the newest version", () => {
  it('never counts as "not found": the read fails if two records are damaged and the third owner is empty', () => {
    const cluster = three();
    cluster.put("n1", "k", "v", { w: "all" });
    for (const name of ["n1", "n2"]) cluster.member(name).storage.damage(cluster.place("k"));
    cluster.kill("n3");
    cluster.start("n3", cluster.emptyStorage());
    expect(cluster.get("n1", "k")).toMatchObject({ ok: false, failure: { code: "quorum-not-met" } });
  });

  it("has a complete record again only after a read that got answers from all owners", () => {
    const cluster = three();
    cluster.put("n1", "k", "v", { w: "all" });
    cluster.member("n1").storage.damage(cluster.place("k"));
    cluster.kill("n3");
    expect(cluster.get("n1", "k").ok).toBe(false);
    cluster.timeline.run(3_000);
    expect(cluster.get("n1", "k", { local: true })).toMatchObject({ ok: true });
    expect(cluster.get("n1", "k", { r: 2 }).ok).toBe(false);
    cluster.restart("n3");
    cluster.settle();
    expect(cluster.values("n1", "k")).toEqual(["v"]);
    cluster.timeline.run(3_000);
    cluster.kill("n3");
    expect(cluster.values("n1", "k", { r: 2 })).toEqual(["v"]);
  });

  it("stores a write to a damaged record, and merges it with the other owners' versions", () => {
    const cluster = three();
    cluster.put("n1", "k", "old", { w: "all" });
    cluster.member("n1").storage.damage(cluster.place("k"));
    expect(cluster.put("n1", "k", "new").ok).toBe(true);
    expect(cluster.values("n1", "k")).toEqual(["new", "old"]);
    cluster.timeline.run(100);
    expect(cluster.values("n1", "k", { local: true })).toEqual(["new", "old"]);
  });

  it("asks no more members after its client has disconnected", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n2", "k", "v", { w: "all" });
    for (const name of ["n2", "n3"]) cluster.cut("n1", name);
    const node = cluster.node("n1");
    const id = cluster.id("b", "k");
    const hangup = new Hangup();
    const request = node.request(id, { via: "http", timeoutMs: 5_000, hangup });
    const replies: boolean[] = [];
    const command = { kind: "get", id, r: "all", sloppy: false, local: false, hops: 0 } as const;
    node.get(request, command, ({ ok }) => replies.push(ok));
    cluster.timeline.run(1);
    hangup.happen();
    expect([replies, node.statesInFlight, node.requestsInFlight]).toEqual([[false], 0, 0]);
  });

  it('answers "unknown" for a key that it does not own, even if it has a record of it', () => {
    const cluster = TestCluster.of(5);
    const key = ["a", "b", "c", "d", "e", "f"].find((each) => !cluster.owners(each).includes("n5")) as string;
    const answers: unknown[] = [];
    const link = {
      hangup: new Hangup(),
      hello: { kind: "hello", role: "member", name: "n1", instance: 1, process: 0 } as const,
      reply: (_: number, message: unknown) => void answers.push(message),
    };
    for (const kind of ["fetch", "digest"] as const) {
      const { epoch, phase } = cluster.node("n5").placement(cluster.place(key).partition);
      const message = { kind, id: cluster.id("b", key), epoch, phase };
      cluster.node("n5").dispatcher.receive({ requestId: 1, deadlineMs: 100, message }, link);
    }
    expect(answers).toMatchObject([
      { kind: "fetched", status: "unknown" },
      { kind: "digested", status: "unknown" },
    ]);
  });

  it('answers "unknown" while it has just replaced another instance, until it has received its partitions', () => {
    const cluster = three();
    cluster.put("n1", "k", "v", { w: "all" });
    cluster.kill("n3");
    cluster.timeline.run(15_000);
    cluster.start("n3", cluster.emptyStorage());
    cluster.timeline.until(() => cluster.members.get("n3")?.node !== undefined, 5_000, "n3 is a node");
    expect(cluster.node("n3").isSyncing(cluster.place("k").partition)).toBe(true);
    expect(cluster.get("n3", "nothing", { local: true })).toMatchObject({ ok: false });
    cluster.settle();
    expect(cluster.values("n3", "k", { local: true })).toEqual(["v"]);
    expect(cluster.values("n3", "nothing", { local: true })).toEqual([]);
  });
});

describe("explain for a key", () => {
  it("shows the copy of each replica without repairing them", () => {
    const cluster = three();
    cluster.put("n1", "k", "old", { w: "all" });
    cluster.kill("n3");
    cluster.put("n1", "k", "new", { context: cluster.contextOf("n1", "k") });
    cluster.restart("n3");
    cluster.settle();
    for (let i = 0; i < 2; i++) {
      const explained = cluster.wait<Parameters<Parameters<ReturnType<TestCluster["node"]>["explain"]>[2]>[0]>((done) =>
        cluster.node("n2").explain(cluster.id("b", "k"), 1_000, done),
      );
      if (!explained.ok) throw new Error("not explained");
      const { agree, replicas } = explained.value;
      expect(agree).toBe(false);
      expect(new Set(replicas.map(({ reply }) => reply))).toEqual(new Set(["ok"]));
      expect(new Set(replicas.map(({ digest }) => digest)).size).toBe(2);
      cluster.timeline.run(100);
    }
    expect(cluster.values("n3", "k", { local: true })).toEqual(["old"]);
  });
});
