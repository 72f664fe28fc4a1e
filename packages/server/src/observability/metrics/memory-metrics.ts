/** Metrics of the budget of memory and its shares. */
import { Gauge, type Registry } from "prom-client";
import type { MemoryReport } from "../memory-report.js";
import { addGauges } from "./readings.js";

const BY_SHARE = [
  ["kvorum_memory_used_bytes", "What each share of the budget holds", "usedBytes"],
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
  addGauges(registry, report, [
    ["kvorum_memory_budget_bytes", "The budget of all caches and buffers: --memory", (now) => now.budgetBytes],
    ["kvorum_memory_available_bytes", "The container's limit, or the machine's memory", (now) => now.availableBytes],
    ["kvorum_memory_hash_tree_bytes", "The hash trees, which come on top of the budget", (now) => now.hashTreeBytes],
    // Dashboards for 0.2.0 ask for these.
    ["kvorum_order_cache_bytes", "What the order's share of the budget holds", (now) => now.shares.order.usedBytes],
    ["kvorum_table_index_bytes", "Always 0: the indexes of tables are on disk, in the order", () => 0],
  ]);
}
