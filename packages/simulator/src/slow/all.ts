/** The checks of `--slow`, by their names for `--check`. */
import type { RunSummary } from "../run/result.js";
import { runCounter, runRestarts, runTurns } from "./counter.js";
import { runBurst } from "./burst.js";
import { runFlood } from "./flood.js";
import { runHang } from "./hang.js";
import { runIdle } from "./idle.js";
import { runLatency } from "./latency.js";
import { runOverload } from "./overload.js";
import { runSpread } from "./spread.js";
import type { SlowOptions } from "./stage.js";

export const slowChecks = {
  latency: runLatency,
  counter: runCounter,
  turns: runTurns,
  restarts: runRestarts,
  hang: runHang,
  overload: runOverload,
  flood: runFlood,
  burst: runBurst,
  idle: runIdle,
  spread: runSpread,
};

export type SlowCheck = keyof typeof slowChecks;

/** What a batch of runs must have met: nothing, because the seeds take the faults in turn. */
export const slowEvents: readonly string[] = [];

export function runSlow(
  seed: number,
  options: SlowOptions & { readonly check?: SlowCheck | undefined },
): Promise<RunSummary> {
  return slowChecks[options.check ?? "latency"](seed, options);
}
