/** Deletes a Yjs document, which is stored as many items (values with sort keys) under one key. */
import type { Kvorum } from "@kvorum/client";
import { refuseUnknown } from "@kvorum/client/internal";
import { warnOf } from "./events.js";
import { Pieces } from "./pieces.js";
import { StoredDoc } from "./stored-doc.js";

export interface DeleteDocOptions {
  /** Aborting ends the call, which rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Deletes a Yjs document, and resolves also if there is none. It needs the permissions `read` and `write`. It is not
 * atomic: after a failure, call it again. A `KvorumProvider` that has the document open reports the delete, and stores
 * the document again only if its user edits it. A bucket that is not ordered is made ordered, if it is empty and the
 * token may configure it.
 * @throws ValidationError if the bucket is strongly consistent, or is not ordered and cannot be made so, or if none of
 * the key's items belongs to a Yjs document; also the errors of a range query and of a delete.
 */
export async function deleteDoc(
  kv: Kvorum<boolean>,
  bucket: string,
  key: string,
  options: DeleteDocOptions = {},
): Promise<void> {
  refuseUnknown("deleteDoc()", options, ["signal"]);
  const { signal } = options;
  const stored = new StoredDoc(kv, bucket, key, warnOf);
  await stored.check({ mayCreate: true, mayExpire: true, signal });
  await stored.deleteAll(signal);
  // Otherwise this device's next provider would start from the deleted text.
  const device = (kv as Partial<Kvorum<boolean>>).offlineDevice?.();
  if (device?.isUsable !== true) return;
  const pieces = new Pieces(device, bucket, key);
  await Promise.all([pieces.deleteAll("unsent"), pieces.deleteAll("copy")]);
}
