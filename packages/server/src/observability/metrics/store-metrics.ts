/**
 * Metrics of the log-structured store: how much space it uses, how much of that is live data, and the work of
 * compaction.
 */
import type { LogStats } from "@kvorum/store";
import { Gauge, type Registry } from "prom-client";
import { addCounters, addGauges } from "./readings.js";

export function addStoreMetrics(registry: Registry, stats: () => LogStats, partitions: () => number): void {
  new Gauge({
    name: "kvorum_store_bytes",
    help:
      "Bytes on disk: live data in the log, dead data that compaction will reclaim, and the files of the sorted " +
      "index",
    labelNames: ["state"],
    registers: [registry],
    collect() {
      const { diskBytes, liveBytes, order } = stats();
      this.set({ state: "live" }, liveBytes);
      this.set({ state: "dead" }, diskBytes - liveBytes);
      this.set({ state: "order" }, order.diskBytes);
    },
  });
  new Gauge({
    name: "kvorum_store_live_bytes",
    help:
      "The live data in the log, by what it is: records (values, tombstones and stream records), deduplication " +
      "records in the journal, the history of overwritten values, and metadata with hints",
    labelNames: ["kind"],
    registers: [registry],
    collect() {
      const { liveBytes, liveBytesByPartition: all } = stats();
      const count = partitions();
      const sumOf = (from: number, to?: number): number => all.slice(from, to).reduce((sum, bytes) => sum + bytes, 0);
      // The store counts live bytes by partition. It keeps the history of overwritten values, and the journal of
      // deduplication records, under the two partition numbers that follow the ring's last partition
      // (design/formats/data-folder.md).
      this.set({ kind: "records" }, sumOf(0, count));
      this.set({ kind: "history" }, sumOf(count, count + 1));
      this.set({ kind: "journal" }, sumOf(count + 1));
      this.set({ kind: "metadata" }, liveBytes - sumOf(0));
    },
  });
  addGauges(registry, stats, [
    ["kvorum_store_segments", "Segment files in the log", (now) => now.segments],
    ["kvorum_store_order_runs", "Files in the sorted index", (now) => now.order.runs],
    ["kvorum_store_keys", "Keys in the log's index, tombstones included", (now) => now.keys],
    ["kvorum_store_index_bytes", "Bytes of the log's index in memory", (now) => now.indexBytes],
  ]);
  addCounters(registry, stats, [
    ["kvorum_store_flushes_total", "Group commits: batches of writes synced to disk together", (now) => now.flushes],
    [
      "kvorum_store_order_losses_total",
      "Times the sorted index was lost and had to be rebuilt",
      (now) => now.order.losses,
    ],
    ["kvorum_store_merges_total", "Completed compactions", (now) => now.merges],
    ["kvorum_store_merged_bytes_total", "Bytes copied by compaction", (now) => now.mergedBytes],
    ["kvorum_store_file_reads_total", "Records read from disk rather than from the cache", (now) => now.fileReads],
    [
      "kvorum_store_damaged_records_total",
      "Log records that failed their integrity checks",
      (now) => now.damagedRecords,
    ],
  ]);
}
