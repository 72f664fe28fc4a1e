/**
 * A thread that does the log's group commit: it appends a group of writes and fsyncs the file in one step. The thread
 * pool of Node.js needs two jobs for that, and the second begins only when the event loop has time for the result of
 * the first.
 */
import { Worker } from "node:worker_threads";
import { NO_SUCH_PATH, type Pinned } from "./data-folder/pinned.js";

/**
 * The thread that appends to the log and fsyncs it is started only after this many commits, which use Node's thread
 * pool. So a store that is opened for only a few writes starts no thread.
 */
const START_AFTER_COMMITS = 32;
/**
 * The largest commit (an append with its fsync) that the dedicated commit thread takes, and the size of the buffer that
 * it shares with the main thread. Larger commits use Node's thread pool: writing them takes much longer than the delay
 * that the commit thread would save.
 */
export const COMMIT_BYTES_MAX = 1024 * 1024;

/**
 * The main thread passes the arguments of a commit to the commit thread in a shared array of numbers, `fields`. These
 * are their indexes there. The thread's function `commit` takes them in the same order.
 */
const field = { descriptor: 0, position: 1, length: 2, checksLink: 3 } as const;

/**
 * The commit thread's first message, which says that it can take commits. After that, it sends one message for each
 * commit: `null` on success, or a {@link CommitFailure}.
 */
const READY = "ready";

/**
 * Why a commit has failed. `code` is the error of the append, such as `ENOSPC`. It is missing if the fsync has failed,
 * the file was deleted, the data directory has moved or the thread has ended.
 */
export interface CommitFailure {
  readonly code?: string | undefined;
}

/**
 * The source code of the commit thread, which waits for a commit, appends its bytes to the file, and fsyncs it. It is a
 * string and not a module, because a node may be bundled into one file.
 */
const PROGRAM = `
  const { fdatasyncSync, fstatSync, statSync, writeSync } = require("node:fs");
  const { parentPort, workerData: { begun, fields, bytes, folder } } = require("node:worker_threads");

  function commit(descriptor, position, length, checksLink) {
    try {
      for (let at = 0; at < length; ) at += writeSync(descriptor, bytes, at, length - at, position + at);
    } catch ({ code }) {
      return { code };
    }
    try {
      if (checksLink && fstatSync(descriptor).nlink === 0) return {};
      fdatasyncSync(descriptor);
    } catch {
      return {};
    }
    return folder !== undefined && hasMoved() ? {} : null;
  }

  function hasMoved() {
    try {
      const { dev, ino } = statSync(folder.path, { bigint: true });
      return dev !== folder.dev || ino !== folder.ino;
    } catch ({ code }) {
      return ${JSON.stringify(NO_SUCH_PATH)}.includes(code);
    }
  }

  parentPort.postMessage("${READY}");
  for (let ended = 0; ; ended = (ended + 1) | 0) {
    while (Atomics.load(begun, 0) === ended) Atomics.wait(begun, 0, ended);
    parentPort.postMessage(commit(fields[0], fields[1], fields[2], fields[3]));
  }
`;

/**
 * The memory that the main thread shares with the thread that appends and fsyncs for it. `begun` counts the requested
 * commits, and the commit thread sleeps until it changes. `fields` has the arguments of the current commit, such as the
 * file's descriptor, and `bytes` the data to append.
 */
interface Shared {
  readonly begun: Int32Array;
  readonly fields: Float64Array;
  readonly bytes: Uint8Array;
}

export class CommitThread {
  #worker: Worker | undefined;
  /**
   * The memory through which commits are passed to the commit thread. It is undefined until that thread is ready, and
   * after it has ended. Commits then use Node's thread pool.
   */
  #shared: Shared | undefined;
  #done: ((failure: CommitFailure | null) => void) | undefined;
  #refused = 0;

  /**
   * `folder` identifies the log's directory. Commits fail once its path leads elsewhere, because a restart would not
   * find their bytes.
   */
  constructor(readonly folder?: Pinned) {}

  /**
   * Has the commit thread write `bytes` at `position` and fsync the file. Returns false, and writes nothing, if the
   * thread is busy or does not run, or if there are too many bytes; the caller must then do that itself. The file must
   * stay open until `done`. With `checksLink`, the commit fails if the file was deleted.
   */
  tryCommit(
    descriptor: number,
    position: number,
    bytes: Uint8Array,
    done: (failure: CommitFailure | null) => void,
    checksLink = false,
  ): boolean {
    const shared = this.#shared;
    if (shared === undefined && ++this.#refused === START_AFTER_COMMITS) this.#start();
    if (shared === undefined || this.#done !== undefined || bytes.length > COMMIT_BYTES_MAX) return false;
    this.#done = done;
    shared.bytes.set(bytes);
    shared.fields[field.descriptor] = descriptor;
    shared.fields[field.position] = position;
    shared.fields[field.length] = bytes.length;
    shared.fields[field.checksLink] = Number(checksLink);
    // The thread keeps the process alive only while it works, as a job of the thread pool does.
    this.#worker?.ref();
    Atomics.add(shared.begun, 0, 1);
    Atomics.notify(shared.begun, 0);
    return true;
  }

  /** Ends the commit thread for good, and resolves when it has ended. */
  async stop(): Promise<void> {
    const worker = this.#worker;
    this.#worker = undefined;
    this.#shared = undefined;
    this.#refused = START_AFTER_COMMITS;
    await worker?.terminate();
  }

  /** Starts the commit thread. If it cannot start, or ends later, Node's thread pool does all further commits. */
  #start(): void {
    // Under Deno and Bun, no commit thread is started. In some versions, a thread of Deno cannot use another's file
    // descriptors, and Bun cannot end a thread that is waiting.
    if ("deno" in process.versions || "bun" in process.versions) return;
    try {
      const shared: Shared = {
        begun: new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)),
        fields: new Float64Array(new SharedArrayBuffer(Object.keys(field).length * Float64Array.BYTES_PER_ELEMENT)),
        bytes: new Uint8Array(new SharedArrayBuffer(COMMIT_BYTES_MAX)),
      };
      // The thread gets neither the program's flags nor its environment, so that it does not load the modules which
      // these tell Node.js to preload.
      this.#worker = new Worker(PROGRAM, {
        eval: true,
        workerData: { ...shared, folder: this.folder },
        execArgv: [],
        env: {},
      })
        .on("message", (message: typeof READY | CommitFailure | null) => {
          if (message !== READY) this.#end(message);
          else if (this.#worker !== undefined) this.#shared = shared;
        })
        .on("error", this.#lost)
        .on("exit", this.#lost);
      this.#worker.unref();
    } catch {
      // The process may have no permission to start threads, or no memory for one. The thread pool then does the
      // commits.
    }
  }

  /**
   * Handles the thread's unexpected end. A running commit may or may not be on disk, so it is reported like a failed
   * fsync.
   */
  readonly #lost = (): void => {
    this.#shared = undefined;
    this.#end({});
  };

  #end(failure: CommitFailure | null): void {
    const done = this.#done;
    this.#done = undefined;
    this.#worker?.unref();
    done?.(failure);
  }
}
