/** The standard metrics of a Node.js process: memory, CPU, event loop and garbage collection. */
import { monitorEventLoopDelay } from "node:perf_hooks";
import { collectDefaultMetrics, type Gauge, type Registry } from "prom-client";

/** prom-client's timer for the event loop's delay cannot be turned off, so it gets an interval of almost 25 days. */
const NEVER_MS = 2 ** 31 - 1;
const SAMPLE_MS = 100;
const NANOS_PER_SECOND = 1e9;

type Delays = ReturnType<typeof monitorEventLoopDelay>;

/**
 * Adds prom-client's metrics of the process, but measures the event loop's delay with a slower timer. prom-client's own
 * would wake the process 100 times a second, about as often as an ordinary load of requests does. The delay is the time
 * between two runs of the timer, less its interval. Node.js can also measure each turn of the loop without a timer, but
 * then misses stalls in I/O callbacks.
 */
export function addProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: NEVER_MS });
  const delays = monitorDelays();
  if (delays === undefined) return;
  // At each scrape, the `collect` of this gauge sets prom-client's other gauges for the event loop's delay. It is
  // wrapped here, to overwrite those afterwards with the values from `delays`.
  const lag = registry.getSingleMetric("nodejs_eventloop_lag_seconds") as Gauge & { collect: () => void };
  const collectLag = lag.collect;
  lag.collect = () => {
    collectLag();
    for (const [statistic, nanos] of Object.entries(statisticsOf(delays))) {
      const gauge = registry.getSingleMetric(`nodejs_eventloop_lag_${statistic}_seconds`) as Gauge;
      const intervalSeconds = statistic === "stddev" ? 0 : SAMPLE_MS / 1_000;
      gauge.set(delays.count === 0 ? 0 : Math.max(0, nanos / NANOS_PER_SECOND - intervalSeconds));
    }
    delays.reset();
  };
}

/**
 * Starts measuring the event loop's delay, as a histogram of the times between the runs of a periodic timer. Undefined
 * in a runtime that does not support that.
 */
function monitorDelays(): Delays | undefined {
  try {
    const delays = monitorEventLoopDelay({ resolution: SAMPLE_MS });
    delays.enable();
    return delays;
  } catch {
    return undefined;
  }
}

function statisticsOf(delays: Delays): Readonly<Record<string, number>> {
  const { min, max, mean, stddev } = delays;
  return { min, max, mean, stddev, p50: delays.percentile(50), p90: delays.percentile(90), p99: delays.percentile(99) };
}
