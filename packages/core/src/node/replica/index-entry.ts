/** What the store's index keeps of a record, so that Merkle trees and counts of keys need not read it. */
import { NO_DIGEST } from "../../merkle/sum.js";
import { MARK_MAX } from "../../ports/storage.js";
import type { LocalRecord } from "../../replication/record.js";
import type { StateSummary } from "./partition-stats.js";

/**
 * The digest that represents a record in the Merkle tree and in the store's index. A tombstone that is about to be
 * removed from all replicas (`reaped`) has none, so that anti-entropy treats it like an absent key.
 */
export function treeDigest(record: LocalRecord): bigint {
  return record.reaped === true ? NO_DIGEST : record.digest;
}

/**
 * Returns the small number (`mark`) that the store's index keeps for a record, so that keys can be counted without
 * being read. Counting only checks whether the number is 0, which means a tombstone.
 *
 * Normally the number says how many values the record has. It is `MARK_MAX` where that alone would not describe the
 * record: if a value expires, if a value is concurrent with a delete, or if the record is a register with a pending
 * transaction or with changes that are not in its stream yet. Such a register thus counts as no tombstone even if it
 * has no value.
 */
export function markOf({ valued, expiries, versions, needsUpkeep }: StateSummary): number {
  return expiries.length > 0 || needsUpkeep === true || versions.length > valued
    ? MARK_MAX
    : Math.min(MARK_MAX, valued);
}
