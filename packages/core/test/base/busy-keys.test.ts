import * as fc from "fast-check";
import { expect, test } from "vitest";
import { BusyKeys } from "../../src/base/busy-keys.js";
import { joined } from "../../src/base/bytes.js";

// Few different halves, so that hashes repeat, share one half, and share their slot.
const half = fc.integer({ min: -12, max: 12 });
const step = fc.tuple(half, half, fc.option(fc.nat(), { freq: 3 }));
const ascending = (numbers: Iterable<number>) => [...numbers].sort((a, b) => a - b);

test("behaves like a Map, also while it grows", async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 600, maxLength: 900 }), (steps) => {
      const keys = new BusyKeys<number>();
      const model = new Map<bigint, number>();
      for (const [high, low, value] of steps) {
        const hash = joined(high, low);
        expect(keys.get(hash)).toBe(model.get(hash));
        for (const each of [keys, model]) {
          if (value === null) each.delete(hash);
          else each.set(hash, value);
        }
      }
      expect(ascending(keys.values())).toEqual(ascending(model.values()));
      for (const [hash, value] of model) {
        expect(keys.get(hash)).toBe(value);
        keys.delete(hash);
      }
      expect(keys.values()).toEqual([]);
    }),
    { numRuns: 20 },
  );
});
