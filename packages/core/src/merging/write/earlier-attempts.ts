/**
 * Finds an earlier attempt of a save in the document's change records. A node may have received a write's result without
 * its deduplication record, for example inside a later version. A resend that is applied to the present document would
 * then insert its elements a second time. But those elements are named after the write, which tells (I2712).
 */
import { u32At, type TextCodec } from "../../base/bytes.js";
import type { VersionVector } from "../../versions/version-vector.js";
import { recordOf } from "../record/contents.js";
import { coversAll } from "../record/marks.js";
import { computationName } from "../record/notes.js";
import { tagOf, type Run } from "../record/provenance.js";
import { eachEntry } from "../record/record.js";
import type { MergeVersion } from "../types.js";

/**
 * Whether a list or a text in these versions has an item that the write `writeId` has inserted or computed after the
 * clock `read`, or remembers the removal of the first one that it has inserted.
 */
export function includesAttempt(
  versions: readonly MergeVersion[],
  writeId: Uint8Array,
  read: VersionVector,
  text: TextCodec,
): boolean {
  const name = u32At(writeId, 0);
  const isOfWrite = (run: Run): boolean =>
    ((run.name === name || tagOf(run) === name) && !coversAll(read, run.firstBorn ?? run.born)) ||
    (run.computedBy === computationName(writeId) && !coversAll(read, run.changed));
  let isFound = false;
  for (const version of versions) {
    eachEntry(recordOf(version, text), ({ provenance, marks }) => {
      if (provenance === undefined || coversAll(read, marks)) return;
      isFound ||= provenance.gone.includes(name) || provenance.runs.some(isOfWrite);
    });
  }
  return isFound;
}
