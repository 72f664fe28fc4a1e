/** Warns a program that deletes a Yjs document's key, which leaves the document as it is (I1504). */
import { warn } from "#platform";
import { hasSort, shownKey, type Key } from "../base/key.js";

/**
 * For each client, the buckets in which it has used Yjs documents, and whether the warning was already given for each.
 * A client is identified by its `closed` signal.
 */
const known = new WeakMap<AbortSignal, Map<string, boolean>>();

export function noteYjsBucket(client: AbortSignal, bucket: string): void {
  const buckets = known.get(client) ?? new Map<string, boolean>();
  if (!buckets.has(bucket)) known.set(client, buckets.set(bucket, false));
}

export function warnIfYjsKey(client: AbortSignal, bucket: string, key: Key): void {
  const buckets = known.get(client);
  if (buckets?.get(bucket) !== false || hasSort(key)) return;
  buckets.set(bucket, true);
  warn("KVORUM_YJS", `deleting the key ${shownKey(bucket, key)} does not delete a Yjs document: use deleteDoc()`);
}
