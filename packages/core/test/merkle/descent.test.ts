/**
 * An exchange finds exactly the keys that differ, at a cost that depends on their number and not on the number of all
 * keys (I46).
 */
import * as fc from "fast-check";
import { describe, expect, it, vi } from "vitest";
import { partitionOf } from "../../src/base/key-id.js";
import { Rng } from "../../src/base/rng.js";
import {
  answerTo,
  Descent,
  differencesOf,
  QUESTIONS_AT_ONCE,
  type Difference,
  type KeyDigest,
  type NodeAnswer,
} from "../../src/merkle/descent.js";
import { Forest } from "../../src/merkle/forest.js";
import { PartitionSet } from "../../src/merkle/partition-set.js";
import { hashesUnder, type Prefix } from "../../src/merkle/prefix.js";

const BITS = 8;
const PARTITIONS = 2 ** BITS;
const ALL = PartitionSet.of(
  PARTITIONS,
  Array.from({ length: PARTITIONS }, (_, partition) => partition),
);

/** One side of the exchange: its keys and their hash trees. */
class Side {
  readonly forest = new Forest(BITS);

  constructor(readonly keys: ReadonlyMap<bigint, bigint>) {
    for (const partition of ALL) this.forest.begin(partition);
    for (const [hash, digest] of keys) this.forest.found(partitionOf(hash, PARTITIONS), hash, digest);
    for (const partition of ALL) this.forest.finish(partition);
    for (const partition of ALL) {
      const tree = this.forest.treeOf(partition);
      for (let leaf = tree.takeFullLeaf(); leaf !== undefined; leaf = tree.takeFullLeaf()) {
        this.forest.begin(partition, leaf);
        for (const { hash, digest } of this.list(leaf)) this.forest.found(partition, hash, digest);
        expect(this.forest.finish(partition)).toBe(true);
      }
    }
  }

  list(prefix: Prefix): KeyDigest[] {
    const { from, to } = hashesUnder(prefix);
    return [...this.keys].filter(([hash]) => hash >= from && hash <= to).map(([hash, digest]) => ({ hash, digest }));
  }
}

interface Found {
  readonly differences: readonly Difference[];
  readonly messages: number;
  /** The number of nodes asked about and of keys listed in answers: together they determine the bytes sent. */
  readonly nodes: number;
  readonly listed: number;
}

function exchange(mine: Side, theirs: Side): Found {
  const descent = new Descent(mine.forest, ALL);
  const differences: Difference[] = [];
  let messages = 0;
  let nodes = 0;
  let listed = 0;
  for (;;) {
    const questions = descent.next();
    if (questions.length === 0) return { differences, messages, nodes, listed };
    messages++;
    nodes += questions.length;
    const answers = questions.map((question): NodeAnswer => {
      const said = answerTo(theirs.forest, ALL, question);
      expect(said).toBeDefined();
      const keys = said === "list" ? theirs.list(question) : [];
      listed += keys.length;
      return said === "list" ? { kind: "keys", keys } : (said as NodeAnswer);
    });
    const leaves = descent.answer(answers);
    expect(leaves).toBeDefined();
    for (const leaf of leaves ?? []) differences.push(...differencesOf(mine.list(leaf.prefix), leaf.theirs));
  }
}

const byHash = (a: Difference, b: Difference): number => (a.hash < b.hash ? -1 : 1);

function randomKeys(rng: Rng, count: number): Map<bigint, bigint> {
  const u64 = (): bigint => (BigInt(rng.u32()) << 32n) | BigInt(rng.u32());
  return new Map(Array.from({ length: count }, () => [u64(), u64() | 1n]));
}

/** A copy in which `count` keys are missing or have another digest. */
function differing(rng: Rng, keys: ReadonlyMap<bigint, bigint>, count: number): Map<bigint, bigint> {
  const other = new Map(keys);
  for (const hash of rng.shuffle([...keys.keys()]).slice(0, count)) {
    const kind = rng.below(3);
    if (kind === 0) other.delete(hash);
    else other.set(hash, (keys.get(hash) as bigint) ^ 2n);
  }
  return other;
}

describe("a descent", () => {
  it("finds exactly the keys that differ, between trees of any depth", async () => {
    const cases = fc.record({ seed: fc.nat(), keys: fc.integer({ min: 0, max: 400 }), differing: fc.nat(60) });
    await fc.assert(
      fc.property(cases, fc.boolean(), ({ seed, keys, differing: count }, isFar) => {
        const rng = new Rng(seed);
        const here = randomKeys(rng, keys);
        const there = differing(rng, here, count);
        // One side has many more keys with one prefix, so its tree is deeper there.
        if (isFar) for (let i = 0n; i < 700n; i++) there.set((7n << 56n) | (i << 44n), 5n);
        const expected = differencesOf(
          [...here].map(([hash, digest]) => ({ hash, digest })),
          [...there].map(([hash, digest]) => ({ hash, digest })),
        );
        const found = exchange(new Side(here), new Side(there));
        expect([...found.differences].sort(byHash)).toEqual([...expected].sort(byHash));
        const back = exchange(new Side(there), new Side(here));
        expect(back.differences.length).toBe(expected.length);
      }),
      { numRuns: 40 },
    );
  });

  it("has a cost that depends on the number of differing keys, not of all keys", () => {
    const cost = (keys: number, count: number): Found => {
      const rng = new Rng(keys + count);
      const here = randomKeys(rng, keys);
      return exchange(new Side(here), new Side(differing(rng, here, count)));
    };
    for (const keys of [1_000, 10_000, 40_000]) {
      for (const count of [1, 10, 100]) {
        const { differences, nodes, messages, listed } = cost(keys, count);
        expect(differences.length).toBe(count);
        // With up to 40,000 keys in 256 partitions a path has four nodes at most, from the root to a leaf.
        expect(nodes).toBeLessThanOrEqual(1 + 4 * count);
        expect(messages).toBeLessThanOrEqual(5 + Math.ceil((4 * count) / QUESTIONS_AT_ONCE));
        expect(listed).toBeLessThanOrEqual(count * 80);
      }
    }
  });

  describe("among the items of one key, whose hashes begin with the same 16 bits (I402)", () => {
    const rng = new Rng(3);
    const items = new Map(
      [...randomKeys(rng, 20_000)].map(([hash, digest]) => [(0x4277n << 48n) | (hash >> 16n), digest]),
    );

    it("lists few of them for each that differs", () => {
      const { differences, listed } = exchange(new Side(items), new Side(differing(rng, items, 10)));
      expect(differences.length).toBe(10);
      expect(listed).toBeLessThanOrEqual(10 * 80);
    });

    it("finds all that one side lacks, in short lists", () => {
      const full = new Side(items);
      const list = vi.spyOn(full, "list");
      expect(exchange(new Side(new Map()), full).differences.length).toBe(items.size);
      expect(Math.max(...list.mock.results.map(({ value }) => (value as KeyDigest[]).length))).toBeLessThanOrEqual(
        2_048,
      );
    });
  });

  it("asks a single question when nothing differs", () => {
    const keys = randomKeys(new Rng(1), 500);
    expect(exchange(new Side(keys), new Side(keys))).toMatchObject({ differences: [], messages: 1, nodes: 1 });
  });

  it("refuses answers that do not match its questions", () => {
    const descent = new Descent(new Side(new Map()).forest, ALL);
    expect(descent.next().length).toBe(1);
    expect(descent.answer([])).toBeUndefined();
    const sums = Array.from({ length: 16 }, () => 1n);
    expect(descent.answer([{ kind: "children", sums }])).toEqual([]);
    expect(descent.next().length).toBe(16);
    expect(descent.answer([{ kind: "children", sums }])).toBeUndefined();
  });

  it("is incomplete when a tree was discarded during the exchange", () => {
    const side = new Side(new Map([[1n, 1n]]));
    const descent = new Descent(side.forest, ALL);
    side.forest.forget(3);
    expect(descent.next()).toEqual([]);
    expect(descent.isIncomplete).toBe(true);
  });

  it("is complete when all its trees have stayed", () => {
    const descent = new Descent(new Side(new Map([[1n, 1n]])).forest, ALL);
    expect(descent.next()).toHaveLength(1);
    expect(descent.isIncomplete).toBe(false);
  });

  it("does not answer questions for all keys, or about a partition whose tree was discarded", () => {
    const side = new Side(new Map([[1n, 1n]]));
    expect(answerTo(side.forest, ALL, { level: 0, path: 0, keys: true })).toBeUndefined();
    expect(answerTo(side.forest, ALL, { level: 2, path: 3, keys: true })).toBe("list");
    side.forest.forget(3);
    expect(answerTo(side.forest, ALL, { level: 2, path: 3, keys: true })).toBeUndefined();
    expect(answerTo(side.forest, ALL, { level: 0, path: 0, keys: false })).toBeUndefined();
  });

  it("never leaves the partitions of the exchange, even if a faulty member asks for others or returns them", () => {
    const forest = new Forest(BITS);
    forest.begin(5);
    forest.finish(5);
    const five = PartitionSet.of(PARTITIONS, [5]);
    expect(answerTo(forest, five, { level: 2, path: 5, keys: true })).toBe("list");
    expect(answerTo(forest, five, { level: 2, path: 6, keys: true })).toBeUndefined();
    expect(answerTo(forest, five, { level: 3, path: 6 * 16, keys: false })).toBeUndefined();
    const descent = new Descent(forest, five);
    const sums = Array.from({ length: 16 }, () => 7n);
    expect(descent.next().length).toBe(1);
    descent.answer([{ kind: "children", sums }]);
    const below = descent.next();
    descent.answer(below.map(() => ({ kind: "children", sums })));
    expect(descent.next()).toEqual([{ level: 2, path: 5, keys: true }]);
  });
});
