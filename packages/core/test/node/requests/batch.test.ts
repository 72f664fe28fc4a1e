/** Many small values in one message (I141): what is written, what is left to the client, and what a failure leaves behind. */
import { describe, expect, it } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { limits } from "../../../src/base/limits.js";
import type { ClientPuts, ClientPutsSaid, PutResult } from "../../../src/wire/client-messages.js";
import { operationTagOf } from "../../../src/node/api/operation-tag.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

const idOf = (at: number): Uint8Array => new Uint8Array(16).fill(7).fill(at, 15);

function batchOf(cluster: TestCluster, values: Readonly<Record<string, string>>, more: Partial<ClientPuts> = {}) {
  const entries = Object.entries(values).map(([key, value], at) => ({
    key: cluster.bytes(key),
    value: cluster.bytes(value),
    operationId: idOf(at),
  }));
  return {
    kind: "client-puts",
    bucket: "b",
    contentType: "text/plain",
    writer: "w",
    withReceipts: false,
    entries,
    ...more,
  } as const;
}

const putMany = (cluster: TestCluster, batch: ClientPuts): readonly PutResult[] => answerTo(cluster, batch).results;

function answerTo(cluster: TestCluster, batch: ClientPuts): ClientPutsSaid {
  const outcome = cluster.wait<Outcome<ClientPutsSaid>>((done) => cluster.node("n1").putMany(batch, 5_000, done));
  if (!outcome.ok) throw new Error(outcome.failure.detail);
  return outcome.value;
}

describe("a batch of values", () => {
  it("is on W disks when it is answered, and reaches all owners in one message each", () => {
    const cluster = TestCluster.of(3);
    expect(putMany(cluster, batchOf(cluster, { a: "1", b: "2", c: "3" }))).toEqual(["stored", "stored", "stored"]);
    cluster.timeline.run(100);
    for (const name of ["n1", "n2", "n3"]) {
      expect(["a", "b", "c"].map((key) => cluster.values(name, key, { local: true }))).toEqual([["1"], ["2"], ["3"]]);
    }
    expect(cluster.node("n1").statesInFlight).toBe(0);
  });

  it("gives each stored value a context that replaces it, if it is asked for", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "old", "1", { w: "all" });
    expect(answerTo(cluster, batchOf(cluster, { x: "1" })).receipts).toEqual([]);
    const { receipts } = answerTo(cluster, batchOf(cluster, { a: "1", old: "1", b: "1" }, { withReceipts: true }));
    expect(receipts.map(({ needed }) => needed)).toEqual([2, 2]);
    for (const [at, { context }] of receipts.entries()) cluster.put("n2", "ab".charAt(at), "2", { context });
    expect([cluster.values("n3", "a"), cluster.values("n3", "b")]).toEqual([["2"], ["2"]]);
  });

  it("leaves to its client: keys that exist, a second value of a key, and what is invalid", () => {
    const cluster = TestCluster.of(3);
    cluster.put("n1", "old", "1", { w: "all" });
    const batch = batchOf(cluster, { old: "2", new: "2", "": "2", large: "v".repeat(2 * 1024 * 1024) });
    const twice = { ...batch, entries: [...batch.entries, ...batchOf(cluster, { new: "3" }).entries] };
    expect(putMany(cluster, twice)).toEqual(["alone", "stored", "alone", "alone", "alone"]);
    expect([cluster.values("n1", "old"), cluster.values("n1", "new")]).toEqual([["1"], ["2"]]);
    expect(putMany(cluster, batchOf(cluster, { x: "1" }, { contentType: "t".repeat(10_000) }))).toEqual(["alone"]);
  });

  it("gets the bucket's TTL like any write", () => {
    const cluster = TestCluster.of(3);
    cluster.wait<Outcome<unknown>>((done) => cluster.node("n1").setBucketConfig("b", { ttl: 5 }, done));
    expect(putMany(cluster, batchOf(cluster, { a: "1" }))).toEqual(["stored"]);
    expect(cluster.values("n2", "a")).toEqual(["1"]);
    cluster.timeline.run(5_100);
    expect(cluster.values("n2", "a")).toEqual([]);
  });

  it("is stored with hints while an owner is down", () => {
    const cluster = TestCluster.of(3);
    cluster.kill("n3");
    cluster.timeline.run(limits.downAfterMs * 2);
    expect(putMany(cluster, batchOf(cluster, { a: "1", b: "2" }))).toEqual(["stored", "stored"]);
    expect(cluster.node("n1").hints.queue.count).toBe(2);
  });

  it("counts no fallback, because its answer could not say so", () => {
    const cluster = TestCluster.of(4);
    const key = ["a", "b", "c", "d", "e", "f"].find((each) => cluster.owners(each).includes("n1")) as string;
    for (const name of cluster.owners(key)) if (name !== "n1") cluster.cut("n1", name);
    expect(putMany(cluster, batchOf(cluster, { [key]: "1" }))).toEqual(["unknown"]);
  });

  it("is completed by puts with the same operation ids, which create no second version", () => {
    const cluster = TestCluster.of(3);
    cluster.cut("n1", "n2");
    cluster.cut("n1", "n3");
    const batch = batchOf(cluster, { a: "1", b: "2", c: "3" });
    expect(putMany(cluster, batch)).toEqual(["unknown", "unknown", "unknown"]);
    cluster.heal("n1", "n2");
    cluster.heal("n1", "n3");
    const content = {
      id: cluster.id("b", "c"),
      value: cluster.bytes("3"),
      contentType: "text/plain",
      context: new Uint8Array(),
    };
    const operation = operationTagOf(testPrimitives, idOf(2), content, 2);
    const retried = cluster.put("n2", "c", "3", { contentType: "text/plain", writer: "w", operation });
    expect(retried).toMatchObject({ ok: true, value: { siblings: 1 } });
    cluster.timeline.run(60_000);
    expect(cluster.values("n3", "c")).toEqual(["3"]);
  });

  it("leaves hints for an owner that stays silent, and the owner gets them", () => {
    const cluster = TestCluster.of(3);
    cluster.cut("n1", "n3");
    expect(putMany(cluster, batchOf(cluster, { a: "1", b: "2" }))).toEqual(["stored", "stored"]);
    cluster.timeline.run(limits.hintWaitMs + 100);
    expect(cluster.node("n1").hints.queue.count).toBe(2);
    cluster.heal("n1", "n3");
    cluster.timeline.run(60_000);
    expect(cluster.values("n3", "b", { local: true })).toEqual(["2"]);
    expect(cluster.node("n1").statesInFlight).toBe(0);
  });
});
