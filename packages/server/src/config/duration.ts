/**
 * Formats durations, and defines the pattern for a time to live in the HTTP API's schemas. The parsers are in the core:
 * `parseDuration` and `parseLifetime`.
 */

const unitMs = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000, ms: 1 } as const;

/** Formats milliseconds in the largest unit that needs no fraction: 90,000 is `90s`, and 3,600,000 is `1h`. */
export function formatDuration(ms: number): string {
  for (const [unit, size] of Object.entries(unitMs)) {
    if (ms >= size && ms % size === 0) return `${ms / size}${unit}`;
  }
  return `${ms}ms`;
}

/**
 * The pattern for a time to live that is not a plain number of seconds, in the HTTP API's JSON bodies and in its
 * OpenAPI description: `none`, or a duration with units, such as `10m`.
 */
export const LIFETIME = /^(none|None|NONE|\d[\d. ]*[A-Za-z][\d. A-Za-z]*)$/;
