/**
 * A node builds the hash trees of its partitions when it starts, when a partition has grown, and when a tree may be
 * wrong (I45).
 */
import { describe, expect, it } from "vitest";
import { run } from "../../../src/base/task.js";
import { Forest } from "../../../src/merkle/forest.js";
import { NO_DIGEST } from "../../../src/merkle/sum.js";
import { TreeKeeper, WRONG_TREE } from "../../../src/node/anti-entropy/tree-keeper.js";
import { Timeline } from "../timeline.js";
import { TestStorage } from "../test-storage.js";

const PARTITIONS = 64;
const BITS = 6;
const hashOf = (partition: number, i: number): bigint => (BigInt(partition) << 58n) | (BigInt(i * 256) << 32n);

function setup(readDelayMs = 0) {
  const timeline = new Timeline();
  const storage = new TestStorage((delayMs, run) => void timeline.after(delayMs, run));
  storage.readDelayMs = readDelayMs;
  const forest = new Forest(BITS);
  const log: string[] = [];
  const owned = new Set(Array.from({ length: PARTITIONS }, (_, partition) => partition));
  const keeper = new TreeKeeper({
    clock: {
      monotonicMs: () => timeline.nowMs,
      wallMs: () => timeline.nowMs,
      after: (delayMs, run) => timeline.after(delayMs, run),
    },
    storage,
    forest,
    log: (_level, event) => void log.push(event),
    isOwned: (partition) => owned.has(partition),
  });
  run(keeper.run());
  /** Updates the tree first and then the store, like a replica. */
  const write = (partition: number, i: number, before: bigint, after: bigint): void => {
    const hash = hashOf(partition, i);
    keeper.changed(partition, hash, before, after);
    const key = Uint8Array.of((i * 256) & 0xff, i & 0xff, i >> 8);
    const value = after === NO_DIGEST ? undefined : new Uint8Array(1);
    storage.apply({ records: [{ partition, hash, key, value, digest: after, mark: 0, tag: 0 }] }, () => {});
  };
  return { timeline, storage, forest, log, owned, keeper, write };
}

describe.each([0, 5])("a tree keeper, on a store that answers after %i ms", (readDelayMs) => {
  it("builds a tree for every owned partition, and drops it when the node no longer owns the partition", () => {
    const { timeline, forest, owned, keeper, write } = setup(readDelayMs);
    write(3, 1, NO_DIGEST, 9n);
    owned.delete(5);
    keeper.placementsChanged(PARTITIONS);
    expect(keeper.lacksTrees).toBe(true);
    timeline.run(5_000);
    expect(keeper.lacksTrees).toBe(false);
    expect(forest.keysOf(3)).toBe(1);
    expect(forest.has(4)).toBe(true);
    expect(forest.has(5)).toBe(false);
    owned.delete(3);
    owned.add(5);
    keeper.placementsChanged(PARTITIONS);
    timeline.run(5_000);
    expect([forest.has(3), forest.has(5)]).toEqual([false, true]);
  });

  it("gives the leaves of a large key's items subtrees, in small steps and while they are written (I402)", () => {
    const { timeline, storage, forest, keeper, log, write } = setup(readDelayMs);
    // These share 16 bits, and are spread over the next 16.
    const item = (i: number): number => ((i * 40_503) & 0xffff) / 256;
    const writeItem = (i: number, before: bigint, after: bigint): void => write(7, item(i), before, after);
    for (let i = 0; i < 11_000; i++) writeItem(i, NO_DIGEST, 5n);
    const scanIndex = storage.scanIndex.bind(storage);
    let added = 11_000;
    let longest = 0;
    storage.scanIndex = (partition, from, to, visit, done) => {
      let visited = 0;
      const counting: typeof visit = (entry) => ((longest = Math.max(longest, ++visited)), visit(entry));
      scanIndex(partition, from, to, counting, (result) => {
        for (const end = added + 10; partition === 7 && added < end; added++) {
          writeItem(added, NO_DIGEST, 5n);
          writeItem(added - 11_000, 5n, 6n);
        }
        done(result);
      });
    };
    keeper.placementsChanged(PARTITIONS);
    timeline.run(5_000);
    const tree = forest.treeOf(7);
    expect(tree.keys).toBe(added);
    expect(longest).toBeLessThanOrEqual(5_001);
    expect(tree.keysAt({ level: 8, path: Number(hashOf(7, item(1)) >> 32n) })).toBeLessThanOrEqual(256);
    keeper.check(7);
    timeline.run(5_000);
    expect(log).toEqual([]);
  });

  it("builds a deeper tree for a partition that has grown, including the keys written in the meantime", () => {
    const { timeline, forest, keeper, log, write } = setup(readDelayMs);
    keeper.placementsChanged(PARTITIONS);
    timeline.run(5_000);
    const level = forest.treeOf(7).level;
    for (let i = 0; i < 1_000; i++) {
      write(7, i, NO_DIGEST, 5n);
      timeline.run(1);
    }
    timeline.run(5_000);
    expect(forest.treeOf(7).level).toBe(level + 1);
    expect(forest.keysOf(7)).toBe(1_000);
    const root = forest.root(7);
    keeper.doubt(7);
    timeline.run(5_000);
    expect(forest.root(7)).toBe(root);
    expect([log, keeper.mismatches]).toEqual([[], 0]);
  });

  it("replaces and reports a tree that does not match the store", () => {
    const { timeline, forest, keeper, log, write } = setup(readDelayMs);
    keeper.placementsChanged(PARTITIONS);
    timeline.run(5_000);
    write(2, 1, NO_DIGEST, 5n);
    const right = forest.root(2);
    forest.changed(2, hashOf(2, 9), NO_DIGEST, 6n);
    keeper.check(2);
    timeline.run(5_000);
    expect(keeper.mismatches).toBe(1);
    expect(log).toEqual([WRONG_TREE]);
    expect(forest.root(2)).toBe(right);
  });

  it("does not report a tree that differs by a record which the store has found damaged since", () => {
    const { timeline, storage, forest, keeper, log, write } = setup(readDelayMs);
    keeper.placementsChanged(PARTITIONS);
    timeline.run(5_000);
    const empty = forest.root(2);
    write(2, 1, NO_DIGEST, 5n);
    storage.scanIndex = (_partition, _from, _to, _visit, done) => done({ damaged: 1, hashes: [hashOf(2, 1)] });
    keeper.check(2);
    timeline.run(5_000);
    expect(forest.root(2)).toBe(empty);
    expect(log).toEqual([]);
  });

  it("drops a tree that may be wrong and builds it again; builds a requested tree only for an owned partition", () => {
    const { timeline, forest, owned, keeper, write } = setup(readDelayMs);
    owned.delete(9);
    keeper.placementsChanged(PARTITIONS);
    timeline.run(5_000);
    write(1, 1, NO_DIGEST, 5n);
    keeper.doubt(1);
    expect(forest.root(1)).toBeUndefined();
    // While the tree is built, a key is written and the tree becomes doubtful again.
    timeline.run(101);
    write(1, 2, NO_DIGEST, 5n);
    keeper.doubt(1);
    timeline.run(5_000);
    expect(forest.keysOf(1)).toBe(2);
    keeper.want(9);
    timeline.run(1_000);
    expect(forest.has(9)).toBe(false);
    owned.add(9);
    keeper.want(9);
    timeline.run(1_000);
    expect(forest.has(9)).toBe(true);
  });
});
