/** Writes a duration for people: a number and its unit. */

const UNITS = [
  { unit: "days", ms: 24 * 3_600_000 },
  { unit: "h", ms: 3_600_000 },
  { unit: "min", ms: 60_000 },
] as const;

/** Examples: `45 s`, `90 s`, `5 min`, `3 h`, `365 days`. A unit is used from about two of it on. */
export function durationText(ms: number): string {
  const { unit, ms: unitMs } = UNITS.find((each) => ms >= 1.99 * each.ms) ?? { unit: "s", ms: 1_000 };
  return `${Math.round(ms / unitMs)} ${unit}`;
}

/** For example `2 h ahead of the other members'`. */
export function clockErrorText(aheadMs: number): string {
  return `${durationText(Math.abs(aheadMs))} ${aheadMs > 0 ? "ahead of" : "behind"} the other members'`;
}

export const TIED_CLOCKS_ADVICE =
  "too few clocks agree to tell which is wrong, so compare each member's with a time service";
