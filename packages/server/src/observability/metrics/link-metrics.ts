/** The metrics of links to other sites. Every member has them, also one that does not hold the connection. */
import { linkStates, type LinkView } from "@kvorum/core";
import { Gauge, type Registry } from "prom-client";
import type { Reading } from "./readings.js";

const READINGS: readonly Reading<LinkView>[] = [
  [
    "kvorum_link_lag_seconds",
    "Writes that are older than this are at both sites; before the first complete copy, the age of the link's token",
    ({ lagMs }) => lagMs / 1_000,
  ],
  [
    "kvorum_link_keys_left",
    "An estimate of the keys that wait at both sites, or at this one while the link is down",
    ({ keysLeft }) => keysLeft,
  ],
  ["kvorum_link_failed_keys", "Keys of this site that fail to cross a link", ({ failedCount }) => failedCount],
];

export function addLinkMetrics(registry: Registry, links: () => readonly LinkView[]): void {
  const add = (name: string, help: string, labelNames: string[], set: (gauge: Gauge, link: LinkView) => void): Gauge =>
    new Gauge<string>({
      name,
      help,
      labelNames,
      registers: [registry],
      collect() {
        // A link that was removed must leave no series.
        this.reset();
        for (const link of links()) set(this, link);
      },
    });
  for (const [name, help, value] of READINGS)
    add(name, help, ["link"], (gauge, link) => gauge.set({ link: link.name }, value(link)));
  add(
    "kvorum_link_state",
    "1 for the state that a link is in, and 0 for the others",
    ["link", "state"],
    (gauge, link) => {
      for (const state of linkStates) gauge.set({ link: link.name, state }, Number(state === link.state));
    },
  );
}
