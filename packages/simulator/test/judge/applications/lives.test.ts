// tier: more
/** No write reaches a document, an object or an element that was created after its read (I2700, I2701). */
import { expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../../core/test/primitives.js";
import { lifeEvents, runLives } from "../../../src/applications/lives/run.js";

it.each([
  [0, "across a cut link"],
  [1, "after a restart"],
])("seed %i plays each write against each event %s", async (seed) => {
  const { violations, sometimes } = await runLives(seed, { primitives });
  expect(violations).toEqual([]);
  expect(lifeEvents.filter((cell) => cell.includes("×") && !(cell in sometimes))).toEqual([]);
});
