/** A member whose memory is full stores no new key, by whichever way it arrives, and serves the rest (I2520, I2521). */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import type { RecordKey } from "../../../src/ports/storage.js";
import type { PutDone } from "../../../src/wire/messages.js";
import { TestCluster } from "../cluster.js";
import { ConsistentBucket } from "../consensus/consistent-bucket.js";

const QUICK = { antiEntropyIntervalMs: 1_000, handoffIntervalMs: 500, reapIntervalMs: 500, messageLifeMs: 500 };
const NAMES = ["n1", "n2", "n3"];
const KEYS = Array.from({ length: 20 }, (_, at) => `k${at}`);

function isStored(cluster: TestCluster, name: string, place: RecordKey): boolean {
  return cluster.wait<{ kind: string }>((done) => cluster.member(name).storage.get(place, done)).kind !== "absent";
}

const storedOn = (cluster: TestCluster, name: string, keys: readonly string[]): string[] =>
  keys.filter((key) => isStored(cluster, name, cluster.place(key)));
const codeOf = (outcome: Outcome<unknown>): string => (outcome.ok ? "ok" : outcome.failure.code);

/** Overwrites or deletes what a read finds. */
function replace(cluster: TestCluster, name: string, key: string, value: string | undefined): Outcome<PutDone> {
  const got = cluster.get(name, key);
  if (!got.ok) throw new Error(got.failure.detail);
  return cluster.put(name, key, value, { context: got.value.context });
}

describe("while the memory of all members is full", () => {
  it("I2520: new keys are refused, and the others are read, overwritten and deleted, also after a restart", () => {
    const cluster = TestCluster.of(3, 1, QUICK);
    expect(codeOf(cluster.put("n1", "old", "1", { w: 3 }))).toBe("ok");
    for (const name of NAMES) cluster.outOfMemory.add(name);
    cluster.kill("n2");
    cluster.restart("n2");
    cluster.timeline.until(() => cluster.member("n2").node?.ready() === true, 10_000, "n2 is ready");
    for (const name of NAMES) {
      expect(codeOf(cluster.put(name, "new", "v"))).toBe("storage-full");
      expect(codeOf(replace(cluster, name, "old", name))).toBe("ok");
      expect(cluster.values(name, "old")).toEqual([name]);
    }
    expect(NAMES.flatMap((name) => storedOn(cluster, name, ["new"]))).toEqual([]);
    expect(codeOf(replace(cluster, "n1", "old", undefined))).toBe("ok");
    cluster.timeline.until(() => cluster.released.size === 3, 120_000, "the tombstone is removed", 500);
    expect([...cluster.released.values()]).toEqual([1, 1, 1]);
  });

  it("I2520: the same holds in a consistent bucket", () => {
    const cluster = TestCluster.of(3, 1, QUICK);
    const bucket = ConsistentBucket.in(cluster);
    expect(codeOf(bucket.put("n1", "old", "1"))).toBe("ok");
    cluster.timeline.run(100);
    for (const name of NAMES) cluster.outOfMemory.add(name);
    for (const name of NAMES) {
      expect(codeOf(bucket.put(name, "new", "v"))).toBe("storage-full");
      expect(bucket.get(name, "new")).toBeUndefined();
      expect(codeOf(bucket.put(name, "old", name))).toBe("ok");
      expect(bucket.get(name, "old")).toBe(name);
    }
    expect(codeOf(bucket.put("n1", "old", undefined))).toBe("ok");
    cluster.outOfMemory.clear();
    expect(codeOf(bucket.put("n1", "new", "v"))).toBe("ok");
  });

  it("I2520: a transaction may store its record and change a key, but cannot create one", () => {
    const cluster = TestCluster.of(3, 1, QUICK);
    const bucket = ConsistentBucket.in(cluster);
    for (const key of ["a", "b"]) expect(codeOf(bucket.put("n1", key, "1"))).toBe("ok");
    cluster.timeline.run(100);
    for (const name of NAMES) cluster.outOfMemory.add(name);
    const putAll = (value: string, ...keys: string[]): Outcome<unknown> => {
      const put = { op: "put", bucket: "b", value: cluster.bytes(value), contentType: "text/plain" } as const;
      const command = { kind: "transact", operations: keys.map((key) => ({ ...put, key })) } as const;
      return cluster.wait((done) => cluster.node("n1").transact(command, { via: "client", timeoutMs: 5_000 }, done));
    };
    expect(codeOf(putAll("2", "a", "b"))).toBe("ok");
    expect(codeOf(putAll("3", "a", "new"))).toBe("storage-full");
    expect(["a", "b", "new"].map((key) => bucket.get("n2", key))).toEqual(["2", "2", undefined]);
  });
});

describe("while the memory of one member is full", () => {
  it("I2521: no write, read repair, hint or anti-entropy gives it a new key, and later it gets them all", () => {
    const cluster = TestCluster.of(3, 1, QUICK);
    cluster.outOfMemory.add("n2");
    for (const [at, key] of KEYS.entries()) expect(codeOf(cluster.put(NAMES[at % 3] as string, key, key))).toBe("ok");
    for (const key of KEYS) expect(cluster.values("n2", key, { r: 3 })).toEqual([key]);
    cluster.timeline.run(10_000);
    expect(storedOn(cluster, "n2", KEYS)).toEqual([]);
    cluster.outOfMemory.clear();
    cluster.timeline.until(() => storedOn(cluster, "n2", KEYS).length === KEYS.length, 120_000, "n2 has all", 500);
  });

  it("I2522: it gets the deletes that it has missed and frees their keys, though refused hints come first", () => {
    const cluster = TestCluster.of(3, 1, QUICK);
    for (const key of KEYS) expect(codeOf(cluster.put("n1", key, "v", { w: 3 }))).toBe("ok");
    cluster.outOfMemory.add("n2");
    for (let at = 0; at < 200; at++) expect(codeOf(cluster.put("n1", `new${at}`, "v"))).toBe("ok");
    cluster.kill("n2");
    for (const key of KEYS) expect(codeOf(replace(cluster, "n1", key, undefined))).toBe("ok");
    cluster.restart("n2");
    cluster.timeline.until(() => storedOn(cluster, "n2", KEYS).length === 0, 180_000, "n2 has removed them", 1_000);
  });

  it("I2520: it stores the tombstone of a key that it had refused, so that the delete has its quorum", () => {
    const cluster = TestCluster.of(3, 1, QUICK);
    cluster.outOfMemory.add("n2");
    expect(codeOf(cluster.put("n1", "k", "v"))).toBe("ok");
    cluster.kill("n3");
    expect(codeOf(replace(cluster, "n1", "k", undefined))).toBe("ok");
  });

  it("I2521: a transfer to it waits, and the old owners keep the keys", () => {
    const cluster = TestCluster.of(3, 1, QUICK);
    for (const key of KEYS) expect(codeOf(cluster.put("n1", key, key, { w: 3 }))).toBe("ok");
    cluster.outOfMemory.add("n4");
    cluster.start("n4");
    cluster.timeline.run(20_000);
    expect(storedOn(cluster, "n4", KEYS)).toEqual([]);
    for (const name of NAMES) expect(storedOn(cluster, name, KEYS)).toEqual(KEYS);
    for (const key of KEYS) {
      expect(codeOf(replace(cluster, "n4", key, "2"))).toBe("ok");
      expect(cluster.values("n4", key)).toEqual(["2"]);
    }
    cluster.outOfMemory.clear();
    cluster.settle();
    expect(storedOn(cluster, "n4", KEYS)).toEqual(KEYS.filter((key) => cluster.owners(key).includes("n4")));
  });
});
