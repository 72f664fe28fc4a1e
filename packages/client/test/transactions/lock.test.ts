/** Locks (I380): on the fake, and their renewal in virtual time. */
import { afterEach, describe, expect, onTestFinished, test, vi } from "vitest";
import type { LockKeys } from "../../src/handles/locks/lock-keys.js";
import { tryLock, waitForLock } from "../../src/handles/locks/take-lock.js";
import { KvorumError, text, type Lock } from "../../src/index.js";
import { openFake } from "../../src/testing.js";
import { takeForReal } from "../fake-time.js";

test("one holder at a time, each with a greater token", async () => {
  const kv = await openFake({ timeout: 60_000 });
  onTestFinished(() => kv.close());
  const tokens: string[] = [];
  const work = async (): Promise<void> => {
    const lock = await kv.lock("job", { ttl: 600 });
    const before = tokens.length;
    expect(await kv.tryLock("job")).toBeUndefined();
    await expect(kv.lock("job", { timeout: 0 })).rejects.toThrow(/another holder still had the lock/);
    expect(tokens.push(lock.token)).toBe(before + 1);
    await lock[Symbol.asyncDispose]();
    await lock.release();
    expect(lock.signal.aborted).toBe(false);
  };
  await Promise.all([work(), work(), work(), work()]);
  expect(tokens).toEqual([...new Set(tokens)].toSorted());
  await expect(kv.lock("job", { ttl: 0.5 })).rejects.toThrow(/whole number of seconds/);
  const last = await kv.lock("job");
  await kv.close();
  expect(last.signal.reason).toMatchObject({ code: "lock-lost" });
});

test.each(["lock", "tryLock"] as const)("%s refuses a function, or a number in place of options", async (call) => {
  const kv = await openFake({ timeout: 60_000 });
  onTestFinished(() => kv.close());
  for (const [at, rest] of [[() => {}], [{ ttl: 5 }, () => {}], [5_000]].entries())
    await expect(Reflect.apply(kv[call], kv, [`job-${at}`, ...rest])).rejects.toThrow(/takes a name and options/);
});

test("a write that a lost lock's signal aborts has an unknown effect, and leaves the reason as it is", async () => {
  const [kv, holder] = await Promise.all([openFake({ timeout: 60_000 }), openFake({ timeout: 60_000 })]);
  onTestFinished(() => kv.close());
  const { signal } = await holder.lock("job", { ttl: 600 });
  const notes = kv.consistentBucket("notes", { codec: text() });
  const { transport } = notes.registers;
  const send = transport.transact.bind(transport);
  vi.spyOn(transport, "transact").mockImplementationOnce(async (...commit) => {
    await send(...commit);
    await holder.close();
    throw signal.reason;
  });
  await expect(kv.transaction((tx) => tx.put(notes, "n", "done"), { signal })).rejects.toMatchObject({
    message: "the lock job is lost: the client was closed",
    effect: "unknown",
  });
  expect((await notes.get("n"))?.value).toBe("done");
});

test.each([
  ["unauthorized", true],
  ["forbidden", true],
  ["cluster-changed", true],
  ["storage-full", false],
] as const)("a renewal that is refused as %s ends the lock at once: %s", async (code, isLost) => {
  const kv = await openFake({ timeout: 60_000 });
  onTestFinished(() => kv.close());
  const { transport } = kv.consistentBucket("_locks", { codec: text() }).registers;
  await (await kv.lock("other", { ttl: 600 })).release();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const put = vi.spyOn(transport, "put").mockResolvedValueOnce({ version: "1" } as never);
  const refusal = new KvorumError(code, "no");
  put.mockRejectedValue(refusal);
  const { signal } = await kv.lock("job", { ttl: 600 });
  await vi.advanceTimersByTimeAsync(200_000);
  expect(signal.reason?.cause).toBe(isLost ? refusal : undefined);
  expect(signal.aborted).toBe(isLost);
});

describe("a lock with a TTL of ten seconds", () => {
  afterEach(() => void vi.useRealTimers());

  /** One key, whose requests can fail before or after they have taken effect. It has no queue: waiter.test.ts has that. */
  async function held() {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
    takeForReal();
    const key = { value: undefined as { holder: string; version: string } | undefined, writes: 0, trouble: "" };
    const locks: LockKeys = {
      closed: new AbortController().signal,
      get: async (name) => (name === "job" ? key.value : undefined),
      isPassing: (error) => (error as Error).message !== "forbidden",
      isFinal: (error) => (error as Error).message === "forbidden",
      patch: () => Promise.reject(new Error("forbidden")),
      async put(_, holder, { ifVersion }) {
        if (key.trouble === "no majority" || key.trouble === "forbidden") throw new Error(key.trouble);
        if (key.value?.version !== ifVersion) return undefined;
        key.value = { holder, version: `v${++key.writes}` };
        if (key.trouble === "lost answer") throw new Error(key.trouble);
        return key.value.version;
      },
      async delete(_, ifVersion) {
        if (key.value?.version !== ifVersion) return false;
        key.value = undefined;
        return true;
      },
    };
    return { key, locks, lock: (await tryLock(locks, "job", { ttl: 10 })) as Lock };
  }

  test("is renewed, also after a lost answer, keeps its token, and is not renewed after its release", async () => {
    const { key, lock } = await held();
    key.trouble = "lost answer";
    await vi.advanceTimersByTimeAsync(4_000);
    key.trouble = "";
    await vi.advanceTimersByTimeAsync(60_000);
    expect([lock.signal.aborted, lock.token, key.writes > 20]).toEqual([false, "v1", true]);
    await lock.release();
    expect([key.value, vi.getTimerCount()]).toEqual([undefined, 0]);
  });

  test("goes to a waiter after an outage, also if the waiter's own unanswered write has taken it", async () => {
    const { key, locks, lock } = await held();
    const waiting = waitForLock(locks, "job", { ttl: 600, timeout: 10_000 });
    await vi.advanceTimersByTimeAsync(100);
    await lock.release();
    for (const trouble of ["no majority", "lost answer", ""]) {
      key.trouble = trouble;
      await vi.advanceTimersByTimeAsync(1_000);
    }
    expect((await waiting).token).toBe(key.value?.version);
  });

  test.each(["no majority", "forbidden"])(
    "is not waited for beyond the timeout, or by a newcomer: %s",
    async (trouble) => {
      const { key, locks, lock } = await held();
      const waiting = waitForLock(locks, "job", trouble === "forbidden" ? {} : { timeout: 1_000 }).catch(String);
      await vi.advanceTimersByTimeAsync(100);
      key.trouble = trouble;
      await lock.release();
      await vi.advanceTimersByTimeAsync(1_500);
      expect(await waiting).toContain(trouble);
      await expect(waitForLock(locks, "job", {})).rejects.toThrow(trouble);
    },
  );

  test.each([
    ["get", { waitedFor: "read", effect: "none" }],
    ["put", { waitedFor: "write", effect: "unknown" }],
  ] as const)("is not waited for beyond the timeout if a %s hangs, and stays free", async (slow, error) => {
    const { key, locks, lock } = await held();
    await lock.release();
    const late = (...request: unknown[]) =>
      new Promise((wake) => setTimeout(wake, 4_000)).then(() => Reflect.apply(locks[slow], locks, request));
    const ended = vi.fn();
    waitForLock({ ...locks, [slow]: late }, "job", { timeout: 700 }).then(ended, ended);
    await vi.advanceTimersByTimeAsync(1_000);
    expect(ended.mock.calls).toMatchObject([[{ code: "timeout", timeoutMs: 700, ...error }]]);
    await vi.advanceTimersByTimeAsync(4_000);
    expect([key.value, vi.getTimerCount()]).toEqual([undefined, 0]);
  });

  test.each([
    [400, "another holder still had the lock"],
    [60_000, "no response to the read"],
  ])("says why its time is over, if reads take %d ms after the first", async (ms, words) => {
    const { locks } = await held();
    const get = vi.fn(() => new Promise((wake) => setTimeout(wake, ms)).then(() => locks.get("job")));
    get.mockImplementationOnce(() => locks.get("job"));
    const ended = vi.fn();
    waitForLock({ ...locks, get }, "job", { timeout: 5_000 }).then(ended, ended);
    await vi.advanceTimersByTimeAsync(5_300);
    expect(String(ended.mock.lastCall)).toContain(words);
  });

  test("is waited for with a timeout of more than a timer can count", async () => {
    const { locks, lock } = await held();
    await lock.release();
    const get = () => new Promise<undefined>((wake) => setTimeout(wake, 100));
    const waiting = waitForLock({ ...locks, get }, "job", { timeout: 2 ** 32 });
    await vi.advanceTimersByTimeAsync(100);
    expect((await waiting).signal.aborted).toBe(false);
  });

  test("is not tried for ever if each write takes longer than that", async () => {
    const { key, locks, lock } = await held();
    await lock.release();
    const slow: LockKeys = {
      ...locks,
      put: (...write) => new Promise((wake) => setTimeout(wake, 10_000)).then(() => locks.put(...write)),
    };
    for (const take of [
      () => tryLock(slow, "job", { ttl: 10 }),
      () => waitForLock(slow, "job", { ttl: 10, timeout: 29_900 }),
    ]) {
      const ended = vi.fn();
      take().then(ended, ended);
      await vi.advanceTimersByTimeAsync(30_000);
      expect(ended).toHaveBeenCalledWith(expect.objectContaining({ code: "lock-lost" }));
      expect(key.value).toBeUndefined();
    }
    expect(key.writes).toBe(1 + 1 + 3);
  });

  test("signals its loss before the cluster can give it to another", async () => {
    const { key, lock } = await held();
    key.trouble = "no majority";
    await vi.advanceTimersByTimeAsync(8_000);
    expect(lock.signal.aborted).toBe(false);
    await vi.advanceTimersByTimeAsync(1_500);
    expect(String(lock.signal.reason)).toMatch(/the lock job is lost: it was not renewed in time: no majority/);
  });

  test("signals a loss during a pause of the process, also if its release comes before any timer", async () => {
    const { lock } = await held();
    const { signal } = lock;
    const paused = vi.spyOn(performance, "now").mockReturnValue(performance.now() + 11_000);
    await lock.release().finally(() => paused.mockRestore());
    expect(signal.reason).toMatchObject({ code: "lock-lost" });
  });

  test("is lost when another holder has the key, and its release leaves that one alone", async () => {
    const { key, lock } = await held();
    key.value = { holder: "other", version: "v9" };
    await vi.advanceTimersByTimeAsync(3_100);
    expect(lock.signal.aborted).toBe(true);
    await lock.release();
    expect(key.value?.holder).toBe("other");
  });
});
