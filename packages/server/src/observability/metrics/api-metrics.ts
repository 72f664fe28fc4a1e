/** Metrics of connections: how many are open, how much memory they use, and how many were closed to free memory. */
import type { Registry } from "prom-client";
import { addCounters, addGauges } from "./readings.js";

export interface ApiLoad {
  readonly count: number;
  readonly bytes: number;
  readonly cut: number;
}

/**
 * Adds the metrics of one server's connections. `api` is the second word of their names, as in
 * `kvorum_http_connections`, and `bytesMax` is the limit for the connections' memory.
 */
export function addApiMetrics(registry: Registry, api: string, load: ApiLoad, bytesMax: number): void {
  const stats = (): ApiLoad => load;
  addGauges(registry, stats, [
    [`kvorum_${api}_connections`, "Open connections", (now) => now.count],
    [`kvorum_${api}_held_bytes`, "Memory used by partly received requests and unsent responses", (now) => now.bytes],
    [
      `kvorum_${api}_held_limit_bytes`,
      "The limit for that memory; above it, connections are closed and requests are rejected",
      () => bytesMax,
    ],
  ]);
  addCounters(registry, stats, [
    [
      `kvorum_${api}_connections_cut_total`,
      "Stalled connections that were closed to make room for others",
      (now) => now.cut,
    ],
  ]);
}
