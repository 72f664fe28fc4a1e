/** Updates of one register: those of a client share their rounds, and those of several clients all get through (I384, I385). */
import { setTimeout } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import {
  ConditionFailedError,
  json,
  Kvorum,
  KvorumError,
  UnreachableError,
  type ConsistentBucket,
} from "../../src/index.js";
import { contentionPauseMs } from "../../src/handles/transactions/contention.js";
import { startMemoryNode } from "../../src/testing/memory-node.js";
import { fake, rejection } from "./support.js";

const codec = json<number>();
const add = (count = 0): number => count + 1;
const PATIENT = { timeout: 60_000 };

async function clients(count: number): Promise<ConsistentBucket<number>[]> {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  return Array.from({ length: count }, () => Kvorum.over(node, PATIENT).consistentBucket("counts", { codec }));
}

test.each([1, 8, 64])("64 writers through %i clients each get a number of their own", async (count) => {
  const all = await clients(count);
  const results = await Promise.all(Array.from({ length: 64 }, (_, at) => all[at % count]!.update("k", add)));
  expect(results.map(({ value }) => value).sort((a, b) => a - b)).toEqual(results.map((_, at) => at + 1));
  expect(new Set(results.map(({ version }) => version)).size).toBe(64);
  expect(await all[0]!.get("k")).toEqual(results.find(({ value }) => value === 64));
});

test("the version of an update that a later one has replaced allows no write", async () => {
  const [counts] = (await clients(1)) as [ConsistentBucket<number>];
  const results = await Promise.all([1, 2, 3, 4].map(() => counts.update("k", add)));
  for (const { version } of results.slice(0, -1))
    expect(await rejection(counts.put("k", 0, { ifVersion: version }))).toBeInstanceOf(ConditionFailedError);
});

test("updates that share a write each tell when their value expires", async () => {
  const kv = await fake();
  await kv.configure("counts", { consistency: "consistent", ttl: 600 });
  const counts = kv.consistentBucket("counts", { codec, ...PATIENT });
  const fromMs = Date.now();
  // The first has a round of its own and writes nothing, so the others create the key together.
  const shared = (key: string, ttls: readonly (number | undefined)[]) => {
    counts.update(key, () => Promise.reject(new Error("nothing"))).catch(() => {});
    return Promise.all(ttls.map(async (ttl) => (await counts.update(key, add, { ttl })).expires));
  };
  const [first, second] = await shared("bucket's", [undefined, undefined]);
  expect([first, second]).toEqual([expect.any(Number), first]);
  const [own, kept, never, last] = await shared("own", [6_000, undefined, 0, 60]);
  for (const expires of [own, kept]) expect(expires).toBeGreaterThanOrEqual(fromMs + 6_000_000);
  expect([never, last]).toEqual([undefined, (await counts.get("own"))?.expires]);
});

test("a change that throws because of a value which was never written runs again", async () => {
  const [stock, other] = (await clients(2)) as [ConsistentBucket<number>, ConsistentBucket<number>];
  const take = (left = 0): number => {
    if (left === 0) throw new Error("sold out");
    return left - 1;
  };
  const blocker = stock.update("k", () => 1);
  // These three share a round. The first waits in it until another client has added two.
  let delivery: Promise<unknown> | undefined;
  const calls = [
    stock.update("k", async (left) => (await (delivery ??= other.put("k", 2)), take(left))),
    stock.update("k", take),
    stock.update("k", take),
  ];
  await blocker;
  expect(await Promise.allSettled(calls)).toMatchObject([
    { value: { value: 1 } },
    { value: { value: 0 } },
    { reason: { message: "sold out" } },
  ]);
});

test("a change may wait for an earlier update, and one that never ends fails alone", async () => {
  const [counts] = (await clients(1)) as [ConsistentBucket<number>];
  const stop = new AbortController();
  void counts.update("k", add);
  const earlier = counts.update("k", add);
  const waiting = counts.update("k", async (count) => (await earlier).value + (count ?? 0));
  const endless = counts.update("k", () => new Promise<number>(() => stop.abort("enough")), { signal: stop.signal });
  const last = counts.update("k", add);
  expect(await rejection(endless)).toBe("enough");
  expect([(await waiting).value, (await last).value]).toEqual([4, 5]);
});

test("an update whose answer is lost is not run again", async () => {
  const kv = await fake();
  const counts = kv.consistentBucket("counts", { codec });
  await counts.put("k", 0);
  kv.injectFailure({ operation: "put", how: "lost-answer", times: 3 });
  let runs = 0;
  await counts.update("k", (count) => (runs++, add(count)), PATIENT);
  expect([runs, (await counts.get("k"))?.value]).toEqual([1, 1]);
});

test("a retry tells its age, unless the caller's own key may be older, and an unknown outcome ends an update", async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  const counts = Kvorum.over(node, PATIENT).consistentBucket("counts", { codec });
  const put = vi.spyOn(node, "put");
  const lost = new UnreachableError("lost", { effect: "unknown" });
  for (const idempotencyKey of [undefined, "own"]) {
    put.mockRejectedValueOnce(lost);
    await counts.put("k", 1, { idempotencyKey });
  }
  expect(put.mock.calls.map(([, , , { ageMs }]) => ageMs)).toEqual([
    undefined,
    expect.any(Number),
    undefined,
    undefined,
  ]);

  put.mockRejectedValueOnce(new KvorumError("outcome-unknown", "", { effect: "unknown" }));
  const change = vi.fn(add);
  expect(await rejection(counts.update("k", change))).toMatchObject({ effect: "unknown" });
  expect(change).toHaveBeenCalledOnce();
});

test("a transaction that has waited long pauses less than a young one", () => {
  const longest = (losses: number, ageMs: number): number =>
    Math.max(...Array.from({ length: 200 }, () => contentionPauseMs(losses, 10, ageMs, 5_000)));
  expect(longest(1, 0)).toBeLessThan(20);
  expect(longest(5, 100)).toBeGreaterThan(50);
  expect(longest(50, 2_500)).toBeLessThan(10);
});

test("an update whose value is too large fails alone, and those that wait with it are written", async () => {
  const notes = (await fake()).consistentBucket("notes", { codec: json<string>() });
  const parts = ["a", "b", "x".repeat(2 ** 20), "c"];
  const calls = parts.map((part) => notes.update("k", (text = "") => text + part, PATIENT));
  expect(await Promise.allSettled(calls)).toMatchObject([
    { value: { value: "a" } },
    { value: { value: "ab" } },
    { reason: { code: "too-large", effect: "none" } },
    { value: { value: "abc" } },
  ]);
});

test.each(["available", "consistent"])(
  "%s: a value that is too large fails though a later one replaces it",
  async (kind) => {
    const kv = await fake();
    const options = { codec: json<string>(), ...PATIENT };
    const notes = kind === "consistent" ? kv.consistentBucket("notes", options) : kv.bucket("notes", options);
    const changes = [() => "a", () => "b", () => "x".repeat(2 ** 20), (text = "") => `${text.slice(0, 9)}c`];
    expect(await Promise.allSettled(changes.map((change) => notes.update("k", change)))).toMatchObject([
      { value: { value: "a" } },
      { value: { value: "b" } },
      { reason: { name: "ValidationError", code: "too-large", effect: "none" } },
      { value: { value: "bc" } },
    ]);
  },
);

test("an update gets through although a patch follows each of its reads, and keeps the expiry", async () => {
  const node = await startMemoryNode();
  onTestFinished(() => node.close());
  const [mine, other] = [1, 2].map(() =>
    Kvorum.over(node, PATIENT).consistentBucket("pages", { codec: json<{ views: number; title?: string }>() }),
  );
  await mine!.put("home", { views: 0 }, { ttl: 600 });
  const { expires } = (await mine!.get("home"))!;
  const patches: Promise<unknown>[] = [];
  const updated = await mine!.update("home", async (page) => {
    if (patches.length === 20) throw new Error("the update starves");
    const patch = other!.patch("home", { increment: { "/views": 1 } });
    // From the fourth run on, the patch waits for this update.
    await (patches.push(patch) < 4 ? patch : Promise.race([patch, setTimeout(20)]));
    return { ...page!, title: "Home" };
  });
  await Promise.all(patches);
  expect(updated).toMatchObject({ value: { title: "Home" }, expires });
  expect(await mine!.get("home")).toMatchObject({ value: { views: patches.length, title: "Home" }, expires });
});

test("an update that is aborted before or during its change writes nothing, also in a shared round", async () => {
  const kv = await fake();
  const counts = kv.consistentBucket("counts", { codec, ...PATIENT });
  const stop = new AbortController();
  const { signal } = stop;
  const later = vi.fn<typeof add>(add);
  const [, aborting, aborted, other] = await Promise.allSettled([
    counts.update("k", add),
    counts.update("k", () => (stop.abort("enough"), 100), { signal }),
    counts.update("k", later, { signal }),
    counts.update("k", add),
  ]);
  expect([aborting, aborted, other]).toMatchObject([
    { reason: "enough" },
    { reason: "enough" },
    { value: { value: 2 } },
  ]);
  expect(later).not.toHaveBeenCalled();
  expect((await counts.get("k"))?.value).toBe(2);
});
