/** What a replica needs of the order, which is built on top of it. */
import type { KeyId } from "../../base/key-id.js";
import type { EntryChanges } from "../../ports/storage.js";
import type { LocalRecord } from "../../replication/record.js";

/** The fields of a record on which its entries depend. */
export type EnteredRecord = Pick<LocalRecord, "body" | "reaped" | "unlisted" | "number"> &
  Partial<Pick<LocalRecord, "incomplete" | "digest">>;

export interface EntriesToKeep {
  /**
   * Undefined if nothing changes, as with most overwrites. `before` is undefined if no record could be read.
   * `isAlike`: the caller knows that both records have one value that stays, so only indexes can differ.
   */
  changes(
    key: KeyId,
    before: EnteredRecord | undefined,
    after: EnteredRecord | undefined,
    isAlike?: boolean,
  ): EntryChanges | undefined;
}
