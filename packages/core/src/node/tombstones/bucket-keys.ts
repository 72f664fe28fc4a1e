/** Walks over the keys of which this node has a record in a bucket, dead or alive. A key may come more than once (I571). */
import { startsWith } from "../../base/bytes.js";
import { countedAs, idPrefixOf, kindOfId, type KeyKind } from "../../base/key-id.js";
import { inSeries } from "../../base/repeat.js";
import { idInPending, openKinds, openSpan } from "../../ordering/open-entries.js";
import { bucketEntry, idInBucketEntry, spaces } from "../../ordering/spaces.js";
import { spanUnder, type Span } from "../../ordering/span.js";
import { HASH_MAX, type StoredRecord } from "../../ports/storage.js";
import type { Environment } from "../environment.js";
import type { OwnOrder } from "../order/own-order.js";
import type { EntryWalk, HashWalk, PacedScan } from "../replica/paced-scan.js";
import type { PartitionStats } from "../replica/partition-stats.js";
import type { Replica } from "../replica/replica.js";

export interface BucketKeysParts {
  readonly environment: Environment;
  readonly order: OwnOrder;
  readonly replica: Replica;
  readonly stats: PartitionStats;
}

export interface BucketWalk {
  readonly paced: PacedScan;
  readonly bucket: string;
  readonly kind: KeyKind;
  readonly onStep: (ids: readonly Uint8Array[], goOn: (isWanted?: boolean) => void) => void;
}

/** `done` gets whether damaged records were left out. */
export function walkBucket(parts: BucketKeysParts, walk: BucketWalk, done: (hasDoubts: boolean) => void): void {
  const { environment, order } = parts;
  const { paced, bucket, kind, onStep } = walk;
  const prefix = idPrefixOf(environment.primitives, bucket, "", kind);
  const hasDoubts = order.doubts(order.base, countedAs(bucket, kind)).length > 0;
  const spans = [
    spanUnder(bucketEntry(spaces.name, prefix)),
    spanUnder(bucketEntry(spaces.due, prefix)),
    openSpan(openKinds.conflict, prefix),
    openSpan(openKinds.unfinished, prefix),
  ];
  const isOwn = (id: Uint8Array): boolean => startsWith(id, prefix) && kindOfId(id) === kind;
  const walkSpan = (span: Span, next: () => void): void => {
    const entries: EntryWalk = {
      span,
      range: (rest, limit, read) => order.read(order.base, rest, limit, read),
      onStep: (goOn, found) => onStep(found.map(idIn).filter(isOwn), goOn),
    };
    paced.inOrder(entries, (isRead) => (isRead ? next() : scanBucket(parts, walk, isOwn, done)));
  };
  inSeries(spans, walkSpan, () => done(hasDoubts));
}

function idIn(entry: Uint8Array): Uint8Array {
  return entry[0] === spaces.name ? idInBucketEntry(entry) : idInPending(entry);
}

/** The walk cannot wait for the order: on a full disk, its build needs the space that deleting a bucket frees. */
function scanBucket(
  { environment, replica, stats }: BucketKeysParts,
  { paced, bucket, kind, onStep }: BucketWalk,
  isOwn: (id: Uint8Array) => boolean,
  done: (hasDoubts: boolean) => void,
): void {
  const prefix = idPrefixOf(environment.primitives, bucket, "", kind);
  const only = new Set([countedAs(bucket, kind)]);
  const ids: Uint8Array[] = [];
  let hasDoubts = false;
  const scan = (partition: number, next: () => void): void => {
    if (!stats.mayHave(partition, only)) return next();
    const records: HashWalk<StoredRecord> = {
      scan: (from, visit, end) => replica.scan(partition, from, HASH_MAX, visit, end, prefix),
      visit: ({ key }) => isOwn(key) && ids.push(key.slice()),
      onStep: (goOn, { damage }) => {
        hasDoubts ||= damage.damaged > 0;
        onStep(ids.splice(0), goOn);
      },
    };
    paced.byHash(records, next);
  };
  const partitions = Array.from({ length: environment.identity.partitions }, (_, partition) => partition);
  inSeries(partitions, scan, () => done(hasDoubts));
}
