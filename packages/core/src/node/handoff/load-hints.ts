/** Reads the hints on disk, at a node's start. */
import type { Primitives } from "../../base/primitives.js";
import type { Storage } from "../../ports/storage.js";
import type { QueuedHint } from "../../replication/hint-queue.js";
import { decodeHint, hintPrefix, parseHintName } from "../../replication/hint.js";

export interface LoadOptions {
  readonly primitives: Primitives;
  readonly storage: Storage;
}

/**
 * Reads all hints at a node's start. A damaged hint is restored from its name and from the record that it belongs to.
 * `damaged` is their number, for the log.
 */
export function loadHints(
  { primitives, storage }: LoadOptions,
  done: (found: readonly QueuedHint[], damaged: number) => void,
): void {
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
  storage.scanMeta(hintPrefix, read, () => {
    let waiting = damaged.length;
    if (waiting === 0) return done(found, 0);
    for (const name of damaged) {
      recover(storage, name, (hint) => {
        if (hint !== undefined) found.push(hint);
        if (--waiting === 0) done(found, damaged.length);
      });
    }
  });
}

/** The name of a hint contains the partition, the hash and the instance. The record at that place contains the key. */
function recover(storage: Storage, name: string, done: (hint: QueuedHint | undefined) => void): void {
  const place = parseHintName(name);
  if (place === undefined) return done(undefined);
  const { partition, hash, instance } = place;
  let hint: QueuedHint | undefined;
  storage.scan(
    partition,
    hash,
    hash,
    (record) => {
      const bytes = record.value.length;
      const target = { name: "", instance };
      hint = { target, partition, id: record.key.slice(), bytes, sinceMs: 0, name };
      return false;
    },
    () => done(hint),
  );
}
