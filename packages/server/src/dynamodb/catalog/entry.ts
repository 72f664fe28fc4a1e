/**
 * What the register of a table's name holds, and the function that changes it. design/formats/register.md has the
 * bytes.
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
  /** The last table of this name that was deleted, with the revision of its deletion. */
  readonly dropped: Table | undefined;
  /**
   * The ID of the cluster that wrote this entry. A cluster that was restored from a backup has another ID, and so can
   * tell that the entry was restored.
   */
  readonly cluster?: string;
}

/** The outcome of a change. It is stored, so that every attempt of the change gets the same one. */
export interface Answer {
  /** The table after the change, or the one that the change has deleted. */
  readonly table?: Table | undefined;
  readonly deletedIndexes?: readonly GlobalIndex[] | undefined;
  readonly refusal?: { readonly type: ErrorType; readonly message: string };
}

type Write = Parameters<typeof WRITE_MARKED.apply>[1];

/**
 * The argument of {@link CHANGE_TABLE}. Without a value, the entry stays as it is. With an empty `answer`, the caller
 * only asks for the outcome of an earlier attempt.
 */
export interface TableChange extends Write {
  readonly answer: Uint8Array;
}

/**
 * Replaces a table's entry by compare-and-set. The calling member computes the new entry, because only it can tell
 * whether the result can be published. If another change has come first, this one leaves no deduplication record, so it
 * can be computed again and sent with the same operation ID (I447).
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
 * A write that replaces the entry only if the register still has `version`. That is undefined for a register without an
 * entry.
 */
export function replacing(version: Ballot | undefined, entry: CatalogEntry | undefined): Write {
  const bytes = entry && Buffer.from(JSON.stringify(entry));
  return {
    condition: { match: version && [version], noneMatch: version === undefined ? "any" : undefined },
    value: bytes && { bytes, contentType: "application/json", expiresAtMs: undefined, writer: undefined },
  };
}
