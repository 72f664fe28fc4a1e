/** Loaders share a cluster without filling its queues. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { PacedTransport } from "../../src/transports/paced.js";
import type { Transport } from "../../src/port/transport.js";

const MIB = 1024 * 1024;
const value = new Uint8Array(MIB);

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Each loader writes 64 values to a cluster that takes one after the other, `eachMs` for each, and is `awayMs` away. */
async function load(loaders: number, { eachMs = 20, awayMs = 0, isDown = false }) {
  const begunMs = performance.now();
  const seen = { longestMs: 0, mostRunning: 0, totalMs: 0 };
  let freeAtMs = begunMs;
  let running = 0;
  const put = async (): Promise<void> => {
    freeAtMs = Math.max(freeAtMs, performance.now()) + eachMs;
    const ms = freeAtMs - performance.now() + awayMs;
    seen.longestMs = Math.max(seen.longestMs, ms);
    seen.mostRunning = Math.max(seen.mostRunning, ++running);
    await new Promise((resolve) => setTimeout(resolve, ms));
    running--;
    seen.totalMs = performance.now() - begunMs;
    if (isDown) throw new Error("no answer");
  };
  const writes = Array.from({ length: loaders }, () => new PacedTransport({ put } as unknown as Transport)).flatMap(
    (paced) => Array.from({ length: 64 }, (_, at) => paced.put("b", `k${at}`, value, {})),
  );
  await Promise.all([Promise.allSettled(writes), vi.runAllTimersAsync()]);
  return seen;
}

test("sixteen loaders keep the cluster busy, and their writes wait half as long as with full windows", async () => {
  const { longestMs, totalMs } = await load(16, {});
  expect(totalMs).toBe(16 * 64 * 20);
  expect(longestMs).toBeLessThan((16 * 8 * 20) / 2);
});

test("a single loader reaches the full window, also from far away", async () => {
  expect((await load(1, { awayMs: 800 })).mostRunning).toBe(8);
});

test("an outage uses up hardly more timeouts than with the full window", async () => {
  expect((await load(1, { eachMs: 0, awayMs: 5_000, isDown: true })).totalMs).toBe(10 * 5_000);
});
