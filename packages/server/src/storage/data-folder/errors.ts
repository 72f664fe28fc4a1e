/** The error for a data folder that cannot be used. */

/** The node must not use this folder. The message is one line for the operator: what is wrong, and what to do. */
export class DataFolderError extends Error {
  override readonly name = "DataFolderError";
}
