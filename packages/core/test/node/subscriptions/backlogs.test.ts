// tier: more
/** The backlog that operators see is right or marked as an estimate, and many subscriptions cost little. */
import { afterEach, expect, test, vi } from "vitest";
import { OwnOrder } from "../../../src/node/order/own-order.js";
import { spaces } from "../../../src/ordering/spaces.js";
import { valueOf } from "../consensus/register-cluster.js";
import { clusterWith, Worker } from "./worker.js";

afterEach(() => void vi.restoreAllMocks());

function withKeys(count: number, members = 3) {
  const { cluster, put } = clusterWith({}, members);
  const write = (prefix: string, keys: number): void => {
    for (let at = 0; at < keys; at++) valueOf(cluster.put("n1", "", "1", { id: cluster.id("b", prefix + at) }));
  };
  write("k", count);
  return { cluster, put, write };
}

test("I2754: the backlog stays the same while a member joins and another leaves", () => {
  const { cluster, write } = withKeys(40);
  const worker = new Worker(cluster).open();
  worker.drain();
  cluster.timeline.run(60_000);
  write("waiting", 12);
  const right = () => {
    for (let step = 0; step < 10; step++, cluster.timeline.run(300)) {
      const { backlog, isEstimate } = worker.status();
      if (isEstimate !== true) expect(backlog).toBe(12);
    }
    cluster.settle();
  };
  cluster.start("n4");
  right();
  cluster.leave("n2");
  right();
  expect(worker.status()).toMatchObject({ backlog: 12, isEstimate: false });
  expect(worker.status().ageMs).toBeLessThan(60_000);
});

test("I2754: a long backlog is an estimate, is counted once while nothing changes, and is exact when it is short again", () => {
  const { cluster, put } = withKeys(2_200, 1);
  const workers = Array.from({ length: 10 }, (_, at) => new Worker(cluster, "n1", `job${at}`).open());
  cluster.timeline.run(30_000);
  const read = vi.spyOn(OwnOrder.prototype, "read");
  const pages = () => read.mock.calls.filter(([, { from }]) => from[0] === spaces.feed).length;
  cluster.timeline.run(60_000);
  expect(pages()).toBe(0);
  put("one more", "1");
  cluster.timeline.run(30_000);
  expect(pages()).toBeLessThan(10);
  const [worker] = workers;
  expect(worker.status()).toMatchObject({ backlog: 2_201, isEstimate: true });
  for (let left = 2_101; left > 0;) {
    const { changes } = worker.work({ limit: Math.min(256, left) });
    worker.work({ done: changes.map(({ ticket }) => ticket), limit: 0 });
    left -= changes.length;
  }
  cluster.timeline.run(500);
  expect(worker.status()).toMatchObject({ backlog: 100, isEstimate: false });
});

/** Runs a worker that reports each change at once. */
function keepWorking(worker: Worker, handled: string[], done: string[] = []): void {
  const report = { done, failed: [], working: [], returned: [], limit: 10, waitMs: 1_000 };
  const request = { kind: "work-on-subscription", bucket: "b", name: worker.name, hops: 0, lacksList: false } as const;
  worker.cluster.node(worker.at).subscriptions.serve({ ...request, ...report }, (outcome) => {
    const changes = outcome.ok ? outcome.value.changes : [];
    handled.push(...changes.map(({ key }) => key));
    keepWorking(worker, handled, outcome.ok ? changes.map(({ ticket }) => ticket) : done);
  });
}

test.each([
  { each: "all keys", prefixOf: () => "", deliveries: 30 * 40 },
  { each: "a prefix of its own", prefixOf: (at: number) => `${at}/`, deliveries: 40 },
])("30 subscriptions, each of $each, store about as many cursors as one", ({ prefixOf, deliveries }) => {
  const { cluster, put } = clusterWith({}, 1);
  const handled: string[] = [];
  for (let at = 0; at < 30; at++)
    keepWorking(new Worker(cluster, "n1", `job${at}`).open({ prefix: prefixOf(at) }), handled);
  cluster.timeline.run(10_000);
  const apply = vi.spyOn(cluster.member("n1").storage, "apply");
  for (let at = 0; at < 40; at++, cluster.timeline.run(250)) put(`0/${at}`, "1");
  const names = apply.mock.calls.flatMap(([{ meta = [] }]) => meta.map(({ name }) => name));
  expect(handled).toHaveLength(deliveries);
  expect(names.filter((name) => name.startsWith("subscription/")).length).toBeLessThan(4 * 40);
});
