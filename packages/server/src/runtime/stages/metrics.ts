/** The stage that creates the node's Prometheus metrics. Later stages add more, such as those of the network. */
import { systemClock } from "@kvorum/client/internal";
import type { Node } from "@kvorum/core";
import { addDiskMetrics } from "../../observability/metrics/disk-metrics.js";
import { addLinkMetrics } from "../../observability/metrics/link-metrics.js";
import { NodeMetrics } from "../../observability/metrics/node-metrics.js";
import { RequestMeter } from "../../observability/metrics/request-meter.js";
import { addSubscriptionMetrics } from "../../observability/metrics/subscription-metrics.js";
import type { Data } from "./data.js";
import type { Startup } from "./prepare.js";

export interface Meters {
  readonly metrics: NodeMetrics;
  readonly meter: RequestMeter;
}

export function createMeters({ late, primitives }: Startup, { folder, store }: Data): Meters {
  const metrics = new NodeMetrics(() => (late.node as Node).stats(), true, store.stats);
  addLinkMetrics(metrics.registry, () => late.node?.links.list() ?? []);
  addSubscriptionMetrics(metrics.registry, () => late.node?.subscriptions.own() ?? []);
  addDiskMetrics(metrics.registry, folder.path);
  return { metrics, meter: new RequestMeter(metrics, primitives.text, systemClock) };
}
