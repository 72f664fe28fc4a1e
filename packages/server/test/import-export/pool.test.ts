/** Many tasks at the same time, and those of one key in their order. */
import { expect, test } from "vitest";
import { eachAtOnce } from "../../src/import-export/pool.js";

test("eachAtOnce keeps the order of a key after thousands of others", async () => {
  const order: string[] = [];
  let endFirst = (): void => {};
  const first = new Promise<void>((resolve) => (endFirst = resolve));
  const items = ["slow", ...Array.from({ length: 10_000 }, (_, i) => `other-${i}`), "slow"];
  await eachAtOnce(
    items.entries(),
    3,
    async ([place, key]) => {
      if (place === 0) await first;
      if (place === items.length - 2) setTimeout(endFirst, 20);
      if (key === "slow") order.push(`${place}`);
    },
    ([, key]) => key,
  );
  expect(order).toEqual(["0", `${items.length - 1}`]);
});

test("eachAtOnce limits how many run at once, keeps the order for each key, and stops at the first error", async () => {
  let now = 0;
  let most = 0;
  const ended: number[] = [];
  await eachAtOnce(
    Array.from({ length: 40 }, (_, i) => i),
    5,
    async (i) => {
      most = Math.max(most, ++now);
      await new Promise((resolve) => setImmediate(resolve));
      now--;
      ended.push(i);
    },
    (i) => String(i % 3),
  );
  expect(most).toBeLessThanOrEqual(3);
  expect(ended).toHaveLength(40);
  for (const k of [0, 1, 2]) {
    const mine = ended.filter((i) => i % 3 === k);
    expect(mine).toEqual(mine.toSorted((a, b) => a - b));
  }
  let started = 0;
  const failing = eachAtOnce(Array.from({ length: 100 }), 2, async () => {
    if (++started === 3) throw new Error("third");
  });
  await expect(failing).rejects.toThrow("third");
  expect(started).toBeLessThan(8);
});
