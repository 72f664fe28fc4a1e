/**
 * Which deletions of buckets this node has carried out. The marks are entries of the order, so they go with it when the log
 * loses records or a backup is restored, which may bring deleted versions back (I571).
 */
import { Writer } from "../../base/bytes.js";
import { idOf } from "../../base/key-id.js";
import { wait, type Task } from "../../base/task.js";
import { openKinds, openSpan } from "../../ordering/open-entries.js";
import { entryText, spaces } from "../../ordering/spaces.js";
import type { Storage } from "../../ports/storage.js";
import type { DeletedBuckets } from "../replica/deleted-buckets.js";

/** The mark of the bucket's deletion, as this node knows it now. */
export function sweptMark({ states, deletions }: DeletedBuckets, bucket: string): Uint8Array {
  const writer = new Writer(states.primitives.text);
  writer.u8(spaces.open);
  writer.u8(openKinds.swept);
  writer.string(bucket);
  writer.uvarint(deletions.deletedAt(bucket));
  writer.u8(Number(deletions.isDropped(idOf(states.primitives, bucket, "", "plain"))));
  return writer.take();
}

/** At a start: gives the deleted buckets that need no sweep, and removes the marks of all other deletions. */
export function* loadSwept(storage: Storage, deleted: DeletedBuckets): Task<string[]> {
  const span = openSpan(openKinds.swept);
  const marks = yield* wait<readonly Uint8Array[]>((done) => storage.range(span, Infinity, (all = []) => done(all)));
  const unused = new Map(marks.map((mark) => [entryText(mark), mark]));
  const swept = [...deleted.unswept].filter((bucket) => unused.delete(entryText(sweptMark(deleted, bucket))));
  if (unused.size > 0) storage.apply({ entries: { removed: [...unused.values()], added: [] } }, () => {});
  return swept;
}
