/** The standard metrics of a Node.js process: memory, CPU, event loop and garbage collection. */
import { monitorEventLoopDelay } from "node:perf_hooks";
import { collectDefaultMetrics, type Gauge, type Registry } from "prom-client";

/** prom-client's timer for the event loop's delay cannot be turned off, so it gets an interval of 24 days. */
const NEVER_MS = 2 ** 31 - 1;
const NANOS_PER_SECOND = 1e9;

type Delays = ReturnType<typeof monitorEventLoopDelay>;

/**
 * prom-client samples the event loop's delay with a timer, which wakes the process 100 times a second. That is about as
 * often as the requests of an ordinary load do. So its gauges get their values from a histogram that needs no timer,
 * and measures the turns that the event loop makes anyway.
 */
export function addProcessMetrics(registry: Registry): void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: NEVER_MS });
  const delays = monitorDelays();
  if (delays === undefined) return;
  // At each scrape, the `collect` of this gauge also sets prom-client's other gauges for the event loop's delay.
  const lag = registry.getSingleMetric("nodejs_eventloop_lag_seconds") as Gauge & { collect: () => void };
  const collectLag = lag.collect;
  lag.collect = () => {
    collectLag();
    for (const [statistic, nanos] of Object.entries(statisticsOf(delays))) {
      const gauge = registry.getSingleMetric(`nodejs_eventloop_lag_${statistic}_seconds`) as Gauge;
      gauge.set(delays.count === 0 ? 0 : nanos / NANOS_PER_SECOND);
    }
    delays.reset();
  };
}

/** Starts a histogram of the event loop's delays that needs no timer. Undefined in a runtime that cannot do that. */
function monitorDelays(): Delays | undefined {
  try {
    const delays = monitorEventLoopDelay({ samplePerIteration: true });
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
