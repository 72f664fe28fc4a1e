/** The index of a partition behaves like a sorted list under any additions and removals, and stays within 40 bytes a key (decision 13). */
import { Rng } from "@kvorum/core";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { count } from "../../../core/test/counts.js";
import { ENTRY_WORDS, EntryTable, word } from "../../src/index/entry-table.js";
import { KeyIndex } from "../../src/index/key-index.js";
import { PartitionIndex } from "../../src/index/partition-index.js";
import type { SegmentSet } from "../../src/segment.js";

interface Key {
  readonly high: number;
  readonly low: number;
  readonly fingerprint: number;
}

function entryOf({ high, low, fingerprint }: Key, offset: number): Uint32Array {
  const entry = new Uint32Array(ENTRY_WORDS);
  entry[word.hashHigh] = high;
  entry[word.hashLow] = low;
  entry[word.fingerprint] = fingerprint;
  entry[word.offset] = offset;
  entry[word.slotAndSize] = (1 << 16) | 5;
  return entry;
}

const shown = (entries: Uint32Array): string[] =>
  Array.from({ length: entries.length / ENTRY_WORDS }, (_, i) => {
    const at = i * ENTRY_WORDS;
    return [entries[at], entries[at + 1], entries[at + word.fingerprint], entries[at + word.offset]].join("/");
  });

/** Hashes at the limits, close together, equal, and random. */
const half = fc.oneof(
  fc.constantFrom(0, 1, 0x8000_0000, 0xffff_ffff),
  fc.nat(40),
  fc.integer({ min: 0, max: 0xffff_ffff }),
);
const key = fc.record({ high: half, low: half, fingerprint: fc.nat(2) });
const step = fc.record({ key, isPut: fc.boolean() });

const byHash = (a: Key, b: Key): number => a.high - b.high || a.low - b.low;
const isWithin = ({ high, low }: Key, from: Key, to: Key): boolean =>
  byHash({ high, low, fingerprint: 0 }, from) >= 0 && byHash({ high, low, fingerprint: 0 }, to) <= 0;

describe("a table of entries", () => {
  it("equals a plain map under any puts and removals, and gives any range of hashes in order", async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 200 }), key, key, (steps, from, to) => {
        const table = new EntryTable();
        const model = new Map<string, { key: Key; offset: number }>();
        steps.forEach(({ key: each, isPut }, offset) => {
          const name = `${each.high}/${each.low}/${each.fingerprint}`;
          const at = table.find(each.high, each.low, each.fingerprint);
          expect(at >= 0).toBe(model.has(name));
          if (at >= 0) table.removeAt(at);
          model.delete(name);
          if (!isPut) return;
          table.insert(entryOf(each, offset), 0);
          model.set(name, { key: each, offset });
        });
        expect(table.count).toBe(model.size);
        const held = [...model.values()].toSorted((a, b) => byHash(a.key, b.key));
        const expected = (of: typeof held): string[] =>
          of.map(({ key: { high, low, fingerprint }, offset }) => [high, low, fingerprint, offset].join("/"));
        // Entries with the same hash may be in any order.
        expect(shown(table.all()).toSorted()).toEqual(expected(held).toSorted());
        const hashes = (entries: readonly string[]): string[] =>
          entries.map((each) => each.split("/").slice(0, 2).join("/"));
        expect(hashes(shown(table.all()))).toEqual(hashes(expected(held)));
        const range = held.filter(({ key: each }) => isWithin(each, from, to));
        const found = shown(table.range(from.high, from.low, to.high, to.low));
        expect(found.toSorted()).toEqual(expected(range).toSorted());
      }),
      { numRuns: count(300, 10_000) },
    );
  });

  it("takes at most 40 bytes a key, at any number of keys from 1,000 on, and finds each within a few slots", () => {
    const rng = new Rng(1);
    const table = new EntryTable();
    let most = 0;
    for (let i = 1; i <= 20_000; i++) {
      // As in a cluster of 256 partitions: all keys share the upper byte of their hash.
      table.insert(entryOf({ high: 0x4200_0000 + (rng.u32() >>> 8), low: rng.u32(), fingerprint: i }, i), 0);
      if (i >= 1_000) most = Math.max(most, table.bytes / i);
    }
    expect(most).toBeLessThanOrEqual(40);
  });
});

describe("the index of a partition with the items of ordered keys (I401)", () => {
  /** One key with most of the items, keys with a few hundred, and plain keys between them. */
  function itemsOf(rng: Rng, total: number): Key[] {
    return Array.from({ length: total }, (_, i) => {
      const prefix = i % 4 > 1 ? 0x77 : i % 4 === 1 ? 8 * rng.below(32) : rng.below(256);
      return { high: 0x4200_0000 + (prefix << 16) + rng.below(0x1_0000), low: rng.u32(), fingerprint: i };
    });
  }

  it.each(["random", "rising"])("has no long runs and stays small, if they are added in %s order", (order) => {
    const keys = itemsOf(new Rng(1), count(30_000, 1_000_000));
    const index = new PartitionIndex();
    for (const each of order === "rising" ? keys.toSorted(byHash) : keys) index.insert(entryOf(each, 1), 0);
    const distances = keys.map(({ high, low }) => index.tableOf(high).distanceOf(high, low));
    expect(distances.reduce((sum, each) => sum + each) / keys.length).toBeLessThan(40);
    expect(distances.reduce((most, each) => Math.max(most, each))).toBeLessThan(256);
    expect(index.tables.reduce((sum, { bytes }) => sum + bytes, 0) / keys.length).toBeLessThanOrEqual(44);
  });

  it("I2522: gives back the memory of removed keys, and still finds the others", () => {
    const index = new KeyIndex({ at: () => ({ gain() {}, lose() {}, unitsAt() {} }) } as unknown as SegmentSet);
    const keys = itemsOf(new Rng(3), 20_000);
    for (const each of keys) index.put(0, entryOf(each, 1));
    const held = keys.splice(0, 2_000);
    for (const each of keys) index.remove(0, each);
    expect(index.bytes / held.length).toBeLessThan(80);
    expect(shown(index.all(0))).toEqual(held.toSorted(byHash).flatMap((each) => shown(entryOf(each, 1))));
    expect(held.every((each) => index.find(0, each) !== undefined)).toBe(true);
  });

  it("gives any range in order and in small parts, also after tables were emptied", () => {
    const rng = new Rng(2);
    const index = new KeyIndex({ at: () => ({ gain() {}, lose() {}, unitsAt() {} }) } as unknown as SegmentSet);
    const keys = itemsOf(rng, 20_000);
    for (const each of keys) index.put(0, entryOf(each, 1));
    const isGone = ({ high }: Key): boolean => high < 0x4220_0000 || (high >= 0x4278_0000 && high < 0x42c0_0000);
    expect(keys.filter(isGone).every((each) => index.remove(0, each))).toBe(true);
    const back = keys.filter(isGone).slice(0, 50);
    for (const each of back) index.put(0, entryOf(each, 1));
    const held = [...keys.filter((each) => !isGone(each)), ...back].sort(byHash);
    expect(held.every((each) => index.find(0, each) !== undefined)).toBe(true);
    const hashOf = ({ high, low }: Key): bigint => (BigInt(high) << 32n) | BigInt(low);
    for (const [first, last] of [
      [0, held.length - 1],
      [5, 5],
      [3_000, 9_000],
    ] as const) {
      const parts = [...index.range(0, hashOf(held[first] as Key), hashOf(held[last] as Key))];
      expect(Math.max(...parts.map(({ length }) => length / ENTRY_WORDS))).toBeLessThan(2_500);
      expect(parts.flatMap(shown)).toEqual(held.slice(first, last + 1).flatMap((each) => shown(entryOf(each, 1))));
    }
  });
});

it("a start gives each large collection its own table at once, and finds every key", () => {
  const rng = new Rng(1);
  const counts = new Map([
    [7, 300],
    [1, 2],
    [3, 1],
    [200, 3],
    [8, 150],
    [90, 1],
  ]);
  const index = new PartitionIndex(counts);
  const keys = [...counts].flatMap(([group, length]) =>
    Array.from({ length }, () => ({ high: group * 0x1_0000 + rng.below(0x1_0000), low: rng.u32(), fingerprint: 0 })),
  );
  for (const each of keys) index.insert(entryOf(each, 0), 0, true);
  expect(index.tables.map((table) => table.count)).toEqual([3, 300, 150, 4]);
  expect(keys.filter(({ high, low }) => index.tableOf(high).find(high, low) < 0)).toEqual([]);
});
