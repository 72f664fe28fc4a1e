/**
 * The interface of a backup destination: a directory, or a bucket in S3 or an S3-compatible server. A file's name is a
 * path of letters, digits, `.`, `_` and `-`, with slashes.
 */

export interface ListedFile {
  readonly name: string;
  /** The file's size in the destination. For an encrypted file, that is the size after encryption. */
  readonly bytes: number;
  /** The file is in a storage class such as Glacier, and cannot be read until it is restored from there. */
  readonly isArchived: boolean;
  /**
   * Asks the server whether the file is archived, with one request for each call. Set only if the listing does not
   * tell, as with S3 Intelligent-Tiering.
   */
  readonly askIfArchived?: (() => Promise<boolean>) | undefined;
  /**
   * A text that changes whenever the file is written again, made from what the destination lists, such as its ETag and
   * modification time. If it lists no such thing, this is undefined, and the file must be read to know that it is
   * unchanged.
   */
  readonly stamp?: string | undefined;
}

export interface BackupStore {
  /** The destination's directory or `s3://` address, for messages. */
  readonly place: string;
  /** Stores a file atomically, and replaces an earlier file of that name. */
  put(name: string, contents: AsyncIterable<Uint8Array>): Promise<void>;
  /** Streams a file's contents. Rejects if there is no such file. */
  get(name: string): Promise<AsyncIterable<Uint8Array>>;
  /** Lists all files below a directory, such as `files/`, recursively. */
  list(folder: string): Promise<readonly ListedFile[]>;
  /** Deletes a file. Does nothing if there is no such file. */
  remove(name: string): Promise<void>;
}
