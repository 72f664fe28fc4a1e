// tier: more
/** Editors type through lost responses, sign-outs, conflicts and outages of an hour (I1254). */
import { expect, it } from "vitest";
import { count } from "../../../../core/test/counts.js";
import { testPrimitives as primitives } from "../../../../core/test/primitives.js";
import { OUTCOMES_UNKNOWN, runEditors, SIDES_KEPT } from "../../../src/applications/editors.js";

it("I1254: sums are exact unless an editor has asked, and saved editors show the changes of others", async () => {
  const met = {};
  const wanted = [OUTCOMES_UNKNOWN, SIDES_KEPT];
  const isMet = () => wanted.every((path) => path in met);
  for (let seed = 12; seed <= count(12, 69) || (!isMet() && seed <= 69); seed++) {
    const { violations, acknowledged, sometimes } = await runEditors(seed, { primitives });
    expect(violations, `seed ${seed}`).toEqual([]);
    expect(acknowledged).toBeGreaterThan(100);
    Object.assign(met, sometimes);
  }
  expect(Object.keys(met)).toEqual(expect.arrayContaining(wanted));
});
