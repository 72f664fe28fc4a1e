/** Writes a duration for people: a number and its unit. */

const UNITS = [
  { unit: "days", ms: 24 * 3_600_000 },
  { unit: "h", ms: 3_600_000 },
  { unit: "min", ms: 60_000 },
] as const;

/**
 * Formats a duration for people, such as `45 s`, `90 s`, `5 min`, `3 h` or `365 days`. It uses the largest unit of
 * which the duration has at least about two.
 */
export function durationText(ms: number): string {
  const { unit, ms: unitMs } = UNITS.find((each) => ms >= 1.99 * each.ms) ?? { unit: "s", ms: 1_000 };
  return `${Math.round(ms / unitMs)} ${unit}`;
}

/** Describes how far a member's clock is off, for example as `2 h ahead of the other members'`. */
export function clockErrorText(aheadMs: number): string {
  return `${durationText(Math.abs(aheadMs))} ${aheadMs > 0 ? "ahead of" : "behind"} the other members'`;
}

export const TIED_CLOCKS_ADVICE =
  "too few clocks agree to tell which is wrong, so compare each member's with a time service";
