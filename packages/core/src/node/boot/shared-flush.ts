/** Writes small records in the flush of the node's next data, so that no request waits behind a flush that is only for them. */
import { limits } from "../../base/limits.js";
import { first, sleep, wait, type Task } from "../../base/task.js";
import type { Clock } from "../../ports/clock.js";
import type { MetaWrite, StorageError } from "../../ports/storage.js";
import type { WatchedStorage } from "../replica/watched-storage.js";

/** A client's next write may wait for a few flushes of other members, whose disks are about as slow as this one. */
const FLUSHES_TO_WAIT = 4;
const WAIT_MAX_MS = 3_000;

export class SharedFlush {
  #lastWriteMs = 0;

  constructor(
    private readonly clock: Clock,
    private readonly storage: WatchedStorage,
  ) {}

  /** Ends when the store is given data, or when none seems to come. What the caller then writes shares the flush of that data. */
  next(): Task {
    const waitMs = Math.min(Math.max(limits.tickFlushWaitMs, FLUSHES_TO_WAIT * this.#lastWriteMs), WAIT_MAX_MS);
    return first(this.storage.changed.wait(undefined), sleep(this.clock, waitMs, "a flush to share"));
  }

  *write(record: MetaWrite): Task<StorageError | undefined> {
    const sinceMs = this.clock.monotonicMs();
    const attempt = (): Task<StorageError | undefined> => wait((done) => this.storage.applyBeside(record, done));
    let error = yield* attempt();
    // The disk may have refused only the data beside it.
    if (error === "full") error = yield* attempt();
    this.#lastWriteMs = this.clock.monotonicMs() - sinceMs;
    return error;
  }
}
