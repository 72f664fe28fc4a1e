import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { fairLeast, fairMost, targetsOf, zoneBounds } from "../../src/ring/targets.js";
import type { RingConfig } from "../../src/ring/ring.js";
import { count } from "../counts.js";
import { leastMoves } from "./least-moves.js";
import type { Step, WorldOptions } from "./world.js";
import { acts, eachStep, logOf } from "./world.js";

const small: WorldOptions = { zones: 5, weightMax: 4, start: 3, stepsMax: 20 };

/** Checks every step of `runs` random histories. */
function everyStep(
  options: WorldOptions,
  config: RingConfig,
  runs: number,
  check: (step: Step) => void,
): Promise<void> {
  return fc.assert(
    fc.property(acts(options), (history) => eachStep(logOf(history), config, check)),
    { numRuns: runs },
  );
}

/** I2. Collects violations instead of calling `expect` for each partition, which would take most of the time. */
function expectSpread(step: Step): void {
  const { ring, targets, names } = step;
  const zoneOf = new Map(names.map((name, number) => [name, targets.zoneOf[number] as number]));
  const wrong: unknown[] = [];
  for (let partition = 0; partition < ring.partitions; partition++) {
    const owners = ring.owners(partition);
    const counts = targets.zones.map(() => 0);
    for (const owner of owners)
      counts[zoneOf.get(owner) as number] = (counts[zoneOf.get(owner) as number] as number) + 1;
    const isEven = targets.zones.every(({ least, most }, zone) => {
      const here = counts[zone] as number;
      return here >= least && here <= most;
    });
    const isDistinct =
      new Set(owners).size === Math.min(ring.replicas, names.length) && owners.length === new Set(owners).size;
    const isApart = targets.zones.length < ring.replicas || Math.max(0, ...counts) <= 1;
    if (!isEven || !isDistinct || !isApart) wrong.push({ partition, owners, counts });
  }
  expect(wrong).toEqual([]);
}

/** I3: replicas and first positions are at the ideal number rounded down or up. */
function expectBalanced(step: Step): void {
  const { targets, loads, firsts } = step;
  const wrong = targets.ideal.filter((ideal, number) => {
    const load = loads[number] as number;
    const first = firsts[number] as number;
    const idealFirst = ideal / targets.width;
    const isFair = load >= fairLeast(ideal) && load <= fairMost(ideal);
    const isFairFirst = first >= fairLeast(idealFirst) && first <= fairMost(idealFirst);
    return !isFair || !isFairFirst;
  });
  expect(wrong).toEqual([]);
}

const bigEnough = { partitions: 256, replicas: 3 };

describe("after any sequence of joins, leaves, removals and changes", () => {
  test.each([
    ["3 zones", { ...small, zones: 3 }, bigEnough],
    ["one zone", { ...small, zones: 1 }, bigEnough],
    ["2 zones, N = 3", { ...small, zones: 2, weightMax: 10 }, bigEnough],
    ["7 zones, N = 5", { ...small, zones: 7, start: 6 }, { partitions: 128, replicas: 5 }],
    ["4 zones, N = 2", { ...small, zones: 4 }, { partitions: 64, replicas: 2 }],
    ["N = 1", small, { partitions: 64, replicas: 1 }],
  ] as const)(
    "replicas are spread and loads are as even as zones and weights allow: %s",
    async (_, options, config) => {
      await everyStep(options, config, count(8, 150), (step) => {
        expectSpread(step);
        expectBalanced(step);
      });
    },
  );

  test("the same holds with up to 200 members", async () => {
    const options = { zones: 12, weightMax: 3, start: count(40, 195), stepsMax: 10 };
    const config = { partitions: count(1024, 8192), replicas: 3 };
    const histories = await fc.sample(acts(options), { numRuns: count(1, 4), seed: 7 });
    for (const history of histories) {
      const events = logOf(history);
      eachStep(events, config, (step) => {
        if (step.names.length < options.start - 3) return;
        expectSpread(step);
        expectBalanced(step);
      });
    }
  }, 300_000);
});

/**
 * Whether one zone is so large that it limits where replicas can go; then even the optimum moves more than the joiner's
 * or leaver's share.
 */
function isLimitedByZones({ targets, ring }: Step): boolean {
  const shares = targets.zones.map(() => 0);
  targets.ideal.forEach(
    (ideal, number) =>
      (shares[targets.zoneOf[number] as number] = (shares[targets.zoneOf[number] as number] as number) + ideal),
  );
  const differ = targets.zones.some(({ least, most }) => least !== most) && targets.zones.length > 1;
  return differ && targets.zones.length !== ring.replicas && Math.max(...shares) > 0.6 * ring.partitions;
}

describe("as few replicas as possible move", () => {
  test("at most a tenth more than the optimum of a min-cost flow, after any event", async () => {
    const config = { partitions: 64, replicas: 3 };
    const options = { ...small, start: 4, stepsMax: 12 };
    await everyStep(options, config, count(8, 200), (step) => {
      const least = leastMoves(step.targets, config.partitions, step.before);
      expect(step.moved).toBeGreaterThanOrEqual(least);
      expect(step.moved).toBeLessThanOrEqual(Math.max(least * 1.1, least + 2));
    });
  }, 300_000);

  test.each([
    ["one zone", 1],
    ["as many zones as replicas", 3],
    ["many zones", 12],
  ])(
    "a join moves the joiner's replicas, a leave the leaver's, and at most a tenth more, unless zones limit the choice: %s",
    async (_, zones) => {
      const config = { partitions: 512, replicas: 3 };
      const options = { zones, weightMax: 1, start: 14, stepsMax: 12 };
      await everyStep(options, config, count(4, 60), (step) => {
        if (step.names.length < 12 || isLimitedByZones(step)) return;
        const held = step.before.flat().length;
        const leaverHeld = config.partitions * step.targets.width - held;
        const joiner = step.event.kind === "joined" ? step.names.indexOf(step.event.name) : -1;
        if (joiner >= 0) expect(step.moved).toBeLessThanOrEqual(Math.ceil((step.loads[joiner] as number) * 1.1));
        if (["leaving", "removed"].includes(step.event.kind)) {
          expect(step.moved).toBeLessThanOrEqual(Math.ceil(leaverHeld * 1.1));
        }
      });
    },
  );

  test("replacing an instance moves nothing", async () => {
    await everyStep(small, bigEnough, count(5, 50), (step) => {
      if (step.event.kind === "replaced") expect(step.moved + step.reordered).toBe(0);
    });
  });

  test("few partitions change their first owner beyond those whose data moves", async () => {
    await everyStep({ ...small, start: 8 }, bigEnough, count(5, 50), (step) => {
      if (step.names.length < 8) return;
      expect(step.reordered).toBeLessThanOrEqual(step.moved + 8);
    });
  });
});

describe("targets", () => {
  const members = (
    ...of: readonly (readonly [zone: string, weight: number])[]
  ): { name: string; zone: string; weight: number }[] =>
    of.map(([zone, weight], i) => ({ name: `n${i}`, zone, weight }));

  test("shares follow the weights", () => {
    const { ideal } = targetsOf(members(["a", 1], ["a", 2], ["a", 3], ["a", 2]), 240, 1);
    expect(ideal.map((places) => Math.round(places * 1e6) / 1e6)).toEqual([30, 60, 90, 60]);
  });

  test("no member holds a partition twice, no zone exceeds its bounds, and the others take the rest", () => {
    const rounded = (places: readonly number[]): number[] => places.map((n) => Math.round(n * 1e6) / 1e6);
    expect(rounded(targetsOf(members(["a", 9], ["a", 1], ["a", 1]), 64, 2).ideal)).toEqual([64, 32, 32]);
    expect(rounded(targetsOf(members(["a", 9], ["b", 1], ["c", 1], ["d", 2]), 64, 2).ideal)).toEqual([64, 16, 16, 32]);
  });

  test("zones share replicas as evenly as their sizes allow", () => {
    expect(zoneBounds([5, 5, 5], 3)).toEqual(Array(3).fill({ least: 1, most: 2 }));
    expect(zoneBounds([5, 5, 5, 1], 3)).toEqual(Array(4).fill({ least: 0, most: 1 }));
    expect(zoneBounds([1, 4], 3)).toEqual([
      { least: 1, most: 1 },
      { least: 2, most: 3 },
    ]);
  });

  test("ideals add up to the number of all replicas", async () => {
    await fc.assert(
      fc.property(acts(small), fc.integer({ min: 1, max: 5 }), (history, replicas) => {
        const members = history.map((act, i) => ({ name: `n${i}`, zone: `z${act.zone}`, weight: act.weight }));
        const { ideal, width } = targetsOf(members, 256, replicas);
        expect(ideal.reduce((a, b) => a + b, 0)).toBeCloseTo(256 * width, 5);
      }),
      { numRuns: count(100, 2000) },
    );
  });
});
