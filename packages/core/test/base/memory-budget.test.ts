/**
 * The memory that all connections of a server port may use together. If it is used up, connections with a slow peer are
 * closed first.
 */
import { describe, expect, test } from "vitest";
import { MemoryBudget, type MemoryAccount } from "../../src/base/memory-budget.js";

const KIB = 1024;

interface Client {
  readonly account: MemoryAccount;
  readonly name: string;
}

function world(bytesMax: number, share = bytesMax): { budget: MemoryBudget; cut: string[]; open: typeof open } {
  const budget = new MemoryBudget(bytesMax, share);
  const cut: string[] = [];
  const open = (name: string, address: string, bytes: number, atMs = 0): Client => {
    const account = budget.open(address, atMs, () => cut.push(name));
    expect(account.take(bytes, atMs)).toBe(true);
    return { account, name };
  };
  return { budget, cut, open };
}

describe("the memory budget for connections", () => {
  test("counts the bytes that connections hold, and none after they were closed", () => {
    const { budget, open } = world(100 * KIB);
    const { account } = open("a", "1", 40 * KIB);
    account.release(10 * KIB);
    expect(budget.bytes).toBe(30 * KIB);
    account.close();
    account.close();
    account.release(5);
    expect([budget.bytes, budget.connections]).toEqual([0, 0]);
  });

  test("closes the connection whose peer has been silent for longest, and none that makes progress", () => {
    const { cut, open } = world(100 * KIB);
    const quick = open("quick", "1", 30 * KIB);
    open("silent", "1", 30 * KIB, 500);
    open("more silent", "1", 30 * KIB);
    quick.account.moved(1024 * KIB);
    open("new", "1", 20 * KIB, 2_000);
    expect(cut).toEqual(["more silent"]);
  });

  test("closes idle connections after those with late peers, and none for which this node is working", () => {
    const { cut, open } = world(100 * KIB);
    const working = open("working", "1", 30 * KIB);
    working.account.wait("node", 0);
    open("idle", "1", 30 * KIB).account.wait("nothing", 10);
    open("late", "1", 30 * KIB);
    const last = open("new", "1", 60 * KIB, 10_000);
    expect(cut).toEqual(["late", "idle"]);
    expect(last.account.take(30 * KIB, 10_000)).toBe(false);
  });

  test("closes busy connections of an address above its share if another address needs memory, but not for the same address", () => {
    const { cut, open } = world(100 * KIB, 40 * KIB);
    for (let i = 0; i < 9; i++) open(`flood ${i}`, "evil", 10 * KIB).account.wait("node", 0);
    const more = open("flood 9", "evil", 10 * KIB);
    more.account.wait("node", 0);
    expect(more.account.take(10 * KIB, 5)).toBe(false);
    expect(cut).toEqual([]);
    open("ordinary", "good", 20 * KIB, 5);
    expect(cut.length).toBeGreaterThanOrEqual(2);
  });
});

describe("a small limit that large requests have filled (I1573)", () => {
  function filled(): { budget: MemoryBudget; cut: string[] } {
    const budget = new MemoryBudget(4096 * KIB, 4096 * KIB, { connections: 1, bytesMax: 16_384 * KIB });
    const cut: string[] = [];
    budget.open("a", 0, () => cut.push("idle")).wait("nothing", 0);
    for (let i = 0; i < 5; i++) {
      const large = budget.open("a", 0, () => cut.push("large"));
      expect(large.take(1024 * KIB, 0)).toBe(true);
      large.wait("node", 0);
    }
    return { budget, cut };
  }

  test("still takes a small one", () => {
    const { budget, cut } = filled();
    expect(budget.open("a", 0, () => {}).take(32 * KIB, 0)).toBe(true);
    expect(cut).toEqual([]);
  });

  test("closes an idle connection for a large one only when its client has paused", () => {
    const { budget, cut } = filled();
    expect(budget.open("a", 100, () => {}).take(1024 * KIB, 100)).toBe(false);
    expect(cut).toEqual([]);
    budget.open("a", 2_000, () => {}).take(1024 * KIB, 2_000);
    expect(cut).toEqual(["idle"]);
  });
});
