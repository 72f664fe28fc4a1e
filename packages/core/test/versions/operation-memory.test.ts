/**
 * The memory of replaced operations: keeps the newest ones, finds them by id and key, and copes with keys that are
 * written often.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { STAMP_MAX } from "../../src/base/hlc.js";
import { formatDot } from "../../src/versions/actor.js";
import { OperationMemory } from "../../src/versions/operation-memory.js";
import { decodePast, encodePast, endOfPast, isPast, type PastOperation } from "../../src/versions/past-operation.js";
import { count } from "../counts.js";
import { dotAt, operationOf, stamp } from "./support.js";

const pastOf = (number: number, n = number): PastOperation => {
  const operation = operationOf(0);
  new DataView(operation.id.buffer).setUint32(12, number);
  return { operation: { id: operation.id, check: BigInt(number) }, dot: dotAt(7, n), stamp: stamp(number * 1_000) };
};
const found = (memory: OperationMemory, key: bigint, number: number): string[] =>
  memory.find(key, pastOf(number).operation.id).map(({ dot }) => formatDot(dot));

describe("the operations that a replica remembers", () => {
  it("are decoded as they were encoded, each with its correct end", () => {
    const counter = fc.integer({ min: 1, max: 2 ** 48 - 1 });
    const past = fc.record({
      operation: fc.record({
        id: fc.uint8Array({ minLength: 16, maxLength: 16 }),
        check: fc.bigInt(0n, 2n ** 64n - 1n),
      }),
      dot: fc.record({
        actor: fc.record({ instance: counter, boot: counter, birth: counter, chain: fc.nat(65_535) }),
        n: counter,
      }),
      stamp: fc.integer({ min: 0, max: STAMP_MAX }).map(stamp),
    });
    fc.assert(
      fc.property(fc.array(past), (operations) => {
        const bytes = encodePast(operations);
        expect(decodePast(bytes)).toEqual(operations);
        let ends = 0;
        for (let at = 0; at < bytes.length; at = endOfPast(bytes, at)) ends++;
        expect(ends).toBe(operations.length);
      }),
      { numRuns: count(100, 10_000) },
    );
  });

  it("are told from bytes that another member sent by mistake", () => {
    const bytes = encodePast([pastOf(1), pastOf(2)]);
    expect([isPast(bytes), isPast(new Uint8Array())]).toEqual([true, true]);
    expect([isPast(bytes.subarray(0, -1)), isPast(Uint8Array.of(1, 2, 3))]).toEqual([false, false]);
  });

  it("have no numbers that are too large for a slot of the memory, and would reach into the next one", () => {
    const { operation, dot, stamp: at } = pastOf(1);
    const { actor, n } = dot;
    const most = 2 ** 48 - 1;
    const largest = {
      operation,
      dot: { actor: { ...actor, boot: most, birth: most }, n: most },
      stamp: stamp(STAMP_MAX),
    };
    const memory = new OperationMemory();
    memory.remember(1n, encodePast([largest, pastOf(2)]));
    expect(found(memory, 1n, 1)).toHaveLength(1);
    for (const wrong of [
      { ...dot, n: most + 1 },
      { n, actor: { ...actor, boot: most + 1 } },
      { n, actor: { ...actor, birth: most + 1 } },
    ])
      expect(isPast(encodePast([{ operation, dot: wrong, stamp: at }]))).toBe(false);
  });

  it("are found by their id and key, each dot once", () => {
    const memory = new OperationMemory();
    memory.remember(1n, encodePast([pastOf(1), pastOf(2)]));
    memory.remember(1n, encodePast([pastOf(1)]));
    memory.remember(1n, encodePast([pastOf(1, 9)]));
    expect(found(memory, 1n, 1)).toEqual(["000000000007.1.1:9", "000000000007.1.1:1"]);
    expect(found(memory, 1n, 2)).toEqual(["000000000007.1.1:2"]);
    expect(found(memory, 2n, 1)).toEqual([]);
    expect(found(memory, 1n, 3)).toEqual([]);
  });

  it("are the newest ones, however often the ring buffer has wrapped", () => {
    const memory = new OperationMemory(4_096);
    for (let number = 1; number <= 20_000; number++) {
      memory.remember(5n, encodePast([pastOf(number)]));
      if (number % 997 !== 0) continue;
      expect(found(memory, 5n, number)).toHaveLength(1);
      expect(found(memory, 5n, Math.max(1, number - 4_095))).toHaveLength(1);
      expect(found(memory, 5n, number - 4_096)).toHaveLength(0);
    }
  });
});

it("passes on the newest operations of a partition, also after the memory has grown or wrapped around", () => {
  for (const [slots, added] of [
    [1_024, 10],
    [2_048, 1_500],
    [1_024, 3_000],
  ] as const) {
    const [memory, next] = [new OperationMemory(slots), new OperationMemory()];
    const keyOf = (number: number): bigint => BigInt(number % 2) << 63n;
    for (let number = 1; number <= added; number++) memory.remember(keyOf(number), encodePast([pastOf(number)]));
    expect(memory.ofPartition(1, 2, Infinity)).toHaveLength(Math.min(slots, added) / 2);
    for (const { hash, past } of memory.ofPartition(0, 2, 2)) next.remember(hash, past);
    const isKnown = (age: number): boolean => found(next, keyOf(added - age), added - age).length > 0;
    expect([0, 1, 2, 3, 4].map(isKnown)).toEqual([true, false, true, false, false]);
  }
});
