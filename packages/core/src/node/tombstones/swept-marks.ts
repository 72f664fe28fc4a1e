/**
 * Records for which deleted buckets this node has finished removing the records, so that it need not scan for them
 * again after a restart. Each such *mark* is an entry in the sorted index.
 *
 * If the store loses records, or a backup is restored, a deleted bucket's versions can come back. In both cases the
 * sorted index is discarded, and the marks with it, so the node removes the bucket's records again (I571).
 */
import { Writer } from "../../base/bytes.js";
import { idOf } from "../../base/key-id.js";
import { wait, type Task } from "../../base/task.js";
import { openKinds, openSpan } from "../../ordering/open-entries.js";
import { entryText, spaces } from "../../ordering/spaces.js";
import type { Storage } from "../../ports/storage.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";

/**
 * Returns the entry for the sorted index that records that this node has removed a deleted bucket's records. It
 * includes the deletion's timestamp, so it does not match a later deletion of the same bucket.
 */
export function sweptMark({ states, deletions }: DeletedBuckets, bucket: string): Uint8Array {
  const writer = new Writer(states.primitives.text);
  writer.u8(spaces.open);
  writer.u8(openKinds.swept);
  writer.string(bucket);
  writer.uvarint(deletions.deletedAt(bucket));
  writer.u8(Number(deletions.isDropped(idOf(states.primitives, bucket, "", "plain"))));
  return writer.take();
}

/**
 * Called at the node's start. Returns the deleted buckets whose records this node had completely removed before, so
 * that it need not scan for them again. It has recorded each such removal as an entry (a *mark*) in the sorted index.
 * Marks that match no current deletion of a bucket are removed.
 */
export function* loadSwept(storage: Storage, deleted: DeletedBuckets): Task<string[]> {
  const span = openSpan(openKinds.swept);
  const marks = yield* wait<readonly Uint8Array[]>((done) => storage.range(span, Infinity, (all = []) => done(all)));
  const unused = new Map(marks.map((mark) => [entryText(mark), mark]));
  const swept = [...deleted.unswept].filter((bucket) => unused.delete(entryText(sweptMark(deleted, bucket))));
  if (unused.size > 0) storage.apply({ entries: { removed: [...unused.values()], added: [] } }, () => {});
  return swept;
}
