/** Writes durations, and gives their form to the HTTP API. `parseDuration` and `parseLifetime` of the core read them. */

const unitMs = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1000, ms: 1 } as const;

/** Uses the largest unit that needs no fraction: 90,000 is `90s`, 3,600,000 is `1h`. */
export function formatDuration(ms: number): string {
  for (const [unit, size] of Object.entries(unitMs)) {
    if (ms >= size && ms % size === 0) return `${ms / size}${unit}`;
  }
  return `${ms}ms`;
}

/** A lifetime that is no plain number of seconds. */
export const LIFETIME = /^(none|None|NONE|\d[\d. ]*[A-Za-z][\d. A-Za-z]*)$/;
