/** Compares two systems that have taken turns. A change in the machine's speed meets both sides of a turn alike, and so cancels out. */

export interface Ratio {
  /** The geometric mean of the turns' ratios. */
  readonly mean: number;
  /** Its 95 % confidence interval. NaN after a single turn. */
  readonly from: number;
  readonly to: number;
}

/** Student's t for 95 %, by the degrees of freedom. From 10 on, the formula in `ratioOf` is within 1 % of it. */
const T = [NaN, 12.71, 4.3, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26];

/** `own` and `others` have one figure for each turn. */
export function ratioOf(own: readonly number[], others: readonly number[]): Ratio {
  const logs = own.map((figure, turn) => Math.log(figure / (others[turn] ?? NaN)));
  const middle = meanOf(logs);
  const freedom = logs.length - 1;
  const error =
    (T[freedom] ?? 1.96 + 2.5 / freedom) * Math.sqrt(meanOf(logs.map((log) => (log - middle) ** 2)) / freedom);
  return { mean: Math.exp(middle), from: Math.exp(middle - error), to: Math.exp(middle + error) };
}

/** Such as "1.12 (1.08–1.16)". */
export function ratioText({ mean, from, to }: Ratio): string {
  if (!Number.isFinite(mean)) return "–";
  return Number.isFinite(from) ? `${mean.toFixed(2)} (${from.toFixed(2)}–${to.toFixed(2)})` : mean.toFixed(2);
}

export function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
