/** One client's transactions on one key, during a flood and during a burst (I2500, I2501). */
import { beforeEach, expect, test, vi } from "vitest";
import { KeyTurns } from "../../src/handles/transactions/key-turns.js";
import { takeForReal } from "../fake-time.js";

const TURN_MS = 20;
const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  takeForReal();
});

/** Resolves with the time at which the transaction has ended, or Infinity if it was refused. */
async function transact(turns: KeyTurns, firstReadMs: number): Promise<number> {
  turns.arrived();
  await sleep(firstReadMs);
  const turn = turns.take(["key"]);
  try {
    await turn.begun;
    turn.throwIfShed(5_000);
    await sleep(TURN_MS);
    turns.served();
    return performance.now();
  } catch (error) {
    expect(error).toMatchObject({ code: "overloaded", effect: "none" });
    return Infinity;
  } finally {
    turn.end();
  }
}

test("I2500, I2502: a flood leaves the key to fresh transactions, in their order", async () => {
  const turns = new KeyTurns();
  const all: Promise<{ startMs: number; endMs: number }>[] = [];
  for (let n = 0; n < 800; n++) {
    const startMs = performance.now();
    all.push(transact(turns, 5).then((endMs) => ({ startMs, endMs })));
    await vi.advanceTimersByTimeAsync(TURN_MS / 2);
  }
  await vi.runAllTimersAsync();
  const fresh = (await Promise.all(all.slice(400))).filter(({ startMs, endMs }) => endMs - startMs < 200);
  expect(fresh.length).toBeGreaterThan(0.9 * 200);
  expect(fresh).toEqual(fresh.toSorted((a, b) => a.endMs - b.endMs));
});

test("I2501: a burst is not shed, though its first reads let the key's queue grow for seconds", async () => {
  const turns = new KeyTurns();
  const burst = Array.from({ length: 800 }, (_, n) => transact(turns, (n * TURN_MS) / 4));
  await vi.runAllTimersAsync();
  expect(await Promise.all(burst)).not.toContain(Infinity);
});
