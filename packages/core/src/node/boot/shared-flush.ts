/** Writes a small record in the flush of the node's next data, so that a busy node needs no additional flush for it. */
import { limits } from "../../base/limits.js";
import { first, sleep, wait, type Task } from "../../base/task.js";
import type { Clock } from "../../ports/clock.js";
import type { MetaWrite, StorageError } from "../../ports/storage.js";
import type { WatchedStorage } from "../replica/watched-storage.js";

/** Ends when the store is given data, or after a short while. What the caller then writes shares the flush of that data. */
export function nextFlush(clock: Clock, storage: WatchedStorage): Task {
  return first(storage.changed.wait(undefined), sleep(clock, limits.tickFlushWaitMs, "a flush to share"));
}

/** The record replaces an earlier one. With a stricter rank, a full disk would refuse the removals that share its flush. */
export function writeBeside(storage: WatchedStorage, record: MetaWrite): Task<StorageError | undefined> {
  return wait((done) => storage.apply({ meta: [record], reserve: "removal" }, done));
}
