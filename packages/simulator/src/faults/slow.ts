/** A member stays up, but its process limps or crawls, or its disk or its lines are late. */
import { slownesses, type Slowness } from "../world/slowness.js";
import { upTarget, type Family, type Target } from "./family.js";

export interface SlowFault {
  readonly kind: "slow";
  readonly target: Target;
  readonly slowness: Slowness;
  readonly forMs: number;
}

export const slow: Family<SlowFault> = {
  bites: ["limp", "crawl", "hang", "late-disk", "slow-lines"],
  // Longer than other faults, so that the other members often find it slow, and take over its roles.
  draw: ({ rng, target, forMs }) => ({
    kind: "slow",
    target,
    slowness: rng.pick(rng.pick(slownesses)),
    forMs: forMs + 1_000,
  }),
  strike: (fault, stage, subject) => {
    const name = upTarget(fault, stage, subject);
    if (name === undefined) return false;
    stage.later(fault.forMs, stage.world.slow(name, fault.slowness));
    return true;
  },
};
