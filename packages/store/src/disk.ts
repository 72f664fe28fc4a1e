/**
 * The disk as the log sees it: one folder of append-only files. A callback may run before the call returns. After a power cut, any part of what was
 * not flushed may be lost, in any order: appended bytes until the file is flushed, new names and renames until the folder is.
 */

/** `full`: no space left; reads still work. `failed`: the state of the file is unknown. */
export type DiskError = "full" | "failed";

export type Done = (error: DiskError | undefined) => void;

/** Releases the folder for another process and calls `done` when it is released. */
export type Unlock = (done: () => void) => void;

/** An open file. Only one append may be pending at a time. */
export interface DiskFile {
  /** Appends at the end. The caller must not change the bytes until `done`. After an error, any part of them may be in the file. */
  append(bytes: Uint8Array, done: Done): void;
  /** Gives fewer bytes at the end of the file, and undefined when the read fails. `room`: memory that may be used for the result. */
  read(at: number, length: number, done: (bytes: Uint8Array | undefined) => void, room?: Uint8Array): void;
  /** Makes all earlier appends and truncations durable. After an error, any of them may be lost, even if a later flush succeeds. */
  flush(done: Done): void;
  /** Does what {@link appendThenFlush} does, possibly with less work. The log writes each group like this. */
  commit(bytes: Uint8Array, done: Done): void;
  /** Cuts the file at `length`; the next append begins there. */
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
  /** Gives undefined when the folder cannot be read. */
  list(done: (names: readonly string[] | undefined) => void): void;
  open(name: string, done: (file: DiskFile | "absent" | "failed") => void): void;
  /** Creates an empty file, or empties an existing one. */
  create(name: string, done: (file: DiskFile | DiskError) => void): void;
  /** Replaces `to` atomically. */
  rename(from: string, to: string, done: Done): void;
  /** Makes a hard link with the same name in another folder of the same file system. */
  link(name: string, folder: string, done: Done): void;
  /** Succeeds also when there is no such file. */
  remove(name: string, done: Done): void;
  /** Makes new names, renames and removals durable. */
  flushFolder(done: Done): void;
  /** Gives undefined when the file system does not say. */
  freeBytes(done: (bytes: number | undefined) => void): void;
  /** Like {@link freeBytes}, but blocks. The log asks this only when space is short. */
  freeBytesNow(): number | undefined;
  /** Gives undefined when another process holds the lock. */
  lock(done: (unlock: Unlock | undefined) => void): void;
}
