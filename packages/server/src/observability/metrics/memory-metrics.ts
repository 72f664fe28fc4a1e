/**
 * Metrics of the node's memory: its budget for caches and buffers (`--memory`), the shares into which that is divided,
 * and what is really in use.
 */
import { Counter, Gauge, type Registry } from "prom-client";
import type { MemoryReport } from "../memory-report.js";
import { addGauges } from "./readings.js";

const BY_SHARE = [
  ["kvorum_memory_used_bytes", "Memory in use in each share of the budget", "usedBytes"],
  ["kvorum_memory_limit_bytes", "The size of each share of the budget", "limitBytes"],
] as const;

export function addMemoryMetrics(registry: Registry, report: () => MemoryReport): void {
  for (const [name, help, field] of BY_SHARE) {
    new Gauge({
      name,
      help,
      labelNames: ["share"],
      registers: [registry],
      collect() {
        for (const [share, bytes] of Object.entries(report().shares)) this.set({ share }, bytes[field]);
      },
    });
  }
  new Counter({
    name: "kvorum_memory_refusals_total",
    help: "Large requests that were rejected because the node was close to its memory limit",
    registers: [registry],
    collect() {
      this.reset();
      this.inc(report().refusals ?? 0);
    },
  });
  addGauges(registry, report, [
    ["kvorum_memory_resident_bytes", "Resident memory of the node and its workers", (now) => now.totalBytes ?? 0],
    [
      "kvorum_memory_short",
      "1 if the node is close to its memory limit, or has rejected a request for that reason in the last minute",
      (now) => Number(now.isShort === true),
    ],
    ["kvorum_memory_budget_bytes", "The memory budget for all caches and buffers (--memory)", (now) => now.budgetBytes],
    [
      "kvorum_memory_available_bytes",
      "The container's memory limit, or the machine's memory",
      (now) => now.availableBytes,
    ],
    [
      "kvorum_memory_hash_tree_bytes",
      "Memory used by Merkle trees, in addition to the budget",
      (now) => now.hashTreeBytes,
    ],
    ["kvorum_order_cache_bytes", "Memory used by the sorted index", (now) => now.shares.order.usedBytes],
  ]);
}
