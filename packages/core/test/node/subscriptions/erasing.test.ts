// tier: more
/** A subscription keeps nothing of a removed value, and tells of no key that never existed. */
import { describe, expect, test } from "vitest";
import type { Outcome } from "../../../src/base/failure.js";
import { asPurging, type PurgeScope } from "../../../src/versions/operation.js";
import type { TestCluster } from "../cluster.js";
import { valueOf } from "../consensus/register-cluster.js";
import { Follower } from "../watch/follower.js";
import { clusterWith, Worker } from "./worker.js";

let purges = 0;

function purge(cluster: TestCluster, key: string, scope: PurgeScope = "key"): void {
  const id = new Uint8Array(16).fill(1);
  new DataView(id.buffer).setUint32(12, ++purges);
  const operation = asPurging({ id, check: 1n, maybeRetry: false }, scope);
  valueOf(cluster.put("n1", key, undefined, { id: cluster.node("n1").keyOf("b", key).id, operation }));
}

/** The members whose stored progress has the secret. */
function holders(cluster: TestCluster): string[] {
  return [...cluster.members.values()].flatMap(({ name, storage }) => {
    let has = false;
    const visit = (_: string, value: Uint8Array) => void (has ||= Buffer.from(value).includes("SECRET"));
    cluster.wait<void>((done) => storage.scanMeta("subscription/", visit, done));
    return has ? name : [];
  });
}

function failing(kind = {}) {
  const { cluster, put } = clusterWith(kind, 4);
  const worker = new Worker(cluster).open();
  put("k", "SECRET");
  const [{ ticket }] = worker.work().changes;
  const fail = () => {
    worker.work({ failed: [{ ticket, problem: "cannot mail SECRET" }], limit: 0 });
    cluster.timeline.run(1_500);
  };
  const shown = () =>
    [...cluster.members.keys()].filter((at) => JSON.stringify(new Worker(cluster, at).status()).includes("SECRET"));
  return { cluster, put, worker, fail, shown };
}

describe("I2752: a handler's error is gone", () => {
  const removals = {
    "a purge": [{}, ({ cluster }) => purge(cluster, "k")],
    "a write": [{}, ({ put }) => put("k", "other")],
    "a delete in a consistent bucket": [{ consistency: "consistent" }, ({ put }) => put("k", undefined)],
    "the bucket's deletion": [
      {},
      ({ cluster }) => valueOf(cluster.wait<Outcome<unknown>>((done) => cluster.node("n1").deleteBucket("b", done))),
    ],
  } as const;

  describe.each(Object.entries(removals))("after %s", (_, [kind, remove]) => {
    test.each([0, 20_000])("%i ms after the last worker", (idleMs) => {
      const parts = failing(kind);
      const { cluster, fail, shown } = parts;
      fail();
      cluster.timeline.run(idleMs);
      expect([shown().length, holders(cluster).length > 0]).toEqual([4, true]);
      remove(parts);
      expect(shown()).toEqual([]);
      cluster.timeline.run(2_000);
      expect([shown(), holders(cluster)]).toEqual([[], []]);
    });
  });

  test("if the handler fails only after the purge", () => {
    const { cluster, worker, fail, shown } = failing();
    purge(cluster, "k");
    fail();
    expect([shown(), holders(cluster), worker.status().failing]).toEqual([[], [], 1]);
  });

  test("from an owner that was down during the purge", () => {
    const { cluster, fail, shown } = failing();
    fail();
    cluster.timeline.run(20_000);
    const down = holders(cluster).find((name) => name !== "n1") as string;
    cluster.kill(down);
    purge(cluster, "k");
    cluster.restart(down);
    cluster.settle();
    expect(shown()).toEqual([]);
    cluster.timeline.run(60_000);
    expect(holders(cluster)).toEqual([]);
  });
});

test.each([{}, { conflicts: "lww" } as const, { ordered: true }])(
  "I2753: the purge of a key that never existed is no change, also if it is repeated: %j",
  (kind) => {
    const { cluster, put } = clusterWith(kind);
    const worker = new Worker(cluster).open();
    put("real/", "1");
    expect(worker.drain()).toEqual([expect.stringMatching(/^real\/=1/)]);
    const watcher = new Follower(cluster, "n2");
    for (let round = 0; round < 2; round++) {
      purge(cluster, "acme/", "prefix");
      purge(cluster, "never");
      purge(cluster, "real/", "prefix");
    }
    cluster.timeline.run(100);
    expect(worker.status().backlog).toBe(1);
    expect(worker.drain()).toEqual(["real/="]);
    expect(watcher.drain()).toEqual([expect.stringMatching(/^real\/:?=$/)]);
    put("never", "2");
    purge(cluster, "never");
    expect(worker.drain()).toEqual(["never="]);
  },
);
