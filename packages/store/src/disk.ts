/**
 * The disk as the log sees it: one directory of append-only files. A callback may run before the call returns. After a
 * power cut, any part of what was not flushed (fsynced) may be lost, in any order. That applies to appended bytes until
 * the file is flushed, and to new names and renames until the directory is.
 */

/** `full`: no space left; reads still work. `failed`: the state of the file is unknown. */
export type DiskError = "full" | "failed";

export type Done = (error: DiskError | undefined) => void;

/** Releases the lock on the directory, so that another process can take it, and then calls `done`. */
export type Unlock = (done: () => void) => void;

/** An open file. Only one append may be pending at a time. */
export interface DiskFile {
  /** Appends at the end. The caller must not change the bytes until `done`. After an error, any part of them may be in the file. */
  append(bytes: Uint8Array, done: Done): void;
  /**
   * Reads `length` bytes at offset `at`. The result is shorter at the end of the file, and undefined if the read fails.
   * `room` is an optional buffer that may be used for the result.
   */
  read(at: number, length: number, done: (bytes: Uint8Array | undefined) => void, room?: Uint8Array): void;
  /** Makes all earlier appends and truncations durable. After an error, any of them may be lost, even if a later flush succeeds. */
  flush(done: Done): void;
  /**
   * Appends and fsyncs, like {@link appendThenFlush} but possibly faster. The log writes each commit group with this.
   */
  commit(bytes: Uint8Array, done: Done): void;
  /** Truncates the file to `length`; the next append begins there. */
  truncate(length: number, done: Done): void;
  size(done: (bytes: number | undefined) => void): void;
  close(done: () => void): void;
}

/** Appends, and flushes if that has succeeded. The error is `full` only if the append has failed for lack of space. */
export function appendThenFlush(file: DiskFile, bytes: Uint8Array, done: Done): void {
  file.append(bytes, (error) => {
    if (error === undefined) file.flush((flushError) => done(flushError && "failed"));
    else done(error);
  });
}

export interface Disk {
  /** Lists the names of the files in the directory. The result is undefined if the directory cannot be read. */
  list(done: (names: readonly string[] | undefined) => void): void;
  open(name: string, done: (file: DiskFile | "absent" | "failed") => void): void;
  /** Creates an empty file, or empties an existing one. */
  create(name: string, done: (file: DiskFile | DiskError) => void): void;
  /** Replaces `to` atomically. */
  rename(from: string, to: string, done: Done): void;
  /** Creates a hard link to a file, under the same name, in another directory of the same file system. */
  link(name: string, folder: string, done: Done): void;
  /** Deletes a file. It also succeeds if there is no such file. */
  remove(name: string, done: Done): void;
  /** Makes new names, renames and removals durable. */
  flushFolder(done: Done): void;
  /** Reports the free space on the disk, or undefined if the file system does not say. */
  freeBytes(done: (bytes: number | undefined) => void): void;
  /** Like {@link freeBytes}, but blocks. The log uses this only when space is short. */
  freeBytesNow(): number | undefined;
  /**
   * Locks the directory. The result is the function that unlocks it, or undefined if another process holds the lock.
   */
  lock(done: (unlock: Unlock | undefined) => void): void;
}
