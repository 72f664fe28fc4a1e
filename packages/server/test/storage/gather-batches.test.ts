/** When the log waits for further batches, and for how long. */
import { setImmediate as turnEnds } from "node:timers/promises";
import { beforeEach, expect, it, vi } from "vitest";
import { takeForReal } from "../../../client/test/fake-time.js";
import { gatherBatches } from "../../src/storage/gather-batches.js";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  takeForReal();
});

async function deferred({ utilization = 1, lastBatches = 30, batches = 1 }) {
  const { defer, onBatch } = gatherBatches(() => utilization);
  const flush = vi.fn<() => void>();
  onBatch(batches);
  defer(flush, lastBatches);
  await turnEnds();
  return { flush, onBatch };
}

it.each([
  ["the node has time", { utilization: 0.1 }],
  ["the last group was small", { lastBatches: 16 }],
  ["the last group was very large", { lastBatches: 128 }],
  ["enough batches have arrived during the last flush", { batches: 30 }],
])("flushes in the same turn if %s", async (_, situation) => {
  expect((await deferred(situation)).flush).toHaveBeenCalledOnce();
});

it.each([
  [17, 17],
  [30, 30],
  [100, 48],
])("after a group of %i, waits for %i batches and the rest of their turn", async (lastBatches, enough) => {
  const { flush, onBatch } = await deferred({ lastBatches });
  onBatch(enough - 1);
  await turnEnds();
  onBatch(enough);
  expect(flush).not.toHaveBeenCalled();
  await turnEnds();
  expect(flush).toHaveBeenCalledOnce();
  expect(vi.getTimerCount()).toBe(0);
});

it("waits at most 3 ms", async () => {
  const { flush, onBatch } = await deferred({});
  vi.advanceTimersByTime(3);
  await turnEnds();
  expect(flush).toHaveBeenCalledOnce();
  onBatch(40);
  await turnEnds();
  expect(flush).toHaveBeenCalledOnce();
});
