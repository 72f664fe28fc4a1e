/**
 * Requests between members that concern many keys at once: pages of conflicts, and the number of keys in
 * each bucket.
 */
import { sharedLimits } from "../base/limits.js";
import { declared, reply, request } from "./descriptor.js";
import {
  blob,
  fields,
  flag,
  list,
  mapped,
  oneOf,
  optional,
  string,
  u16,
  u64,
  uvarint,
  type ValueOf,
} from "./fields.js";

export const conflictOrders = ["key", "newest", "oldest"] as const;
export type ConflictOrder = (typeof conflictOrders)[number];
/** Which keys a list of conflicts includes: all keys, only those named in the request, or all except those. */
export const conflictScopes = ["all", "only", "except"] as const;

const conflictEntry = fields({
  id: blob,
  /** The number of values that a read of the key returns. */
  siblings: uvarint,
  /** Whether a delete was concurrent with an update. */
  deleted: flag,
  /** When the conflict began, that is when the second oldest version was written: milliseconds since the epoch. */
  sinceMs: uvarint,
  /**
   * `content` is the kind of the conflicting values, such as `json` or `image`. `reason` says how the conflict arose,
   * such as `no-read` if a writer had read nothing. The possible words are in versions/reading/conflict.ts. A receiver
   * treats an unknown `content` as `mixed`, and an unknown `reason` as `unknown`.
   */
  content: string,
  reason: string,
  writers: list(string, sharedLimits.writersNamedMax),
});
export type ConflictEntry = ValueOf<typeof conflictEntry>;

const counts = list(fields({ partition: u16, count: uvarint }));

const mergeFilter = mapped(
  oneOf(["all", "waiting", "merging"]),
  (merges: boolean | undefined) => (merges === undefined ? "all" : merges ? "merging" : "waiting"),
  (filter) => (filter === "all" ? undefined : filter === "merging"),
);

export const conflictsFields = {
  /** The bucket whose conflicts to list, or empty for all buckets. */
  bucket: string,
  order: oneOf(conflictOrders),
  /**
   * A list of conflicts normally has the keys with several values. This says whether it also has the keys with only
   * one value, which was written concurrently with a delete.
   */
  deletes: flag,
  /** The list includes only conflicts that began at this time or earlier, in milliseconds since the epoch. */
  untilMs: uvarint,
  scope: oneOf(conflictScopes),
  /** The hashes of the keys to include if `scope` is `only`, or to leave out if it is `except`. */
  hashes: list(u64),
  /**
   * `afterMs` and `afterId` identify the last conflict of the previous page. The id is empty for the first page.
   */
  afterMs: uvarint,
  afterId: blob,
  limit: uvarint,
  /**
   * If true, lists only the keys whose siblings merge automatically. If false, lists only those whose siblings
   * don't.
   */
  merges: mergeFilter,
};

export const conflictsListedFields = {
  more: flag,
  conflicts: list(conflictEntry),
  /**
   * The total number of conflicts on all pages, for each partition. They are given by partition because the owners
   * of a partition count the same conflicts, which must not be added up.
   */
  counts,
  /**
   * A request to list conflicts may ask only for keys whose siblings merge automatically, or only for the rest (its
   * filter `merges`). If that filter was applied, this counts the keys that are not listed. `others` are those that
   * the filter excluded, and `unchecked` those whose siblings the member has not yet tried to merge.
   */
  leftOut: optional(fields({ others: counts, unchecked: counts })),
};

export const listMessages = declared({
  /** Asks for the number of live keys that a node holds, by bucket. */
  inventory: request({ number: 19, size: "small", carries: "no-state", ...fields({}) }),
  inventoried: reply({
    number: 20,
    size: "any",
    ...fields({
      buckets: list(fields({ name: string, keys: uvarint }), sharedLimits.inventoryMax),
      /** True if the member started only a moment ago, and has not counted the keys of all its partitions yet. */
      isPartial: flag,
    }),
    check: ({ buckets }, valid) => valid.each(buckets, ({ name }) => valid.bucket(name)),
  }),
  /** Asks for a page of the keys in conflict that a node holds. */
  conflicts: request({
    number: 21,
    size: "small",
    carries: "no-state",
    ...fields(conflictsFields),
    check: ({ bucket, limit }, valid) =>
      (bucket === "" ? undefined : valid.bucket(bucket)) ?? valid.count(limit, "listLimitMax"),
  }),
  "conflicts-listed": reply({
    number: 22,
    size: "any",
    ...fields(conflictsListedFields),
    check: ({ conflicts }, valid) => valid.ids(conflicts),
  }),
});

export type ListedConflicts = ValueOf<(typeof listMessages)["conflicts-listed"]>;
