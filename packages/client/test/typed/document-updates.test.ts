/** The requests of a document's update, and what it gives after other clients' writes (I901). */
import { setTimeout } from "node:timers/promises";
import { afterAll, expect, test, vi } from "vitest";
import { Kvorum } from "../../src/index.js";
import { FaultyTransport } from "../../src/testing/faults.js";
import { startMemoryNode } from "../../src/testing/memory-node.js";

const node = await startMemoryNode();
afterAll(() => node.close());

let keys = 0;

const count = (old = { n: 0 }) => ({ ...old, n: old.n + 1 });

/** A client that has written `{ n: 1 }`, and another one. */
async function clients(bucket = "b") {
  const faults = new FaultyTransport(node);
  const kv = Kvorum.over(faults, { timeout: 60_000 });
  const mine = kv.documents<{ n: number }>(bucket);
  const other = Kvorum.over(node, { timeout: 60_000 }).documents<{ n: number }>(bucket);
  const key = `k${keys++}`;
  await mine.update(key, count);
  const get = vi.spyOn(faults, "get");
  const put = vi.spyOn(faults, "put");
  /** Reads and writes since the last look. */
  const requests = () => [get, put].map((spy) => [spy.mock.calls.length, spy.mockClear()][0]);
  const versions = async () => (await other.bucket.getSiblings(key))?.siblings.map(({ value }) => value);
  return { faults, kv, mine, other, key, requests, versions };
}

test("an update is one read and one write, which says whether its change has waited", async () => {
  const { faults, mine, key, requests } = await clients();
  const flags = [];
  for (const change of [count, async (old) => count(old), (old) => setTimeout(20, count(old))] as (typeof count)[]) {
    await mine.update(key, change);
    flags.push(vi.mocked(faults).put.mock.lastCall?.[3].document?.isImmediate);
    expect(requests()).toEqual([1, 1]);
  }
  expect(flags).toEqual([true, true, false]);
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
] as const)("after a %s an update counts once (after another client's: %s)", async (how, hasOther) => {
  const { faults, mine, other, key, versions } = await clients();
  if (hasOther) await other.update(key, count);
  faults.inject({ operation: "put", how });
  const n = hasOther ? 3 : 2;
  expect((await mine.update(key, count)).value).toEqual({ n });
  expect(await versions()).toEqual([{ n }]);
});
