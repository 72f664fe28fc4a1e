/** A client with too many calls lets them wait as long as their time allows. */
import { beforeEach, expect, test, vi } from "vitest";
import { CallWindow } from "../../src/base/waits/call-window.js";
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
  window.leave();
  return performance.now() <= endMs ? "answered" : "too late";
}

test("lets next steps in first, and each kind in the order of its arrival", async () => {
  const window = new CallWindow(2);
  expect([window.tryEnter(), window.tryEnter(), window.tryEnter()]).toEqual([true, true, false]);
  expect([window.tryEnter(true), window.tryEnter(true)]).toEqual([true, false]);
  let entered = "";
  for (const name of "aXbY") void window.enter(60_000, ends, name < "a").then(() => (entered += name));
  for (const expected of ["X", "XY", "XY", "XYa", "XYab", "XYab"]) {
    window.leave();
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
  window.leave();
  expect(window.tryEnter()).toBe(true);
});
