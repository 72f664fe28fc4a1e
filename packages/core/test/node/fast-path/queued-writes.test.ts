/** When a write turns to a fallback while the other owners are slow. */
import { expect, it } from "vitest";
import { limits } from "../../../src/base/limits.js";
import { SharedStore } from "../../../src/node/fast-path/shared-stores.js";
import { OtherOwner } from "../../../src/node/rpc/shared-calls.js";
import type { Clock } from "../../../src/ports/clock.js";
import { TestCluster } from "../cluster.js";

const LARGE = "v".repeat(500_000);

/** Writes through one owner while the disks of the others take `flushMs`. `isBusy`: they confirm further writes meanwhile. */
function write(value: string, { isBusy = true, flushMs = 400 } = {}) {
  const cluster = TestCluster.of(4);
  const [by, ...others] = cluster.owners("k") as [string, ...string[]];
  const [busyKey] = Array.from({ length: 200 }, (_, at) => `k${at}`).filter(
    (key) => cluster.owners(key).join() === [by, ...others].join(),
  );
  cluster.put(by, "k", "first", { w: "all" });
  for (const name of others) cluster.member(name).storage.flushMs = flushMs;
  for (let at = 0; isBusy && at < 30; at++) {
    cluster.timeline.after(100 * at, () => cluster.begin(by, busyKey as string, "v", () => {}, { sloppy: false }));
  }
  cluster.timeline.run(1_250);
  const node = cluster.node(by);
  const command = cluster.putCommand("k", value);
  const begunMs = cluster.timeline.nowMs;
  const outcome = cluster.wait((done) =>
    node.put(node.request(command.id, { via: "client", timeoutMs: 5_000 }), command, done),
  );
  return { outcome, tookMs: cluster.timeline.nowMs - begunMs };
}

const withFallbacks = (fallbacks: number) => ({ ok: true, value: { fallbacks } });

it("a large value waits for owners that confirm other writes", () => {
  const { outcome, tookMs } = write(LARGE);
  expect(outcome).toMatchObject(withFallbacks(0));
  expect(tookMs).toBeGreaterThan(limits.fallbackAfterMs + 100);
});

it("a small value does not wait for them", () => {
  const { outcome, tookMs } = write("v");
  expect(outcome).toMatchObject(withFallbacks(1));
  expect(tookMs).toBeLessThan(limits.fallbackAfterMs + 100);
});

it("a large value does not wait for silent owners", () => {
  const { outcome, tookMs } = write(LARGE, { isBusy: false, flushMs: 1_500 });
  expect(outcome).toMatchObject(withFallbacks(1));
  expect(tookMs).toBeLessThan(limits.fallbackAfterMs + 100);
});

it("a large value keeps half of its time for the fallbacks", () => {
  const cluster = TestCluster.of(3);
  const request = cluster.node("n1").request(cluster.id("b", "k"), { via: "client", timeoutMs: 1_000 });
  const owner = Object.assign(new OtherOwner("n2"), { confirmedAtMs: 400 });
  const isQueuedAt = (nowMs: number): boolean =>
    new SharedStore(undefined, { monotonicMs: () => nowMs } as Clock, request, owner, cluster.bytes(LARGE), 0).isQueued(
      0,
      1_000,
    );
  expect([499, 500].map(isQueuedAt)).toEqual([true, false]);
});
