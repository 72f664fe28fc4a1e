/** The hybrid clock never goes backwards, stays near the wall clock, and forgets the stamps of wrong clocks. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { MalformedError, Reader, Writer } from "../../src/base/bytes.js";
import { HybridClock, NO_STAMP, readStamp, stampAt, stampMs, type Stamp } from "../../src/base/hlc.js";
import { noText } from "../../src/base/no-text.js";

const SKEW_MS = 60_000;
const NOW_MS = 1_700_000_000_000;
const YEAR_MS = 365 * 24 * 3_600_000;

describe("a stamp that was read", () => {
  const written = (stamp: number): Reader => {
    const writer = new Writer(noText);
    writer.uvarint(stamp);
    return new Reader(noText, writer.take());
  };

  it("is refused when later writes could not exceed it", () => {
    expect(readStamp(written(stampAt(NOW_MS)))).toBe(stampAt(NOW_MS));
    expect(() => readStamp(written(Number.MAX_SAFE_INTEGER))).toThrow(MalformedError);
  });
});

describe("the next stamp", () => {
  it("is given also by a wall clock that shows the year 9999", () => {
    const clock = new HybridClock(SKEW_MS);
    const ahead = clock.next(Date.UTC(9999, 0));
    expect(clock.next(Date.UTC(9999, 1), ahead)).toBe(ahead + 1);
    expect(stampMs(clock.next(NOW_MS))).toBe(NOW_MS);
  });

  it("is the wall clock's time, and exceeds earlier stamps while the wall clock stands still or goes back a little", () => {
    const clock = new HybridClock(SKEW_MS);
    expect(stampMs(clock.next(NOW_MS))).toBe(NOW_MS);
    const stamps = [NOW_MS, NOW_MS - 5, NOW_MS - SKEW_MS, NOW_MS + 1].map((wallMs) => clock.next(wallMs));
    expect(stamps).toEqual([...stamps].sort((a, b) => a - b));
    expect(new Set(stamps).size).toBe(4);
  });

  it("is the wall clock's time again as soon as a clock that was ahead is corrected", () => {
    const clock = new HybridClock(SKEW_MS);
    const ahead = clock.next(NOW_MS + YEAR_MS);
    expect(stampMs(clock.next(NOW_MS))).toBe(NOW_MS);
    expect(clock.next(NOW_MS, ahead)).toBe(ahead + 1);
    expect(stampMs(clock.next(NOW_MS + 1))).toBe(NOW_MS + 1);
  });

  it("exceeds its floor and all earlier stamps near the wall clock", async () => {
    const step = fc.record({
      wallMs: fc.oneof(fc.integer({ min: -SKEW_MS, max: SKEW_MS }), fc.integer({ min: -YEAR_MS, max: YEAR_MS })),
      floorMs: fc.option(fc.integer({ min: -YEAR_MS, max: YEAR_MS }), { nil: undefined }),
      observedMs: fc.option(fc.integer({ min: -YEAR_MS, max: YEAR_MS }), { nil: undefined }),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
        const clock = new HybridClock(SKEW_MS);
        for (const { wallMs, floorMs, observedMs } of steps) {
          const now = NOW_MS + wallMs;
          const floor = floorMs === undefined ? NO_STAMP : stampAt(NOW_MS + floorMs);
          const observed = observedMs === undefined ? NO_STAMP : stampAt(NOW_MS + observedMs);
          const isNear = clock.observe(now, observed);
          const stamp: Stamp = clock.next(now, floor);
          expect(stamp).toBeGreaterThan(floor);
          if (isNear) expect(stamp).toBeGreaterThan(observed);
          expect(stampMs(stamp)).toBeGreaterThanOrEqual(now);
          expect(stampMs(stamp)).toBeLessThanOrEqual(Math.max(now + SKEW_MS + 1, stampMs(floor) + 1));
        }
      }),
    );
  });
});
