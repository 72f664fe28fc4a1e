/** No program that waits for a lock starves (I492). In virtual time. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { Rng } from "../../../core/src/base/rng.js";
import type { Found, LockKeys } from "../../src/locks/lock-keys.js";
import { tryLock, waitForLock } from "../../src/locks/take-lock.js";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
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
  const locks: LockKeys = {
    closed: new AbortController().signal,
    isPassing: () => false,
    isFinal: () => false,
    get: (name) => sleep(1).then(() => keys.get(name)),
    async put(name, holder, { ifVersion }) {
      await sleep(1);
      if (keys.get(name)?.version !== ifVersion) return undefined;
      const version = String(written.push(name)).padStart(9, "0");
      keys.set(name, { holder, version });
      return version;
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
])("%i workers that hold it for %i ms and take it again at once all get it soon", async (workers, holdMs) => {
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
  expect(Math.max(...waits)).toBeLessThan(2_000);
  expect(waits.length * holdMs).toBeGreaterThan(3_000);
  expect([keys.size, vi.getTimerCount()]).toEqual([0, 0]);
});

test("a long wait costs one write, and a waiter that gives up takes its notice back", async () => {
  const { keys, written, locks } = bucket();
  await within(10, waitForLock(locks, "job", { ttl: 600 }));
  const left = waitForLock(locks, "job", { timeout: 20_000 }).catch(() => [...keys.keys()]);
  expect(await within(21_000, left)).toEqual(["job"]);
  expect(written).toEqual(["job", expect.stringMatching(/^_next\//)]);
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
])("a lock is taken while the owners of its notice are %s", async (_, trouble) => {
  const { locks } = bucket();
  const get: LockKeys["get"] = (name) => (name === "job" ? locks.get(name) : trouble());
  expect((await within(150, waitForLock({ ...locks, get }, "job", {}))).name).toBe("job");
});
