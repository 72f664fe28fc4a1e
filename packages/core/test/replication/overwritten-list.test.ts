/** The list of overwritten values equals a plain one, and keeps to its limits (I175). */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { OverwrittenList, type OverwrittenEntry } from "../../src/replication/overwritten-list.js";
import { count } from "../counts.js";

const limits = { versionsMax: 3, perMinuteMax: 2, keyKiBMax: 8, nodeKiBMax: 24, kiBPerSecond: 1_000_000 };

/** The same rules on arrays of objects. */
class PlainList {
  entries: OverwrittenEntry[] = [];

  isBusy(hash: bigint, nowMs: number): boolean {
    const recent = this.entries.filter((each) => each.hash === hash && each.at > (nowMs - 60_000) * 1_024);
    return recent.length >= limits.perMinuteMax;
  }

  add(entry: OverwrittenEntry): void {
    const { hash } = entry;
    const older = this.entries.filter((each) => each.hash === hash).reverse();
    let kiB = entry.sizeKiB;
    const kept = older.filter(({ sizeKiB }, at) => (kiB += sizeKiB) <= limits.keyKiBMax && at < limits.versionsMax - 1);
    this.entries = this.entries.filter((each) => each.hash !== hash || kept.includes(each));
    this.entries.push(entry);
    while (this.entries.reduce((sum, { sizeKiB }) => sum + sizeKiB, 0) > limits.nodeKiBMax) this.entries.shift();
  }

  removeBefore(ms: number): void {
    this.entries = this.entries.filter(({ at }) => at >= ms * 1_024);
  }
}

/** What is on disk: each value under its key's hash and slot. */
type Disk = Map<string, OverwrittenEntry>;

const steps = fc.array(
  fc.record({
    key: fc.nat(12),
    bytes: fc.integer({ min: 1, max: 6_000 }),
    waitMs: fc.integer({ min: 1, max: 30_000 }),
    after: fc.constantFrom("go on", "go on", "go on", "restart", "remove old ones"),
  }),
  { maxLength: 200 },
);

it("keeps the newest values within the limits of each key and of the node, also over restarts", async () => {
  await fc.assert(
    fc.property(steps, (all) => {
      let list = new OverwrittenList(limits);
      const plain = new PlainList();
      const disk: Disk = new Map();
      const remove = (hash: bigint, slot: number): void => void disk.delete(`${hash}/${slot}`);
      let nowMs = 1_800_000_000_000;
      for (const { key, bytes, waitMs, after } of all) {
        nowMs += waitMs;
        // Keys 0 to 3 share a hash chain with others.
        const hash = BigInt(key % 4) + (BigInt(key) << 40n);
        const isBusy = plain.isBusy(hash, nowMs);
        const entry = list.add(hash, bytes, nowMs, remove);
        expect(entry === undefined).toBe(isBusy);
        if (entry !== undefined) disk.set(`${hash}/${entry.slot}`, entry);
        if (entry !== undefined) plain.add(entry);
        if (after === "remove old ones") {
          list.removeBefore(nowMs - 90_000, 1_000, remove);
          plain.removeBefore(nowMs - 90_000);
        }
        if (after === "restart") {
          list = new OverwrittenList(limits);
          list.load([...disk.values()]);
        }
        const times = [...disk.values()].map(({ at }) => at).sort((a, b) => a - b);
        expect(times).toEqual(plain.entries.map(({ at }) => at));
        expect([list.count, list.kiB]).toEqual([
          plain.entries.length,
          plain.entries.reduce((sum, { sizeKiB }) => sum + sizeKiB, 0),
        ]);
      }
    }),
    { numRuns: count(200, 5_000) },
  );
});

it("stays small when one key is overwritten a million times, and keeps what others had", () => {
  const list = new OverwrittenList({
    versionsMax: 16,
    perMinuteMax: 8,
    keyKiBMax: 1_024,
    nodeKiBMax: 1_024,
    kiBPerSecond: 1_000,
  });
  const removed: bigint[] = [];
  list.add(7n, 100, 1, (hash) => removed.push(hash));
  for (let n = 0; n < 1_000_000; n++) list.add(9n, 100, n * 10, (hash) => removed.push(hash));
  expect([list.count, removed]).toEqual([17, []]);
});

it("keeps a part of a burst, and under lasting load only so much each second", () => {
  const list = new OverwrittenList({
    versionsMax: 16,
    perMinuteMax: 8,
    keyKiBMax: 64,
    nodeKiBMax: 1_000,
    kiBPerSecond: 10,
  });
  const keptOf = (values: number, nowMs: number): number => {
    let kept = 0;
    for (let n = 0; n < values; n++)
      if (list.add(BigInt(nowMs * 1_000 + n), 1_000, nowMs, () => {}) !== undefined) kept++;
    return kept;
  };
  expect(keptOf(500, 1_000_000)).toBe(125);
  expect(keptOf(500, 1_001_000)).toBe(10);
  expect(keptOf(500, 1_011_000)).toBe(100);
});
