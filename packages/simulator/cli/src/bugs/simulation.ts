/** Plays the scenarios and the seeds that must find a bug. */
import { createPrimitives } from "@kvorum/client/internal";
import type { Retried, RunOptions, Violation } from "@kvorum/simulator";
import { PatchError, type ScenarioFinder, type SeedsFinder } from "./bug.js";
import type { Bundler } from "./bundler.js";
import { STALE_NAME } from "./compile.js";
import type { Change } from "./patch.js";

interface Search {
  readonly title: string;
  readonly seeds: number;
  readonly play: (seed: number, options: RunOptions) => readonly Violation[] | Promise<readonly Violation[]>;
}

/**
 * Returns the violations that were asked for.
 * @throws PatchError if one does not occur
 */
export async function findBySimulation(
  bundler: Bundler,
  changes: readonly Change[],
  finders: readonly (ScenarioFinder | SeedsFinder)[],
): Promise<string[]> {
  const options = { primitives: await createPrimitives() };
  const ofScenarios = finders.filter((finder) => finder.kind === "scenario");
  const ofSeeds = finders.filter((finder) => finder.kind === "seeds");
  const findings: string[] = [];
  if (ofScenarios.length > 0) {
    const planted = await bundler.load(changes, [
      "scenarios",
      "play",
      "linkedScenarios",
      "playLinked",
      "SCENARIO_SEEDS",
    ]);
    for (const finder of ofScenarios) {
      const plain = planted.scenarios.find(named(finder));
      const linked = planted.linkedScenarios.find(named(finder));
      const play: Search["play"] = (seed, given) => {
        if (plain !== undefined) return planted.play(plain, { ...given, seed });
        if (linked !== undefined) return planted.playLinked(linked, seed, given);
        throw new PatchError(`no scenario is named "${finder.name}"`);
      };
      findings.push(
        ...(await find(finder, { title: `"${finder.name}"`, seeds: planted.SCENARIO_SEEDS, play }, options)),
      );
    }
  }
  if (ofSeeds.length > 0) {
    const { run, drawScript, smallRetrying } = await bundler.load(changes, ["run", "drawScript", "smallRetrying"]);
    for (const finder of ofSeeds) {
      const { seeds, retrying } = finder;
      const scriptOf = (seed: number) =>
        retrying === undefined ? drawScript(seed) : smallRetrying(seed, retrying as Retried);
      const play: Search["play"] = async (seed, given) => (await run(scriptOf(seed), given)).violations;
      findings.push(...(await find(finder, { title: "a random run", seeds, play }, options)));
    }
  }
  return findings;
}

const named = (finder: ScenarioFinder) => (scenario: { readonly name: string }) => scenario.name === finder.name;

async function find(
  finder: ScenarioFinder | SeedsFinder,
  { title, seeds, play }: Search,
  options: RunOptions,
): Promise<string[]> {
  const missing = new Set(finder.violates.length === 0 ? [""] : finder.violates);
  const findings: string[] = [];
  const others = new Set<string>();
  for (const seed of new Set([finder.seed, ...Array.from({ length: seeds }, (_, at) => at + 1)])) {
    for (const { invariant, what } of await play(seed, options)) {
      const text = `${invariant}: ${what}`;
      if (STALE_NAME.test(text)) throw new PatchError(`${title} fails for another reason: ${text}`);
      others.add(invariant);
      for (const wanted of missing)
        if (text.includes(wanted) && missing.delete(wanted)) findings.push(`seed ${seed} violates ${invariant}`);
    }
    if (missing.size === 0) return findings;
  }
  if (others.size === 0) throw new PatchError(`${title} holds with the bug, for ${seeds} seeds`);
  throw new PatchError(`${title} violates ${[...others].join(", ")}, but not ${[...missing].join(", ")}`);
}
