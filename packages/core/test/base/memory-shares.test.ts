/** How the budget of memory is divided (I580), and how large requests pass a small share (I582). */
import { expect, test } from "vitest";
import { MemoryBudget } from "../../src/base/memory-budget.js";
import { ampleMemory, planMemory } from "../../src/base/memory-shares.js";

const MIB = 1024 * 1024;

test("I580: the shares add up to the budget, and no limit falls when it rises", () => {
  let before = planMemory(64 * MIB);
  for (let budget = 64; budget <= 8192; budget += 32) {
    const plan = planMemory(budget * MIB);
    const left = Object.values(plan.shares).reduce((rest, bytes) => rest - bytes, budget * MIB);
    expect(left >= 0 && left < 100, `${left} bytes of ${budget} MiB are left`).toBe(true);
    expect(Object.keys(plan.limits).filter((name) => plan.limits[name] < before.limits[name])).toEqual([]);
    before = plan;
  }
  expect(planMemory(2 ** 40).limits).toEqual(before.limits);
});

test("I580: 2 GiB give the limits of 0.2.0, and 1 GiB its memory of retries", () => {
  const released = {
    storeCacheBytes: 256,
    httpBytesMax: 160,
    peerBytesMax: 256,
    peerQueueBytesMax: 64,
    pagesBytesMax: 128,
    peerWritesBytesMax: 48,
    unflushedBytesMax: 64,
    readRepairBytesMax: 64,
    watchBufferBytes: 32,
  };
  for (const [name, mib] of Object.entries(released)) expect(ampleMemory[name], name).toBeGreaterThanOrEqual(mib * MIB);
  const { shares } = planMemory(1024 * MIB);
  expect(shares.retries).toBe(planMemory(2048 * MIB).shares.retries);
});

test("a limit with a flag of its own replaces its share, and no other", () => {
  expect(planMemory(512 * MIB, { orderBytes: MIB }).shares).toEqual({ ...planMemory(512 * MIB).shares, order: MIB });
});

function connections() {
  const budget = new MemoryBudget(4 * MIB, 4 * MIB, { connections: 1, bytesMax: 32 * MIB });
  return [0, 1, 2].map(() => {
    const account = budget.open("host", 0, () => {});
    account.wait("node", 0);
    return account;
  });
}

test("I582: one connection at a time exceeds the limit, and the others keep their room", () => {
  const [first, second, idle] = connections();
  idle.take(1000, 0);
  idle.wait("nothing", 0);
  expect([first.take(20 * MIB, 0), second.take(3 * MIB, 0), idle.isOpen]).toEqual([true, true, true]);
  expect([second.take(3 * MIB, 0), first.take(20 * MIB, 0)]).toEqual([false, false]);
  first.release(20 * MIB);
  expect(second.take(20 * MIB, 0)).toBe(true);
});

test("I582: a slow client loses the overdraft to the next large request", () => {
  const [slow, next] = connections();
  slow.take(10 * MIB, 0);
  slow.wait("peer", 0);
  expect([next.take(10 * MIB, 1_000), slow.isOpen]).toEqual([true, false]);
});
