/** What one member asks another about many keys at once: pages of keys and of conflicts, and counts by bucket. */
import type { Reader, Writer } from "../base/bytes.js";
import { sharedLimits } from "../base/limits.js";
import { readFlags, readList, readOneOf, writeFlags, writeList, writeOneOf } from "./codec-parts.js";
import { reply, request } from "./descriptor.js";
import { readEpoch } from "./ring-messages.js";

/** Asks for a page of a partition's keys, ordered by (hash, id), after the given position. `prefix` is `bucket/prefix` in UTF-8. */
export interface ListKeys {
  readonly kind: "list";
  readonly partition: number;
  /** The epoch of the sender's assignment of the partition. */
  readonly epoch: number;
  readonly prefix: Uint8Array;
  readonly fromHash: bigint;
  /** The last id of the page before at `fromHash`; empty for the first page. */
  readonly afterId: Uint8Array;
  readonly limit: number;
}

export interface ListedKey {
  readonly id: Uint8Array;
  readonly digest: bigint;
  /** The number of siblings with a value. */
  readonly live: number;
}

export interface Listed {
  readonly kind: "listed";
  readonly status: "ok" | "unknown";
  readonly keys: readonly ListedKey[];
  readonly more: boolean;
}

/** Asks for the number of live keys that a node holds, by bucket. */
export interface Inventory {
  readonly kind: "inventory";
}

export interface Inventoried {
  readonly kind: "inventoried";
  readonly buckets: readonly { readonly name: string; readonly keys: number }[];
  /** The member has started a moment ago, and has not counted all its partitions yet. */
  readonly isPartial: boolean;
}

export const conflictOrders = ["key", "newest", "oldest"] as const;
export type ConflictOrder = (typeof conflictOrders)[number];
/** Which keys a list has: all, only those named, or all others. */
export const conflictScopes = ["all", "only", "except"] as const;

/** Asks for a page of the keys in conflict that a node holds. */
export interface ListConflicts {
  readonly kind: "conflicts";
  /** Empty for all buckets. */
  readonly bucket: string;
  readonly order: ConflictOrder;
  /** Also keys with one value that raced a delete. */
  readonly deletes: boolean;
  /** Only keys that merge by themselves, or only those that don't. Protocol 2 ignores it. */
  readonly merges?: boolean;
  /** Only conflicts that began at this time or earlier: milliseconds since the epoch. */
  readonly untilMs: number;
  readonly scope: (typeof conflictScopes)[number];
  /** The hashes of the keys that `scope` is about. */
  readonly hashes: readonly bigint[];
  /** The last conflict of the page before; an empty id for the first page. */
  readonly afterMs: number;
  readonly afterId: Uint8Array;
  readonly limit: number;
}

export interface ConflictEntry {
  readonly id: Uint8Array;
  /** Values that are shown. */
  readonly siblings: number;
  /** Whether a delete raced an update. */
  readonly deleted: boolean;
  /** When the conflict began, that is when the second oldest version was written: milliseconds since the epoch. */
  readonly sinceMs: number;
  /** As in versions/reading/conflict.ts; a reader takes words that it does not know for `mixed` and `unknown`. */
  readonly content: string;
  readonly reason: string;
  readonly writers: readonly string[];
}

export interface ListedConflicts {
  readonly kind: "conflicts-listed";
  readonly conflicts: readonly ConflictEntry[];
  readonly more: boolean;
  /** How many conflicts there are on all pages, by partition. Owners of a partition count the same ones. */
  readonly counts: Counts;
  /** If `merges` was applied: the keys of the other kind, and those that were not merged yet. */
  readonly leftOut?: { readonly others: Counts; readonly unchecked: Counts };
}

type Counts = readonly { readonly partition: number; readonly count: number }[];

const mergeFilters = ["all", "waiting", "merging"] as const;
const pageStatuses = ["ok", "unknown"] as const;

export const listMessages = {
  list: request<ListKeys>({
    number: 17,
    size: "small",
    carries: "no-state",
    check: ({ partition, limit }, valid) => valid.partition(partition) ?? valid.count(limit, "listLimitMax"),
    write(writer, message) {
      writer.u16(message.partition);
      writer.blob(message.prefix);
      writer.u64(message.fromHash);
      writer.blob(message.afterId);
      writer.uvarint(message.limit);
      writer.uvarint(message.epoch);
    },
    read: (reader, protocol) => ({
      kind: "list",
      partition: reader.u16(),
      prefix: reader.blob(),
      fromHash: reader.u64(),
      afterId: reader.blob(),
      limit: reader.uvarint(),
      epoch: readEpoch(reader, protocol),
    }),
  }),
  listed: reply<Listed>({
    number: 18,
    size: "any",
    check: ({ keys }, valid) => valid.ids(keys),
    write(writer, message) {
      writeOneOf(writer, pageStatuses, message.status);
      writeFlags(writer, message.more);
      writeList(writer, message.keys, (key) => {
        writer.blob(key.id);
        writer.u64(key.digest);
        writer.uvarint(key.live);
      });
    },
    read: (reader) => ({
      kind: "listed",
      status: readOneOf(reader, pageStatuses),
      more: readFlags(reader, 1)(0),
      keys: readList(reader, () => ({ id: reader.blob(), digest: reader.u64(), live: reader.uvarint() })),
    }),
  }),
  inventory: request<Inventory>({
    number: 19,
    size: "small",
    carries: "no-state",
    write: () => {},
    read: () => ({ kind: "inventory" }),
  }),
  inventoried: reply<Inventoried>({
    number: 20,
    size: "any",
    check: ({ buckets }, valid) => valid.each(buckets, ({ name }) => valid.bucket(name)),
    write(writer, message) {
      writeList(writer, message.buckets, (bucket) => {
        writer.string(bucket.name);
        writer.uvarint(bucket.keys);
      });
      writeFlags(writer, message.isPartial);
    },
    read: (reader, protocol) => ({
      kind: "inventoried",
      buckets: readList(reader, () => ({ name: reader.string(), keys: reader.uvarint() }), sharedLimits.inventoryMax),
      isPartial: protocol > 1 && readFlags(reader, 1)(0),
    }),
  }),
  conflicts: request<ListConflicts>({
    number: 21,
    protocol: ({ merges }) => (merges === undefined ? 2 : 3),
    size: "small",
    carries: "no-state",
    check: ({ bucket, limit }, valid) =>
      (bucket === "" ? undefined : valid.bucket(bucket)) ?? valid.count(limit, "listLimitMax"),
    write(writer, message) {
      writer.string(message.bucket);
      writeOneOf(writer, conflictOrders, message.order);
      writeFlags(writer, message.deletes);
      writer.uvarint(message.untilMs);
      writeOneOf(writer, conflictScopes, message.scope);
      writeList(writer, message.hashes, (hash) => writer.u64(hash));
      writer.uvarint(message.afterMs);
      writer.blob(message.afterId);
      writer.uvarint(message.limit);
      if (message.merges !== undefined) writeOneOf(writer, mergeFilters, message.merges ? "merging" : "waiting");
    },
    read: (reader, protocol) => ({
      kind: "conflicts",
      bucket: reader.string(),
      order: readOneOf(reader, conflictOrders),
      deletes: readFlags(reader, 1)(0),
      untilMs: reader.uvarint(),
      scope: readOneOf(reader, conflictScopes),
      hashes: readList(reader, () => reader.u64()),
      afterMs: reader.uvarint(),
      afterId: reader.blob(),
      limit: reader.uvarint(),
      ...(protocol > 2 && readMerges(reader)),
    }),
  }),
  "conflicts-listed": reply<ListedConflicts>({
    number: 22,
    protocol: ({ leftOut }) => (leftOut === undefined ? 2 : 3),
    size: "any",
    check: ({ conflicts }, valid) => valid.ids(conflicts),
    write(writer, message) {
      writeFlags(writer, message.more);
      writeList(writer, message.conflicts, (conflict) => writeConflict(writer, conflict));
      writeCounts(writer, message.counts);
      if (message.leftOut === undefined) return;
      writeFlags(writer, true);
      writeCounts(writer, message.leftOut.others);
      writeCounts(writer, message.leftOut.unchecked);
    },
    read: (reader, protocol) => ({
      kind: "conflicts-listed",
      more: readFlags(reader, 1)(0),
      conflicts: readList(reader, () => readConflict(reader)),
      counts: readCounts(reader),
      ...(protocol > 2 &&
        readFlags(reader, 1)(0) && { leftOut: { others: readCounts(reader), unchecked: readCounts(reader) } }),
    }),
  }),
};

function readMerges(reader: Reader): Pick<ListConflicts, "merges"> {
  const filter = readOneOf(reader, mergeFilters);
  return filter === "all" ? {} : { merges: filter === "merging" };
}

function writeCounts(writer: Writer, counts: Counts): void {
  writeList(writer, counts, ({ partition, count }) => {
    writer.u16(partition);
    writer.uvarint(count);
  });
}

function readCounts(reader: Reader): Counts {
  return readList(reader, () => ({ partition: reader.u16(), count: reader.uvarint() }));
}

function writeConflict(writer: Writer, conflict: ConflictEntry): void {
  writer.blob(conflict.id);
  writer.uvarint(conflict.siblings);
  writeFlags(writer, conflict.deleted);
  writer.uvarint(conflict.sinceMs);
  writer.string(conflict.content);
  writer.string(conflict.reason);
  writeList(writer, conflict.writers, (name) => writer.string(name));
}

function readConflict(reader: Reader): ConflictEntry {
  return {
    id: reader.blob(),
    siblings: reader.uvarint(),
    deleted: readFlags(reader, 1)(0),
    sinceMs: reader.uvarint(),
    content: reader.string(),
    reason: reader.string(),
    writers: readList(reader, () => reader.string(), sharedLimits.writersNamedMax),
  };
}
