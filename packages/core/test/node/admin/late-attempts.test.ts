// tier: more
/** Attempts whose call has ended: the caller has hung up, its time is over, or the member was paused (decision 89). */
import { describe, expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { Requester } from "../../../src/base/requester.js";
import type { Reply } from "../../../src/node/api/api.js";
import { create, guarded, newText, stranger, tokenOf } from "../access/guarded.js";
import { TestCluster } from "../cluster.js";
import { codeOf } from "../consensus/register-cluster.js";
import { Bank, committed, get, put, valuesOf } from "../transactions/bank.js";

type Change = (cluster: TestCluster, reply: Reply<unknown>, requester: Requester) => void;

const PAUSE_MS = 4_000;
/** With faster gossip a paused member would seem down, and a deletion would not wait for it, before its pause counts as one. */
const DEFAULT_GOSSIP = { gossipIntervalMs: 1_000 };
const invitation = () => ({ buckets: ["linked"], token: newText() });

const changes: Record<string, Change> = {
  "a deletion": (c, reply, requester) => c.node("n3").deleteBucket("b", reply, requester),
  "a setting": (c, reply, requester) => c.node("n3").setBucketConfig("b", { ttl: 5 }, reply, requester),
  "a new token": (c, reply, requester) => c.member("n3").access?.addToken(tokenOf("late"), reply, requester),
  "a revocation": (c, reply, requester) => c.member("n3").access?.revokeTokens("app", reply, requester),
  "an invitation": (c, reply, requester) => c.node("n3").linkAdmin.invite("late", invitation(), reply, requester),
  "a link's removal": (c, reply, requester) => c.node("n3").linkAdmin.remove("shop", reply, requester),
  "a leave": (c, reply, requester) => c.node("n3").leave("n2", reply, requester),
  "a removal": (c, reply, requester) => c.node("n3").remove("n2", { force: true }, reply, requester),
};

function administered(): TestCluster {
  const cluster = guarded(4);
  create(cluster, "n1", "app");
  cluster.put("n1", "k", "kept", { w: "all" });
  expect(ask(cluster, (done) => cluster.node("n1").linkAdmin.invite("shop", invitation(), done))).toBe("ok");
  return cluster;
}

const ask = (cluster: TestCluster, question: (reply: Reply<unknown>) => void) =>
  codeOf(cluster.wait<Outcome<unknown>>(question));

function stateOf(cluster: TestCluster) {
  cluster.timeline.run(1_000);
  const node = cluster.node("n1");
  return {
    values: cluster.values("n1", "k"),
    config: node.bucketConfig("b"),
    tokens: cluster.member("n1").access?.tokens(),
    links: node.links.list().map(({ name }) => name),
    members: node.membership.memberTable.members(),
  };
}

describe.each(Object.entries(changes))("I1140: %s", (name, change) => {
  test("is not made for a caller that has given up, or after a pause, and is made for the next one", () => {
    const cluster = administered();
    const { timeline } = cluster;
    const before = stateOf(cluster);

    expect(ask(cluster, (done) => change(cluster, done, { hangup: { hasHappened: true } }))).toBe("overloaded");
    expect(ask(cluster, (done) => change(cluster, done, { deadlineAtMs: timeline.nowMs - 1 }))).toBe("overloaded");

    // One request is running when the pause begins, and one waits in a socket.
    const codes: string[] = [];
    const send = () => change(cluster, (outcome) => codes.push(codeOf(outcome)), { arrivedAtMs: timeline.nowMs });
    const wake = cluster.pause("n3");
    // A forced removal hears no other member, so it is made at once.
    if (name !== "a removal") send();
    timeline.run(PAUSE_MS);
    wake(send);
    expect([stateOf(cluster), new Set(codes)]).toEqual([before, new Set(["overloaded"])]);

    expect(ask(cluster, (done) => change(cluster, done, { arrivedAtMs: timeline.nowMs }))).toBe("ok");
    expect(stateOf(cluster)).not.toEqual(before);
  });
});

test("I1140: a setting that has waited for a hanging disk does not undo a later one", () => {
  const cluster = TestCluster.of(3);
  const hangup = { hasHappened: false };
  const { storage } = cluster.member("n3");
  // The member asks this when it has heard a majority. So both changes get that far, and the second waits for the first.
  const hangsFromNow = {
    get hasHappened() {
      storage.flushMs = 8_000;
      return false;
    },
  };
  cluster.node("n3").setBucketConfig("b", { w: 1 }, () => {}, { hangup: hangsFromNow });
  cluster.node("n3").setBucketConfig("b", { ttl: 5 }, () => {}, { hangup });
  cluster.timeline.run(2_000);
  hangup.hasHappened = true;
  expect(ask(cluster, (done) => cluster.node("n1").setBucketConfig("b", { ttl: 86_400 }, done))).toBe("ok");
  storage.flushMs = 2;
  cluster.timeline.run(20_000);
  expect(cluster.node("n3").bucketConfig("b")).toMatchObject({ w: 1, ttl: 86_400 });
});

test.each<[string, Change]>([
  ["a deletion", (c, reply, requester) => c.node("n1").deleteBucket("b", reply, requester)],
  ["a setting", (c, reply, requester) => c.node("n1").setBucketConfig("b", { w: 1 }, reply, requester)],
])("I1140: %s is not made if its caller hangs up while an earlier change of the bucket is flushed", (_, change) => {
  // A cluster's only member hears no other, so the change gets as far as the bucket's queue.
  const cluster = TestCluster.of(1);
  const { storage } = cluster.member("n1");
  const hangup = { hasHappened: false };
  cluster.put("n1", "k", "kept");
  const before = cluster.node("n1").bucketConfig("b");
  storage.flushMs = 500;
  cluster.node("n1").setBucketConfig("b", { r: 1 }, () => {});
  change(cluster, () => {}, { hangup });
  cluster.timeline.run(100);
  hangup.hasHappened = true;
  storage.flushMs = 2;
  cluster.timeline.run(2_000);
  expect([cluster.values("n1", "k"), cluster.node("n1").bucketConfig("b")]).toEqual([["kept"], { ...before, r: 1 }]);
});

describe("a frame of the client library that the network has delayed", () => {
  function connected() {
    const cluster = TestCluster.of(3);
    const client = stranger(cluster, {}, "n1", false);
    const confirm = (deletionsHeard: number) =>
      expect(client.ask({ kind: "sending-again", atMs: cluster.timeline.nowMs, deletionsHeard })).toBe("pong");
    return { cluster, client, confirm };
  }

  test("I1141: deletes a bucket only within the time since its client has shown that it still waits", () => {
    const { cluster, client, confirm } = connected();
    cluster.put("n1", "k", "later", { w: "all" });
    const deletion = () => [client.ask({ kind: "client-delete-bucket", bucket: "b" }), cluster.values("n1", "k")];
    expect(deletion()).toEqual(["send-again", ["later"]]);
    confirm(0);
    cluster.timeline.run(PAUSE_MS);
    expect(deletion()).toEqual(["overloaded", ["later"]]);
    confirm(0);
    expect(deletion()[1]).toEqual([]);
  });

  test("I1141: needs a confirmation of its own for each change of a bucket", () => {
    const { client, confirm } = connected();
    const deletion = () => client.ask({ kind: "client-delete-bucket", bucket: "b" });
    confirm(0);
    expect([deletion() === "send-again", deletion()]).toEqual([false, "send-again"]);
  });

  test("I1144: brings no key back into a bucket that was deleted after it was sent", () => {
    const { cluster, client, confirm } = connected();
    expect(ask(cluster, (done) => cluster.node("n2").deleteBucket("b", done))).toBe("ok");
    const write = () => [client.ask(cluster.putCommand("k", "v")), cluster.values("n1", "k")];
    expect(write()).toEqual(["send-again", []]);
    confirm(1);
    expect(write()[1]).toEqual(["v"]);
  });
});

describe("a write that meets a pause", () => {
  function screened(during: (cluster: TestCluster) => void, hasHappened = false): string {
    const cluster = TestCluster.of(3);
    const wake = cluster.pause("n3");
    during(cluster);
    cluster.timeline.run(PAUSE_MS);
    return cluster.wait((done) =>
      wake(() =>
        cluster
          .node("n3")
          .attempts.screenWrite({ arrivedAtMs: cluster.timeline.nowMs, hangup: { hasHappened } }, (refusal) =>
            done(refusal === undefined ? "ok" : codeOf(refusal)),
          ),
      ),
    );
  }
  const deleteBucket = (cluster: TestCluster) =>
    expect(ask(cluster, (done) => cluster.node("n1").deleteBucket("b", done))).toBe("ok");

  test("I1142: is refused over HTTP only if its caller has hung up, or a bucket was deleted meanwhile", () => {
    expect([screened(() => {}), screened(() => {}, true), screened(deleteBucket)]).toEqual([
      "ok",
      "overloaded",
      "overloaded",
    ]);
  });

  test("I1142: is refused if another member has passed it on", () => {
    const cluster = TestCluster.of(4, 1, DEFAULT_GOSSIP);
    const keys = Array.from({ length: 60 }, (_, at) => `k${at}`).filter((key) => !cluster.owners(key).includes("n4"));
    // A member that has not just answered a ping gets no write.
    for (const key of keys) cluster.put("n4", key, "earlier");
    const wake = cluster.pause("n3");
    const codes: string[] = [];
    for (const key of keys) cluster.begin("n4", key, "v", (outcome) => codes.push(codeOf(outcome)));
    cluster.timeline.until(() => codes.length === keys.length, 10_000, "all answers");
    deleteBucket(cluster);
    wake();
    cluster.timeline.run(2_000);
    expect([new Set(codes), keys.flatMap((key) => cluster.values("n1", key, { r: "all" }))]).toEqual([
      new Set(["ok"]),
      [],
    ]);
  });

  test("I1143: goes with a deletion of its bucket if it was running when the pause began", () => {
    const cluster = TestCluster.of(3, 1, DEFAULT_GOSSIP);
    cluster.put("n1", "other", "v", { w: "all" });
    // The write reads first, and the answers are the first messages that its member gets when it wakes.
    cluster.begin("n3", "k", "late", () => {}, { ifAbsent: true });
    const wake = cluster.pause("n3");
    cluster.timeline.run(100);
    deleteBucket(cluster);
    wake();
    cluster.timeline.run(2_000);
    expect(cluster.values("n1", "k", { r: "all" })).toEqual([]);
  });
});

describe("I1145: a transaction with an idempotency key from before a deletion", () => {
  const replace = ({ cluster }: Bank, bucket: string) => {
    expect(ask(cluster, (done) => cluster.node("n2").deleteBucket(bucket, done))).toBe("ok");
    const change = { consistency: "consistent" } as const;
    expect(ask(cluster, (done) => cluster.node("n2").setBucketConfig(bucket, change, done))).toBe("ok");
  };

  test("runs again in the new bucket, and once there, also if the clocks differ", () => {
    const bank = new Bank();
    bank.cluster.member("n2").skewMs = 900;
    for (const value of ["1", "1", "2"]) {
      replace(bank, "a");
      const create = [put("k", value, { ifAbsent: true })];
      for (const name of ["n1", "n3", "n2"]) committed(bank.run(name, create, "seed"));
      expect(valuesOf(bank.run("n1", [get("k")]))).toEqual([value]);
    }
  });

  test("is refused if one of its buckets still has its write", () => {
    const bank = new Bank();
    const both = [put("k", 1), put("k", 1, { bucket: "other" })];
    committed(bank.run("n1", both, "seed"));
    bank.cluster.timeline.run(10);
    replace(bank, "a");
    expect(codeOf(bank.run("n1", both, "seed"))).toBe("idempotency-mismatch");
  });
});

describe("I1146: a conditional write on the small side of a partition", () => {
  function split(before: (cluster: TestCluster) => void = () => {}): TestCluster {
    const cluster = new TestCluster(1);
    for (const [at, zone] of ["a", "a", "b", "c", "c"].entries()) cluster.start(`n${at + 1}`, undefined, zone);
    cluster.settle();
    before(cluster);
    for (const near of ["n4", "n5"]) for (const far of ["n1", "n2", "n3"]) cluster.cut(near, far);
    return cluster;
  }
  const names = Array.from({ length: 10 }, (_, at) => `name${at}`);
  const claim = (cluster: TestCluster) =>
    new Set(names.map((key) => codeOf(cluster.put("n4", key, "v", { ifAbsent: true }))));

  test("is refused for a bucket that the others may have made consistent, also after plain writes on that side", () => {
    const cluster = split();
    const change = { consistency: "consistent" } as const;
    expect(ask(cluster, (done) => cluster.node("n1").setBucketConfig("b", change, done))).toBe("ok");
    expect(claim(cluster)).toEqual(new Set(["quorum-not-met"]));
    expect(codeOf(cluster.put("n4", "plain", "v"))).toBe("ok");
    expect(claim(cluster)).toEqual(new Set(["quorum-not-met"]));
  });

  test.each<[string, (cluster: TestCluster) => void]>([
    ["keys", (cluster) => names.forEach((key) => cluster.put("n1", `old ${key}`, "v", { w: "all" }))],
    ["settings", (cluster) => ask(cluster, (done) => cluster.node("n1").setBucketConfig("b", { ttl: 600 }, done))],
  ])("succeeds in a bucket that had %s before", (_, fill) => {
    const cluster = split(fill);
    cluster.timeline.run(5_000);
    expect(claim(cluster)).toEqual(new Set(["ok"]));
  });
});
