/** Ranks batches by how much of a nearly full disk they may use, so that the writes which free space are the last to be refused (I940). */
import type { Batch, Reserve } from "./storage.js";

/**
 * Classifies a write by how much it may use of the space that the storage engine reserves on a nearly full disk. The
 * class `value` is for a write that adds data, which may use none of that space.
 */
export type WriteRank = Reserve | "value";

const STRICTNESS: Readonly<Record<WriteRank, number>> = { start: 0, removal: 1, fact: 2, tombstone: 3, value: 4 };

/**
 * A write's rank says how much of a nearly full disk's reserved space it may use. Of two ranks, this returns the one
 * whose writes are refused first as the disk fills up.
 */
export function stricter(a: WriteRank, b: WriteRank): WriteRank {
  return STRICTNESS[a] > STRICTNESS[b] ? a : b;
}

/**
 * The rank that decides how much of a nearly full disk's reserved space a batch may use. A batch is atomic, so it gets
 * the rank of the part that would be refused first.
 */
export function rankOf({ reserve, records, meta, entries }: Batch): WriteRank {
  if (reserve !== undefined) return reserve;
  if (entries?.isBulk === true) return "value";
  let rank: WriteRank = "removal";
  if (records !== undefined) {
    for (const write of records) {
      if (write.value === undefined) continue;
      if (write.reserve === undefined) return "value";
      rank = stricter(rank, write.reserve);
    }
  } else if (entries !== undefined && entries.added.length > 0) {
    rank = "tombstone";
  }
  if (rank === "removal" && meta?.some(({ value }) => value !== undefined) === true) return "fact";
  return rank;
}

/**
 * Whether a batch writes nothing. An empty batch only waits for earlier batches to become durable, and needs no disk
 * space.
 */
export function isEmptyBatch({ records, meta, drops, entries, heard }: Batch): boolean {
  return heard !== true && [records, meta, drops, entries?.added, entries?.removed].every((part) => !part?.length);
}
