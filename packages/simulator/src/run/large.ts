/**
 * Large worlds, in some runs. Most members own nothing of a given partition there, and some stay down until the others have shown that they go on
 * without them, while further members join and leave (check/progress.ts).
 */
import type { Rng } from "@kvorum/core";
import { SEEDS_MAX } from "../world/roster.js";
import type { RunConfig } from "./config.js";

export const LARGE_NODES_MIN = 8;
export const NODES_MAX = 500;
/** A run costs more than in proportion to its members, so the largest are rare. */
const SHARE_OF_RUNS = 0.06;
const SIZES = [8, 8, 8, 8, 9, 9, 10, 10, 11, 12, 12, 14, 16, 20, 24, 30];
/** The product's own interval. */
const GOSSIP_INTERVAL_MS = 1_000;

/** Draws whether the world is large, unless `nodes` says so, and then gives the run what that needs. */
export function withLargeWorld(rng: Rng, drawn: RunConfig, nodes: number | undefined): RunConfig {
  const isLarge = nodes === undefined ? rng.chance(SHARE_OF_RUNS) : nodes >= LARGE_NODES_MIN;
  if (!isLarge) return drawn;
  const size = nodes ?? rng.pick(SIZES);
  // Each member is the first owner of some partition.
  let partitions = 64;
  while (partitions < size) partitions *= 2;
  const absences = 1 + rng.below(Math.ceil(size / 12));
  const sameSeeds = drawn.sameSeeds === true && size <= SEEDS_MAX;
  return { ...drawn, nodes: size, sameSeeds, partitions, gossipIntervalMs: GOSSIP_INTERVAL_MS, absences };
}
