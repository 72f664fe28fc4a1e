/** `kv.transaction` on the fake, which is a real node (I379). */
import { expect, onTestFinished, test, vi } from "vitest";
import { json, KvorumError, text, TimeoutError, UnreachableError, type Transaction } from "../../src/index.js";
import { openFake } from "../../src/testing.js";
import { RetryingTransport } from "../../src/transports/retrying.js";
import type { Transport } from "../../src/port/transport.js";
import { takeForReal } from "../fake-time.js";

async function bank() {
  const kv = await openFake({ timeout: 60_000 });
  onTestFinished(() => kv.close());
  const accounts = kv.consistentBucket("accounts", { codec: json<number>() });
  await Promise.all([accounts.put("a", 100), accounts.put("b", 100)]);
  const transfer = (from: string, to: string, amount: number): Promise<void> =>
    kv.transaction(async (tx) => {
      tx.put(accounts, from, ((await tx.get(accounts, from)) ?? 0) - amount);
      tx.put(accounts, to, ((await tx.get(accounts, to)) ?? 0) + amount);
    });
  const amounts = async (): Promise<unknown[]> => [(await accounts.get("a"))?.value, (await accounts.get("b"))?.value];
  return { kv, accounts, transfer, amounts };
}

test("a run sees its own writes, others see them at its end, and a new bucket is created", async () => {
  const { kv, accounts, amounts } = await bank();
  const notes = kv.consistentBucket("notes", { codec: text() });
  const seen = await kv.transaction(async (tx) => {
    tx.put(accounts, "a", 1);
    tx.delete(accounts, "b");
    tx.put(notes, "n", "moved", { ttl: 600 });
    return [await tx.get(accounts, "a"), await tx.get(accounts, "b"), await tx.get(notes, "none"), await amounts()];
  });
  expect(seen).toEqual([1, undefined, undefined, [100, 100]]);
  expect(await amounts()).toEqual([1, undefined]);
  expect(await notes.get("n")).toMatchObject({ value: "moved", expires: expect.any(Number) });
});

test("a refusal names the key, because the function has not numbered its operations", async () => {
  const { kv, accounts } = await bank();
  const notes = kv.consistentBucket("notes", { codec: text() });
  const large = kv.transaction((tx) => {
    tx.put(accounts, "a", 1);
    tx.put(notes, "$&", "x".repeat(2 ** 20 + 1));
  });
  await expect(large).rejects.toThrow(/^transaction: notes\/\$&: the value is/);
  const sorted = kv.transaction((tx) => tx.get(accounts.collection("a"), "s"));
  await expect(sorted).rejects.toThrow(/^transaction: accounts\/a at "s": the bucket accounts is not ordered/);
});

test("an error of the function, or of a codec, writes nothing", async () => {
  const { kv, accounts, amounts } = await bank();
  const slow = kv.consistentBucket("slow", { codec: { ...text(), encode: () => Promise.reject(new Error("no")) } });
  const mistake = new Error("mine");
  const write = (more: (tx: Transaction) => void): Promise<void> =>
    kv.transaction((tx) => {
      tx.put(accounts, "a", 0);
      more(tx);
    });
  await expect(
    write(() => {
      throw mistake;
    }),
  ).rejects.toBe(mistake);
  await expect(write((tx) => tx.put(slow, "k", "v"))).rejects.toMatchObject({
    code: "bad-value",
    message: "slow/k: it was not written: no",
  });
  await expect(write((tx) => tx.put(kv.bucket("plain", { codec: text() }) as never, "k", "v"))).rejects.toThrow(
    /consistentBucket/,
  );
  await expect(write((tx) => tx.put(accounts, "b", 0, { ifAbsent: true } as never))).rejects.toThrow(
    /cannot honor ifAbsent/,
  );
  await expect(
    write((tx) => {
      for (let at = 0; at < 100; at++) tx.delete(accounts, `k${at}`);
    }),
  ).rejects.toThrow(/at most 100 keys, and accounts\/k99/);
  const ended = await kv.transaction((tx) => tx);
  expect(() => ended.put(accounts, "a", 0)).toThrow(/has ended/);
  expect(await amounts()).toEqual([100, 100]);
});

test("the function never gets values of two moments, even if it catches errors", async () => {
  const { kv, accounts, transfer } = await bank();
  const sums: number[] = [];
  let runs = 0;
  const result = await kv.transaction(async (tx) => {
    const a = (await tx.get(accounts, "a")) as number;
    runs++;
    // In every run. The second one ends all the same, because its keys were read at one moment before it began.
    await transfer("a", "b", 10);
    const b = await tx.get(accounts, "b").catch(() => undefined);
    if (b !== undefined) sums.push(a + b);
    return b;
  });
  expect([sums, runs, result]).toEqual([[200], 2, 110]);
});

test("a key that was only read, also an absent one, is still unchanged at the commit", async () => {
  const { kv, accounts, amounts } = await bank();
  let runs = 0;
  await kv.transaction(async (tx) => {
    const frozen = await tx.get(accounts, "frozen");
    if (runs++ === 0) await accounts.put("frozen", 1);
    if (frozen === undefined) tx.put(accounts, "a", 0);
  });
  expect([runs, await amounts()]).toEqual([2, [100, 100]]);
});

test("a commit whose answer is lost takes effect once", async () => {
  const { kv, transfer, amounts } = await bank();
  kv.injectFailure({ operation: "commit", key: "b", how: "lost-answer", times: 2 });
  await transfer("a", "b", 10);
  expect(await amounts()).toEqual([90, 110]);
});

test("a commit in doubt is repeated beyond the time of one request, and stays in doubt until it is answered", async () => {
  const { kv, accounts, transfer, amounts } = await bank();
  const { transport } = accounts.registers;
  const send = transport.transact.bind(transport);
  const lost = (): Error => new TimeoutError("write", 5_000, { effect: "unknown" });
  const transact = vi
    .spyOn(transport, "transact")
    .mockImplementationOnce(send)
    .mockImplementationOnce(send)
    .mockImplementationOnce((...commit) => send(...commit).then(() => Promise.reject(lost())))
    .mockRejectedValueOnce(new UnreachableError("no member took the request"));
  await transfer("a", "b", 10);
  expect(await amounts()).toEqual([90, 110]);

  const clear = (): Promise<void> => kv.transaction((tx) => tx.delete(accounts, "a"));
  transact.mockRejectedValueOnce(lost()).mockRejectedValueOnce(new KvorumError("unauthorized", "revoked"));
  await expect(clear()).rejects.toMatchObject({ code: "unauthorized", effect: "unknown" });
  transact.mockRejectedValueOnce(new UnreachableError("no member took the request"));
  await expect(clear()).rejects.toMatchObject({ code: "unreachable", effect: "none" });
  transact.mockImplementation(() => Promise.reject(lost()));
  const hurried = kv.transaction((tx) => tx.delete(accounts, "a"), { timeout: 100 });
  await expect(hurried).rejects.toMatchObject({ code: "timeout", timeoutMs: 100 });
});

test("many transfers between two accounts all get through", async () => {
  const { transfer, amounts } = await bank();
  await Promise.all(
    Array.from({ length: 30 }, (_, at) => (at % 3 === 0 ? transfer("b", "a", 1) : transfer("a", "b", 1))),
  );
  expect(await amounts()).toEqual([90, 110]);
});

test("a transaction gets through although another writer changes its key during every run", async () => {
  const { kv, accounts } = await bank();
  const writes: Promise<unknown>[] = [];
  await kv.transaction(async (tx) => {
    const a = await tx.get(accounts, "a");
    // It is sent before the commit, and so wins, until a reservation makes it wait.
    writes.push(accounts.put("a", writes.length));
    if (writes.length < 2) await writes.at(-1);
    tx.put(accounts, "b", a as number);
  });
  await Promise.all(writes);
  // On a very slow machine a reservation may lapse, which costs a further run.
  expect((await accounts.get("b"))?.value).toBe(writes.length - 2);
});

test("a function that hangs ends with the timeout or the signal", async () => {
  const { kv } = await bank();
  const never = (): Promise<void> => new Promise(() => {});
  await expect(kv.transaction(never, { timeout: 5 })).rejects.toMatchObject({ code: "timeout", effect: "none" });
  await expect(kv.transaction(never, { signal: AbortSignal.abort("stop") })).rejects.toBe("stop");
});

test.each(["get", "delete"] as const)(
  "tx.%s refuses a condition or a sort key as an option (I382, I436)",
  async (call) => {
    const { kv, accounts, amounts } = await bank();
    const run = (options: object): Promise<unknown> =>
      kv.transaction((tx) => Reflect.apply(tx[call], tx, [accounts, "a", options]));
    await expect(run({ ifVersion: "1" })).rejects.toThrow(/cannot honor ifVersion: it takes no condition/);
    await expect(run({ sort: "s" })).rejects.toThrow(/has no option sort/);
    expect(await amounts()).toEqual([100, 100]);
  },
);

test("a read that has failed does not fail the later ones", async () => {
  const { kv, accounts } = await bank();
  const found = await kv.transaction(async (tx) => {
    const refused = Promise.all(["1", "2", "3", "4", "5", "6"].map((sort) => tx.get(accounts, { key: "a", sort })));
    const error: unknown = await refused.catch((reason: unknown) => reason);
    return [String(error), await tx.get(accounts, "a")];
  });
  expect(found).toEqual([expect.stringContaining("is not ordered"), 100]);
});

test("a refusal costs at most one more request for each bucket", async () => {
  const { kv } = await bank();
  const buckets = Array.from({ length: 8 }, (_, at) => kv.consistentBucket(`b${at}`, { codec: text() }));
  await Promise.all(buckets.map((bucket) => bucket.get("k")));
  const transact = vi.spyOn(buckets[0]!.registers.transport, "transact");
  const refused = kv.transaction((tx) => {
    for (const bucket of buckets) tx.put(bucket, { key: "k", sort: "s" }, "v");
  });
  await expect(refused).rejects.toThrow(/is not ordered/);
  expect(transact.mock.calls.length).toBeLessThanOrEqual(buckets.length + 1);
});

test("a value that was read keeps its expiry or its lack of one, and any other gets the bucket's", async () => {
  const { kv } = await bank();
  const holds = kv.consistentBucket("holds", { codec: text(), ttl: 60 });
  const keys = ["kept", "forever", "renewed", "blind", "new"];
  for (const key of ["kept", "renewed", "blind"]) await holds.put(key, "1", { ttl: 6000 });
  await holds.put("forever", "1", { ttl: 0 });
  const before = (await holds.get("kept"))?.expires;
  await kv.transaction(async (tx) => {
    for (const key of keys) if (key !== "blind") await tx.get(holds, key);
    for (const key of keys) tx.put(holds, key, "2", key === "renewed" ? { ttl: 60 } : {});
  });
  const [kept, forever, ...others] = await Promise.all(keys.map((key) => holds.get(key)));
  expect(kept).toMatchObject({ value: "2", expires: before });
  expect(forever).toEqual({ value: "2", version: expect.any(String) });
  for (const other of others) expect(other?.expires).toBeLessThanOrEqual(Date.now() + 60_000);
});

test("a put takes `expires`, as one outside a transaction does", async () => {
  const { kv, accounts } = await bank();
  const expires = Date.now() + 600_000;
  await kv.transaction(async (tx) => tx.put(accounts, "a", (await tx.get(accounts, "a")) ?? 0, { expires }));
  expect(await accounts.get("a")).toMatchObject({ expires });
  const put = (options: object) => kv.transaction((tx) => tx.put(accounts, "b", 1, options));
  await expect(put({ expires, ttl: 60 })).rejects.toThrow("ttl and expires");
  await expect(put({ expires: 1_900_000_000 })).rejects.toThrow("looks like seconds");
});

test("a put keeps the expiry of the run's own put, and not that of a value which the run has deleted", async () => {
  const { kv, accounts } = await bank();
  await accounts.put("b", 1, { ttl: 600 });
  await kv.transaction(async (tx) => {
    tx.put(accounts, "new", 1, { ttl: 600 });
    tx.put(accounts, "new", ((await tx.get(accounts, "new")) ?? 0) + 1);
    await tx.get(accounts, "b");
    tx.delete(accounts, "b");
    tx.put(accounts, "b", 2);
  });
  expect(await accounts.get("new")).toMatchObject({ value: 2, expires: expect.any(Number) });
  expect(await accounts.get("b")).toEqual({ value: 2, version: expect.any(String) });
});

test("reads that the function has begun but not yet awaited are no unhandled rejections when the run is outdated", async () => {
  const { kv, accounts } = await bank();
  let runs = 0;
  const found = await kv.transaction(async (tx) => {
    await tx.get(accounts, "a");
    if (runs++ === 0) await accounts.put("a", 1);
    const b = tx.get(accounts, "b");
    const c = tx.get(accounts, "c");
    return [await b, await c];
  });
  expect([runs, found]).toEqual([2, [100, undefined]]);
});

test("a write after a read that was not awaited fails the whole transaction, and an unused read does not", async () => {
  const { kv, accounts, amounts } = await bank();
  const forgetful = kv.transaction((tx) => {
    tx.put(accounts, "a", 90);
    tx.get(accounts, "b")
      .then((b = 0) => tx.put(accounts, "b", b + 10))
      .catch(() => {});
  });
  await expect(forgetful).rejects.toThrow(/await all that uses `tx`/);
  expect(await amounts()).toEqual([100, 100]);
  await kv.transaction((tx) => {
    void tx.get(accounts, "b");
    tx.put(accounts, "a", 1);
  });
  expect(await amounts()).toEqual([1, 100]);
});

test("a refused read that the function catches does not fail its next run", async () => {
  const { kv, accounts, amounts } = await bank();
  let runs = 0;
  await kv.transaction(async (tx) => {
    await tx.get(accounts, { key: "a", sort: "s" }).catch(() => {});
    const a = (await tx.get(accounts, "a")) ?? 0;
    if (runs++ === 0) await accounts.put("a", 1);
    tx.put(accounts, "a", a + 1);
  });
  expect(await amounts()).toEqual([2, 100]);
});

test.each([1, 2])("a function that reads more than one request holds also succeeds after %i losses", async (losses) => {
  const { kv, accounts, amounts } = await bank();
  const files = kv.consistentBucket("files", { codec: text() });
  const first = ["a", "b"];
  const later = ["c", "d", "e"];
  await files.putMany([...first, ...later].map((key) => ({ key, value: "x".repeat(1_000_000) })));
  let runs = 0;
  await kv.transaction(async (tx) => {
    tx.put(accounts, "b", (await tx.get(accounts, "a")) ?? 0);
    await Promise.all(first.map((key) => tx.get(files, key)));
    if (++runs <= losses) await accounts.put("a", runs);
    await Promise.all(later.map((key) => tx.get(files, key)));
  });
  expect([runs, await amounts()]).toEqual([losses + 1, [losses, losses]]);
});

test("I350: the requests of one transaction ask for one coordinator, and those of the next for another", async () => {
  const kv = await openFake();
  onTestFinished(() => kv.close());
  const counts = kv.consistentBucket("counts", { codec: json<number>() });
  const transact = vi.spyOn(counts.registers.transport, "transact");
  const count = () => kv.transaction(async (tx) => tx.put(counts, "k", ((await tx.get(counts, "k")) ?? 0) + 1));
  await count();
  await count();
  const [read, commit, next] = transact.mock.calls.map(([, { affinity }]) => affinity);
  expect([commit === read, next === read]).toEqual([true, false]);
});

test.each(["new", "known"])(
  "work on %s keys that was not awaited fails the transaction, and nothing else",
  async (keys) => {
    const { kv, accounts, amounts } = await bank();
    const balance = async (tx: Transaction, key: string): Promise<number> => (await tx.get(accounts, key)) ?? 0;
    const addInterest = async (tx: Transaction): Promise<void> => {
      for (const key of ["a", "b"]) tx.put(accounts, key, (await balance(tx, key)) + 1);
    };
    let dropped: Promise<unknown> | undefined;
    const forgetful = kv.transaction(async (tx) => {
      if (keys === "known") await Promise.all([balance(tx, "a"), balance(tx, "b")]);
      tx.put(accounts, "paid", 1);
      dropped = addInterest(tx).catch(String);
    });
    await expect(forgetful).rejects.toThrow(/await all that uses `tx`/);
    expect([await dropped, await accounts.get("paid"), await amounts()]).toEqual([undefined, undefined, [100, 100]]);
  },
);

test("the commits of one client take turns at their keys, and a function that reads nothing runs once", async () => {
  const { kv, accounts } = await bank();
  const { transport } = accounts.registers;
  const send = transport.transact.bind(transport);
  let open = (): void => {};
  const opened = new Promise<void>((resolve) => (open = resolve));
  const transact = vi
    .spyOn(transport, "transact")
    .mockImplementation((...commit) => opened.then(() => send(...commit)));
  const work = vi.fn((tx: Transaction, key: string) => tx.put(accounts, key, 1));
  const all = Promise.all(["a", "a", "a", "b"].map((key) => kv.transaction((tx) => work(tx, key))));
  const sent = (): unknown[] => transact.mock.calls.map(([[first]]) => first?.key);
  await vi.waitUntil(() => sent().includes("b"), { timeout: 30_000, interval: 1 });
  open();
  await all;
  expect([sent(), work.mock.calls.length]).toEqual([["a", "b", "a", "a"], 4]);
});

test("transactions of one client that only read a common key run their functions once", async () => {
  const { kv, accounts } = await bank();
  const copy = vi.fn(async (tx: Transaction, key: string) => tx.put(accounts, key, (await tx.get(accounts, "a"))!));
  const keys = ["c", "d", "e", "f"];
  await Promise.all(keys.map((key) => kv.transaction((tx) => copy(tx, key))));
  expect(await accounts.getMany(keys)).toMatchObject(keys.map(() => ({ found: { value: 100 } })));
  expect(copy).toHaveBeenCalledTimes(4);
});

test("a timeout after a lost run tells how many runs there were", async () => {
  const { kv, accounts } = await bank();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  takeForReal();
  let runs = 0;
  const slow = kv.transaction(async (tx) => {
    if (runs++ > 0) await vi.advanceTimersByTimeAsync(60_000);
    tx.put(accounts, "b", (await tx.get(accounts, "a")) ?? 0);
    await accounts.put("a", runs);
  });
  await expect(slow).rejects.toThrow("it timed out after 60000 ms, in run 2 of its function");
});

test("a read or a commit whose keys others have held for a request's whole time is repeated", async () => {
  const { accounts, transfer, amounts } = await bank();
  const { transport } = accounts.registers;
  const send = transport.transact.bind(transport);
  let requests = 0;
  vi.spyOn(transport, "transact").mockImplementation((...request) =>
    requests++ % 2 === 0 ? Promise.reject(new KvorumError("transaction-conflict", "held")) : send(...request),
  );
  await transfer("a", "b", 10);
  expect(await amounts()).toEqual([90, 110]);
});

test("a request that has met other transactions says so, although its last attempt ran out of time", async () => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "performance"] });
  takeForReal();
  const transact = vi
    .fn<Transport["transact"]>()
    .mockRejectedValueOnce(new KvorumError("transaction-conflict", "held"))
    .mockRejectedValue(new KvorumError("quorum-not-met", "too few answered in time", { effect: "unknown" }));
  const retrying = new RetryingTransport({
    transact,
    closed: new AbortController().signal,
    defaultTimeoutMs: 5_000,
  } as never);
  const failed = retrying.transact([], {}).catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(await failed).toMatchObject({ code: "transaction-conflict", effect: "unknown" });
});

test("a write of the run that another codec cannot read is not called a version", async () => {
  const { kv, accounts } = await bank();
  const mixed = kv.transaction((tx) => {
    tx.put(kv.consistentBucket("accounts", { codec: text() }), "a", "none");
    return tx.get(accounts, "a");
  });
  await expect(mixed).rejects.toThrow("accounts/a: the value, stored as text/plain");
});

test("a timeout blames the function only if it was not waiting for a read", async () => {
  const { kv, accounts } = await bank();
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  takeForReal();
  kv.injectFailure({ operation: "get", how: "timeout", after: 120_000, times: Infinity });
  const works = [(tx: Transaction) => tx.get(accounts, "a"), () => new Promise(() => {})];
  const ended = Promise.allSettled(works.map((work) => kv.transaction<unknown>(work, { timeout: 20_000 })));
  await vi.advanceTimersByTimeAsync(20_000);
  expect(await ended).toMatchObject([{ reason: { waitedFor: "read" } }, { reason: { waitedFor: "change" } }]);
});
