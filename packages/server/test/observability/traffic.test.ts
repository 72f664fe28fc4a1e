/** What a node remembers of its clients' requests: the hot keys, with limited memory, and samples of the last hour. */
import { expect, test } from "vitest";
import { Rng } from "@kvorum/core";
import { isServerProblem } from "../../src/api/rest/problem.js";
import { HotKeys } from "../../src/observability/traffic/hot-keys.js";
import { percentileMs, SAMPLE_MS, SAMPLES_MAX, TrafficSamples } from "../../src/observability/traffic/samples.js";
import { SlowRequests } from "../../src/observability/traffic/slow-requests.js";
import { NodeMetrics } from "../../src/observability/metrics/node-metrics.js";
import { FakeNode } from "../api/rest/fake-node.js";
import { ManualClock } from "../network/tcp/manual-clock.js";

const idOf = (key: string): Buffer => Buffer.from(`b/${key}`);
const metricsOf = (): NodeMetrics => new NodeMetrics(() => new FakeNode().stats(), false);

test("a node with few requests counts each of them", () => {
  const clock = new ManualClock();
  const hot = new HotKeys(clock, () => 0.5);
  for (let i = 0; i < 30; i++) hot.saw(idOf(i % 3 === 0 ? "pen" : "cart"), i % 2 === 0);
  clock.advance(10_000);
  const { requests, keys } = hot.report(5);
  expect(requests).toBe(3);
  expect(keys.map(({ id, reads, writes, share }) => [id.toString(), reads, writes, share])).toEqual([
    ["b/cart", 1, 1, 2 / 3],
    ["b/pen", 0.5, 0.5, 1 / 3],
  ]);
});

test("among 100,000 keys and 20,000 requests a second, it finds exactly the hot keys, with their approximate share", () => {
  const clock = new ManualClock();
  const rng = new Rng(7);
  const hot = new HotKeys(clock, () => rng.float());
  let counted = 0;
  const ids = Array.from({ length: 100_000 }, (_, at) => idOf(`cold-${at}`));
  const a = idOf("hot-a");
  const b = idOf("hot-b");
  for (let second = 0; second < 20; second++) {
    for (let i = 0; i < 20_000; i++) {
      const dice = rng.float();
      hot.saw(dice < 0.1 ? a : dice < 0.13 ? b : (ids[Math.floor(rng.float() * ids.length)] as Buffer), false);
      if (i % 200 === 0) clock.advance(10);
    }
    counted++;
  }
  expect(counted).toBe(20);
  const { requests, keys } = hot.report(50);
  expect(keys.slice(0, 2).map(({ id }) => id.toString())).toEqual(["b/hot-a", "b/hot-b"]);
  expect(keys.length).toBeLessThan(10);
  expect(requests / 20_000).toBeCloseTo(1, 0);
  expect(keys[0]?.share).toBeGreaterThan(0.08);
  expect(keys[0]?.share).toBeLessThan(0.12);
});

test("a key that is no longer requested is forgotten after two turns", () => {
  const hot = new HotKeys(new ManualClock());
  hot.saw(idOf("old"), false);
  hot.turn();
  expect(hot.report(5).keys).toHaveLength(1);
  hot.turn();
  expect(hot.report(5).keys).toHaveLength(0);
});

test("the samples contain the rates and latencies of one hour, and not more", () => {
  const clock = new ManualClock();
  const metrics = metricsOf();
  const samples = new TrafficSamples(metrics, clock, isServerProblem);
  for (let i = 0; i < 150; i++) metrics.observe("get", i < 3 ? "quorum-not-met" : "ok", i < 140 ? 0.002 : 0.04);
  metrics.observe("put", "overloaded", 0.0001);
  metrics.observe("put", "bad-context", 0.0001);
  metrics.observeSiblings(1);
  metrics.observeSiblings(3);
  const seconds = samples.dueInMs / 1_000;
  clock.advance(samples.dueInMs);
  samples.take();
  const { everyMs, reads, failed, refused, conflicts, readP50, readP99, writeP99 } = samples.report();
  expect(everyMs).toBe(SAMPLE_MS);
  const times = (rate: number | null | undefined): number => Math.round((rate ?? 0) * seconds);
  expect([reads, failed, refused, conflicts].map((column) => times(column[0]))).toEqual([150, 3, 1, 1]);
  expect(readP50[0]).toBeLessThan(2.5);
  expect(readP99[0]).toBeGreaterThan(25);
  expect(writeP99[0]).toBeLessThanOrEqual(0.1);
  for (let i = 0; i < SAMPLES_MAX + 5; i++) {
    clock.advance(SAMPLE_MS);
    samples.take();
  }
  const hour = samples.report();
  expect(hour.reads).toHaveLength(SAMPLES_MAX);
  expect(hour.since + SAMPLES_MAX * SAMPLE_MS).toBe(clock.wallMs() - (clock.wallMs() % SAMPLE_MS));
  // Without a request, the latency is null and not 0.
  expect([hour.reads.at(-1), hour.readP99.at(-1)]).toEqual([0, null]);
});

test("a machine that was suspended has a gap in its samples, and the later ones have the right time", () => {
  const clock = new ManualClock();
  const samples = new TrafficSamples(metricsOf(), clock, isServerProblem);
  clock.advance(samples.dueInMs);
  samples.take();
  clock.advance(10 * SAMPLE_MS);
  samples.take();
  expect(samples.report().reads.map((rate) => rate === null)).toEqual([false, ...Array(9).fill(true), false]);
});

test("a percentile is interpolated within its bucket", () => {
  const bounds = [0.001, 0.01];
  expect(percentileMs(Float64Array.of(50, 50, 0), bounds, 0.5)).toBeCloseTo(1);
  expect(percentileMs(Float64Array.of(50, 50, 0), bounds, 0.75)).toBeCloseTo(5.5);
  expect(percentileMs(Float64Array.of(0, 0, 9), bounds, 0.5)).toBeCloseTo(10);
  expect(percentileMs(Float64Array.of(0, 0, 0), bounds, 0.5)).toBeNull();
});

test("slow requests are remembered, and still written to the log", () => {
  const seen: string[] = [];
  const slow = new SlowRequests(new ManualClock());
  const log = slow.watching((_level, event) => void seen.push(event));
  log("info", "something else", { bucket: "b" });
  for (let i = 0; i < 60; i++)
    log("warn", "slow request", { operation: "get", bucket: "b", key: `k${i}`, answeredMs: 600 });
  expect(seen).toHaveLength(61);
  expect(slow.list).toHaveLength(50);
  expect(slow.list.at(-1)).toMatchObject({ key: "k59", trace: { answeredMs: 600 } });
});
