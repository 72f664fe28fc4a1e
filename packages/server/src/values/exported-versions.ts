/** The form in which an export holds the versions of a key. */
import { withSharedExpiry, type Sibling } from "@kvorum/core";
import { asBuffer, valueDocument, type ValueDocument } from "./value-document.js";

export interface ExportedVersion extends ValueDocument {
  readonly contentType: string;
  readonly expires?: number | undefined;
  /**
   * The metadata that a three-way merge of this version needs, such as its vector clock and change record, in base64
   * (design/formats/history.md).
   */
  readonly history?: string | undefined;
}

/**
 * Converts a key's versions for an export. `histories` has each version's merge metadata, in the same order, or is
 * empty. As in a read, concurrent edits of a JSON value all get the latest of their expiry times. `merging` has the
 * merge settings that came with the read. Its `sharedFromMs`, if any, is when the cluster adopted that rule: edits that
 * had expired by then keep their own expiry time.
 */
export function exportedVersions(
  versions: readonly Sibling[],
  histories: readonly Uint8Array[],
  merging: object,
): ExportedVersion[] {
  const { sharedFromMs } = merging as { readonly sharedFromMs?: number };
  return withSharedExpiry(versions, sharedFromMs).map(({ value, contentType, expiresAtMs: expires }, at) => {
    const history = histories[at];
    return { ...valueDocument(value), contentType, expires, history: history && asBuffer(history).toString("base64") };
  });
}
