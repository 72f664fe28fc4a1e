/**
 * A new owner receives its partitions from all other owners, and answers "don't know" for keys that it lacks until that
 * is done (I27).
 */
import { describe, expect, it, vi } from "vitest";
import { SyncedPartitions } from "../../../src/node/rebalancing/synced-partitions.js";
import { TransferService } from "../../../src/node/rebalancing/transfer-service.js";
import { Peers } from "../../../src/node/rpc/peers.js";
import type { ReadOutcome } from "../../../src/ports/storage.js";
import { testPrimitives } from "../../primitives.js";
import { TestCluster } from "../cluster.js";

const keys = Array.from({ length: 30 }, (_, i) => `k${i}`);

function doubtful(cluster: TestCluster, name: string): number {
  const { partitions } = cluster.founding;
  return Array.from({ length: partitions }, (_, partition) => partition).filter((each) =>
    cluster.node(name).isSyncing(each),
  ).length;
}

describe("a member that receives its partitions from other owners", () => {
  it("gets every key that it owns, in several pages", () => {
    const cluster = TestCluster.of(3);
    for (const key of keys) cluster.put("n1", key, "x".repeat(40_000), { w: "all" });
    cluster.start("n4");
    cluster.settle();
    for (const key of keys) {
      if (cluster.owners(key).includes("n4")) {
        expect(cluster.values("n4", key, { local: true })).toEqual(["x".repeat(40_000)]);
      }
    }
    expect(doubtful(cluster, "n4")).toBe(0);
    expect(cluster.node("n4").stats().transferKeys).toBeGreaterThan(0);
  });

  it("is not done while one of the other owners is down, because only that one may have a write", () => {
    const cluster = TestCluster.of(3);
    // Of this write, only n3 will have a copy when n2 is gone.
    cluster.cut("n1", "n3");
    cluster.put("n2", "k", "v");
    cluster.heal("n1", "n3");
    cluster.kill("n3");
    cluster.kill("n2");
    cluster.timeline.run(15_000);
    cluster.start("n2", cluster.emptyStorage());
    cluster.timeline.until(() => cluster.member("n2").node !== undefined, 5_000, "n2 is a node");
    cluster.timeline.run(5_000);
    expect(doubtful(cluster, "n2")).toBe(cluster.founding.partitions);
    expect(cluster.get("n2", "k")).toMatchObject({ ok: false, failure: { code: "quorum-not-met" } });
    expect(cluster.node("n1").cluster().settled).toBe(false);
    cluster.restart("n3");
    cluster.settle();
    expect(doubtful(cluster, "n2")).toBe(0);
    for (const name of ["n1", "n2", "n3"]) expect(cluster.values(name, "k")).toEqual(["v"]);
  });

  it("continues after a power cut, and does not receive complete partitions again", () => {
    const cluster = TestCluster.of(3);
    for (const key of keys) cluster.put("n1", key, "v", { w: "all" });
    cluster.kill("n3");
    cluster.timeline.run(15_000);
    cluster.start("n3", cluster.emptyStorage());
    cluster.timeline.until(() => cluster.member("n3").node !== undefined, 5_000, "n3 is a node");
    cluster.timeline.run(10);
    cluster.cutPower("n3");
    cluster.restart("n3");
    cluster.settle();
    cluster.kill("n3");
    cluster.restart("n3");
    cluster.timeline.until(() => cluster.member("n3").node?.ready() === true, 20, "the others have answered", 1);
    expect(doubtful(cluster, "n3")).toBe(0);
    for (const key of keys) expect(cluster.values("n3", key, { local: true })).toEqual(["v"]);
  });

  it("accepts writes at once, which count for quorums, while its reads do not count yet", () => {
    const cluster = TestCluster.of(3);
    cluster.kill("n2");
    cluster.kill("n3");
    cluster.timeline.run(15_000);
    cluster.start("n3", cluster.emptyStorage());
    cluster.timeline.until(() => cluster.member("n3").node !== undefined, 5_000, "n3 is a node");
    cluster.timeline.run(1_000);
    expect(cluster.put("n1", "k", "v")).toMatchObject({ ok: true, value: { received: 2 } });
    expect(cluster.get("n1", "k")).toMatchObject({ ok: false, failure: { code: "quorum-not-met", received: 1 } });
  });

  it("does not ask for a key that a faulty owner has listed in the wrong partition", () => {
    const cluster = TestCluster.of(2);
    cluster.put("n1", "k", "v", { w: "all" });
    const { partition, hash } = cluster.place("k");
    const handle = Object.getOwnPropertyDescriptor(TransferService.prototype, "handle")
      ?.value as TransferService["handle"];
    let wrongPages = 0;
    const faulty = vi.spyOn(TransferService.prototype, "handle").mockImplementation(function (
      this: TransferService,
      request,
      answer,
    ) {
      if (request.kind !== "index" || request.partition === partition || wrongPages > 0)
        return handle.call(this, request, answer);
      wrongPages++;
      answer({ kind: "indexed", entries: [{ hash, digest: 1n }], more: false, total: 1, remembered: [] });
    });
    const asks = vi.spyOn(Peers.prototype, "askWithin");
    try {
      cluster.start("n3");
      cluster.settle();
      // A request for the key in any other partition is malformed, and its receiver would close the connection.
      const pulled = asks.mock.calls.flatMap(([, message]) => (message.kind === "pull" ? message.partition : []));
      expect(new Set(pulled)).toEqual(new Set([partition]));
    } finally {
      faulty.mockRestore();
      asks.mockRestore();
    }
    expect(wrongPages).toBe(1);
    expect(cluster.values("n3", "k", { local: true })).toEqual(["v"]);
  });

  it("receives a partition again if its store has lost records there, because any key may be among them", () => {
    const cluster = TestCluster.of(3);
    for (const key of keys) cluster.put("n1", key, "v", { w: "all" });
    cluster.stop("n2");
    const { storage } = cluster.member("n2");
    const place = cluster.place("k0");
    // LMDB reports a damaged page like this: the number of lost keys, without their names.
    storage.disk.partitions.delete(place.partition);
    const scan = storage.scanIndex.bind(storage);
    let torn = true;
    storage.scanIndex = (partition, from, to, visit, done) =>
      scan(partition, from, to, visit, ({ damaged }) =>
        done({ damaged: torn && partition === place.partition ? 1 : damaged }),
      );
    for (const other of ["n1", "n3"]) cluster.cut("n2", other);
    cluster.restart("n2");
    cluster.timeline.run(1_000);
    expect(cluster.node("n2").isSyncing(place.partition)).toBe(true);
    expect(cluster.get("n2", "k0", { local: true }).ok).toBe(false);
    torn = false;
    for (const other of ["n1", "n3"]) cluster.heal("n2", other);
    cluster.settle();
    expect(cluster.values("n2", "k0", { local: true })).toEqual(["v"]);
  });
});

describe("the list of completely received partitions", () => {
  it("is stored as one bit for each, and is empty if it is damaged", () => {
    const read = (outcome: ReadOutcome): number[] => {
      const synced = SyncedPartitions.decode(testPrimitives, outcome);
      return Array.from({ length: 256 }, (_, partition) => partition).filter((partition) => synced.has(partition));
    };
    const whole = [0, 7, 8, 63, 255];
    const value = new SyncedPartitions(whole).encode(testPrimitives, 256).value as Uint8Array;
    expect(read({ kind: "found", value })).toEqual(whole);
    for (let at = 0; at < value.length; at++) {
      const damaged = value.slice();
      damaged[at] = (damaged[at] as number) ^ 4;
      expect(read({ kind: "found", value: damaged })).toEqual([]);
    }
    expect(read({ kind: "damaged" })).toEqual([]);
  });
});
