/** Updates of one key that wait share one read and one write (I260). */
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { json, OverloadedError, resolvers, ValidationError } from "@kvorum/client";
import { Kvorum } from "@kvorum/client/internal";
import type { GetOptions, PutOptions } from "../../src/port/request-options.js";
import { startMemoryNode } from "../../src/testing/memory-node.js";
import { TransportAround } from "../../src/port/around.js";
import { takeForReal } from "../fake-time.js";
import { rejection } from "../rejection.js";

class Counting extends TransportAround {
  gets = 0;
  puts: PutOptions[] = [];
  beforePut: (count: number) => unknown = () => {};

  override get(bucket: string, key: string, options: GetOptions) {
    this.gets++;
    return this.inner.get(bucket, key, options);
  }

  override async put(bucket: string, key: string, value: Uint8Array, options: PutOptions) {
    await this.beforePut(this.puts.push(options));
    return this.inner.put(bucket, key, value, options);
  }
}

/** The key "k" holds an empty list, and one update of it is running, so that all further ones wait. */
async function hotKey() {
  const counting = new Counting(await startMemoryNode());
  const kv = Kvorum.over(counting, {});
  onTestFinished(() => kv.close());
  const open = () => kv.bucket("b", { codec: json<number[]>(), resolve: resolvers.manual<number[]>() });
  const bucket = open();
  await bucket.put("k", []);
  counting.puts = [];
  const first = bucket.update("k", () => [0]);
  const push = (n: number, options = {}) => open().update("k", (list = []) => (list.push(n), list), options);
  return { counting, bucket, first, push, stored: async () => (await bucket.get("k"))?.value };
}

test("waiting updates share one read and one write, in order, and each gets its own value", async () => {
  const { counting, push, stored } = await hotKey();
  const results = await Promise.all([1, 2, 3].map((n) => push(n, { signal: new AbortController().signal })));
  expect(results.map(({ value }) => value.join(""))).toEqual(["01", "012", "0123"]);
  expect([counting.gets, counting.puts.length]).toEqual([2, 2]);
  expect(await stored()).toEqual([0, 1, 2, 3]);
});

test("an update that throws, also after it has modified its argument, fails alone", async () => {
  const { bucket, push, stored } = await hotKey();
  const spoil = () =>
    bucket.update("k", (list) => {
      list?.push(99);
      throw new Error("mine");
    });
  const ends = await Promise.allSettled([spoil(), push(1), spoil(), push(2), spoil()]);
  expect(ends.map(({ status }) => status)).toEqual(["rejected", "fulfilled", "rejected", "fulfilled", "rejected"]);
  expect(await stored()).toEqual([0, 1, 2]);
});

test("the context of an update replaces no later one that shared its write", async () => {
  const { bucket, push } = await hotKey();
  const [earlier, last] = await Promise.all([push(1), push(2)]);
  expect((await bucket.put("k", [7], { context: earlier.context })).siblings).toBe(2);
  expect((await bucket.put("k", [8], { context: last.context })).siblings).toBe(2);
  expect((await bucket.getSiblings("k"))?.siblings.map(({ value }) => value[0]).toSorted()).toEqual([7, 8]);
});

test("an update may wait for the result of an earlier one", async () => {
  const { bucket, push, stored } = await hotKey();
  const one = push(1);
  await Promise.all([bucket.update("k", async (list = []) => [...list, (await one).value.length]), push(3)]);
  expect(await stored()).toEqual([0, 1, 2, 3]);
});

test("if the shared write fails, all its updates do, and the next ones read again", async () => {
  const { counting, bucket, push, stored } = await hotKey();
  counting.beforePut = (count) => (count === 2 ? Promise.reject(new Error("refused")) : undefined);
  const one = push(1);
  const slow = (list: number[] = []) => Promise.allSettled([one]).then(() => [...list, 3]);
  const ends = await Promise.allSettled([one, push(2), bucket.update("k", slow), push(4)]);
  expect(ends.map(({ status }) => status)).toEqual(["rejected", "rejected", "rejected", "fulfilled"]);
  expect(await stored()).toEqual([0, 4]);
});

test("an update that is aborted while it waits is left out, and one whose write was sent does not stop it", async () => {
  const { counting, push, stored } = await hotKey();
  const early = new AbortController();
  const late = new AbortController();
  counting.beforePut = (count) => count === 2 && late.abort("late");
  const all = [push(1, { signal: late.signal }), push(2, { signal: early.signal }), push(3)];
  early.abort("early");
  expect(await Promise.all(all.slice(0, 2).map((update) => update.catch((reason) => reason)))).toEqual([
    "late",
    "early",
  ]);
  await all[2];
  expect(await stored()).toEqual([0, 1, 3]);
});

test("an update whose time ends during the shared write says that its effect is unknown", async () => {
  const { counting, push } = await hotKey();
  const timers = vi.spyOn(globalThis, "setTimeout");
  onTestFinished(() => timers.mockRestore());
  takeForReal();
  // Fires the last timer of the update with the shorter timeout, instead of waiting for it.
  const expire = () => timers.mock.calls.findLast(([, ms = 0]) => ms > 30_000 && ms <= 60_000)?.[0]();
  counting.beforePut = (count) => count === 2 && expire();
  const ends = await Promise.allSettled([push(1, { timeout: 60_000 }), push(2, { timeout: 120_000 })]);
  expect(ends).toMatchObject([{ reason: { code: "timeout", effect: "unknown" } }, { status: "fulfilled" }]);
});

test("a later update keeps the TTL that an earlier one has set, and other quorums get requests of their own", async () => {
  const { counting, bucket, push } = await hotKey();
  await Promise.all([push(1, { ttl: 60 }), push(2), push(3, { w: "all" })]);
  expect(counting.puts.map(({ w, ttl }) => [w, ttl])).toEqual([
    [undefined, 0],
    [undefined, 60],
    ["all", undefined],
  ]);
  expect(await bucket.get("k")).toMatchObject({ value: [0, 1, 2, 3], expires: expect.any(Number) });
});

test("an update that is called after the read was sent makes a read of its own", async () => {
  const { counting, bucket, first, push, stored } = await hotKey();
  let late: Promise<unknown> | undefined;
  const calling = bucket.update("k", (list = []) => ((late = push(2)), [...list, 1]));
  await Promise.all([first, calling]);
  await late;
  expect([counting.gets, await stored()]).toEqual([3, [0, 1, 2]]);
});

test("no function runs twice, even if the shared write is refused", async () => {
  const { counting, bucket } = await hotKey();
  const refusal = new ValidationError("too-large", "refused");
  counting.beforePut = (count) => (count === 2 ? Promise.reject(refusal) : undefined);
  const mine = new Error("mine");
  const changes = [() => [1], () => Promise.reject(mine), () => [2], () => sleep(20, [3])].map((each) => vi.fn(each));
  const ends = await Promise.all(changes.map((change) => rejection(bucket.update("k", change))));
  expect(ends).toEqual([refusal, mine, refusal, refusal]);
  expect(changes.map(({ mock }) => mock.calls.length)).toEqual([1, 1, 1, 1]);
});

test("an update whose resolver fails does not fail the next one, which uses its own", async () => {
  const { bucket, first, push } = await hotKey();
  await first;
  await bucket.put("k", [5], { context: null });
  const [, second, third] = await Promise.allSettled([push(1), push(2), push(3, { resolve: () => [9] })]);
  expect(second).toMatchObject({ reason: { name: "ConflictError" } });
  expect(third).toMatchObject({ value: { value: [9, 3], siblings: 2 } });
});

test("a slow update keeps the TTL of the write that did not wait for it", async () => {
  const { bucket, push } = await hotKey();
  const one = push(1, { ttl: 60 });
  await bucket.update("k", async (list = []) => [...list, (await one).value.length]);
  expect(await bucket.get("k")).toMatchObject({ value: [0, 1, 2], siblings: 1, expires: expect.any(Number) });
});

test("aborting an update that writes alone ends the retries of its write", async () => {
  const { counting, first, push, stored } = await hotKey();
  await first;
  const stop = new AbortController();
  counting.beforePut = (count) => count === 2 && (stop.abort("enough"), Promise.reject(new OverloadedError("busy")));
  expect(await rejection(push(1, { signal: stop.signal }))).toBe("enough");
  await push(2);
  expect(await stored()).toEqual([0, 2]);
});
