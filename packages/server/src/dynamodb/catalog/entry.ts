/**
 * Each table name has a register, which holds the table's definition and tags. This file has the type of that entry,
 * and the function that changes it. design/formats/register.md describes the encoding.
 */
import { WRITE_MARKED, type Ballot, type RegisterFunction } from "@kvorum/core";
import type { ErrorType } from "../model/errors.js";
import type { GlobalIndex, Table } from "../model/table.js";
import type { Tags } from "../model/tables/tags.js";

export interface Named {
  readonly table: Table | undefined;
  readonly tags: Tags;
}

export interface CatalogEntry extends Named {
  /**
   * The last table of this name that was deleted. Its `revision` is that of the deletion, so that a new table of the
   * name gets a higher one.
   */
  readonly dropped: Table | undefined;
  /**
   * The ID of the cluster that wrote this entry. A cluster that was restored from a backup has another ID, and so can
   * tell that the entry was restored.
   */
  readonly cluster?: string;
}

/**
 * The outcome of a request to create, change or delete a table. It is kept with the request's deduplication record, so
 * that a retry gets the same outcome as the first attempt, for as long as that is remembered.
 */
export interface Answer {
  /** The table after the change, or the one that the change has deleted. */
  readonly table?: Table | undefined;
  readonly deletedIndexes?: readonly GlobalIndex[] | undefined;
  readonly refusal?: { readonly type: ErrorType; readonly message: string };
}

type Write = Parameters<typeof WRITE_MARKED.apply>[1];

/**
 * The argument of {@link CHANGE_TABLE}: a conditional write of the register that holds a table's definition and tags,
 * and the `answer` to store as the outcome for retries. Without a value, only that outcome is stored, and the
 * register's content stays. With an empty `answer` nothing is written: the caller only asks for the outcome of an
 * earlier attempt.
 */
export interface TableChange extends Write {
  readonly answer: Uint8Array;
}

/**
 * Replaces a table's entry (its definition and tags, in the register for its name) by compare-and-set. The calling
 * member computes the new entry, and checks beforehand that the definition can be gossiped as a bucket setting. If
 * another change has come first, this one leaves no deduplication record, so it can be computed again and sent with the
 * same idempotency key (I447).
 */
export const CHANGE_TABLE: RegisterFunction<TableChange> = {
  name: "change-table",
  apply(content, change, occasion) {
    const step = WRITE_MARKED.apply(content, change, occasion);
    if (step.kind !== "done" || change.answer.length === 0) return { kind: "shown" };
    return { kind: "done", next: change.value && step.next, result: change.answer };
  },
  write(writer, change) {
    WRITE_MARKED.write(writer, change);
    writer.blob(change.answer);
  },
  read: (reader) => ({ ...WRITE_MARKED.read(reader), answer: reader.blob() }),
};

/**
 * A write that stores `entry` (a table's definition and tags) only if the register for the table's name still has
 * `version`. If `version` is undefined, the register must still be empty. Without `entry`, {@link CHANGE_TABLE} leaves
 * the register's content as it is.
 */
export function replacing(version: Ballot | undefined, entry: CatalogEntry | undefined): Write {
  const bytes = entry && Buffer.from(JSON.stringify(entry));
  return {
    condition: { match: version && [version], noneMatch: version === undefined ? "any" : undefined },
    value: bytes && { bytes, contentType: "application/json", expiresAtMs: undefined, writer: undefined },
  };
}
