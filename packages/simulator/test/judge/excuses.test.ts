/** Each excuse of the checkers has its exception in SPEC.md and a checker that grants it, and a scenario counts those that apply. */
import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { testPrimitives as primitives } from "../../../core/test/primitives.js";
import { type ExcuseName, excuses } from "../../src/excuses.js";
import { play, type Scenario } from "../../src/scenarios/scenario.js";
import { Tally } from "../../src/tally.js";

const SIMULATOR = new URL("../../", import.meta.url);
const read = (path: string): string => readFileSync(new URL(path, SIMULATOR), "utf8");

/** By anchor, the text up to the next heading, as one line. */
const sections = new Map(
  read("../../SPEC.md")
    .split(/^#+ /m)
    .map((text) => [
      text.slice(0, text.indexOf("\n")).toLowerCase().replaceAll(" ", "-"),
      text.replaceAll(/\s+/g, " "),
    ]),
);

it.each(Object.entries(excuses))("SPEC.md states the exception for %s", (_, { anchor, cites }) => {
  expect(sections.get(anchor)).toContain(cites);
});

it("a checker grants each excuse", () => {
  const checkers = readdirSync(new URL("src/", SIMULATOR), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".ts") && file !== "excuses.ts")
    .map((file) => read(`src/${file}`));
  const code = [...checkers, read("test/judge/documents/oracle.ts")].join();
  expect(Object.keys(excuses).filter((name) => !code.includes(`"${name}"`))).toEqual([]);
});

it("a scenario counts an owner that stays behind without repair, and nothing with repair", { timeout: 60_000 }, () => {
  const countsWith = (readRepair: boolean): Record<string, number> => {
    const scenario: Scenario = {
      name: "an owner misses a write",
      finds: [],
      shape: { healers: { hints: false, readRepair, antiEntropy: false } },
      play: (scene) => scene.putWithout("n3", "n1", "k"),
    };
    const excused = new Tally<ExcuseName>();
    expect(play(scenario, { primitives, excused })).toEqual([]);
    return Object.fromEntries(excused.counts);
  };
  expect(Object.keys(countsWith(false))).toEqual(["repair-off"]);
  expect(countsWith(true)).toEqual({});
});
