/** What an export has of a key's versions. */
import { withSharedExpiry, type Sibling } from "@kvorum/core";
import { asBuffer, valueDocument, type ValueDocument } from "./value-document.js";

export interface ExportedVersion extends ValueDocument {
  readonly contentType: string;
  readonly expires?: number | undefined;
  /** In base64 (design/formats/history.md). */
  readonly history?: string | undefined;
}

/** `merging`: the settings in the response that had the versions. */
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
