/** Marks a plain put without a context that meets a document, so that a merge does not mix the two (read/replacements.ts). */
import type { TextCodec } from "../../base/bytes.js";
import { REPLACES } from "../../versions/creation-stamp.js";
import { mayBeJson } from "../../versions/media-types.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { assignedTally } from "../record/assignments.js";
import { encodedWhole } from "../record/fitting.js";
import { OWN, OWN_STAMP } from "../record/marks.js";
import { boundOf, creationOf, leafOf, type PathEntry } from "../record/record.js";
import type { MergeVersion } from "../types.js";

/**
 * The change record for a put that has read nothing, and replaces only the versions in `replaced`. It says no more than
 * a merge would assume without it, apart from the mark. Undefined if no version with a record stays among the `siblings`.
 */
export function recordOfReplacement(
  written: Pick<MergeVersion, "value" | "contentType">,
  replaced: VersionVector,
  siblings: readonly MergeVersion[],
  text: TextCodec,
): Uint8Array | undefined {
  const meetsDocument = siblings.some(({ changes, dot }) => changes !== undefined && !replaced.covers(dot));
  if (!meetsDocument || !mayBeJson(written)) return undefined;
  const root = replaced.isEmpty ? creationOf(OWN, OWN_STAMP) : leafOf(boundOf(OWN, OWN, OWN_STAMP));
  root.entry = { ...(root.entry as PathEntry), tally: assignedTally(OWN, OWN_STAMP) };
  return encodedWhole(root, { newest: REPLACES, valueBytes: written.value.length, text });
}
