/** An update of a document starts from the value that its client last saw, and gives what one with a read would (I901). */
import { setTimeout } from "node:timers/promises";
import { afterAll, afterEach, beforeEach, expect, test, vi } from "vitest";
import { Kvorum, ValidationError } from "../../src/index.js";
import { FaultyTransport } from "../../src/testing/faults.js";
import { startMemoryNode } from "../../src/testing/memory-node.js";

const node = await startMemoryNode();
afterAll(() => node.close());

let nowMs = 0;
let keys = 0;
// The client guesses only shortly after an answer, and a slow machine must not decide that.
beforeEach(() => {
  const real = performance.now.bind(performance);
  nowMs = Math.max(nowMs, real());
  vi.spyOn(performance, "now").mockImplementation(() => (nowMs += 0.001));
});
afterEach(() => vi.restoreAllMocks());

const count = (old = { n: 0 }) => ({ ...old, n: old.n + 1 });

/** A client that has written `{ n: 1 }`, and another one. */
async function clients(bucket = "b") {
  const faults = new FaultyTransport(node);
  const kv = Kvorum.over(faults, { timeout: 60_000 });
  const mine = kv.documents<{ n: number }>(bucket);
  const other = Kvorum.over(node, { timeout: 60_000 }).documents<{ n: number }>(bucket);
  const key = `k${keys++}`;
  await mine.update(key, count);
  const [get, put] = [vi.spyOn(faults, "get"), vi.spyOn(faults, "put")];
  /** Reads and writes since the last look. */
  const requests = () => [get, put].map((spy) => [spy.mock.calls.length, spy.mockClear()][0]);
  const versions = async () => (await other.bucket.getSiblings(key))?.siblings.map(({ value }) => value);
  return { faults, kv, mine, other, key, requests, versions };
}

test("after an update, a put, a patch or a get, an update is one request", async () => {
  const { mine, other, key, requests } = await clients();
  await other.put(`${key}.read`, { n: 7 });
  for (const [name, before, n] of [
    [key, () => {}, 2],
    [key, () => mine.put(key, { n: 10 }), 11],
    [key, () => mine.patch(key, { n: 20 }), 21],
    [`${key}.read`, () => mine.get(`${key}.read`), 8],
  ] as const) {
    await before();
    requests();
    expect((await mine.update(name, count)).value).toEqual({ n });
    expect(requests()).toEqual([0, 1]);
  }
});

test("a stale value costs one more write, and then updates read until the document has been quiet", async () => {
  const { mine, other, key, requests, versions } = await clients();
  await other.update(key, count);
  const costs = [];
  for (let step = 0; step < 5; step++) {
    await mine.update(key, count);
    costs.push(requests().join());
  }
  expect(costs).toEqual(["0,2", "1,1", "1,1", "1,1", "0,1"]);
  expect(await versions()).toEqual([{ n: 7 }]);
});

test("an error counts only for the current value", async () => {
  const { mine, other, key, requests } = await clients();
  const take = (old = { n: 0 }) => {
    if (old.n < 5) throw new Error(`only ${old.n}`);
    return { n: old.n - 5 };
  };
  await expect(mine.update(key, take)).rejects.toThrow("only 1");
  expect(requests()).toEqual([1, 0]);
  await other.put(key, { n: 12 });
  const all = await Promise.allSettled([take, take, take].map((change) => mine.update(key, change)));
  expect(all).toMatchObject([
    { value: { value: { n: 7 } } },
    { value: { value: { n: 2 } } },
    { reason: { message: "only 2" } },
  ]);
});

test("a change that changes nothing returns the current value", async () => {
  const { mine, other, key } = await clients();
  await other.put(key, { n: 12 });
  expect((await mine.update(key, (old) => old as { n: number })).value).toEqual({ n: 12 });
});

test("a document that is gone does not come back", async () => {
  const deleted = await clients();
  await deleted.other.delete(deleted.key);
  expect((await deleted.mine.update(deleted.key, count)).value).toEqual({ n: 1 });

  const dropped = await clients("dropped");
  await dropped.kv.deleteBucket("dropped");
  expect((await dropped.mine.update(dropped.key, count)).value).toEqual({ n: 1 });
  expect(await dropped.versions()).toEqual([{ n: 1 }]);
});

test("siblings that the client has not seen are merged first", async () => {
  const { mine, other, key, versions } = await clients();
  await other.bucket.put(key, { n: 1, more: true } as { n: number }, { context: null });
  await mine.update(key, count);
  expect(await versions()).toEqual([{ n: 2, more: true }]);
});

test.each([
  ["lost-request", false],
  ["lost-request", true],
  ["lost-answer", false],
  ["lost-answer", true],
] as const)("after a %s an update counts once (stale: %s)", async (how, isStale) => {
  const { faults, mine, other, key, versions } = await clients();
  if (isStale) await other.update(key, count);
  faults.inject({ operation: "put", how });
  const n = isStale ? 3 : 2;
  expect((await mine.update(key, count)).value).toEqual({ n });
  expect(await versions()).toEqual([{ n }]);
});

test("a refusal counts only for the current value", async () => {
  const { faults, mine, key, requests } = await clients();
  vi.mocked(faults).put.mockRejectedValueOnce(new ValidationError("too-large", "too large"));
  expect((await mine.update(key, count)).value).toEqual({ n: 2 });
  expect(requests()).toEqual([1, 2]);
});

test("a change that waits is not left to work on a stale value", async () => {
  const { mine, other, key } = await clients();
  await other.update(key, count);
  const never = new Promise<never>(() => {});
  const updated = await mine.update(key, (old) => (old?.n === 1 ? never : setTimeout(1, count(old))));
  expect(updated.value).toEqual({ n: 3 });
});

test("a session, and a client that has not heard from the owner lately, read first", async () => {
  const { kv, mine, key, requests } = await clients();
  const inSession = kv.session().documents<{ n: number }>("b");
  for (let step = 0; step < 2; step++) await inSession.update(`${key}.session`, count);
  expect(requests()).toEqual([2, 2]);
  nowMs += 600;
  await mine.update(key, count);
  expect(requests()).toEqual([1, 1]);
  nowMs += 21_000;
  await mine.put(`${key}.other`, { n: 0 });
  await mine.update(key, count);
  expect(requests()).toEqual([1, 2]);
});
