/** What one member asks another about many keys at once: pages of keys and of conflicts, and counts by bucket. */
import { sharedLimits } from "../base/limits.js";
import { declared, reply, request } from "./descriptor.js";
import {
  announcedBy,
  blob,
  fields,
  flag,
  list,
  mapped,
  oneOf,
  optional,
  since,
  string,
  u16,
  u64,
  uvarint,
  type ValueOf,
} from "./fields.js";
import { senderEpoch } from "./ring-messages.js";

const listedKey = fields({
  id: blob,
  digest: u64,
  /** The number of siblings with a value. */
  live: uvarint,
});
export type ListedKey = ValueOf<typeof listedKey>;

export const conflictOrders = ["key", "newest", "oldest"] as const;
export type ConflictOrder = (typeof conflictOrders)[number];
/** Which keys a list has: all, only those named, or all others. */
export const conflictScopes = ["all", "only", "except"] as const;

const conflictEntry = fields({
  id: blob,
  /** Values that are shown. */
  siblings: uvarint,
  /** Whether a delete raced an update. */
  deleted: flag,
  /** When the conflict began, that is when the second oldest version was written: milliseconds since the epoch. */
  sinceMs: uvarint,
  /** As in versions/reading/conflict.ts; a reader takes words that it does not know for `mixed` and `unknown`. */
  content: string,
  reason: string,
  writers: list(string, sharedLimits.writersNamedMax),
});
export type ConflictEntry = ValueOf<typeof conflictEntry>;

const counts = list(fields({ partition: u16, count: uvarint }));

const mergeFilter = mapped(
  oneOf(["all", "waiting", "merging"]),
  (merges: boolean | undefined) => (merges ? "merging" : "waiting"),
  (filter) => (filter === "all" ? undefined : filter === "merging"),
);

export const listMessages = declared({
  /** Asks for a page of a partition's keys, ordered by (hash, id), after the given position. */
  list: request({
    number: 17,
    size: "small",
    carries: "no-state",
    ...fields({
      partition: u16,
      /** `bucket/prefix` in UTF-8. */
      prefix: blob,
      fromHash: u64,
      /** The last id of the page before at `fromHash`; empty for the first page. */
      afterId: blob,
      limit: uvarint,
      epoch: senderEpoch,
    }),
    check: ({ partition, limit }, valid) => valid.partition(partition) ?? valid.count(limit, "listLimitMax"),
  }),
  listed: reply({
    number: 18,
    size: "any",
    ...fields({ status: oneOf(["ok", "unknown"]), more: flag, keys: list(listedKey) }),
    check: ({ keys }, valid) => valid.ids(keys),
  }),
  /** Asks for the number of live keys that a node holds, by bucket. */
  inventory: request({ number: 19, size: "small", carries: "no-state", ...fields({}) }),
  inventoried: reply({
    number: 20,
    size: "any",
    ...fields({
      buckets: list(fields({ name: string, keys: uvarint }), sharedLimits.inventoryMax),
      /** The member has started a moment ago, and has not counted all its partitions yet. */
      isPartial: since(2, flag, false),
    }),
    check: ({ buckets }, valid) => valid.each(buckets, ({ name }) => valid.bucket(name)),
  }),
  /** Asks for a page of the keys in conflict that a node holds. */
  conflicts: request({
    number: 21,
    size: "small",
    carries: "no-state",
    ...fields({
      /** Empty for all buckets. */
      bucket: string,
      order: oneOf(conflictOrders),
      /** Also keys with one value that raced a delete. */
      deletes: flag,
      /** Only conflicts that began at this time or earlier: milliseconds since the epoch. */
      untilMs: uvarint,
      scope: oneOf(conflictScopes),
      /** The hashes of the keys that `scope` is about. */
      hashes: list(u64),
      /** The last conflict of the page before; an empty id for the first page. */
      afterMs: uvarint,
      afterId: blob,
      limit: uvarint,
      /** Only keys that merge by themselves, or only those that don't. Protocol 2 ignores it. */
      merges: announcedBy(3, mergeFilter),
    }),
    protocol: ({ merges }) => (merges === undefined ? 2 : 3),
    check: ({ bucket, limit }, valid) =>
      (bucket === "" ? undefined : valid.bucket(bucket)) ?? valid.count(limit, "listLimitMax"),
  }),
  "conflicts-listed": reply({
    number: 22,
    size: "any",
    ...fields({
      more: flag,
      conflicts: list(conflictEntry),
      /** How many conflicts there are on all pages, by partition. Owners of a partition count the same ones. */
      counts,
      /** If `merges` was applied: the keys of the other kind, and those that were not merged yet. */
      leftOut: announcedBy(3, optional(fields({ others: counts, unchecked: counts }))),
    }),
    protocol: ({ leftOut }) => (leftOut === undefined ? 2 : 3),
    check: ({ conflicts }, valid) => valid.ids(conflicts),
  }),
});

export type ListKeys = ValueOf<typeof listMessages.list>;
export type ListedConflicts = ValueOf<(typeof listMessages)["conflicts-listed"]>;
