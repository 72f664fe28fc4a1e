/**
 * Removes a deleted bucket from the two documents that concern all buckets. The replicas remove everything else, such as
 * the records for undo.
 */
import { resolutionList } from "./history.js";
import type { NodeKeys } from "./node-keys.js";
import { isEmptyNote, readNotes, setNote } from "./notes.js";
import { changeDocument } from "./system-documents.js";

export async function forgetBucket(keys: NodeKeys, bucket: string): Promise<void> {
  await changeDocument(keys, "history", resolutionList, {
    ttlSeconds: 0,
    to: (all) => (all.some((entry) => entry.bucket === bucket) ? all.filter((entry) => entry.bucket !== bucket) : all),
  });
  for (const [name, note] of Object.entries(await readNotes(keys))) {
    if (!name.startsWith(`${bucket}/`) || isEmptyNote(note)) continue;
    const none = { postponed: null, assigned: null, by: null, at: keys.nowMs() };
    await setNote(keys, { bucket, key: name.slice(bucket.length + 1) }, none);
  }
}
