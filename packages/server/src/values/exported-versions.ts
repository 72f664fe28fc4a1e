/** The form in which an export holds the versions of a key. */
import { withSharedExpiry, type Sibling } from "@kvorum/core";
import { asBuffer, valueDocument, type ValueDocument } from "./value-document.js";

export interface ExportedVersion extends ValueDocument {
  readonly contentType: string;
  readonly expires?: number | undefined;
  /** The version's change record, which three-way merges need, in base64 (design/formats/history.md). */
  readonly history?: string | undefined;
}

/**
 * Converts a key's versions for an export. `merging` is the merge settings that came in the same response. They say
 * from when concurrent edits share one expiry time.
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
