// tier: more
/** No late attempt of the real client undoes a later call (I1141, I1144), and such a seed can be repeated. */
import { expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { runAdministration } from "../../src/administration/run.js";

it.each([1, 2, 3, 4])("seed %i ends with what the last calls have said", async (seed) => {
  const { violations, acknowledged, faults } = await runAdministration(seed, { primitives });
  expect(violations).toEqual([]);
  expect([acknowledged > 200, faults["pause"]]).toEqual([true, expect.any(Number)]);
});

it("a seed gives the same run each time", async () => {
  expect(await runAdministration(5, { primitives })).toEqual(await runAdministration(5, { primitives }));
});
