/** Reads durations as people type them: `200ms`, `90 s`, `1H`, `1h30m`, `2 weeks`. */
import { sharedLimits } from "./limits.js";
import { STAYS, TTL_WORDS } from "./ttl.js";

const HOUR_MS = 3_600_000;

/**
 * The units that a duration may have, with their milliseconds. Months and years are left out, because their lengths
 * vary.
 */
const units: readonly (readonly [RegExp, number])[] = [
  [/^(w|wks?|weeks?)$/i, 604_800_000],
  [/^(d|days?)$/i, 86_400_000],
  [/^(h|hrs?|hours?)$/i, HOUR_MS],
  [/^(m|mins?|minutes?)$/i, 60_000],
  [/^(s|secs?|seconds?)$/i, 1000],
  [/^(ms|msecs?|milliseconds?)$/i, 1],
];

/** Returns milliseconds; undefined if `text` is not a duration. A number without a unit is refused, because its unit would be a guess; only 0 needs none. */
export function parseDuration(text: string): number | undefined {
  const typed = text.trim();
  if (typed === "0") return 0;
  const part = /(\d{1,12}(?:\.\d{1,6})?)\s*([a-z]+)\s*/iy;
  let sum = 0;
  let before = Number.POSITIVE_INFINITY;
  do {
    const [, count, unit = ""] = part.exec(typed) ?? [];
    const ms = units.find(([names]) => names.test(unit))?.[1];
    // Refuse a capital `M`, which might mean months, unless it follows hours as in `1H30M`.
    if (ms === undefined || ms >= before || (unit === "M" && before !== HOUR_MS)) return undefined;
    sum += Number(count) * ms;
    before = ms;
  } while (part.lastIndex < typed.length);
  return Math.round(sum);
}

/**
 * Parses a time to live: a duration, a number of seconds, or `none` or `0` for no expiry. Returns whole seconds, or
 * {@link STAYS} for no expiry. For invalid text it returns an error message, which continues a sentence that begins
 * with the setting's name.
 */
export function parseLifetime(text: string): number | string {
  const typed = text.trim();
  if (typed.toLowerCase() === "none") return STAYS;
  const ms = /^[1-9]\d{0,11}$/.test(typed) ? Number(typed) * 1000 : parseDuration(typed);
  const not = `not ${JSON.stringify(text)}`;
  if (ms === undefined && /^[\d.]+\s*M$/.test(typed))
    return `takes m for minutes or d for days, ${not}, which may mean months`;
  if (ms === undefined || ms > sharedLimits.ttlSecondsMax * 1000)
    return `takes a duration such as 30m, or ${TTL_WORDS}; ${not}`;
  // Test the text, and not only `ms`. A tiny duration such as 0.1ms was rounded to 0, which would mean no expiry.
  if (ms < 1000 && /[1-9]/.test(typed)) return `is at least a second, ${not}`;
  return ms % 1000 === 0 ? ms / 1000 : `takes whole seconds, ${not}`;
}
