/** What the register of a table's name holds, and the function that changes it. design/formats/register.md has the bytes. */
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
  /** The id of the cluster that has written it. A restored cluster has another one. */
  readonly cluster?: string;
}

/** What all attempts of a change are told. */
export interface Answer {
  /** As the change has left it, or the one that it has deleted. */
  readonly table?: Table | undefined;
  readonly deletedIndexes?: readonly GlobalIndex[] | undefined;
  readonly refusal?: { readonly type: ErrorType; readonly message: string };
}

type Write = Parameters<typeof WRITE_MARKED.apply>[1];

/** Without a value, the entry stays. With an empty answer, the caller only asks for that of an earlier attempt. */
export interface TableChange extends Write {
  readonly answer: Uint8Array;
}

/**
 * The calling member computes the entry, because only it can tell whether the result can be published. If another change
 * has come first, this one leaves no receipt, so it can be computed again under its name (I447).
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

/** `version` is undefined for a register without an entry. */
export function replacing(version: Ballot | undefined, entry: CatalogEntry | undefined): Write {
  const bytes = entry && Buffer.from(JSON.stringify(entry));
  return {
    condition: { match: version && [version], noneMatch: version === undefined ? "any" : undefined },
    value: bytes && { bytes, contentType: "application/json", expiresAtMs: undefined, writer: undefined },
  };
}
