// tier: more
/** Programs that wait for a lock get it in the order of their arrival (I492). In virtual time. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Rng } from "../../../core/src/base/rng.js";
import type { Found, LockKeys } from "../../src/handles/locks/lock-keys.js";
import type { Lock } from "../../src/handles/locks/lock.js";
import { tryLock, waitForLock } from "../../src/handles/locks/take-lock.js";
import { takeForReal } from "../fake-time.js";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  takeForReal();
  const rng = new Rng(1);
  vi.spyOn(Math, "random").mockImplementation(() => rng.float());
});
afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

const sleep = (ms: number) => new Promise((wake) => setTimeout(wake, ms));
const never = () => new Promise<never>(() => {});

/** A bucket in which each request takes a millisecond. */
function bucket() {
  const keys = new Map<string, Found>();
  const written: string[] = [];
  const store = (name: string, holder: string): Found => {
    const found = { holder, version: String(written.push(name)) };
    keys.set(name, found);
    return found;
  };
  const locks: LockKeys = {
    closed: new AbortController().signal,
    isPassing: () => false,
    isFinal: () => false,
    get: (name) => sleep(1).then(() => keys.get(name)),
    async put(name, holder, { ifVersion }) {
      await sleep(1);
      return keys.get(name)?.version === ifVersion ? store(name, holder).version : undefined;
    },
    async patch(name, json) {
      await sleep(1);
      const patched = { ...JSON.parse(keys.get(name)?.holder ?? "{}"), ...JSON.parse(json) };
      return store(
        name,
        JSON.stringify(patched, (_, value) => value ?? undefined),
      );
    },
    delete: (name, ifVersion) => sleep(1).then(() => keys.get(name)?.version === ifVersion && keys.delete(name)),
  };
  return { keys, written, locks };
}

async function within<T>(ms: number, work: Promise<T>): Promise<T> {
  const late = vi.advanceTimersByTimeAsync(ms).then(() => Promise.reject(new Error(`not done in ${ms} ms`)));
  const result = await Promise.race([work, late]);
  await late.catch(() => {});
  return result;
}

test.each([
  [2, 200],
  [4, 50],
  [32, 10],
  [64, 5],
])(
  "%i workers that hold it for %i ms and take it again at once each wait for about one round",
  async (workers, holdMs) => {
    const { keys, locks } = bucket();
    const endMs = performance.now() + 6_000;
    const waits: number[] = [];
    const work = async () => {
      for (let begunMs = performance.now(); begunMs < endMs; begunMs = performance.now()) {
        const lock = await waitForLock(locks, "job", {});
        waits.push(performance.now() - begunMs);
        await sleep(holdMs);
        await lock.release();
      }
    };
    await within(10_000, Promise.all(Array.from({ length: workers }, work)));
    const roundMs = waits.reduce((sum, ms) => sum + ms) / waits.length;
    expect(Math.max(...waits)).toBeLessThan(roundMs + 250);
    expect(Math.max(...waits)).toBeLessThan(2_000);
    expect(waits.length * holdMs).toBeGreaterThan(3_000);
    expect(roundMs).toBeLessThan(workers * (1.3 * holdMs + 8));
    expect([keys.size, vi.getTimerCount()]).toEqual([0, 0]);
  },
);

/** The lock is held while waiters arrive one after the other. `order` gets the number of each when it has the lock. */
async function lineOf(waiters: readonly LockKeys[], locks: LockKeys) {
  const holder = await within(10, waitForLock(locks, "job", { ttl: 600 }));
  const order: number[] = [];
  for (const [number, own] of waiters.entries()) {
    const served = (lock: Lock) => (order.push(number), lock.release());
    void waitForLock(own, "job", {}).then(served, () => {});
    await vi.advanceTimersByTimeAsync(number === 0 ? 300 : 10);
  }
  return { holder, order };
}

test.each([
  ["", () => {}],
  [", also after their queue has expired", (keys: Map<string, Found>) => keys.delete([...keys.keys()][1]!)],
])("waiters are served in the order of their arrival%s", async (_, meanwhile) => {
  const { keys, locks } = bucket();
  const { holder, order } = await lineOf(Array(12).fill(locks), locks);
  meanwhile(keys);
  await vi.advanceTimersByTimeAsync(1_000);
  await within(3_000, holder.release());
  expect([order, keys.size]).toEqual([[...Array(12).keys()], 0]);
});

test("many waiters that die together delay the others only once", async () => {
  const { keys, locks } = bucket();
  const mortal = { ...locks };
  const { holder, order } = await lineOf([...Array(30).fill(mortal), locks, locks, locks], locks);
  mortal.get = never;
  await within(2_500, holder.release());
  expect([order.toSorted((a, b) => a - b), keys.size]).toEqual([[30, 31, 32], 0]);
});

test.each([0, 1, 2, 3, 4])("the order survives the first one's death, and others' aborts: seed %i", async (seed) => {
  const rng = new Rng(seed);
  vi.spyOn(Math, "random").mockImplementation(() => rng.float());
  const { locks } = bucket();
  const mortal = { ...locks };
  const quitting = new AbortController();
  const quitter = { ...locks, closed: quitting.signal };
  const { holder, order } = await lineOf([mortal, locks, locks, quitter, quitter, locks, locks], locks);
  mortal.get = never;
  await vi.advanceTimersByTimeAsync(1_500);
  await within(300, holder.release());
  quitting.abort();
  await vi.advanceTimersByTimeAsync(3_000);
  expect(order).toEqual([1, 2, 5, 6]);
});

test("a dead waiter is passed also while others take the lock in between", async () => {
  const { locks } = bucket();
  const mortal = { ...locks };
  const { holder, order } = await lineOf([mortal, locks], locks);
  mortal.get = never;
  await within(10, holder.release());
  for (let round = 0; round < 8; round++) {
    const taken = await within(250, tryLock(locks, "job", {}));
    await within(250, Promise.resolve(taken?.release()));
  }
  expect(order).toEqual([1]);
});

test("a last try that passes living waiters leaves them in their queue", async () => {
  const { keys, locks } = bucket();
  const { holder, order } = await lineOf([locks, locks], locks);
  const [name, queue] = [...keys][1]!;
  // Released, and taken by the last try, before the first waiter looks again.
  const lastMs = performance.now() + 47;
  const get: LockKeys["get"] = (key) => {
    if (key === "job" && performance.now() > lastMs) keys.delete(key);
    return locks.get(key);
  };
  const lock = await within(100, waitForLock({ ...locks, get }, "job", { timeout: 50 }));
  expect([keys.get(name)?.holder, order]).toEqual([queue.holder, []]);
  await within(1_000, Promise.all([lock.release(), holder.release()]));
  expect(order).toEqual([0, 1]);
});

test("a try that ends after the timeout takes a free lock", async () => {
  const { locks } = bucket();
  const get: LockKeys["get"] = (name) =>
    sleep(20).then(() => (name === "job" ? undefined : { holder: '{"dead":1}', version: "0" }));
  for (let timeout = 1; timeout < 60; timeout += 2) {
    const lock = await within(120, waitForLock({ ...locks, get }, "job", { timeout }));
    await within(10, lock.release());
  }
});

test.each(["not JSON", "null", '{"a":"b"}'])("a queue that holds %s keeps no one from the lock", async (holder) => {
  const { locks } = bucket();
  const get: LockKeys["get"] = async (name) => (name === "job" ? locks.get(name) : { holder, version: "0" });
  expect((await within(10, waitForLock({ ...locks, get }, "job", {}))).name).toBe("job");
});

test("a long wait costs two writes, and a waiter that gives up leaves nothing behind", async () => {
  const { keys, written, locks } = bucket();
  await within(10, waitForLock(locks, "job", { ttl: 600 }));
  const left = waitForLock(locks, "job", { timeout: 20_000 }).catch(() => [...keys.keys()]);
  expect(await within(21_000, left)).toEqual(["job"]);
  expect(written).toEqual(["job", ...Array(2).fill(expect.stringMatching(/^_queue\//))]);
});

test.each([
  [undefined, 1_000],
  [50, 70],
])("a waiter that has died delays only the next one, and makes no try fail: timeout %s", async (timeout, ms) => {
  const { keys, locks } = bucket();
  const first = await within(10, waitForLock(locks, "job", {}));
  const mortal = { ...locks };
  void waitForLock(mortal, "job", {});
  await vi.advanceTimersByTimeAsync(1_000);
  mortal.get = never;
  await within(10, first.release());
  const tried = await within(10, tryLock(locks, "job", {}));
  await within(10, tried!.release());
  expect(keys.size).toBe(1);
  await within(ms, waitForLock(locks, "job", { timeout }));
  expect([...keys.keys()]).toEqual(["job"]);
});

test.each([
  ["silent", never],
  ["refusing", () => Promise.reject(new Error("no majority"))],
])("a lock is taken while the owners of its queue are %s", async (_, trouble) => {
  const { locks } = bucket();
  const get: LockKeys["get"] = (name) => (name === "job" ? locks.get(name) : trouble());
  expect((await within(150, waitForLock({ ...locks, get }, "job", {}))).name).toBe("job");
});
