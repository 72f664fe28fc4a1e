/** The checks of `--slow`, by their names for `--check`. */
import type { RunSummary } from "../run/result.js";
import { runLatency } from "./latency.js";
import type { SlowOptions } from "./stage.js";

export const slowChecks = { latency: runLatency };

export type SlowCheck = keyof typeof slowChecks;

/** What a batch of runs must have met. */
export const slowEvents: readonly string[] = [];

export function runSlow(
  seed: number,
  options: SlowOptions & { readonly check?: SlowCheck | undefined },
): Promise<RunSummary> {
  return slowChecks[options.check ?? "latency"](seed, options);
}
