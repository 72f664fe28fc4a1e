/** Reads the hints on disk, at a node's start. */
import type { Primitives } from "../../base/primitives.js";
import { all, wait, type Task } from "../../base/task.js";
import type { Storage, StoredRecord } from "../../ports/storage.js";
import type { QueuedHint } from "../../replication/hint-queue.js";
import { decodeHint, hintPrefix, parseHintName } from "../../replication/hint.js";
import type { Log } from "../environment.js";

export interface LoadOptions {
  readonly primitives: Primitives;
  readonly storage: Storage;
  readonly log: Log;
}

/**
 * Reads all hints from the disk. A damaged hint is rebuilt from its metadata name and from the record that it belongs
 * to.
 */
export function* loadHints({ primitives, storage, log }: LoadOptions): Task<readonly QueuedHint[]> {
  const found: QueuedHint[] = [];
  const damaged: string[] = [];
  const read = (name: string, value: Uint8Array): void => {
    const hint = decodeHint(primitives, name, value);
    if (hint === undefined) damaged.push(name);
    else {
      const { target, partition, id, bytes, sinceMs } = hint;
      found.push({ name, target, partition, id, bytes, sinceMs });
    }
  };
  yield* wait<void>((done) => storage.scanMeta(hintPrefix, read, done));
  yield* all(damaged.map((name) => recover(storage, name, found)));
  if (damaged.length > 0) log("error", "damaged hints; rebuilt from their records", { count: damaged.length });
  return found;
}

/**
 * Rebuilds a damaged hint, and adds it to `found`. The name under which it is stored contains the partition, the key's
 * hash and the target's instance id. The key itself is taken from the record with that hash.
 */
function* recover(storage: Storage, name: string, found: QueuedHint[]): Task {
  const place = parseHintName(name);
  if (place === undefined) return;
  const { partition, hash, instance } = place;
  const take = ({ key, value }: StoredRecord): boolean => {
    found.push({ target: { name: "", instance }, partition, id: key.slice(), bytes: value.length, sinceMs: 0, name });
    return false;
  };
  yield* wait((done) => storage.scan(partition, hash, hash, take, done));
}
