// tier: more
/** Replays every bug that a seed has ever found, from the small script that was kept of it. */
import { readdirSync, readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { decodeRegression, replay } from "../../src/regression.js";

/** The seed draws the delays, which shift with every message that the node gains or loses. So a race may need another one. */
const SEEDS_TRIED = 30;
const folder = new URL("../../regressions/", import.meta.url);
const regressions = readdirSync(folder)
  .filter((name) => name.endsWith(".json"))
  .map((file) => ({ file, regression: decodeRegression(readFileSync(new URL(file, folder), "utf8")) }));

describe.each(regressions)("$file: $regression.name", { timeout: 60_000 }, ({ regression }) => {
  it("does not happen", async () => {
    expect((await replay(regression, { primitives })).violations).toEqual([]);
  });

  if (regression.plant === undefined) return;
  it("happens with its injected bug", async () => {
    const { script } = regression;
    const happens = async (more: number): Promise<boolean> => {
      const delayed = { ...regression, script: { ...script, seed: script.seed + more } };
      return (await replay(delayed, { primitives }, true)).violations.some(
        ({ invariant }) => invariant === regression.invariant,
      );
    };
    let more = 0;
    while (more < SEEDS_TRIED && !(await happens(more))) more++;
    expect(more).toBeLessThan(SEEDS_TRIED);
  });
});
