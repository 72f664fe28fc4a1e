/**
 * Long outages, in some runs. The usual ones end within four seconds, so little that takes longer happens during them: above all, few tombstones
 * are reaped while a member is away. These runs have as many steps and faults as the others, spread over more time.
 */
import type { Rng } from "@kvorum/core";
import type { RunConfig } from "./config.js";

const SHARE_OF_RUNS = 0.12;
const STRETCH = 8;
const SHORT_LIVED_SHARE = 0.5;

/** Draws whether the outages are long, and then gives the run what that needs. Large worlds have their absences instead. */
export function withLongOutages(rng: Rng, drawn: RunConfig): RunConfig {
  if (!(drawn.longOutages ?? (drawn.absences === undefined && rng.chance(SHARE_OF_RUNS)))) return drawn;
  return { ...drawn, longOutages: true, activeMs: drawn.activeMs * STRETCH, shortLivedShare: SHORT_LIVED_SHARE };
}

/** How many times longer than usual the run and its outages are. */
export function stretchOf({ longOutages }: RunConfig): number {
  return longOutages === true ? STRETCH : 1;
}
