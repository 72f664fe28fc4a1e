/**
 * Removes a deleted bucket from the two documents that concern all buckets. The replicas remove everything else, such as
 * the records for undo.
 */
import { forgetDecisions } from "./history.js";
import type { NodeKeys } from "./node-keys.js";
import { isEmptyNote, namedBy, readNotes, setNote } from "./notes.js";

export async function forgetBucket(keys: NodeKeys, bucket: string): Promise<void> {
  await forgetDecisions(keys, bucket);
  for (const [text, note] of Object.entries(await readNotes(keys))) {
    const name = namedBy(text);
    if (name?.bucket !== bucket || isEmptyNote(note)) continue;
    const none = { postponed: null, assigned: null, by: null, at: keys.nowMs() };
    await setNote(keys, name, none);
  }
}
