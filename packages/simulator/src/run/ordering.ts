/** Runs that are mainly about the order: small clusters with ordered buckets, half of them on the real log, and little else to pay for. */
import type { Rng } from "@kvorum/core";
import type { RunConfig } from "./config.js";

export function withOrdering(rng: Rng, drawn: RunConfig): RunConfig {
  const nodes = rng.pick([1, 2, 3, 3, 3, 3, 4, 4, 4, 5]);
  // With all families, so few members would seldom have a quorum.
  const others = drawn.families.filter((family) => family !== "order" && rng.fork(family).chance(0.7));
  const wrong = drawn.wrongFromStart;
  return {
    ...drawn,
    ...(wrong && { wrongFromStart: { ...wrong, place: wrong.place % nodes } }),
    nodes,
    sameSeeds: false,
    partitions: 64,
    ordered: true,
    operations: 130,
    keys: 40,
    errs: false,
    editors: 0,
    administrators: 0,
    engine: rng.pick(["log", "image"]),
    logSizes: { ...drawn.logSizes, cacheBytes: rng.pick([0, 16 * 1024]) },
    // Only a run without damage shows that no order is lost for another reason.
    families: rng.chance(0.8) ? [...others, "order"] : others,
  };
}
