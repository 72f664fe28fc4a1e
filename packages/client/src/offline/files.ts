/** The store on files, declared without the types of Node.js, which a page's project lacks. */
import { storeInDirectory } from "#platform";
import type { OfflineStore } from "./store.js";

/** Returns a store for the option `offline`, in Node.js. It creates the directory, and fails while another process uses that. */
export function fileStore(directory: string): OfflineStore {
  return storeInDirectory(directory);
}
