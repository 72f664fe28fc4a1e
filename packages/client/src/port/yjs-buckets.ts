/**
 * Refuses `delete` on the key of a document of the CRDT library Yjs. Such a document is stored as many items with sort
 * keys under that key, which `delete` would leave in place. The program must call `deleteDoc` (I1504).
 */
import { ValidationError } from "../base/errors.js";
import { hasSort, type Key } from "../base/key.js";

export class YjsBuckets {
  /** The buckets in which the client has used Yjs documents. */
  readonly #used = new Set<string>();

  note(bucket: string): void {
    this.#used.add(bucket);
  }

  refusalOfDelete(bucket: string, key: Key): Error | undefined {
    if (!this.#used.has(bucket) || hasSort(key)) return undefined;
    return new ValidationError("bad-parameter", "deleting its key would not delete a Yjs document: use deleteDoc()");
  }
}
