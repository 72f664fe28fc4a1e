/** Imports of large values share a cluster without filling its queues. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { KvorumError } from "@kvorum/client/internal";
import { importAll } from "../../src/import-export/importer.js";
import type { BulkStore } from "../../src/import-export/store.js";

const value = new Uint8Array(1024 * 1024);
const items = Array.from({ length: 64 }, (_, at) => ({
  entry: { key: `k${at}`, value, bytes: value.length, contentType: "application/octet-stream" },
  progress: 0,
}));

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

async function run(imports: number, write: () => Promise<void>, source = items) {
  const store = { width: 512, retries: 0, gather: () => undefined, write } as unknown as BulkStore;
  const begunMs = performance.now();
  const all = Promise.all(Array.from({ length: imports }, () => importAll(store, [source], { blind: true })));
  await vi.runAllTimersAsync();
  return { summaries: await all, totalMs: performance.now() - begunMs };
}

test("sixteen imports keep the cluster busy, and their writes wait a third less than with full windows", async () => {
  let freeAtMs = 0;
  let longestMs = 0;
  const { summaries, totalMs } = await run(16, async () => {
    freeAtMs = Math.max(freeAtMs, performance.now()) + 20;
    longestMs = Math.max(longestMs, freeAtMs - performance.now());
    await sleep(freeAtMs - performance.now());
  });
  expect(summaries.map(({ stored }) => stored)).toEqual(Array(16).fill(64));
  expect(totalMs).toBe(16 * 64 * 20);
  expect(longestMs).toBeLessThan(16 * 8 * 20 * (2 / 3));
});

test("writes that time out after a quick one use up hardly more timeouts than with the full window", async () => {
  let writes = 0;
  const { summaries, totalMs } = await run(1, async () => {
    if (++writes === 1) return;
    await sleep(5_000);
    throw new Error("no answer");
  });
  expect(summaries.map(({ stored, failed }) => [stored, failed.length])).toEqual([[1, 63]]);
  expect(totalMs).toBeLessThanOrEqual(10 * 5_000);
});

test("after one value was refused as too large, none of its size that waited is sent", async () => {
  const write = vi.fn<() => Promise<void>>().mockRejectedValue(new KvorumError("too-large", "too large"));
  const huge = items.map((item) => ({ ...item, entry: { ...item.entry, bytes: 20_000_000 } }));
  const refuseLate = (): Promise<void> => sleep(10).then(write);
  const { summaries } = await run(1, refuseLate, huge);
  expect(summaries[0]?.tooLarge).toHaveLength(64);
  expect(write).toHaveBeenCalledTimes(1);
});
