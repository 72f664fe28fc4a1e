/**
 * Wall clocks are set wrong by milliseconds to a year, forwards or back. Some are corrected while the clients work. A faulty time service sets all of
 * them.
 */
import { targetOf, type Family, type Target } from "./family.js";

export interface SkewFault {
  readonly kind: "skew";
  readonly target: Target;
  readonly byMs: number;
  /** Sets every member's clock by the same amount. */
  readonly isEverywhere?: boolean;
  /** Corrects the clock after this time. Default: when everything is healed. */
  readonly forMs?: number;
}

const HOUR_MS = 3_600_000;
const ERRORS_MS = [5, 1_000, 50_000, 90_000, 2 * HOUR_MS, 2 * HOUR_MS, 72 * HOUR_MS, 365 * 24 * HOUR_MS];

export const clock: Family<SkewFault> = {
  bites: ["skew"],
  draw: ({ rng, name, forMs }, { skewMsMax = Infinity }) => ({
    kind: "skew",
    target: name(),
    byMs: Math.round((rng.float() * 2 - 1) * Math.min(skewMsMax, rng.pick(ERRORS_MS))),
    ...(rng.chance(0.15) && { isEverywhere: true }),
    ...(rng.chance(0.5) && { forMs }),
  }),
  strike: (fault, stage, subject) => {
    const { world, later } = stage;
    const name = targetOf(fault, stage, subject);
    if (name === undefined) return false;
    const names = fault.isEverywhere === true ? world.standing : [name];
    for (const each of names) world.skew(each, fault.byMs);
    if (fault.forMs !== undefined) later(fault.forMs, () => names.forEach((each) => world.setRight(each)));
    return true;
  },
};
