/** Converts sizes as people write them, such as `4096`, `512KiB`, `4Mi` or `16mb`, to bytes and back. */

const units = { TiB: 1024 ** 4, GiB: 1024 ** 3, MiB: 1024 * 1024, KiB: 1024, B: 1 } as const;

/**
 * Parses a size into bytes. Returns undefined if `text` is not a size. All units are powers of 1,024, so `MB` and `M`
 * mean MiB, as in the settings of PostgreSQL and nginx. Someone who meant a million bytes thus gets a slightly higher
 * limit, and never a lower one.
 */
export function parseSize(text: string): number | undefined {
  const match = /^(\d{1,12}(?:\.\d{1,6})?)\s*(?:([kmgt])i?b?|b|bytes?)?$/.exec(text.trim().toLowerCase());
  if (match === null) return undefined;
  // Refuse `512.000` without a unit, since the dot may be a thousands separator. Other fractions are accepted, because
  // scripts that compute a size produce them.
  if (match[2] === undefined && /^\d{1,3}\.\d{3}$/.test(match[1] as string)) return undefined;
  return Math.round(Number(match[1]) * 1024 ** " kmgt".indexOf(match[2] ?? " "));
}

/** Formats a size for people, in the largest unit that needs no fraction: 1,048,576 is `1MiB`. */
export function formatSize(bytes: number): string {
  for (const [unit, size] of Object.entries(units))
    if (bytes >= size && bytes % size === 0) return `${bytes / size}${unit}`;
  return `${bytes}B`;
}
