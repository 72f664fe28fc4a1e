/**
 * Exports `fileStore`, an offline store in files. The implementation is in `#platform`, so that this file needs no
 * types of Node.js, which a project for browsers does not have.
 */
import { storeInDirectory } from "#platform";
import type { OfflineStore } from "../../base/offline-store.js";

/**
 * Returns a store for the option `offline` that keeps its data in files, for Node.js. It creates the directory if
 * necessary. The store fails while another process is using the same directory.
 */
export function fileStore(directory: string): OfflineStore {
  return storeInDirectory(directory);
}
