/** Helpers that read and write a data directory's metadata, for the tasks that run before the node exists. */
import type { Primitives } from "../../base/primitives.js";
import { wait, type Task } from "../../base/task.js";
import type { Batch, MetaWrite, ReadOutcome, Storage, StorageError } from "../../ports/storage.js";
import { Checkpoints } from "../rebalancing/checkpoints.js";

export interface Folder {
  readonly primitives: Primitives;
  readonly storage: Storage;
}

export function readMeta<T>(
  { primitives, storage }: Folder,
  name: string,
  decode: (primitives: Primitives, outcome: ReadOutcome) => T,
): Task<T> {
  return wait((done) => storage.getMeta(name, (outcome) => done(decode(primitives, outcome))));
}

/**
 * Writes a batch, and waits until it is durable or has failed. It may use the space that is reserved on a full disk for
 * starting the node.
 */
export function write({ storage }: Folder, batch: Batch): Task<StorageError | undefined> {
  return wait((done) => storage.apply({ ...batch, reserve: "start" }, done));
}

/**
 * Returns the writes that delete the saved progress of all unfinished partition transfers, so that those start from the
 * beginning.
 */
export function checkpointRemovals({ storage }: Folder): Task<readonly MetaWrite[]> {
  return wait((done) => Checkpoints.removals(storage, done));
}
