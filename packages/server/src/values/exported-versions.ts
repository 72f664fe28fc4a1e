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
 * Converts a key's versions for an export. `histories` has each version's merge metadata, in the same order. Concurrent
 * edits of a JSON value get the latest of their expiry times, as they do in a read. Exempt are edits that had expired
 * before the value was created anew, or before the cluster began to follow this rule. That time is `sharedFromMs` in
 * `merging`, the merge settings that were read with the versions.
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
