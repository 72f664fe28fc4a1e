// tier: more
import { describe, expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import type { BucketChange } from "../../../src/node/api/api.js";
import type { NodeSettings } from "../../../src/node/api/settings.js";
import { cursorAfter, type ClientWatched } from "../../../src/wire/watch-messages.js";
import type { PutCommand, Transacted } from "../../../src/wire/messages.js";
import { TestCluster } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";
import { Follower } from "./follower.js";

function clusterWith(change: BucketChange = {}, members = 3, settings: Partial<NodeSettings> = {}) {
  const cluster = new TestCluster(1, { gossipIntervalMs: 250, ...settings }, { partitions: 64, replicas: 3 });
  for (let each = 1; each <= members; each++) cluster.start(`n${each}`);
  cluster.settle();
  valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node("n1").setBucketConfig("b", change, done)));
  /** Replaces what the key has. */
  const put = (key: string, value: string | undefined, more: Partial<PutCommand> & { sort?: string } = {}): void => {
    const { id } = cluster.node("n1").keyOf("b", key, undefined, more.sort);
    const { context } = valueOf(cluster.get("n1", key, { id }));
    valueOf(cluster.put("n1", key, value, { id, context, ...more }));
  };
  return { cluster, put };
}

function restart(cluster: TestCluster, name: string): void {
  cluster.cutPower(name);
  cluster.restart(name);
  cluster.settle();
}

const kinds: readonly (readonly [string, BucketChange])[] = [
  ["available", {}],
  ["consistent", { consistency: "consistent" }],
  ["ordered", { ordered: true }],
  ["ordered and consistent", { ordered: true, consistency: "consistent" }],
];

test("I425: a value that expires while a transaction holds its key is reported when that has ended", () => {
  // Otherwise the search for tombstones would find the value too, some time later.
  const { cluster, put } = clusterWith({ consistency: "consistent" }, 3, { reapIntervalMs: 3_600_000 });
  put("k", "1", { ttlSeconds: 3 });
  const follower = new Follower(cluster, "n2");
  follower.drain(100);
  cluster.timeline.run(2_400);
  const operations = [{ op: "get", bucket: "b", key: "k" }] as const;
  const reserve = { kind: "transact", operations, idempotencyKey: "gone", reservation: "make" } as const;
  const options = { via: "client", timeoutMs: 1_000 } as const;
  const held = cluster.wait<Outcome<Transacted>>((done) => cluster.node("n1").transact(reserve, options, done));
  expect(valueOf(held).results[0]?.value).toBeDefined();
  cluster.timeline.run(12_000);
  expect(follower.drain()).toEqual(["k="]);
});

describe.each(kinds)("a bucket that is %s", (_, change) => {
  const named = (key: string): string => (change.ordered === true ? `${key}:` : key);

  test("I425: a watcher gets writes, deletes and expiries once each, and only those of its keys", () => {
    const { cluster, put } = clusterWith(change, 4);
    put("a-early", "1", { ttlSeconds: 20 });
    const all = new Follower(cluster, "n4");
    const some = new Follower(cluster, "n4", { prefix: "a" });
    const one = new Follower(cluster, "n2", { key: "b" });
    put("a1", "1");
    put("b", "2");
    put("b2", "3");
    expect(all.drain()).toEqual([`${named("a1")}=1`, `${named("b")}=2`, `${named("b2")}=3`]);
    expect(one.drain()).toEqual([`${named("b")}=2`]);
    put("a1", undefined);
    put("a2", "4", { ttlSeconds: 5 });
    expect(some.drain()).toEqual([`${named("a1")}=`, `${named("a2")}=4`]);
    cluster.timeline.run(20_000);
    expect(some.drain()).toEqual([`${named("a2")}=`, `${named("a-early")}=`]);
    expect(one.drain()).toEqual([]);
  });

  test("I426: a watcher that is away for a minute, while a node dies, gets all that it has missed from another node", () => {
    const { cluster, put } = clusterWith(change);
    put("gone", "0");
    const follower = new Follower(cluster, "n3");
    put("k", "1");
    cluster.cutPower("n3");
    put("k", "2");
    put("gone", undefined);
    cluster.timeline.run(60_000);
    put("new", "3");
    follower.at = "n2";
    expect(follower.drain().sort()).toEqual([`${named("gone")}=`, `${named("k")}=2`, `${named("new")}=3`]);
  });

  test("the deletion of the bucket resets its watchers once, and they go on", () => {
    const { cluster, put } = clusterWith(change);
    const follower = new Follower(cluster, "n2");
    put("k", "1");
    follower.drain();
    valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node("n1").deleteBucket("b", done)));
    expect(follower.drain()).toEqual(["reset"]);
    put("k", "2");
    expect(follower.drain()).toEqual(["k=2"]);
  });
});

test("a key and a prefix select items by their sort keys, and are refused together in other buckets", () => {
  const { cluster, put } = clusterWith({ ordered: true });
  const follower = new Follower(cluster, "n1", { key: "ada", prefix: "2026" });
  put("ada", "1", { sort: "2025-1" });
  put("ada", "2", { sort: "2026-1" });
  put("adam", "3", { sort: "2026-1" });
  expect(follower.drain()).toEqual(["ada:2026-1=2"]);
  expect(() => new Follower(cluster, "n1", { bucket: "plain", key: "a", prefix: "b" })).toThrow(/not ordered/);
});

test("a transaction shows as the changes of the keys that it has written, and a refused one not at all", () => {
  const { cluster, put } = clusterWith({ consistency: "consistent" });
  put("taken", "0");
  const follower = new Follower(cluster, "n2");
  const transact = (checked: string): void => {
    const write = { op: "put", bucket: "b", value: cluster.bytes(checked), contentType: "text/plain" } as const;
    const check = { op: "check", bucket: "b", key: checked, ifAbsent: true } as const;
    const operations = [{ ...write, key: "x" }, { ...write, key: "y" }, check];
    cluster.wait<Outcome<Transacted>>((done) =>
      cluster.node("n1").transact({ kind: "transact", operations }, { via: "client", timeoutMs: 2_000 }, done),
    );
  };
  transact("taken");
  expect(follower.drain()).toEqual([]);
  transact("free");
  expect(follower.drain().sort()).toEqual(["x=free", "y=free"]);
});

test("I425: a write that only one member has is shown with the siblings that the others have", () => {
  const { cluster, put } = clusterWith({}, 3, { antiEntropy: false, hints: false, readRepair: false });
  put("k", "old");
  const follower = new Follower(cluster, "n2");
  const { storage } = cluster.member("n3");
  // So slow that a read of a majority ends without this member.
  storage.readDelayMs = 100;
  for (const other of ["n1", "n2"]) cluster.cut("n3", other);
  valueOf(cluster.put("n3", "k", "lonely", { w: 1, sloppy: false }));
  for (const other of ["n1", "n2"]) cluster.heal("n3", other);
  cluster.settle();
  expect(follower.drain(5_000)).toEqual(["k=lonely|old"]);
});

describe("I426: broken cursors", () => {
  test("members that restart one after the other reset no watcher that keeps asking", () => {
    const { cluster, put } = clusterWith();
    const follower = new Follower(cluster, "n1");
    for (const name of ["n2", "n3"]) {
      restart(cluster, name);
      put(name, "1");
      expect(follower.drain(5_000)).toEqual([`${name}=1`]);
    }
  });

  test("nor one of a bucket so busy that it never has to wait", () => {
    const { cluster, put } = clusterWith();
    const follower = new Follower(cluster, "n1");
    for (const name of ["n2", "n3"]) {
      restart(cluster, name);
      for (let each = 0; each < 10; each++) {
        put("k", `${name}-${each}`);
        cluster.timeline.run(300);
        expect(follower.page()).toMatchObject({ isReset: false, changes: [{ key: "k" }] });
      }
    }
  });

  test("a watcher that has missed W restarts is reset", () => {
    const { cluster } = clusterWith();
    const follower = new Follower(cluster, "n1");
    restart(cluster, "n2");
    restart(cluster, "n3");
    expect(follower.drain(5_000)).toEqual(["reset"]);
  });

  test("with W = 1, one restart is enough", () => {
    const { cluster } = clusterWith({ w: 1 });
    const follower = new Follower(cluster, "n1");
    restart(cluster, "n2");
    expect(follower.drain(5_000)).toEqual(["reset"]);
  });

  test("members forget a bucket that is not watched for ten minutes, and a watcher that returns then is reset", () => {
    const { cluster, put } = clusterWith({}, 1, { gossipIntervalMs: 5_000, antiEntropy: false });
    const follower = new Follower(cluster, "n1");
    put("k", "1");
    cluster.timeline.run(11 * 60_000);
    expect(cluster.node("n1").stats().watch.bufferBytes).toBe(0);
    expect(follower.drain()).toEqual(["reset"]);
  });

  test("a position of other keys gives a reset, and a text that is none an error", () => {
    const { cluster } = clusterWith({}, 1);
    const follower = new Follower(cluster, "n1");
    follower.cursor = new Follower(cluster, "n1", { key: "k" }).cursor;
    expect(follower.drain()).toEqual(["reset"]);
    follower.cursor = "17";
    expect(() => follower.page()).toThrow(/not one that a watch gave/);
  });

  test("a key whose owners are down holds up no other key, and resets the watcher when one is back", () => {
    const { cluster, put } = clusterWith({}, 5);
    const down = ["n4", "n5"];
    const keys = Array.from({ length: 50 }, (_, at) => `k${at}`);
    const downOwners = (key: string): number => cluster.owners(key).filter((owner) => down.includes(owner)).length;
    const [stranded, served] = [2, 1].map((count) => keys.find((key) => downOwners(key) === count) as string);
    const follower = new Follower(cluster, "n1");
    const links = down.flatMap((name) => ["n1", "n2", "n3"].map((other) => [name, other] as const));
    for (const link of links) cluster.cut(...link);
    cluster.timeline.until(
      () => down.every((name) => cluster.node("n1").membership.seemsOf(name) === "down"),
      60_000,
      "down",
    );
    put(stranded as string, "1");
    put(served as string, "2");
    expect(follower.drain()).toEqual([`${stranded}=1`, `${served}=2`]);
    for (const link of links) cluster.heal(...link);
    cluster.settle();
    expect(follower.drain()).toContain("reset");
  });
});

test("I427: a watcher that does not read takes bounded memory, and is reset when the buffers have overflowed", () => {
  const watchBufferBytes = 20_000;
  const { cluster } = clusterWith({}, 3, { watchBufferBytes, watchMirrorBytes: 2 * watchBufferBytes });
  const slow = new Follower(cluster, "n1");
  const quiet = new Follower(cluster, "n1", { bucket: "quiet" });
  valueOf(cluster.put("n1", "", "kept", { id: cluster.id("quiet", "k") }));
  for (let each = 0; each < 200; each++) {
    valueOf(cluster.put("n1", `k${each}`, "v"));
    expect(cluster.node("n1").stats().watch.bufferBytes).toBeLessThanOrEqual(3 * watchBufferBytes);
  }
  expect(cluster.node("n1").stats().watch.reads).toBe(0);
  expect(slow.drain()).toEqual(["reset"]);
  expect(quiet.drain()).toEqual(["k=kept"]);
});

describe("topics", () => {
  test("I1373: the writes to other keys reset no watcher, neither at its node nor when it moves to another", () => {
    const { cluster, put } = clusterWith({}, 3, { watchBufferBytes: 5_000, watchMirrorBytes: 10_000 });
    const staying = new Follower(cluster, "n1", { key: "k" });
    const moving = new Follower(cluster, "n1", { prefix: "k" });
    // It makes the mirrors of n2 overflow.
    new Follower(cluster, "n2").drain(10);
    for (let each = 0; each < 40; each++) put(`other${each}`, "v");
    put("k", "1");
    moving.at = "n2";
    expect([staying.drain(100), moving.drain(100)]).toEqual([["k=1"], ["k=1"]]);
  });

  test("I1371: a watcher that moves catches up, although its new node has heard some of its later changes first", () => {
    const { cluster } = clusterWith({}, 2);
    const follower = new Follower(cluster, "n1");
    new Follower(cluster, "n2", { prefix: "b" }).drain(10);
    const keys = ["a", ...Array.from({ length: 200 }, (_, at) => `b${at}`)];
    for (const key of keys) valueOf(cluster.put("n1", key, "v"));
    follower.at = "n2";
    // Its first page is lost. By its next request, the earlier notices of both members are there.
    const { cursor } = follower;
    follower.page(100);
    follower.cursor = cursor;
    expect(follower.drain(100).sort()).toEqual(keys.map((key) => `${key}=v`).sort());
  });

  test("I1372: a registration is renewed while its keys are quiet, and ends when its watcher has gone", () => {
    const { cluster, put } = clusterWith({}, 2, {
      gossipIntervalMs: 5_000,
      antiEntropy: false,
      reapIntervalMs: 3_600_000,
    });
    const follower = new Follower(cluster, "n2", { key: "k" });
    const memory = (): number => cluster.node("n1").memoryUse().watches;
    const subscribed = memory();
    for (let each = 0; each < 11 * 12; each++) follower.page(5_000);
    expect(memory()).toBe(subscribed);
    put("k", "1");
    expect(follower.drain()).toEqual(["k=1"]);
    cluster.timeline.run(11 * 60_000);
    expect(memory()).toBe(0);
  });

  test.each([
    ["that have room for them", 64 * 1024 * 1024],
    ["that have none, and tell of the whole bucket", 100_000],
  ])("I1374: a node watches thousands of long keys at members %s", (_, watchMirrorBytes) => {
    const { cluster, put } = clusterWith({}, 2, { watchMirrorBytes });
    const keyAt = (at: number): string => `${"k".repeat(900)}${at}`;
    const early = new Follower(cluster, "n2", { key: "early" });
    const cursors: string[] = [];
    for (let at = 0; at < 4_200; at++) {
      const query = { bucket: "b", key: keyAt(at), prefix: "", cursor: "", waitMs: 0 };
      cluster.node("n2").watches.watch(query, (page) => (cursors[at] = valueOf(page).cursor));
    }
    cluster.timeline.run(100);
    expect(cluster.node("n1").memoryUse().watches).toBeLessThan(Math.min(watchMirrorBytes, 1_000_000));
    for (const key of ["early", keyAt(0), keyAt(4_199)]) put(key, "1");
    expect(early.drain(100)).toEqual(["early=1"]);
    for (const at of [0, 4_199]) {
      const follower = new Follower(cluster, "n2", { key: keyAt(at) });
      follower.cursor = cursors[at] as string;
      expect(follower.drain(100)).toEqual([`${keyAt(at)}=1`]);
    }
  });
});

test("a hot key takes one entry, so it overflows no buffer", () => {
  const { cluster, put } = clusterWith({}, 3, { watchBufferBytes: 5_000, watchMirrorBytes: 10_000 });
  const slow = new Follower(cluster, "n1");
  for (let each = 1; each <= 100; each++) put("k", String(each));
  expect(slow.drain()).toEqual(["k=100"]);
});

test("pages of large values end at about a megabyte", () => {
  const { cluster, put } = clusterWith({}, 1);
  const follower = new Follower(cluster, "n1");
  for (let each = 0; each < 6; each++) put(`k${each}`, "v".repeat(600_000));
  cluster.timeline.run(100);
  expect([1, 2, 3, 4].map(() => follower.page().changes.length)).toEqual([2, 2, 2, 0]);
});

test("I428: writes to a bucket that is not watched leave no notice", () => {
  const { cluster, put } = clusterWith();
  new Follower(cluster, "n1", { bucket: "other" }).drain();
  put("k", "1");
  for (const name of cluster.members.keys()) expect(cluster.node(name).stats().watch.bufferBytes).toBe(0);
});

test("I429: the watchers of a node share one read of a change, and those of other keys are not woken", () => {
  const { cluster, put } = clusterWith();
  const followers = Array.from(
    { length: 40 },
    (_, at) => new Follower(cluster, "n2", { key: at < 30 ? "k" : "other" }),
  );
  const pages: Outcome<ClientWatched>[] = [];
  for (const follower of followers) follower.ask(5_000, (page) => pages.push(page));
  put("k", "1");
  cluster.timeline.run(100);
  expect(pages.map((page) => valueOf(page).changes.length)).toEqual(Array.from({ length: 30 }, () => 1));
  expect(cluster.node("n2").stats().watch).toMatchObject({ reads: 1, watchers: 10, changesSent: 30 });
});

test("a member that joins or leaves makes a watcher miss nothing", () => {
  const { cluster, put } = clusterWith();
  const follower = new Follower(cluster, "n1");
  cluster.start("n4");
  put("a", "1");
  cluster.settle();
  expect(new Set(follower.drain(5_000))).toEqual(new Set(["a=1"]));
  put("b", "2");
  cluster.leave("n2");
  expect(follower.drain(5_000).filter((event) => event !== "a=1")).toEqual(["b=2"]);
});

test("a node that stops, or is cut off, sends its waiting watchers away", () => {
  const { cluster } = clusterWith();
  const codes: string[] = [];
  const note = (outcome: Outcome<ClientWatched>): void => void codes.push(outcome.ok ? "ok" : outcome.failure.code);
  const cutOff = new Follower(cluster, "n2");
  new Follower(cluster, "n3").ask(5_000, note);
  cluster.stop("n3");
  cluster.cut("n1", "n2");
  cluster.timeline.run(20_000);
  cutOff.ask(100, note);
  cluster.timeline.run(200);
  expect(codes).toEqual(["stopping", "quorum-not-met"]);
});

test("a member that has left sends watchers away", () => {
  const { cluster } = clusterWith({}, 4);
  const follower = new Follower(cluster, "n4");
  valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node("n1").leave("n4", done)));
  cluster.timeline.until(() => cluster.member("n4").departed === true, 60_000, "n4 has left", 10);
  expect(cluster.wait((done) => follower.ask(1_000, done))).toMatchObject({
    failure: { code: "stopping", detail: expect.stringContaining("has left") },
  });
});

test("I445: a member that was paused while a bucket became ordered begins a watch of sort keys", () => {
  const { cluster } = clusterWith();
  for (const other of ["n1", "n2"]) cluster.cut("n3", other);
  valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node("n1").setBucketConfig("c", { ordered: true }, done)));
  for (const other of ["n1", "n2"]) cluster.heal("n3", other);
  // No timer runs, so the request comes before the round of gossip that is due.
  cluster.timeline.nowMs += 2 * limits.clockWaitMs;
  const follower = new Follower(cluster, "n3", { bucket: "c", key: "k", prefix: "a" });
  valueOf(cluster.put("n1", "k", "1", { id: cluster.node("n1").keyOf("c", "k", undefined, "a1").id }));
  expect(follower.drain()).toEqual(["k:a1=1"]);
});

test.each([3, 5])("I1792: among %i members, each change's cursor resumes after that change, on any node", (members) => {
  const { cluster } = clusterWith({}, members);
  const follower = new Follower(cluster, "n1");
  const keys = Array.from({ length: 30 }, (_, at) => `k${at}`);
  // Concurrent writes through different nodes, so that the members report them in different orders.
  for (const [at, key] of keys.entries())
    cluster.begin(`n${(at % members) + 1}`, key, "1", () => {}, { id: cluster.id("b", key) });
  cluster.timeline.run(30_000);
  const handled: string[] = [];
  for (let run = 0; run < keys.length / 2; run++) {
    follower.at = `n${(run % members) + 1}`;
    const page = follower.page();
    handled.push(...page.changes.slice(0, 2).map(({ key }) => key));
    follower.cursor = cursorAfter(page, 1, "");
  }
  expect(handled.toSorted()).toEqual(keys.toSorted());
  expect(follower.drain()).toEqual([]);
});
