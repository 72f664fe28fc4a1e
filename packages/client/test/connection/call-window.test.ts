/** A client with too many calls lets them wait as long as their time allows. */
import { beforeEach, expect, test, vi } from "vitest";
import { CallWindow, type Bulk } from "../../src/base/waits/call-window.js";
import { OverloadedError } from "../../src/base/errors.js";
import { now } from "../../src/base/waits/time.js";
import { RetryingTransport } from "../../src/transports/retrying.js";
import { takeForReal } from "../fake-time.js";
import { rejection } from "../rejection.js";

const ends = { closed: new AbortController().signal };
beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  takeForReal();
});

/** A request that takes 100 ms. Resolves with whether it was answered in its time. */
async function request(window: CallWindow, timeoutMs: number): Promise<"answered" | "too late" | "refused"> {
  const endMs = performance.now() + timeoutMs;
  if (!window.tryEnter() && (await window.enter(timeoutMs, ends).catch(() => true))) return "refused";
  await new Promise((resolve) => setTimeout(resolve, 100));
  window.leave(now() - 100);
  return performance.now() <= endMs ? "answered" : "too late";
}

test("lets next steps in first, and each kind in the order of its arrival", async () => {
  const window = new CallWindow(2);
  expect([window.tryEnter(), window.tryEnter(), window.tryEnter()]).toEqual([true, true, false]);
  expect([window.tryEnter(true), window.tryEnter(true)]).toEqual([true, false]);
  let entered = "";
  for (const name of "aXbY") void window.enter(60_000, ends, name < "a").then(() => (entered += name));
  for (const expected of ["X", "XY", "XY", "XYa", "XYab", "XYab"]) {
    window.leave(0);
    await Promise.resolve();
    expect(entered).toBe(expected);
  }
  expect([window.tryEnter(), window.tryEnter()]).toEqual([true, false]);
});

test("a call waits until its time is over, however long others have been waiting", async () => {
  const window = new CallWindow(1);
  const burst = Array.from({ length: 50 }, () => request(window, 5_000));
  await vi.advanceTimersByTimeAsync(500);
  const short = rejection(window.enter(1_000, ends));
  burst.push(request(window, 5_000));
  await vi.runAllTimersAsync();
  expect(new Set(await Promise.all(burst))).toEqual(new Set(["answered"]));
  expect(await short).toMatchObject({ code: "overloaded", effect: "none" });
});

test("if calls keep coming faster than answers, those that are sent still have time", async () => {
  const window = new CallWindow(1);
  const calls = [];
  for (let n = 0; n < 400; n++) {
    calls.push(request(window, 1_000));
    await vi.advanceTimersByTimeAsync(25);
  }
  await vi.runAllTimersAsync();
  expect((await Promise.all(calls)).filter((end) => end === "answered").length).toBeGreaterThanOrEqual(100);
});

test("a call that is aborted while it waits, or before, leaves no trace", async () => {
  const window = new CallWindow(1);
  window.tryEnter();
  const caller = new AbortController();
  const waiting = rejection(window.enter(60_000, { ...ends, signal: caller.signal }));
  caller.abort(new Error("enough"));
  expect(await waiting).toMatchObject({ message: "enough" });
  expect(await rejection(window.enter(60_000, { ...ends, signal: caller.signal }))).toMatchObject({
    message: "enough",
  });
  window.leave(0);
  expect(window.tryEnter()).toBe(true);
});

/**
 * A cluster that serves one request every `workMs`, and then needs `delayMs` more for each, as for a slow disk. Its `call`
 * resolves with the milliseconds that a call took, or Infinity if the window refused it.
 */
function modelCluster() {
  const window = new CallWindow(128);
  const model = { freeAtMs: 0, workMs: 5, delayMs: 0, sent: [] as number[], calls: 0, call, arrive };
  async function call(bulk?: Bulk): Promise<number> {
    const number = model.calls++;
    const startMs = performance.now();
    const patience = { timeoutMs: 5_000, bulk };
    if (!window.tryEnter() && (await window.enter(5_000, ends, false, patience).catch(() => true))) return Infinity;
    if (bulk !== undefined) window.began(bulk);
    const sentMs = now();
    model.sent.push(number);
    model.freeAtMs = Math.max(model.freeAtMs, performance.now()) + model.workMs;
    await new Promise((resolve) => setTimeout(resolve, model.freeAtMs + model.delayMs - performance.now()));
    window.leave(sentMs, false, bulk);
    return performance.now() - startMs;
  }
  async function arrive(perSecond: number, seconds: number): Promise<Promise<number>[]> {
    const calls = [];
    for (let step = 0; step < 20 * seconds; step++) {
      for (let n = 0; n < perSecond / 20; n++) calls.push(call());
      await vi.advanceTimersByTimeAsync(50);
    }
    return calls;
  }
  return model;
}

async function countWithin(ms: number, calls: Promise<number>[]): Promise<number> {
  await vi.runAllTimersAsync();
  return (await Promise.all(calls)).filter((tookMs) => tookMs <= ms).length;
}

test("I2500, I2502: a flood leaves the capacity to fresh calls, in their order, and ends soon", async () => {
  const cluster = modelCluster();
  void (await cluster.arrive(400, 5));
  const flood = await cluster.arrive(400, 3);
  void (await cluster.arrive(40, 2));
  const calm = await cluster.arrive(40, 1);
  // A full window alone would take 640 ms.
  expect(await countWithin(600, flood)).toBeGreaterThan(0.9 * 3 * 200);
  expect(await countWithin(10, calm)).toBe(calm.length);
  expect(cluster.sent).toEqual(cluster.sent.toSorted((a, b) => a - b));
});

test("a flood keeps enough requests in flight if each has to wait for a slow disk", async () => {
  const cluster = modelCluster();
  cluster.delayMs = 600;
  void (await cluster.arrive(400, 7));
  expect(await countWithin(1_000, await cluster.arrive(400, 4))).toBeGreaterThan(0.65 * 4 * 200);
});

test("a flood lowers its limit again if the first requests were cheaper than the later ones", async () => {
  const cluster = modelCluster();
  void (await cluster.arrive(400, 3));
  cluster.workMs = 15;
  void (await cluster.arrive(400, 8));
  expect(await countWithin(600, await cluster.arrive(400, 3))).toBeGreaterThan((0.9 * 3_000) / cluster.workMs);
});

test("a bulk call that has begun is not shed by a flood, and does not prolong it", async () => {
  const cluster = modelCluster();
  void (await cluster.arrive(400, 5));
  const bulk = { hasBegun: true, running: 0 };
  const lane = async (): Promise<number> => {
    let longestMs = 0;
    for (let n = 0; n < 15; n++) longestMs = Math.max(longestMs, await cluster.call(bulk));
    return longestMs;
  };
  const lanes = Array.from({ length: 100 }, lane);
  void (await cluster.arrive(400, 1));
  void (await cluster.arrive(20, 2));
  const calm = await cluster.arrive(20, 1);
  expect(await countWithin(1_000, [...lanes, ...calm])).toBe(lanes.length + calm.length);
});

test("I2501: a burst is not shed, though its queue stands for seconds and other calls arrive", async () => {
  const cluster = modelCluster();
  const burst = Array.from({ length: 600 }, async () => Math.max(await cluster.call(), await cluster.call()));
  const calls = [...burst, ...(await cluster.arrive(20, 5))];
  expect(await countWithin(5_000, calls)).toBe(calls.length);
});

test.each([true, false])(
  "I2501: a burst is not shed if its attempts time out (retries succeed: %s)",
  async (isServed) => {
    const window = new CallWindow(64);
    const step = async (isNextStep: boolean, takesMs: number): Promise<void> => {
      if (!window.tryEnter(isNextStep)) await window.enter(600_000, ends, isNextStep, { timeoutMs: 5_000 });
      const sentMs = now();
      await new Promise((resolve) => setTimeout(resolve, takesMs));
      window.leave(sentMs, true, undefined, isServed);
    };
    // As in a transaction, a read is followed by a commit.
    const burst = Array.from({ length: 600 }, (_, at) => step(false, 500 + (at % 64) * 10).then(() => step(true, 900)));
    const ended = Promise.allSettled(burst);
    await vi.runAllTimersAsync();
    expect((await ended).filter(({ status }) => status === "rejected")).toHaveLength(0);
  },
);

test("I2501: the calls that queue up during an outage are not shed", async () => {
  const cluster = modelCluster();
  cluster.freeAtMs = performance.now() + 3_500;
  const calls = await cluster.arrive(120, 7);
  expect(await countWithin(5_000, calls)).toBe(calls.length);
});

test.each([500, 700, 900])("I2501: a burst is not shed if a second one follows after %i ms", async (pauseMs) => {
  const cluster = modelCluster();
  const worker = async (): Promise<number> =>
    Math.max(await cluster.call(), await cluster.call(), await cluster.call());
  const first = Array.from({ length: 250 }, worker);
  await vi.advanceTimersByTimeAsync(pauseMs);
  const workers = [...first, ...Array.from({ length: 250 }, worker)];
  cluster.delayMs = 400;
  expect(await countWithin(Number.MAX_VALUE, workers)).toBe(workers.length);
});

test.each([
  ["has made newer calls", 100, 0, true],
  ["has made all its calls at once", 0, 0, false],
  ["has a queue, in which it sees a flood by itself,", 100, 1, false],
])("whether a client that %s takes the word of a node for a flood", async (_, newestCallMs, queued, isFlooded) => {
  const window = new CallWindow(1);
  const begunMs = now();
  window.tryEnter();
  const waiting = Array.from({ length: queued }, () => window.enter(60_000, ends));
  await vi.advanceTimersByTimeAsync(300);
  window.newestCallMs = begunMs + newestCallMs;
  window.refusedInFlood(begunMs);
  expect(window.isFlooded).toBe(isFlooded);
  window.leave(begunMs);
  await Promise.all(waiting);
});

test("I2501: a client whose burst took long to begin does not take the word of a node for a flood", async () => {
  const window = new CallWindow(1);
  const begunMs = now();
  window.newestCallMs = begunMs + 200;
  await vi.advanceTimersByTimeAsync(1_000);
  window.refusedInFlood(begunMs);
  expect(window.isFlooded).toBe(false);
});

test.each([
  ["has a burst, until the transaction's", 3_000, true],
  ["is alone, only until the request's", 0, false],
])("I2501: a refused request of a transaction is retried, if its client %s timeout", async (_, others, isServed) => {
  const startMs = performance.now();
  const transact = async ([{ key }]: { key: string }[]): Promise<string> => {
    await new Promise((resolve) => setTimeout(resolve, 2_000));
    if (key === "unlucky" && performance.now() - startMs < 9_000) throw new OverloadedError("busy", 10);
    return "served";
  };
  const transport = new RetryingTransport({ ...ends, transact, defaultTimeoutMs: 5_000 } as never);
  const read = (key: string) =>
    transport.transact([{ op: "get", bucket: "b", key }], { timeoutMs: 5_000, queueMs: 30_000 });
  const ended = Promise.allSettled([read("unlucky"), ...Array.from({ length: others }, () => read("other"))]);
  await vi.runAllTimersAsync();
  expect((await ended).every(({ status }) => status === "fulfilled")).toBe(isServed);
});
