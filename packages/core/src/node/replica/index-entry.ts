/** What the store's index keeps of a record, so that hash trees and counts of keys need not read it. */
import { NO_DIGEST } from "../../merkle/sum.js";
import { MARK_MAX } from "../../ports/storage.js";
import type { LocalRecord } from "../../replication/record.js";
import type { StateSummary } from "./partition-stats.js";

/** The digest under which a record counts in the hash tree, and lies in the store's index. */
export function treeDigest(record: LocalRecord): bigint {
  return record.reaped === true ? NO_DIGEST : record.digest;
}

/**
 * The number of values, for the index; MARK_MAX when some expire, one raced a delete or a register needs upkeep.
 * Counts only ask whether it is 0.
 */
export function markOf({ valued, expiries, versions, needsUpkeep }: StateSummary): number {
  return expiries.length > 0 || needsUpkeep === true || versions.length > valued
    ? MARK_MAX
    : Math.min(MARK_MAX, valued);
}
