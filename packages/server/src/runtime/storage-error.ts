/** The error for a node whose storage has failed. */

/**
 * The node's storage cannot be opened or has failed, or its data directory is gone, so the node cannot start or
 * continue. Writes that it had not acknowledged may be lost; a restart reads what is on disk. The command line ends
 * with exit code 5.
 */
export class StorageError extends Error {
  override readonly name = "StorageError";
}
