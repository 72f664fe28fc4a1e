/**
 * Warns a program that calls `delete` on the key of a document of the CRDT library Yjs. Such a document is stored as
 * many items with sort keys under that key, which `delete` leaves in place. The program must call `deleteDoc` (I1504).
 */
import { warn } from "#platform";
import { hasSort, shownKey, type Key } from "../base/key.js";

export class YjsBuckets {
  /**
   * The buckets in which the client has used Yjs documents, and for each whether the program was already warned that
   * `delete` on a key does not delete a Yjs document.
   */
  readonly #hasWarned = new Map<string, boolean>();

  note(bucket: string): void {
    if (!this.#hasWarned.has(bucket)) this.#hasWarned.set(bucket, false);
  }

  warnOfDelete(bucket: string, key: Key): void {
    if (this.#hasWarned.get(bucket) !== false || hasSort(key)) return;
    this.#hasWarned.set(bucket, true);
    warn("KVORUM_YJS", `deleting the key ${shownKey(bucket, key)} does not delete a Yjs document: use deleteDoc()`);
  }
}
