/**
 * The disk port on Node's files. Reads, writes and fsyncs run in the thread pool or in the thread for commits, so that
 * a slow disk does not block the event loop. Only a few calls for metadata, such as `freeBytesNow`, are synchronous.
 */
import * as fs from "node:fs";
import { basename, join } from "node:path";
import { appendThenFlush, type Disk, type DiskError, type DiskFile, type Done, type Unlock } from "@kvorum/store";
import { lockFile } from "./data-folder/kernel-lock.js";
import { keepOwner, ownerFor, type Owner } from "./data-folder/owner.js";
import { checkMoved, pin } from "./data-folder/pinned.js";
import { PRIVATE_FILE } from "./data-folder/private.js";
import { CommitThread } from "./commit-thread.js";
import { ReadQueue } from "./read-queue.js";

/** The error that a callback of `node:fs` receives. If there is none, Node.js passes null, and Deno undefined. */
type Failure = { readonly code?: string | undefined } | null | undefined;

/**
 * Translates a system error for the store. It is `full`, from which the store can recover, if there was no space: on
 * the disk, within a quota or within the process's limit for file sizes. All other errors are `failed`, which means
 * that the state of the file is unknown.
 */
function errorOf(error: Failure): DiskError | undefined {
  if (!error) return undefined;
  return error.code === "ENOSPC" || error.code === "EDQUOT" || error.code === "EFBIG" ? "full" : "failed";
}

const LOCK_FILE = "LOCK";

export class NodeDisk implements Disk {
  /**
   * The thread that appends to the log's files and fsyncs them in one step. It is stopped when the folder is unlocked.
   */
  readonly #thread: CommitThread;
  readonly #reads = new ReadQueue();
  readonly #owner: Owner | undefined;

  /**
   * `onTruncated` is called when a file was truncated, before anything is appended to it again, so that backups learn
   * that bytes which they have read may change. With the flags `r`, existing files are opened only for reading, which
   * also works in a read-only backup.
   */
  constructor(
    readonly folder: string,
    readonly onTruncated = (): void => {},
    readonly flags: "r" | "r+" = "r+",
  ) {
    this.#owner = ownerFor(folder);
    this.#thread = new CommitThread(pin(folder));
  }

  list(done: (names: readonly string[] | undefined) => void): void {
    fs.readdir(this.folder, (error, names) => done(error ? undefined : names));
  }

  open(name: string, done: (file: DiskFile | "absent" | "failed") => void): void {
    this.#unlessMoved(done, () => {
      fs.open(this.#path(name), this.flags, (error, descriptor) => {
        if (error) return done(error.code === "ENOENT" ? "absent" : "failed");
        fs.fstat(descriptor, (failed, stats) =>
          done(failed ? "failed" : new NodeFile(descriptor, stats.size, this.#thread, this.#reads, this.onTruncated)),
        );
      });
    });
  }

  create(name: string, done: (file: DiskFile | DiskError) => void): void {
    this.#unlessMoved(done, () => {
      fs.open(this.#path(name), "w+", PRIVATE_FILE.mode, (error, descriptor) => {
        if (!error && this.#owner !== undefined) keepOwner(this.#path(name), this.#owner);
        done(errorOf(error) ?? new NodeFile(descriptor, 0, this.#thread, this.#reads, this.onTruncated));
      });
    });
  }

  rename(from: string, to: string, done: Done): void {
    this.#unlessMoved(done, () => {
      fs.rename(this.#path(from), this.#path(to), (error) => done(errorOf(error)));
    });
  }

  /**
   * Makes the file `name` appear in `folder` too: as a hard link, which takes no space, or as a copy if that folder is
   * on another file system.
   */
  link(name: string, folder: string, done: Done): void {
    this.#unlessMoved(done, () => {
      const to = join(folder, basename(name));
      fs.link(this.#path(name), to, (error) => {
        if (error?.code !== "EXDEV") return done(errorOf(error));
        fs.copyFile(this.#path(name), to, fs.constants.COPYFILE_EXCL, (failed) => done(errorOf(failed)));
      });
    });
  }

  remove(name: string, done: Done): void {
    this.#unlessMoved(done, () => {
      fs.rm(this.#path(name), { force: true }, (error) => done(errorOf(error)));
    });
  }

  flushFolder(done: Done): void {
    fs.open(this.folder, "r", (error, descriptor) => {
      if (error) return done(errorOf(error));
      fs.fsync(descriptor, (failed) => fs.close(descriptor, () => done(errorOf(failed))));
    });
  }

  freeBytes(done: (bytes: number | undefined) => void): void {
    fs.statfs(this.folder, (error, stats) => done(error ? undefined : stats.bavail * stats.bsize));
  }

  freeBytesNow(): number | undefined {
    try {
      const { bavail, bsize } = fs.statfsSync(this.folder);
      return bavail * bsize;
    } catch {
      return undefined;
    }
  }

  lock(done: (unlock: Unlock | undefined) => void): void {
    // This locks the log's own folder. A node's data folder has a lock already, but a log can also be opened without a
    // data folder, as tests do.
    lockFile(this.#path(LOCK_FILE), true).then(
      (unlock) => done(unlock && ((unlocked) => void this.#thread.stop().then(unlock, unlock).finally(unlocked))),
      () => done(undefined),
    );
  }

  /**
   * Runs `work` only if the folder is still at its path. Otherwise the path may lead to another data folder, which must
   * be neither read nor changed.
   */
  #unlessMoved(done: (error: "failed") => void, work: () => void): void {
    checkMoved(this.#thread.folder, (hasMoved) => (hasMoved ? done("failed") : work()));
  }

  #path(name: string): string {
    return join(this.folder, name);
  }
}

/**
 * A flush also checks whether its file was deleted, since an fsync would succeed anyway. It does so only if the last
 * check is at least this old, because each check costs a further system call.
 */
const CHECK_MS = 100;

class NodeFile implements DiskFile {
  #checkedAtMs = -Infinity;

  constructor(
    readonly descriptor: number,
    /** Where the next append begins. */
    public length: number,
    readonly thread: CommitThread,
    readonly reads: ReadQueue,
    readonly onTruncated: () => void,
  ) {}

  append(bytes: Uint8Array, done: Done): void {
    const more = (from: number): void => {
      fs.write(this.descriptor, bytes, from, bytes.length - from, this.length + from, (error, written) => {
        if (error) return done(errorOf(error));
        // If the disk becomes full, a write can be incomplete without an error. Writing the rest then returns the
        // error.
        if (from + written < bytes.length) return more(from + written);
        this.length += bytes.length;
        done(undefined);
      });
    };
    more(0);
  }

  read(at: number, length: number, done: (bytes: Uint8Array | undefined) => void, room?: Uint8Array): void {
    if (room !== undefined && room.length >= length) return this.#fill(room.subarray(0, length), at, done);
    this.reads.enter(length, () =>
      this.#fill(new Uint8Array(length), at, (bytes) => {
        this.reads.leave(length);
        done(bytes);
      }),
    );
  }

  #fill(bytes: Uint8Array, at: number, done: (bytes: Uint8Array | undefined) => void): void {
    const { length } = bytes;
    const more = (from: number): void => {
      fs.read(this.descriptor, bytes, from, length - from, at + from, (error, read) => {
        if (error) return done(undefined);
        if (read === 0 || from + read === length) return done(bytes.subarray(0, from + read));
        more(from + read);
      });
    };
    if (length === 0) done(bytes);
    else more(0);
  }

  /**
   * Makes the file's bytes durable. It also fails if the file was deleted: the fsync would succeed, but the bytes would
   * be gone when the process ends. A deletion is noticed at the latest by the first flush that begins `CHECK_MS` after
   * it. Every flush notices if the folder has moved.
   */
  flush(done: Done): void {
    if (!this.#isCheckDue()) return this.#flushData(done);
    this.#checkedAtMs = performance.now();
    fs.fstat(this.descriptor, (error, stats) => {
      if (error || stats.nlink === 0) done("failed");
      else this.#flushData(done);
    });
  }

  commit(bytes: Uint8Array, done: Done): void {
    const committed = (failure: Failure): void => {
      if (!failure) this.length += bytes.length;
      done(errorOf(failure));
    };
    const isCheckDue = this.#isCheckDue();
    if (!this.thread.tryCommit(this.descriptor, this.length, bytes, committed, isCheckDue))
      return appendThenFlush(this, bytes, done);
    if (isCheckDue) this.#checkedAtMs = performance.now();
  }

  #isCheckDue(): boolean {
    return performance.now() - this.#checkedAtMs >= CHECK_MS;
  }

  #flushData(done: Done): void {
    let isFailed = false;
    let running = 2;
    // A failed fsync of a file is reported as `failed` even if the disk was only full. After `full` the store would go
    // on writing, although it is unknown which earlier writes are on disk.
    const ended = (hasFailed: boolean): void => {
      isFailed ||= hasFailed;
      if (--running === 0) done(isFailed ? "failed" : undefined);
    };
    fs.fdatasync(this.descriptor, (error) => ended(Boolean(error)));
    checkMoved(this.thread.folder, ended);
  }

  truncate(length: number, done: Done): void {
    fs.ftruncate(this.descriptor, length, (error) => {
      if (!error) this.length = length;
      this.onTruncated();
      done(error ? "failed" : undefined);
    });
  }

  size(done: (bytes: number | undefined) => void): void {
    fs.fstat(this.descriptor, (error, stats) => done(error ? undefined : stats.size));
  }

  close(done: () => void): void {
    fs.close(this.descriptor, () => done());
  }
}
