/** Divides a partition's hashes among tables before they are loaded. Finding each large collection by splitting a table takes longer than loading it. */
import type { Expected } from "./entry-table.js";

/** How many entries are to come, by the upper 16 bits of their hashes. The items of one key share those. */
export type GroupCounts = Map<number, number>;

/** A group gets its own table if it has so many entries more than the average, beyond what chance explains. */
const EXCESS_MIN = 32;
const DEVIATIONS = 4;

/** In the order of their hashes. */
export function planTables(counts: GroupCounts): Expected[] {
  const groups = [...counts].sort(([a], [b]) => a - b);
  const width = (groups.at(-1)?.[0] ?? 0) - (groups[0]?.[0] ?? 0) + 1;
  const mean = groups.reduce((sum, [, count]) => sum + count, 0) / width;
  const tables: Expected[] = [];
  let shared: Expected | undefined;
  for (const [group, count] of groups) {
    const own = { count, firstHigh: group * 0x1_0000, lastHigh: group * 0x1_0000 + 0xffff };
    const isCrowded = count > mean + DEVIATIONS * Math.sqrt(mean) + EXCESS_MIN;
    if (isCrowded || shared === undefined) {
      tables.push(own);
      shared = isCrowded ? undefined : own;
    } else {
      shared.count += count;
      shared.lastHigh = own.lastHigh;
    }
  }
  return tables;
}
