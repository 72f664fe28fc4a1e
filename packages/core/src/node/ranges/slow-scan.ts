/** Reads many of this node's records in short steps, so that requests are served meanwhile (I413). */
import { kindOfId } from "../../base/key-id.js";
import { startsWith } from "../../base/bytes.js";
import type { Clock } from "../../ports/clock.js";
import type { Scanned, StoredRecord } from "../../ports/storage.js";
import type { Replica } from "../replica/replica.js";

const STEP_RECORDS = 1_024;
const STEP_BYTES = 1024 * 1024;

export interface SlowScan {
  readonly partition: number;
  readonly hashes: { readonly from: bigint; readonly to: bigint };
  /** Bucket and kind of the ids. */
  readonly prefix: Uint8Array;
  readonly visit: (record: StoredRecord) => void;
  /** False ends the scan, and `done` is not called. */
  readonly isWanted: () => boolean;
}

export function scanSlowly(
  { clock, replica }: { readonly clock: Clock; readonly replica: Pick<Replica, "scan"> },
  { partition, hashes, prefix, visit, isWanted }: SlowScan,
  done: (damage: Required<Scanned>) => void,
): void {
  const damaged = new Set<bigint>();
  let unnamed = 0;
  const step = (from: bigint): void => {
    if (!isWanted()) return;
    let [records, bytes] = [0, 0];
    let [last, next]: (bigint | undefined)[] = [];
    const take = (record: StoredRecord): boolean => {
      if ((++records > STEP_RECORDS || bytes > STEP_BYTES) && record.hash !== last) next = record.hash;
      else if (isUnder(record.key, prefix)) visit(record);
      last = record.hash;
      bytes += record.value.length;
      return next === undefined;
    };
    const end = ({ damaged: count, hashes: named = [] }: Scanned): void => {
      for (const hash of named) damaged.add(hash);
      unnamed = Math.max(unnamed, count - named.length);
      if (next !== undefined) clock.after(0, () => step(next as bigint));
      else if (isWanted()) done({ damaged: damaged.size + unnamed, hashes: [...damaged], tags: [] });
    };
    replica.scan(partition, from, hashes.to, take, end, prefix);
  };
  step(hashes.from);
}

/** The prefix of a plain bucket is also the beginning of ids of other kinds. */
export function isUnder(id: Uint8Array, prefix: Uint8Array): boolean {
  return startsWith(id, prefix) && kindOfId(id) === kindOfId(prefix);
}
