/** Reading many items at once: a range of one key's items, a scan of a bucket, and a query of an index. */
import type { Outcome } from "../../base/failure.js";
import type { QuorumArg } from "../../base/quorum-arg.js";
import type { Primitives } from "../../base/primitives.js";
import type { Sibling } from "../../versions/sibling.js";
import type { Got } from "../../wire/messages.js";
import type { RequestOptions } from "./request.js";

/**
 * The bounds of a range of strings, which are compared by their UTF-8 bytes. The string that directly follows `t` is `t
 * + "\0"`, so appending `"\0"` makes `start` exclusive, or `end` inclusive.
 */
export interface Bounds {
  readonly prefix?: string | undefined;
  /** The lower bound, inclusive. */
  readonly start?: string | undefined;
  /** The upper bound, exclusive. */
  readonly end?: string | undefined;
  /** Returns the items in descending order. */
  readonly reverse?: boolean | undefined;
}

/** The key and sort key that identify an item within its bucket. The item need not exist. */
export interface ItemNames {
  readonly key: string;
  /** The sort key. Set only in an ordered bucket. */
  readonly sort?: string | undefined;
}

/**
 * One of `total` disjoint parts of a bucket, for parallel scans. `index` counts from 0. All items of one key are in the
 * same part.
 */
export interface Segment {
  readonly index: number;
  readonly total: number;
}

export interface PageQuery {
  readonly bucket: string;
  /** How many items the page has at most. */
  readonly limit: number;
  /** A size limit: the page ends with the item that brings the total size of its stored states to this many bytes. */
  readonly bytesMax?: number | undefined;
  /** The cursor that the previous page returned. Absent for the first page. */
  readonly cursor?: string | undefined;
  /** The read quorum. By default, the bucket's `r` applies. */
  readonly r?: QuorumArg | undefined;
  /**
   * For an eventually consistent bucket: if fewer than `r` owners are reachable, read from a single one instead of
   * failing.
   */
  readonly orFewer?: boolean | undefined;
}

/** A query for the items of one key in an ordered bucket, sorted by their sort keys. */
export interface RangeQuery extends PageQuery, Bounds {
  readonly key: string;
  /** Starts after this sort key, in the direction of the query. */
  readonly after?: string | undefined;
}

/**
 * A query for all items of a bucket of any kind. All nodes return them in the same order, in which the items of one key
 * are adjacent, and sorted by their sort keys.
 */
export interface ScanQuery extends PageQuery {
  /** Returns only keys that begin with this prefix. */
  readonly prefix?: string | undefined;
  readonly segment?: Segment | undefined;
  readonly after?: ItemNames | undefined;
}

export interface IndexPlace extends ItemNames {
  readonly indexKey: readonly string[];
}

/**
 * A query of a secondary index. Items are sorted by their index keys, which have several parts, and then by key and
 * sort key. The bounds apply to the first part of the index key that `equal` does not fix.
 */
export interface IndexQuery extends PageQuery, Bounds {
  /**
   * The name by which all members know the index to query. That is its {@link IndexDefinition.id}, unless its
   * definition has a `peerId`: a name that stays the same across releases, whereas the `id` may change with an upgrade.
   */
  readonly index: string;
  /** The values that the first parts of the index key must have. If it is empty, the query scans the whole index. */
  readonly equal: readonly string[];
  readonly segment?: Segment | undefined;
  readonly after?: IndexPlace | undefined;
  /**
   * Set if all items that `equal` selects have this key, as in a local index. Only that key's owners are asked then.
   */
  readonly key?: string | undefined;
  /**
   * Makes the query look for matches only in this node's own index, for background work that every member does on its
   * own part of the data. `first` restricts the matches to the partitions whose first live owner is this node, and
   * `others` to this node's remaining partitions. If this node's index has no match, the query reads no record and
   * sends no message.
   */
  readonly own?: "first" | "others" | undefined;
  /**
   * If true, the query does not fail on partitions with too many owners down, or on items that cannot be read, but
   * leaves them out. This suits background work that is repeated anyway.
   */
  readonly skipsUnreached?: boolean | undefined;
  /**
   * If set, every live owner must respond, and not only a quorum. This function then gets each item that only some of
   * them have at its position, as after a write that has not reached the others.
   */
  readonly onDisputed?: ((id: Uint8Array) => void) | undefined;
}

/**
 * One result of a range query, scan or index query: a key or an item that has a value. Its fields are computed lazily.
 */
export interface PageItem extends ItemNames {
  readonly id: Uint8Array;
  /** The item's only value. Undefined if it has several siblings, even if one of them is a tombstone. */
  readonly value: Uint8Array | undefined;
  /** The response that a GET of this item would return. */
  readonly got: Got;
  /** The size of the item's ID plus that of its stored state. */
  readonly bytes: number;
  /** The item's position in the secondary index, or in the order of a range or a scan. */
  readonly position?: Uint8Array | undefined;
}

/**
 * A page of results. It may be short, or even empty, although more items follow. Only a `cursor` of null marks the end.
 */
export interface ItemPage {
  readonly items: readonly PageItem[];
  readonly cursor: string | null;
}

type PageReply = (outcome: Outcome<ItemPage>) => void;

/**
 * Range queries and scans. A page includes every write that was acknowledged before the page was requested, as a read
 * with the same `r` does. In a strongly consistent bucket, each item is linearizable, but a page is not a snapshot of
 * one moment. Both methods validate their input.
 */
export interface RangeReads {
  range(query: RangeQuery, options: RequestOptions, reply: PageReply): void;
  scan(query: ScanQuery, options: RequestOptions, reply: PageReply): void;
}

/**
 * A page of the items that may match an index query, in the query's order. It may include items that do not match, and
 * may name an item twice.
 */
export interface KeyCandidates {
  readonly names: readonly ItemNames[];
  readonly cursor: string | null;
  /**
   * Whether the item `names[at]` comes after `place`, a position in the index, in the order in which the query returns
   * its results.
   */
  follows(at: number, place: IndexPlace): boolean;
}

export interface IndexReads {
  /**
   * Returns the names of those items of one key that may match a query of a secondary index, without reading the items.
   * They include every matching item that a strongly consistent read would find. The result is undefined if the key's
   * owners cannot guarantee that right now.
   */
  candidates(
    query: IndexQuery & { readonly key: string },
    options: RequestOptions,
    reply: (outcome: Outcome<KeyCandidates | undefined>) => void,
  ): void;
  /**
   * Returns a page of the items that match an index query. Each item is read from its owners and checked, so the page
   * has no deleted or uncommitted item, and none whose merged value no longer has that index key.
   */
  query(query: IndexQuery, options: RequestOptions, reply: PageReply): void;
  /**
   * Reports whether enough members have built the index to serve a query over the whole bucket. It does not wait for
   * builds to finish.
   */
  isReady(bucket: string, index: string, timeoutMs: number, reply: (outcome: Outcome<boolean>) => void): void;
  /** Access to this node's own index entries, which needs no request to other members and reads no record. */
  readonly own: OwnIndexEntries;
}

/**
 * Access to this node's own index entries. It lets a background job find out cheaply that an index has no work for it,
 * and then wait until that may have changed.
 */
export interface OwnIndexEntries {
  /**
   * Finds the lowest index key on this node that is at or after `start`. `done` gets null if there is none, and
   * undefined while the index is not built.
   */
  lowest(
    from: Pick<IndexQuery, "bucket" | "index" | "equal" | "start">,
    done: (indexKey: readonly string[] | null | undefined) => void,
  ): void;
  /**
   * Calls `hear` with a bucket's name whenever a write or a repair on this node is about to add entries to that
   * bucket's secondary indexes. It is not called for the entries that an index's background build adds. Returns a
   * function that unsubscribes.
   */
  watch(hear: (bucket: string) => void): () => void;
  /**
   * Counts how often the store has rolled back writes because the disk was full. A rollback can bring removed index
   * entries back, and `watch` does not report those.
   */
  readonly rollbacks: number;
}

/**
 * The progress of a node that is building its sorted index: after an upgrade, a restore or damage, or for a new
 * secondary index.
 */
export interface OrderProgress {
  /**
   * The fraction of the sorted index that this node has built, from 0 to 1. If several indexes are being built, it is
   * that of the least advanced one.
   */
  readonly share: number;
  /**
   * Whether the node reports that it is not ready (to load balancers, for example) until this build has finished. False
   * if only newly defined secondary indexes are left to build.
   */
  readonly isAwaited: boolean;
  /** Whether the build is waiting for free disk space. */
  readonly isOutOfRoom: boolean;
}

export type IndexedValue = Pick<Sibling, "value" | "contentType">;

export interface IndexDefinition {
  /** Identifies the index within its bucket. An ID is never reused for an index that computes its keys differently. */
  readonly id: string;
  /**
   * The name of the index in queries and in messages between members, if that differs from `id`. During an upgrade,
   * members of two releases may compute the same index differently, so their `id`s differ, but they must still refer to
   * it by one name (I1015).
   */
  readonly peerId?: string;
  /**
   * If true, the node's readiness does not wait until this index is built. That is right if no client can query the
   * index yet, or if its clients wait for the build themselves.
   */
  readonly isHidden?: boolean;
  /**
   * Computes the index keys under which a value is listed, each as an array of its parts. The result is empty if the
   * value does not belong in the index. `key` is the item's key, without its sort key.
   *
   * The function must be pure, and must not throw. All
   * indexes of a bucket are called one after another with the same `value` object, so the first can parse it and cache
   * the result for the others.
   */
  keysOf(value: IndexedValue, key: string): readonly (readonly string[])[];
  /**
   * Computes the value that a reader gets by merging a key's concurrent versions. That value must be indexed too,
   * because its index key may differ from those of all versions, as with a number that is merged by summing. The
   * function may return undefined if all versions have the same index keys.
   *
   * All indexes of a bucket have the same `mergedOf`. It must be pure, and must not throw.
   */
  mergedOf?(primitives: Primitives, versions: readonly Sibling[]): IndexedValue | undefined;
}

export function peerIdOf({ id, peerId }: IndexDefinition): string {
  return peerId ?? id;
}

/**
 * Returns the definitions of a bucket's indexes, derived from the bucket's settings, which spread by gossip. Every
 * member calls this function frequently.
 */
export type IndexesOf = (bucket: string) => readonly IndexDefinition[];
