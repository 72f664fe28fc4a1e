/**
 * Plans how a partition's hashes are divided among index tables, before the entries are loaded at a start. A key with
 * many items needs its own table, and finding such keys by splitting tables repeatedly would take longer than loading
 * them.
 */
import type { Expected } from "./entry-table.js";

/**
 * How many entries will be loaded for each *group*: the hashes with the same upper 16 bits. All items of one key are in
 * the same group.
 */
export type GroupCounts = Map<number, number>;

/**
 * A group of hashes (those with the same upper 16 bits) gets its own table if it has this many more entries than chance
 * explains. That is the mean plus `DEVIATIONS` standard deviations.
 */
const EXCESS_MIN = 32;
const DEVIATIONS = 4;

/** Returns the size and hash range of each table to create, in the order of their hashes. */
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
