/** Metrics of the log: how much space it uses, how much of it is live data, and the work of merging. */
import type { LogStats } from "@kvorum/store";
import { Gauge, type Registry } from "prom-client";
import { addCounters, addGauges } from "./readings.js";

export function addStoreMetrics(registry: Registry, stats: () => LogStats): void {
  new Gauge({
    name: "kvorum_store_bytes",
    help: "Bytes on disk: live ones of the log, dead ones that merging gives back, and the order's runs",
    labelNames: ["state"],
    registers: [registry],
    collect() {
      const { diskBytes, liveBytes, order } = stats();
      this.set({ state: "live" }, liveBytes);
      this.set({ state: "dead" }, diskBytes - liveBytes);
      this.set({ state: "order" }, order.diskBytes);
    },
  });
  addGauges(registry, stats, [
    ["kvorum_store_segments", "Segments of the log", (now) => now.segments],
    ["kvorum_store_order_runs", "Sorted files of the order", (now) => now.order.runs],
    ["kvorum_store_keys", "Keys in the log's index, tombstones included", (now) => now.keys],
    ["kvorum_store_index_bytes", "Bytes of the log's index in memory", (now) => now.indexBytes],
  ]);
  addCounters(registry, stats, [
    ["kvorum_store_flushes_total", "Groups of writes flushed", (now) => now.flushes],
    [
      "kvorum_store_order_losses_total",
      "How often the order was lost, and had to be built again",
      (now) => now.order.losses,
    ],
    ["kvorum_store_merges_total", "Merges that came to their end", (now) => now.merges],
    ["kvorum_store_merged_bytes_total", "Bytes that merging copied", (now) => now.mergedBytes],
    ["kvorum_store_file_reads_total", "Records that were read from files, not from memory", (now) => now.fileReads],
    ["kvorum_store_damaged_records_total", "Records of the log whose checks failed", (now) => now.damagedRecords],
  ]);
}
