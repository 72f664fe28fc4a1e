/**
 * What this node knows about its clients' recent requests: their rates and latencies, the most requested keys, and the
 * slow requests. Other members ask for it, so that each console shows the whole cluster.
 */
import { nodeText } from "@kvorum/client/internal";
import { namesOf, type Clock } from "@kvorum/core";
import type { NodeMetrics } from "../metrics/node-metrics.js";
import { TrafficSamples, type IsFault } from "./samples.js";
import type { SlowRequests } from "./slow-requests.js";

/** The names of the reports about clients' traffic, by which one member asks the others for them. */
export type TrafficTopic = "traffic" | "hot-keys" | "slow-requests";

const HOT_KEYS_MAX = 50;
/**
 * The counters of the most requested (hot) keys are replaced by empty ones after this many samples of the traffic,
 * which is every 30 seconds. A report adds up the current and the previous counters, and so covers the last 30 to 60
 * seconds.
 */
const SAMPLES_A_TURN = 2;

export class Traffic {
  readonly #samples: TrafficSamples;
  #taken = 0;
  #cancel: (() => void) | undefined;

  constructor(
    readonly metrics: NodeMetrics,
    readonly slow: SlowRequests | undefined,
    readonly clock: Clock,
    isFault: IsFault,
  ) {
    this.#samples = new TrafficSamples(metrics, clock, isFault);
  }

  start(): void {
    this.#cancel = this.clock.after(this.#samples.dueInMs, () => {
      this.#samples.take();
      if (++this.#taken % SAMPLES_A_TURN === 0) this.metrics.hotKeys.turn();
      this.start();
    });
  }

  stop(): void {
    this.#cancel?.();
  }

  /** The report on a topic as JSON; undefined for an unknown topic. */
  report(topic: string): string | undefined {
    switch (topic as TrafficTopic) {
      case "traffic":
        return JSON.stringify(this.#samples.report());
      case "hot-keys":
        return JSON.stringify(this.#hotKeys());
      case "slow-requests":
        return JSON.stringify(this.slow?.list ?? []);
      default:
        return undefined;
    }
  }

  #hotKeys(): object {
    const { requests, keys } = this.metrics.hotKeys.report(HOT_KEYS_MAX);
    return {
      requests: rounded(requests),
      keys: keys.map(({ id, reads, writes, share }) => {
        const rates = { reads: rounded(reads), writes: rounded(writes), share: rounded(share) };
        return { ...namesOf({ text: nodeText }, id), ...rates };
      }),
    };
  }
}

function rounded(value: number): number {
  return Number(value.toPrecision(3));
}
