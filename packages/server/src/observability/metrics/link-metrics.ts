/** The metrics of links to other sites. Every member has them, although normally only one holds a link's connection. */
import { linkStates, type LinkView } from "@kvorum/core";
import { Gauge, type Registry } from "prom-client";
import type { MetricDefinition } from "./readings.js";

const READINGS: readonly MetricDefinition<LinkView>[] = [
  [
    "kvorum_link_lag_seconds",
    "Replication lag: writes older than this are at both sites. Until the first full copy completes, the age " +
      "of the link's token",
    ({ lagMs }) => lagMs / 1_000,
  ],
  [
    "kvorum_link_keys_left",
    "Estimated number of keys waiting to be replicated at both sites, or only at this site while the link is down",
    ({ keysLeft }) => keysLeft,
  ],
  ["kvorum_link_failed_keys", "Keys at this site that fail to replicate over a link", ({ failedCount }) => failedCount],
];

export function addLinkMetrics(registry: Registry, links: () => readonly LinkView[]): void {
  const add = (name: string, help: string, labelNames: string[], set: (gauge: Gauge, link: LinkView) => void): Gauge =>
    new Gauge<string>({
      name,
      help,
      labelNames,
      registers: [registry],
      collect() {
        // The gauge is cleared first, so that the time series of a removed link disappear.
        this.reset();
        for (const link of links()) set(this, link);
      },
    });
  for (const [name, help, value] of READINGS)
    add(name, help, ["link"], (gauge, link) => gauge.set({ link: link.name }, value(link)));
  add(
    "kvorum_link_state",
    "1 for the link's current state, 0 for the other states",
    ["link", "state"],
    (gauge, link) => {
      for (const state of linkStates) gauge.set({ link: link.name, state }, Number(state === link.state));
    },
  );
}
