/** Where the marks of an axis stand. Without a page, so that it can be tested alone. */

/** The smallest of 1, 2, 5, 10, 20 … or 0.5, 0.2 … that is not below the value. */
export function roundUp(value: number): number {
  if (value <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  const round = [1, 2, 5].find((step) => step * power >= value) ?? 10;
  return Number((round * power).toPrecision(1));
}

/** The multiples of `step` from `from` to `to`. */
export function marks(from: number, to: number, step: number): number[] {
  const first = Math.ceil(from / step);
  return Array.from({ length: Math.floor(to / step) - first + 1 }, (_, at) => (first + at) * step);
}
