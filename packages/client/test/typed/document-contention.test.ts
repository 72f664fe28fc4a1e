/** Several clients on one document: contention alone makes no sibling, and starves no update (I634). */
import { setTimeout } from "node:timers/promises";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { Kvorum, OverloadedError, type Documents } from "../../src/index.js";
import { startMemoryNode } from "../../src/testing/memory-node.js";

const node = await startMemoryNode();
afterAll(() => node.close());
afterEach(() => vi.restoreAllMocks());
const client = <T = { n: number; seen?: number }>(): Documents<T> =>
  Kvorum.over(node, { timeout: 30_000 }).documents("b");
const count = (old = { n: 0 }) => ({ ...old, n: old.n + 1 });

test("two clients in step count, add todos and set updatedAt", async () => {
  const both = [0, 1].map(client<{ n: number; todos: string[]; updatedAt?: number }>);
  for (let step = 0; step < 50; step++) {
    await Promise.all(
      both.map((each, at) =>
        each.update("list", ({ n, todos } = { n: 0, todos: [] }) => ({
          n: n + 1,
          todos: [...todos, `${at}.${step}`],
          updatedAt: performance.now(),
        })),
      ),
    );
  }
  expect((await client().bucket.getSiblings("list"))?.siblings).toMatchObject([
    { value: { n: 100, todos: { length: 100 } } },
  ]);
});

test("a slow change wins beside fast updates and patches that never pause", async () => {
  const slow = client();
  const fast = client();
  const patcher = client();
  await slow.put("slow", { n: 0 });
  const run = { isOver: false, slow: 0, fast: 0 };
  const repeat = async (write: () => Promise<unknown>): Promise<void> => {
    while (!run.isOver) await write().then(() => setTimeout(0));
  };
  await Promise.all([
    repeat(() => (run.fast++, fast.update("slow", count))),
    repeat(() => patcher.patch("slow", { seen: performance.now() })),
    slow.update("slow", (old) => (run.slow++, setTimeout(300, count(old)))).finally(() => (run.isOver = true)),
  ]);
  expect(run.slow).toBeLessThanOrEqual(3);
  expect((await slow.bucket.getSiblings("slow"))?.siblings).toMatchObject([{ value: { n: run.fast + 1 } }]);
});

test("a retried read keeps its turn for the write, and a refused write is sent again as a first attempt", async () => {
  vi.spyOn(node, "get").mockRejectedValueOnce(new OverloadedError("busy", 1));
  const put = vi.spyOn(node, "put").mockRejectedValueOnce(new OverloadedError("busy", 1));
  await client().update("retried", count);
  expect(put.mock.calls.map((call) => call[3])).toMatchObject(
    Array(2).fill({ attempt: 1, document: { hasLost: true } }),
  );
});

test("a change that throws in its turn gives the turn back", async () => {
  const put = vi.spyOn(node, "put");
  const update = client().update("thrown", async (old) => {
    if (old !== undefined) throw new Error("sold out");
    return (await client().patch("thrown", { n: 0 })).value;
  });
  await expect(update).rejects.toThrow("sold out");
  await vi.waitFor(() => expect(put.mock.lastCall?.[2]).toHaveLength(0), 30_000);
});
