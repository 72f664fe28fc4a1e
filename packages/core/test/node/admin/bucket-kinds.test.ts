/** A bucket becomes consistent once, and no member serves it as an available one (I355, I356, I357). */
import { expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { idOf, isRegister, namesOf } from "../../../src/base/key-id.js";
import type { BucketChange, BucketCount, RiskView } from "../../../src/node/api/api.js";
import { idProblem } from "../../../src/node/rpc/message-check.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";
import { ConsistentBucket } from "../consensus/consistent-bucket.js";
import { codeOf, valueOf } from "../consensus/register-cluster.js";

function clusterOf(count: number): { cluster: TestCluster; bucket: ConsistentBucket } {
  const cluster = TestCluster.of(count);
  return { cluster, bucket: new ConsistentBucket(cluster) };
}

const kindAt = (cluster: TestCluster, name: string) => cluster.node(name).bucketConfig("b").consistency;

test("no name gives a plain key the id of a register, and both kinds keep their names", () => {
  for (const key of ["k", "þ", "/", "€".repeat(341) + "x"]) {
    for (const kind of ["plain", "consistent"] as const) {
      const id = idOf(testPrimitives, "b", key, kind);
      expect(isRegister(id)).toBe(kind === "consistent");
      expect(idProblem(testPrimitives, id)).toBeUndefined();
      expect(namesOf(testPrimitives, id)).toEqual({ bucket: "b", key });
    }
  }
  for (const key of [[0xfe], [0xfe, 0xfe, 0x6b], [0xfd, 0x6b], [0xff, 0x6b], [0x6b, 0xfe]])
    expect(idProblem(testPrimitives, Uint8Array.of(0x62, 0x2f, ...key))).toBeDefined();
});

test("only an empty bucket becomes consistent, and it stays so", () => {
  const { cluster, bucket } = clusterOf(3);
  cluster.put("n1", "k", "plain");
  expect(codeOf(bucket.create("n2"))).toBe("kind-fixed");
  cluster.put("n1", "k", undefined);
  expect(valueOf(bucket.create("n2", { ttl: 60 }))).toMatchObject({ consistency: "consistent", ttl: 60 });
  for (const name of cluster.members.keys()) expect(kindAt(cluster, name)).toBe("consistent");
  valueOf(bucket.put("n1", "k", "register"));
  expect(codeOf(bucket.create("n3"))).toBe("ok");
  expect(codeOf(bucket.configure("n3", { consistency: "available" }))).toBe("kind-fixed");
  // A program may send back all that it has read.
  const read = cluster.node("n3").bucketConfig("b") as BucketChange;
  expect(valueOf(bucket.configure("n3", { ...read, ttl: null })).consistency).toBe("consistent");
});

test("many members may be asked for the kind at once, also while one is down", () => {
  const { cluster } = clusterOf(5);
  cluster.kill("n5");
  const codes: string[] = [];
  for (let at = 0; at < 40; at++) {
    const ask = (): void =>
      cluster.node(`n${1 + (at % 4)}`).setBucketConfig("b", { consistency: "consistent" }, (outcome) => {
        codes.push(codeOf(outcome));
      });
    cluster.timeline.after(at * at, ask);
  }
  cluster.timeline.until(() => codes.length === 40, 20_000, "all answers");
  expect(new Set(codes)).toEqual(new Set(["ok"]));
});

test("while a member joins, no request for the kind is refused", () => {
  const { cluster } = clusterOf(3);
  const codes = new Set<string>();
  let asked = 0;
  let answered = 0;
  cluster.start("n4");
  for (; asked < 30; asked++) {
    cluster.node(`n${1 + (asked % 3)}`).setBucketConfig(`b${asked}`, { consistency: "consistent" }, (outcome) => {
      codes.add(codeOf(outcome));
      answered++;
    });
    cluster.timeline.run(1);
  }
  cluster.timeline.until(() => answered === asked, 20_000, "all answers");
  expect(codes).toEqual(new Set(["ok"]));
});

test.each<BucketChange>([{ r: 1 }, { w: "all" }, { conflicts: "lww" }, { merge: { "/n": "sum" } }, { changes: "off" }])(
  "%j does not go with it: before, in the same change, or later",
  (change) => {
    const { bucket } = clusterOf(1);
    expect(codeOf(bucket.create("n1", change))).toBe("bad-parameter");
    valueOf(bucket.configure("n1", change));
    expect(codeOf(bucket.create("n1"))).toBe("bad-parameter");
    bucket.drop("n1");
    valueOf(bucket.create("n1"));
    expect(codeOf(bucket.configure("n1", change))).toBe("bad-parameter");
  },
);

test("an id of the wrong kind is refused, and so are the cluster's own registers", () => {
  const { cluster, bucket } = clusterOf(1);
  expect(codeOf(bucket.put("n1", "k", "v"))).toBe("kind-fixed");
  valueOf(bucket.create("n1"));
  expect([cluster.put("n1", "k", "v"), cluster.get("n1", "k")].map(codeOf)).toEqual(["bad-parameter", "bad-parameter"]);
  const id = idOf(testPrimitives, "_kvorum", "k", "consistent");
  expect([cluster.put("n1", "k", "v", { id }), cluster.get("n1", "k", { id })].map(codeOf)).toEqual([
    "forbidden",
    "forbidden",
  ]);
});

test("a member that was down, and a new one, know the kind before they serve a request", () => {
  const { cluster, bucket } = clusterOf(3);
  cluster.kill("n3");
  valueOf(bucket.create("n1"));
  valueOf(bucket.put("n1", "k", "v"));
  for (const name of ["n3", "n4"]) {
    cluster.start(name);
    cluster.timeline.until(() => cluster.member(name).node !== undefined, 10_000, "its start");
    // HTTP builds the id when a request arrives, which is before the member has caught up.
    const command = cluster.putCommand("k", "plain");
    const request = cluster.node(name).request(command.id, { via: "http", timeoutMs: 2_000 });
    expect(codeOf(cluster.wait((done) => cluster.node(name).put(request, command, done)))).toBe("overloaded");
    expect(bucket.get(name, "k")).toBe("v");
  }
});

test("a member that was cut off finds no quorum for plain keys, and those that it has written appear in the risk report", () => {
  const { cluster, bucket } = clusterOf(3);
  const heal = bucket.isolate("n3");
  valueOf(bucket.create("n1"));
  valueOf(bucket.put("n1", "k", "register"));
  valueOf(cluster.put("n3", "stray", "v", { w: 1 }));
  // It reaches the others again, but their gossip does not reach it yet.
  const { membership } = cluster.node("n3");
  const receive = membership.receive.bind(membership);
  membership.receive = () => {};
  heal();
  cluster.timeline.run(3_000);
  expect(kindAt(cluster, "n3")).toBeUndefined();
  const tried = [cluster.get("n3", "k"), cluster.put("n3", "k", "plain"), bucket.list("n3")];
  expect(tried.map(codeOf)).toEqual(["quorum-not-met", "quorum-not-met", "quorum-not-met"]);

  membership.receive = receive;
  const isCalm = (): boolean => kindAt(cluster, "n3") === "consistent" && cluster.node("n3").stats().hintsPending === 0;
  cluster.timeline.until(isCalm, 30_000, "the hints are delivered", 10);
  cluster.settle();
  expect(bucket.get("n3", "k")).toBe("register");
  expect(bucket.keys("n3")).toEqual(["k"]);
  const counts = cluster.wait<Outcome<readonly BucketCount[]>>((done) => cluster.node("n1").listBuckets(1_000, done));
  expect(valueOf(counts)).toMatchObject([{ name: "b", total: 1 }]);
  const risk = valueOf(cluster.wait<Outcome<RiskView>>((done) => cluster.node("n1").risk(1_000, done)));
  expect(risk.lines.join("\n")).toContain("the bucket b has at least 2 keys that no read shows");
  cluster.timeline.until(() => cluster.log.some((line) => /stray key.*"key":"stray"/.test(line)), 1_000, "its name");
});

test("after its deletion the name is free for either kind, and a member that was down brings no register back", () => {
  const { cluster, bucket } = clusterOf(3);
  valueOf(bucket.create("n1"));
  for (const key of ["old", "again"]) valueOf(bucket.put("n1", key, "old"));
  cluster.timeline.run(100);
  cluster.kill("n3");
  bucket.drop("n1");
  expect(kindAt(cluster, "n2")).toBeUndefined();
  valueOf(cluster.put("n2", "k", "plain"));
  bucket.drop("n1");
  valueOf(bucket.create("n2"));
  valueOf(bucket.put("n2", "again", "new", { ifAbsent: true }));
  cluster.restart("n3");
  cluster.settle();
  cluster.kill("n2");
  expect([bucket.get("n3", "old"), bucket.get("n3", "again")]).toEqual([undefined, "new"]);
  expect(bucket.keys("n3")).toEqual(["again"]);
  cluster.timeline.until(() => !bucket.isStored("n1", "old") && !bucket.isStored("n3", "old"), 10_000, "its removal");
});
