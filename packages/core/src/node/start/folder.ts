/** Reads and writes a data folder's metadata, for the tasks that run before a node exists. */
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

/** Waits until the batch is durable, or has failed. It may use the last bytes of a full disk. */
export function write({ storage }: Folder, batch: Batch): Task<StorageError | undefined> {
  return wait((done) => storage.apply({ ...batch, reserve: "start" }, done));
}

/** The writes that make all unfinished transfers begin again. */
export function checkpointRemovals({ storage }: Folder): Task<readonly MetaWrite[]> {
  return wait((done) => Checkpoints.removals(storage, done));
}
