/** Slow links can't take the memory of fast ones, and all stay within the room (I1063). */
import { expect, test } from "vitest";
import { Rng } from "../../src/base/rng.js";
import { Room } from "../../src/links/room.js";

const MB = 1_000_000;

/** Each link moves its states one after the other, at its rate in bytes per millisecond. */
function play(links: readonly { rate: number; bytes: () => number; fromMs?: number }[], forMs: number) {
  let nowMs = 0;
  let mostBytes = 0;
  const room = new Room(8 * MB, { monotonicMs: () => nowMs });
  const all = links.map((link) => ({ ...link, free: undefined, endMs: Infinity, done: 0, evicted: 0, waitedMs: 0 }));
  for (; nowMs < forMs; nowMs += 250) {
    room.tend();
    for (const [at, link] of all.entries()) {
      const end = (): void => {
        link.free();
        link.free = undefined;
        link.endMs = Infinity;
      };
      if (nowMs >= link.endMs) end(link.done++);
      if (link.free !== undefined || nowMs < (link.fromMs ?? 0)) continue;
      const bytes = link.bytes();
      const askedMs = nowMs;
      const run = (): void => {
        link.waitedMs = Math.max(link.waitedMs, nowMs - askedMs);
        link.endMs = nowMs + bytes / link.rate;
      };
      room.take({ link: `${at}`, bytes, run, evict: () => end(link.evicted++) }, (free) => (link.free = free));
    }
    mostBytes = Math.max(mostBytes, room.bytes);
  }
  for (const { free } of all) free?.();
  expect(room.bytes).toBe(0);
  return { all, mostBytes };
}

test("a fast link does not wait for 100 slow ones with large states, and each of these gets its turn", () => {
  const rng = new Rng(1);
  const slow = Array.from({ length: 100 }, () => ({ rate: 16, bytes: () => 300_000 + rng.below(600_000) }));
  const fast = { rate: 1_000, bytes: () => MB };
  const { all, mostBytes } = play([fast, ...slow, { ...fast, fromMs: 300_000 }], 1_200_000);
  // At first, the room has to find out which links are slow.
  expect(all[0].waitedMs).toBeLessThan(3_500);
  expect([all[0].evicted, all[101].waitedMs]).toEqual([0, 0]);
  expect(Math.min(...all.map(({ done }) => done))).toBeGreaterThan(0);
  expect(Math.max(...all.map(({ evicted }) => evicted))).toBeLessThan(5);
  expect(mostBytes).toBeLessThanOrEqual(8 * MB + 3 * MB);
});

test("links that stall give way, and small batches never wait", () => {
  const stalled = Array.from({ length: 5 }, () => ({ rate: 0, bytes: () => 60 * MB }));
  const later = [10_000, 60 * MB].map((bytes) => ({ rate: 100_000, bytes: () => bytes, fromMs: 1_000 }));
  const { all, mostBytes } = play([...stalled, ...later], 120_000);
  expect(all[5].waitedMs).toBe(0);
  expect(all[6].waitedMs).toBeLessThan(12_000);
  expect(all[6].done).toBeGreaterThan(100);
  expect(mostBytes).toBeLessThan(181 * MB);
});
