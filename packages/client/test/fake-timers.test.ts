/** A program's tests that use `openFake` with fake timers (I1032 and I1033). */
import { mock } from "node:test";
import { json } from "@kvorum/client";
import { openFake, type FakeKvorum } from "@kvorum/client/testing";
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { collect } from "./typed/support.js";

const codec = json<number>();
const YEAR_MS = 365 * 24 * 3_600_000;

afterEach(() => {
  vi.useRealTimers();
  mock.timers.reset();
});

async function opened(): Promise<FakeKvorum> {
  // No call of these tests may end by its timeout in real time.
  const kv = await openFake({ timeout: 120_000 });
  onTestFinished(() => kv.close());
  return kv;
}

const frameworks = [
  { name: "Vitest's", install: () => vi.useFakeTimers(), advance: (ms: number) => vi.advanceTimersByTime(ms) },
  // They leave `performance` alone, and their date begins in 1970.
  { name: "node:test's", install: () => mock.timers.enable(), advance: (ms: number) => mock.timers.tick(ms) },
];

describe.each(frameworks.flatMap((each) => ["before", "after"].map((when) => ({ ...each, when }))))(
  "$name timers, installed $when it opens",
  ({ install, advance, when }) => {
    async function faked(): Promise<FakeKvorum> {
      if (when === "before") install();
      const kv = await opened();
      if (when === "after") install();
      return kv;
    }

    test("calls resolve while time stands still, also those that are retried", async () => {
      const kv = await faked();
      await kv.configure("todos", { ordered: true, indexes: { byN: { paths: ["/n"] } } });
      const todos = kv.documents("todos", { initial: { n: 0 } });
      kv.injectFailure({ operation: "put", how: "lost-answer", times: 2 });
      await Promise.all([1, 2, 3].map((n) => todos.update("a", async (todo) => ({ n: todo.n + n }))));
      expect(await collect(todos.find("byN", { equal: [6] }))).toMatchObject([{ key: "a" }]);

      const seats = kv.consistentBucket("seats", { codec });
      const raise = () => kv.transaction(async (tx) => tx.put(seats, "a", ((await tx.get(seats, "a")) ?? 0) + 1));
      await Promise.all([raise(), raise(), seats.update("a", (n = 0) => n + 1)]);
      expect(await seats.get("a")).toMatchObject({ value: 3 });

      const lock = await kv.lock("report");
      const next = kv.lock("report");
      await lock.release();
      await (await next).release();
      await kv.deleteBucket("todos");
      await kv.close();
    });

    test("values expire by the fake date, and watches tell of it", async () => {
      const kv = await faked();
      const notes = kv.documents<number>("notes");
      const seats = kv.consistentBucket("seats", { codec });
      const watches = [notes.watch(), seats.watch()];
      const events = () => Promise.all(watches.map(async (watch) => (await watch.next()).value));
      const values = async () => [(await notes.get("a"))?.value, (await seats.get("a"))?.value];
      await events();
      await Promise.all([notes.put("a", 1, { ttl: "1h" }), seats.put("a", 1, { ttl: "1h" })]);
      expect(await events()).toMatchObject([{ value: 1 }, { value: 1 }]);
      advance(3_599_000);
      expect(await values()).toEqual([1, 1]);
      advance(1_000);
      expect(await values()).toEqual([undefined, undefined]);
      expect(await events()).toMatchObject([{ deleted: true }, { deleted: true }]);

      const next = events();
      advance(YEAR_MS);
      await Promise.all([notes.put("a", 2), seats.put("a", 2)]);
      expect(await next).toMatchObject([{ value: 2 }, { value: 2 }]);
    });

    test("calls that begin within a leap of time do not time out", async () => {
      const kv = await faked();
      const notes = kv.documents("notes", { initial: 0 });
      const seats = kv.consistentBucket("seats", { codec });
      const calls: Promise<unknown>[] = [];
      setTimeout(() => {
        calls.push(notes.update("a", async (n) => n + 1));
        calls.push(seats.update("a", (n = 0) => n + 1));
        calls.push(kv.transaction(async (tx) => tx.put(seats, "b", (await tx.get(seats, "b")) ?? 1)));
        calls.push(kv.lock("report", { timeout: 120_000 }));
      }, 1_000);
      advance(YEAR_MS);
      expect(await Promise.all(calls)).toMatchObject([{ value: 1 }, { value: 1 }, undefined, { name: "report" }]);
    });

    test("a leap beyond a lock's TTL is a pause of its holder, which loses it", async () => {
      const kv = await faked();
      const lock = await kv.lock("report", { ttl: 30 });
      advance(31_000);
      expect(lock.signal.reason).toMatchObject({ code: "lock-lost" });
      expect(await kv.tryLock("report")).toBeDefined();
    });
  },
);

test("it has no timers that a test would have to run", async () => {
  vi.useFakeTimers();
  const notes = (await opened()).documents<number>("notes");
  const watch = notes.watch();
  await watch.next();
  await notes.put("a", 1, { ttl: 60 });
  await watch.next();
  watch.next().catch(() => {});
  expect(vi.getTimerCount()).toBe(0);
});

test("while time advances step by step, each call ends before the next timer, and a lock is renewed", async () => {
  vi.useFakeTimers();
  const kv = await opened();
  const notes = kv.documents("notes", { initial: 0 });
  const lock = await kv.lock("report", { ttl: 30 });
  const counted: number[] = [];
  setInterval(() => void notes.update("a", (n) => n + 1).then(({ value }) => counted.push(value)), 60_000);
  await vi.advanceTimersByTimeAsync(180_000);
  expect(counted).toEqual([1, 2, 3]);
  expect([lock.signal.aborted, await kv.tryLock("report")]).toEqual([false, undefined]);
});

test("a call that cannot end times out when the fake time has passed its timeout", async () => {
  vi.useFakeTimers();
  const kv = await opened();
  const notes = kv.documents("notes", { initial: 0 });
  await kv.lock("report");
  kv.injectFailure({ key: "slow", how: "lost-request", after: 600_000, times: Infinity });
  const calls = [
    () => kv.lock("report", { timeout: 10_000 }),
    () => notes.update("a", () => new Promise(() => {}), { timeout: 100_000 }),
    () => notes.get("slow", { timeout: 100_000 }),
  ];
  for (const [at, call] of calls.entries()) {
    const failed = call().catch((error: unknown) => error);
    await notes.get("a");
    await vi.advanceTimersByTimeAsync(at === 0 ? 10_000 : 100_000);
    expect(await failed).toMatchObject({ code: "timeout" });
  }
});

test("after the date was set back, later writes still win, and TTLs count from the new date", async () => {
  const kv = await opened();
  await kv.configure("notes", { conflicts: "lww" });
  const buckets = [
    kv.documents<number>("notes"),
    kv.documents<number>("todos"),
    kv.consistentBucket("seats", { codec }),
  ];
  const values = () => Promise.all(buckets.map(async (bucket) => (await bucket.get("a"))?.value));
  for (const bucket of buckets) await bucket.put("a", 1);
  vi.useFakeTimers({ now: new Date("2020-01-01") });
  for (const bucket of buckets) await bucket.put("a", 2, { ttl: 60 });
  expect(await values()).toEqual([2, 2, 2]);
  vi.advanceTimersByTime(60_000);
  expect(await values()).toEqual([undefined, undefined, undefined]);
});
