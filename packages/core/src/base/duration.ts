/** Reads durations as people type them: `200ms`, `90 s`, `1H`, `1h30m`, `2 weeks`. */
import { sharedLimits } from "./limits.js";
import { STAYS, TTL_WORDS } from "./ttl.js";

const HOUR_MS = 3_600_000;

/** Months and years are missing, because their lengths vary. */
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
    // `1M` may be a month, unless it follows hours.
    if (ms === undefined || ms >= before || (unit === "M" && before !== HOUR_MS)) return undefined;
    sum += Number(count) * ms;
    before = ms;
  } while (part.lastIndex < typed.length);
  return Math.round(sum);
}

/**
 * The time to live of a value: a duration, a number of seconds, or `none` or `0` for never. Returns whole seconds, {@link STAYS} for never, or else
 * what is wrong, as the rest of a sentence that begins with the setting's name.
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
  // 0.1ms was rounded to 0, and must not mean never.
  if (ms < 1000 && /[1-9]/.test(typed)) return `is at least a second, ${not}`;
  return ms % 1000 === 0 ? ms / 1000 : `takes whole seconds, ${not}`;
}
