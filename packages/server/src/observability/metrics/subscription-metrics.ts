/**
 * The metrics of subscriptions. Each member reports the changes in its own change feed that workers have yet to handle.
 */
import type { SubscriptionView } from "@kvorum/core";
import { Gauge, type Registry } from "prom-client";
import type { MetricDefinition } from "./readings.js";

const READINGS: readonly MetricDefinition<SubscriptionView>[] = [
  [
    "kvorum_subscription_backlog_keys",
    "An estimate of this node's share of the keys with a change that no handler has finished. Add up all nodes",
    ({ backlog }) => backlog,
  ],
  ["kvorum_subscription_age_seconds", "How long the oldest of those changes has waited", ({ ageMs }) => ageMs / 1_000],
  ["kvorum_subscription_failing_keys", "Keys that have failed, and are being retried", ({ failing }) => failing],
  [
    "kvorum_subscription_idle_ratio",
    "For how long no worker has run a subscription, as a share of its keep. At 1, it ends",
    ({ idleMs, keepMs }) => Math.min(1, idleMs / keepMs),
  ],
];

export function addSubscriptionMetrics(registry: Registry, subscriptions: () => readonly SubscriptionView[]): void {
  for (const [name, help, value] of READINGS)
    registry.registerMetric(
      new Gauge({
        name,
        help,
        labelNames: ["bucket", "subscription"],
        registers: [],
        collect() {
          // The gauge is cleared first, so that the time series of a deleted subscription disappear.
          this.reset();
          for (const each of subscriptions()) this.set({ bucket: each.bucket, subscription: each.name }, value(each));
        },
      }),
    );
}
