/**
 * Writes small metadata records together with the node's next batch of data, so that they share its fsync. Otherwise a
 * request could have to wait behind an fsync that is only for such a record.
 */
import { limits } from "../../base/limits.js";
import { first, sleep, wait, type Task } from "../../base/task.js";
import type { Clock } from "../../ports/clock.js";
import type { MetaWrite, StorageError } from "../../ports/storage.js";
import type { WatchedStorage } from "../replica/watched-storage.js";

/**
 * A small metadata record is held back until the node writes its next batch of data, so that both share one fsync. This
 * is how long it may wait, as a multiple of the time that writing the last such record took. A client's next write may
 * come only after a few fsyncs on other members, whose disks are about as slow as this one.
 */
const FLUSHES_TO_WAIT = 4;
const WAIT_MAX_MS = 3_000;

export class SharedFlush {
  #lastWriteMs = 0;

  constructor(
    private readonly clock: Clock,
    private readonly storage: WatchedStorage,
  ) {}

  /**
   * Waits until the store is about to apply a batch of data, or until a timeout. A record that the caller writes
   * immediately afterwards shares that batch's fsync.
   */
  next(): Task {
    const waitMs = Math.min(Math.max(limits.tickFlushWaitMs, FLUSHES_TO_WAIT * this.#lastWriteMs), WAIT_MAX_MS);
    return first(this.storage.changed.wait(undefined), sleep(this.clock, waitMs, "a flush to share"));
  }

  *write(record: MetaWrite): Task<StorageError | undefined> {
    const sinceMs = this.clock.monotonicMs();
    const attempt = (): Task<StorageError | undefined> => wait((done) => this.storage.applyBeside(record, done));
    let error = yield* attempt();
    // To share an fsync, the store may have added `record` to a batch that another part of the node was writing, such
    // as a client's data. A full disk may have refused that batch only because of that data. So try `record` once more,
    // by itself.
    if (error === "full") error = yield* attempt();
    this.#lastWriteMs = this.clock.monotonicMs() - sinceMs;
    return error;
  }
}
