/** Metrics whose numbers are counted elsewhere, and copied when Prometheus asks. */
import { Counter, Gauge, type Registry } from "prom-client";

/** A metric's name, its help text, and the function that reads its value from the statistics. */
export type MetricDefinition<Stats> = readonly [name: string, help: string, value: (now: Stats) => number];

export function addGauges<Stats>(
  registry: Registry,
  stats: () => Stats,
  readings: readonly MetricDefinition<Stats>[],
): void {
  for (const [name, help, value] of readings) {
    new Gauge({
      name,
      help,
      registers: [registry],
      collect() {
        this.set(value(stats()));
      },
    });
  }
}

export function addCounters<Stats>(
  registry: Registry,
  stats: () => Stats,
  readings: readonly MetricDefinition<Stats>[],
): void {
  for (const [name, help, value] of readings) {
    new Counter({
      name,
      help,
      registers: [registry],
      collect() {
        // prom-client has no way to set a counter, so it is reset and then raised to the current value.
        this.reset();
        this.inc(value(stats()));
      },
    });
  }
}
