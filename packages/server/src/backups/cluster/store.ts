/**
 * Where backups are kept: a folder, or a bucket of S3 or of a server that speaks its protocol. A name is a path of
 * letters, digits and `.`, `_`, `-`, with slashes.
 */

export interface ListedFile {
  readonly name: string;
  /** Its size in the place, so after encryption. */
  readonly bytes: number;
  /** It is in a storage class such as Glacier, and can't be read before it is restored from there. */
  readonly isArchived: boolean;
  /** Set if the listing can't tell, as with S3 Intelligent-Tiering. Each call is a request. */
  readonly askIfArchived?: (() => Promise<boolean>) | undefined;
  /** Changes when the file is written again. Without it, the file must be read to know that it is the same. */
  readonly stamp?: string | undefined;
}

export interface BackupStore {
  /** For people: the folder, or the `s3://` address. */
  readonly place: string;
  /** Stores a file completely or not at all, and replaces an earlier one. */
  put(name: string, contents: AsyncIterable<Uint8Array>): Promise<void>;
  /** Rejects if there is no such file. */
  get(name: string): Promise<AsyncIterable<Uint8Array>>;
  /** All files below a folder, such as `files/`. */
  list(folder: string): Promise<readonly ListedFile[]>;
  /** Does nothing if there is no such file. */
  remove(name: string): Promise<void>;
}
