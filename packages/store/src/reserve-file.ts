/**
 * The reserve file is filler that occupies disk space, so that other programs cannot take it. When the disk refuses one
 * of the store's writes, the file shrinks by what that write needs, and the write is retried (I942).
 */
import { wait, type Task } from "@kvorum/core";
import type { Disk, DiskError, DiskFile, Done } from "./disk.js";
import { TaskQueue } from "./task-queue.js";

export const RESERVE_FILE = "RESERVE";
/**
 * The reserve file grows by this much at a time, so that a write which needs the file to shrink does not wait long for
 * a running append.
 */
const SLICE_BYTES = 256 * 1024;
/**
 * Released in addition to what a write needs. File systems allocate whole blocks, and may need one more for their own
 * bookkeeping.
 */
const EXTRA_BYTES = 8 * 1024;
/**
 * How often a write is retried after space was released for it. Retries can fail, because another program may take the
 * space first, or a quota may refuse the write in any case.
 */
export const ATTEMPTS_MAX = 3;

export class ReserveFile {
  readonly #disk: Disk;
  readonly #steps = new TaskQueue();
  #file: DiskFile | undefined;
  #targetBytes = 0;
  #isResizing = false;
  #isClosed = false;
  bytes = 0;
  /**
   * The part of the reserve file that is released only for the writes of a node's start. It is 0 while the store is
   * being opened.
   */
  startBytes = 0;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  *open(): Task<void> {
    const file = yield* wait<DiskFile | "absent" | "failed">((done) => this.#disk.open(RESERVE_FILE, done));
    if (typeof file === "string") return;
    this.#file = file;
    this.bytes = (yield* wait<number | undefined>((done) => file.size(done))) ?? 0;
  }

  /**
   * Grows or shrinks the reserve file to `bytes` in the background. The file is never fsynced: if a power cut shortens
   * it, it grows again.
   */
  resize(bytes: number): void {
    this.#targetBytes = Math.floor(bytes);
    if (!this.#isResizing) this.#goOn(true);
  }

  /**
   * Shrinks the reserve file to make room for a write of this size. `done` gets false if there was nothing left to
   * release.
   */
  release(bytes: number, isForStart: boolean, done: (hasReleased: boolean) => void): void {
    this.#targetBytes = Math.min(this.#targetBytes, this.bytes);
    this.#steps.run(() => {
      this.#targetBytes = Math.max(isForStart ? 0 : this.startBytes, this.bytes - bytes - EXTRA_BYTES);
      this.#targetBytes = Math.min(this.#targetBytes, this.bytes);
      return this.#cut();
    }, done);
  }

  *close(): Task<void> {
    this.#isClosed = true;
    yield* wait<void>((done) => this.#steps.run(() => this.#closeFile(), done));
  }

  /**
   * Returns a wrapper of the disk that the store uses. If creating a file or appending to a new one fails for lack of
   * space, it shrinks the reserve file and retries. It does not do that for `commit`, where LogWriter decides.
   */
  guard(): Disk {
    const disk = this.#disk;
    const create: Disk["create"] = (name, done) => {
      const attempt = (left: number): void =>
        disk.create(name, (file) => {
          if (typeof file !== "string") done(new GuardedFile(file, this));
          else if (file !== "full" || left === 0) done(file);
          else this.release(0, false, (hasReleased) => (hasReleased ? attempt(left - 1) : done(file)));
        });
      attempt(ATTEMPTS_MAX);
    };
    return {
      create,
      list: (done) => disk.list(done),
      open: (name, done) => disk.open(name, done),
      rename: (from, to, done) => disk.rename(from, to, done),
      link: (name, folder, done) => disk.link(name, folder, done),
      remove: (name, done) => disk.remove(name, done),
      flushFolder: (done) => disk.flushFolder(done),
      freeBytes: (done) => disk.freeBytes(done),
      freeBytesNow: () => disk.freeBytesNow(),
      lock: (done) => disk.lock(done),
    };
  }

  #goOn(hasMoved: boolean): void {
    this.#isResizing = hasMoved && !this.#isClosed && this.bytes !== this.#targetBytes;
    if (!this.#isResizing) return;
    this.#steps.run(
      () => (this.bytes < this.#targetBytes ? this.#grow() : this.#cut()),
      (isDone) => this.#goOn(isDone),
    );
  }

  *#grow(): Task<boolean> {
    const file = this.#file ?? (yield* wait<DiskFile | DiskError>((done) => this.#disk.create(RESERVE_FILE, done)));
    if (typeof file === "string") return false;
    this.#file = file;
    const slice = noise(Math.max(0, Math.min(SLICE_BYTES, this.#targetBytes - this.bytes)), this.bytes);
    const error = yield* wait<DiskError | undefined>((done) => file.append(slice, done));
    if (error === undefined) this.bytes += slice.length;
    else yield* wait((done) => file.truncate(this.bytes, done));
    return error === undefined;
  }

  *#cut(): Task<boolean> {
    const file = this.#file;
    const bytes = this.#targetBytes;
    if (file === undefined || bytes >= this.bytes) return false;
    // Reduce the recorded size before truncating. Otherwise a measurement in between could count these bytes twice, as
    // free space and as reserve.
    this.bytes = bytes;
    return (yield* wait<DiskError | undefined>((done) => file.truncate(bytes, done))) === undefined;
  }

  *#closeFile(): Task<void> {
    const file = this.#file;
    this.#file = undefined;
    if (file !== undefined) yield* wait<void>((done) => file.close(done));
  }
}

/** Generates pseudo-random filler. Zeros would not reserve any space on a file system that compresses, such as ZFS. */
function noise(length: number, seed: number): Uint8Array {
  const words = new Uint32Array(Math.ceil(length / 4));
  for (let at = 0, word = seed | 1; at < words.length; at++) {
    word ^= word << 13;
    word ^= word >>> 17;
    words[at] = word ^= word << 5;
  }
  return new Uint8Array(words.buffer, 0, length);
}

/**
 * Wraps a newly created file, so that an append that fails for lack of space shrinks the reserve file and is retried.
 */
class GuardedFile implements DiskFile {
  /**
   * The file's length, to which a failed append is truncated before its retry. It does not count bytes written with
   * `commit`, because a file never gets an `append` after its first `commit`.
   */
  #length = 0;

  constructor(
    readonly file: DiskFile,
    readonly reserve: ReserveFile,
  ) {}

  append(bytes: Uint8Array, done: Done, attemptsLeft = ATTEMPTS_MAX): void {
    const { file, reserve } = this;
    file.append(bytes, (error) => {
      if (error === undefined) this.#length += bytes.length;
      if (error !== "full" || attemptsLeft === 0) return done(error);
      reserve.release(bytes.length, false, (hasReleased) => {
        if (!hasReleased) return done(error);
        file.truncate(this.#length, (failed) => (failed ? done(failed) : this.append(bytes, done, attemptsLeft - 1)));
      });
    });
  }

  truncate(length: number, done: Done): void {
    this.#length = length;
    this.file.truncate(length, done);
  }

  read(at: number, length: number, done: (bytes: Uint8Array | undefined) => void, room?: Uint8Array): void {
    this.file.read(at, length, done, room);
  }

  flush(done: Done): void {
    this.file.flush(done);
  }

  commit(bytes: Uint8Array, done: Done): void {
    this.file.commit(bytes, done);
  }

  size(done: (bytes: number | undefined) => void): void {
    this.file.size(done);
  }

  close(done: () => void): void {
    this.file.close(done);
  }
}
