/** The bytes of the receipts that a version carries. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { STAMP_MAX } from "../../src/base/hlc.js";
import { decodePast, encodePast, isPast, type PastOperation } from "../../src/versions/past-operation.js";
import { count } from "../counts.js";
import { dotAt, operationOf, stamp } from "./support.js";

const pastOf = (number: number, n = number): PastOperation => {
  const operation = operationOf(0);
  new DataView(operation.id.buffer).setUint32(12, number);
  return { operation: { id: operation.id, check: BigInt(number) }, dot: dotAt(7, n), stamp: stamp(number * 1_000) };
};

describe("replaced operations", () => {
  it("are decoded as they were encoded", async () => {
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
    await fc.assert(
      fc.property(fc.array(past), (operations) => {
        const bytes = encodePast(operations);
        expect(decodePast(bytes)).toEqual(operations);
      }),
      { numRuns: count(100, 10_000) },
    );
  });

  it("are told from bytes that another member sent by mistake", () => {
    const bytes = encodePast([pastOf(1), pastOf(2)]);
    expect([isPast(bytes), isPast(new Uint8Array())]).toEqual([true, true]);
    expect([isPast(bytes.subarray(0, -1)), isPast(Uint8Array.of(1, 2, 3))]).toEqual([false, false]);
  });

  it("have no numbers that are too large for a dot", () => {
    const { operation, dot, stamp: at } = pastOf(1);
    const { actor, n } = dot;
    const most = 2 ** 48 - 1;
    const largest = {
      operation,
      dot: { actor: { ...actor, boot: most, birth: most }, n: most },
      stamp: stamp(STAMP_MAX),
    };
    expect(isPast(encodePast([largest]))).toBe(true);
    for (const wrong of [
      { ...dot, n: most + 1 },
      { n, actor: { ...actor, boot: most + 1 } },
      { n, actor: { ...actor, birth: most + 1 } },
    ])
      expect(isPast(encodePast([{ operation, dot: wrong, stamp: at }]))).toBe(false);
  });
});
