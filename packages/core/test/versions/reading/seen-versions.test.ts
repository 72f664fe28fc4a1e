/** From a context and some states of the key, a coordinator finds exactly what the writer had read, or nothing (I280). */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { seenVersions } from "../../../src/versions/reading/seen-versions.js";
import { count } from "../../counts.js";
import { play, Replica, stepsArbitrary } from "../support.js";

it("finds the versions of a read in any states that have them, and never others", async () => {
  const outcomes = { assembled: 0, unknown: 0 };
  await fc.assert(
    fc.property(stepsArbitrary(30, 0), fc.array(fc.nat(), { maxLength: 6 }), (steps, picks) => {
      const ticks = { now: 1000 };
      const replicas = [1, 2, 3].map((instance) => new Replica(instance, "siblings", ticks));
      const states = play(replicas, steps);
      const known = picks.flatMap((pick) => states[pick % states.length] ?? []);
      for (const read of states.filter(({ siblings }) => siblings.length > 0)) {
        const found = seenVersions(read.vector, known);
        const isHeld = read.siblings.every((version) => known.some(({ siblings }) => siblings.includes(version)));
        expect(found).toEqual(isHeld ? read.siblings : undefined);
        if (!known.includes(read)) outcomes[isHeld ? "assembled" : "unknown"]++;
      }
    }),
    { numRuns: count(200, 20_000) },
  );
  expect(Math.min(outcomes.assembled, outcomes.unknown)).toBeGreaterThan(10);
});
