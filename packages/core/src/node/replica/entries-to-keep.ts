/**
 * The interface through which a replica keeps the sorted index up to date. The index itself is in a higher layer
 * (node/order).
 */
import type { KeyId } from "../../base/key-id.js";
import type { EntryChanges } from "../../ports/storage.js";
import type { LocalRecord } from "../../replication/record.js";

/** The fields of a record that determine its entries in the sorted index. */
export type EnteredRecord = Pick<LocalRecord, "body" | "reaped" | "unlisted" | "number"> &
  Partial<Pick<LocalRecord, "incomplete" | "digest">>;

export interface EntriesToKeep {
  /**
   * Returns the entries to add to and remove from the sorted index when a key's record changes from `before` to
   * `after`. Returns undefined if there are none, as with most overwrites. `before` is undefined if no record could be
   * read.
   *
   * `isAlike` is true if both records are known to have a single value that never expires. The entries that track
   * expiries, tombstones and conflicts are then the same, and only those of secondary indexes can differ.
   */
  changes(
    key: KeyId,
    before: EnteredRecord | undefined,
    after: EnteredRecord | undefined,
    isAlike?: boolean,
  ): EntryChanges | undefined;
}
