/** The error for a data folder or a backup that cannot be used. */

/**
 * A data folder or a backup cannot be used, read or written. The message is one line for the operator: what is wrong,
 * and if possible what to do.
 */
export class DataFolderError extends Error {
  override readonly name = "DataFolderError";
}
