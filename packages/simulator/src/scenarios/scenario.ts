/** What a scenario is and how it is played. It must hold, and fail with each bug whose patch names it. */
import type { Violation } from "../run/result.js";
import type { WorldShape } from "../world/shape.js";
import { Scene, WaitedInVain, type SceneOptions } from "./scene.js";

export interface Scenario {
  /** One sentence: what must hold. */
  readonly name: string;
  readonly shape?: Partial<WorldShape>;
  readonly play: (scene: Scene) => void;
}

export function play(scenario: Scenario, options: Omit<SceneOptions, "shape">): readonly Violation[] {
  const scene = new Scene({ ...options, ...(scenario.shape && { shape: scenario.shape }) });
  try {
    scenario.play(scene);
    return scene.verdict();
  } catch (error) {
    if (!(error instanceof WaitedInVain)) throw error;
    return [{ invariant: "comes-to-rest", what: error.message }];
  } finally {
    options.excused?.add(scene.judge.excused);
  }
}

/** The seed determines delays, and what a power cut leaves of unflushed data. This many seeds cover all cases of a scenario. */
export const SCENARIO_SEEDS = 12;

export interface Played {
  readonly seed: number;
  readonly violations: readonly Violation[];
}

/** Plays a scenario with the seeds from 1 to `seeds`, and stops at the first that violates an invariant. */
export function playSeeds(scenario: Scenario, options: Omit<SceneOptions, "shape" | "seed">, seeds: number): Played {
  return firstViolating(seeds, (seed) => play(scenario, { ...options, seed }));
}

export function firstViolating(seeds: number, playWith: (seed: number) => readonly Violation[]): Played {
  for (let seed = 1; ; seed++) {
    const violations = playWith(seed);
    if (violations.length > 0 || seed >= seeds) return { seed, violations };
  }
}
