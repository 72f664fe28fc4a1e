/**
 * A histogram for the metrics. It needs some nanoseconds for each value; the one of prom-client needs almost a
 * microsecond, which every request would pay. Prom-client's registry prints it like its own.
 */

interface Series {
  /**
   * The number of observed values in each bucket of the histogram. The last bucket counts the values above all bounds.
   */
  readonly counts: Float64Array;
  sum: number;
}

/** One line of the metrics page, in the form that prom-client expects. */
interface Line {
  readonly metricName: string;
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
}

export class Distribution {
  readonly #series = new Map<string, Series>();

  /**
   * `bounds` are the upper bounds of the buckets in ascending order. `label` is the label's name if there is one
   * histogram for each of its values.
   */
  constructor(
    readonly name: string,
    readonly help: string,
    readonly bounds: readonly number[],
    readonly label?: string,
  ) {
    if (label === undefined) this.#begin("");
  }

  observe(value: number, of = ""): void {
    const series = this.#series.get(of) ?? this.#begin(of);
    let bucket = 0;
    while (value > (this.bounds[bucket] ?? Infinity)) bucket++;
    series.counts[bucket] = (series.counts[bucket] as number) + 1;
    series.sum += value;
  }

  /**
   * A copy of the counts for the label value `of`, one for each bucket and not cumulative. The last counts the values
   * above all bounds.
   */
  countsOf(of: string): Float64Array {
    return this.#series.get(of)?.counts.slice() ?? new Float64Array(this.bounds.length + 1);
  }

  /** Called by the registry when Prometheus reads the metrics. */
  get(): { name: string; help: string; type: "histogram"; aggregator: "sum"; values: Line[] } {
    const values = [...this.#series].flatMap(([of, series]) => this.#lines(of, series));
    return { name: this.name, help: this.help, type: "histogram", aggregator: "sum", values };
  }

  #begin(of: string): Series {
    const series = { counts: new Float64Array(this.bounds.length + 1), sum: 0 };
    this.#series.set(of, series);
    return series;
  }

  #lines(of: string, { counts, sum }: Series): Line[] {
    const own = this.label === undefined ? {} : { [this.label]: of };
    let count = 0;
    const buckets = [...counts].map((each, bucket) => {
      count += each;
      return { metricName: `${this.name}_bucket`, labels: { le: this.bounds[bucket] ?? "+Inf", ...own }, value: count };
    });
    return [
      ...buckets,
      { metricName: `${this.name}_sum`, labels: own, value: sum },
      { metricName: `${this.name}_count`, labels: own, value: count },
    ];
  }
}
