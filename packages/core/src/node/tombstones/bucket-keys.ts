/**
 * Iterates over all keys of a bucket of which this node has a record, including tombstones. A key may be visited more
 * than once (I571).
 */
import { startsWith } from "../../base/bytes.js";
import { countedAs, idPrefixOf, kindOfId, type KeyKind } from "../../base/key-id.js";
import type { Task } from "../../base/task.js";
import { idInPending, openKinds, openSpan } from "../../ordering/open-entries.js";
import { bucketEntry, idInBucketEntry, spaces } from "../../ordering/spaces.js";
import { spanUnder } from "../../ordering/span.js";
import { HASH_MAX, type StoredRecord } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import type { OwnOrder } from "../order/own-order.js";
import type { Pacing } from "../replica/pacing.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";

export interface BucketKeysParts {
  readonly environment: Environment;
  readonly order: OwnOrder;
  readonly replica: Replica;
  readonly stats: PartitionStats;
}

export interface KeyWalk {
  readonly pacing: Pacing;
  readonly bucket: string;
  readonly kind: KeyKind;
  /**
   * The iteration over a bucket's keys finds them in batches, and calls this with the ids of each batch. The iteration
   * ends early if it returns false.
   */
  readonly take: (ids: readonly Uint8Array[]) => Task<boolean | void>;
}

/**
 * Passes the ids of a bucket's keys to `walk.take`, in steps. Returns true if keys may have been missed because of
 * damaged records.
 */
export function* walkKeys(parts: BucketKeysParts, walk: KeyWalk): Task<boolean> {
  const { environment, order } = parts;
  const { pacing, bucket, kind, take } = walk;
  const prefix = idPrefixOf(environment.primitives, bucket, "", kind);
  const hasDoubts = order.doubts(order.base, countedAs(bucket, kind)).length > 0;
  const spans = [
    spanUnder(bucketEntry(spaces.name, prefix)),
    spanUnder(bucketEntry(spaces.due, prefix)),
    openSpan(openKinds.conflict, prefix),
    openSpan(openKinds.unfinished, prefix),
  ];
  const isOwn = (id: Uint8Array): boolean => startsWith(id, prefix) && kindOfId(id) === kind;
  for (const span of spans) {
    const steps = pacing.inOrder(span, (rest, limit, read) => order.read(order.base, rest, limit, read));
    for (let step; (step = yield* steps.next());)
      if ((yield* take(step.entries.map(idIn).filter(isOwn))) === false) return hasDoubts;
    if (!steps.isRead) return yield* scanRecords(parts, walk, prefix, isOwn);
  }
  return hasDoubts;
}

function idIn(entry: Uint8Array): Uint8Array {
  return entry[0] === spaces.name ? idInBucketEntry(entry) : idInPending(entry);
}

/**
 * Finds a bucket's keys by scanning the records, for when the sorted index cannot be read. The job that removes a
 * deleted bucket's records cannot wait for that index to be built: on a full disk, the build needs the space that this
 * removal frees.
 */
function* scanRecords(
  { environment, replica, stats }: BucketKeysParts,
  { pacing, bucket, kind, take }: KeyWalk,
  prefix: Uint8Array,
  isOwn: (id: Uint8Array) => boolean,
): Task<boolean> {
  const only = new Set([countedAs(bucket, kind)]);
  const ids: Uint8Array[] = [];
  let hasDoubts = false;
  for (let partition = 0; partition < environment.identity.partitions; partition++) {
    if (!stats.mayHave(partition, only)) continue;
    const steps = pacing.byHash<StoredRecord>(
      (from, visit, end) => replica.scan(partition, from, HASH_MAX, visit, end, prefix),
      ({ key }) => isOwn(key) && ids.push(key.slice()),
    );
    for (let step; (step = yield* steps.next());) {
      hasDoubts ||= step.damage.damaged > 0;
      if ((yield* take(ids.splice(0))) === false) return hasDoubts;
    }
  }
  return hasDoubts;
}
