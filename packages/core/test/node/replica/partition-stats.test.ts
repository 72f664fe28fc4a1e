/** The running counts of keys equal a full count, even if keys change while the full count runs. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { NO_VERSIONS, PartitionStats, type CountedKey } from "../../../src/node/replica/partition-stats.js";
import { count } from "../../counts.js";
import { testPrimitives } from "../../primitives.js";

const KEYS = 6;
const id = Buffer.from("b/k");
/** A key gets so many values, or loses its record; or the count goes on. */
const step = fc.option(fc.record({ key: fc.nat(KEYS - 1), values: fc.constantFrom(undefined, 0, 1) }), { freq: 2 });

function outlineOf(valued: number | undefined) {
  return valued === undefined ? undefined : { valued, expiries: [], mayConflict: false, versions: NO_VERSIONS };
}

describe("I568: the running counts of records and tombstones", () => {
  it("are right after any changes before, during and after the steps of a count", async () => {
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60, size: "max" }), (steps) => {
        const stats = new PartitionStats(testPrimitives);
        const held: (number | undefined)[] = [];
        function* counting(): Generator<boolean> {
          for (let from = 0; ; from = (from + 2) % KEYS) {
            stats.beginStep(0);
            yield false;
            const found = [from, from + 1]
              .filter((key) => held[key] !== undefined)
              .map((key): CountedKey => ({ hash: BigInt(key), bucket: "b", isTombstone: held[key] === 0 }));
            yield false;
            stats.endStep(0, found, from + 2 < KEYS ? BigInt(from + 2) : undefined);
            yield from + 2 === KEYS;
          }
        }
        const run = counting();
        let isCounted = false;
        for (const each of steps) {
          if (each === null) isCounted = run.next().value === true || isCounted;
          else {
            const key = { id, hash: BigInt(each.key), partition: 0 };
            stats.changed(key, outlineOf(held[each.key]), outlineOf(each.values));
            held[each.key] = each.values;
          }
          const expected = [0, 1].map((values) => held.filter((own) => own === values).length);
          if (isCounted) expect([stats.deadIn(0), stats.liveKeys(() => true)]).toEqual(expected);
        }
        expect(stats.liveKeys(() => false)).toBe(0);
      }),
      { numRuns: count(300, 10_000) },
    );
  });
});
