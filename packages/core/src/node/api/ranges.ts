/** Reading many items at once: a range of one key's items, a scan of a bucket, and a query of an index. */
import type { Outcome } from "../../base/failure.js";
import type { QuorumArg } from "../../base/quorum-arg.js";
import type { Hashing } from "../../merging/types.js";
import type { Sibling } from "../../versions/sibling.js";
import type { Got } from "../../wire/messages.js";
import type { RequestOptions } from "./request.js";

/** Texts are compared by their UTF-8 bytes. The next text after `t` is `t + "\0"`, which turns either bound into its other form. */
export interface Bounds {
  readonly prefix?: string | undefined;
  /** Included. */
  readonly start?: string | undefined;
  /** Not included. */
  readonly end?: string | undefined;
  /** Begins at the end. */
  readonly reverse?: boolean | undefined;
}

/** The names of an item in its bucket. It need not exist. */
export interface ItemNames {
  readonly key: string;
  /** Only in an ordered bucket. */
  readonly sort?: string | undefined;
}

/** One of `total` disjoint parts of a bucket, from 0. The items of one key are in one part. */
export interface Segment {
  readonly index: number;
  readonly total: number;
}

export interface PageQuery {
  readonly bucket: string;
  /** How many items the page has at most. */
  readonly limit: number;
  /** The page ends with the item at which its stored states reach this size. */
  readonly bytesMax?: number | undefined;
  /** That of the page before. */
  readonly cursor?: string | undefined;
  /** By default, the bucket's. */
  readonly r?: QuorumArg | undefined;
  /** In an available bucket: if fewer than `r` owners can be reached, one is enough. */
  readonly orFewer?: boolean | undefined;
}

/** The items of one key in an ordered bucket, by their sort keys. */
export interface RangeQuery extends PageQuery, Bounds {
  readonly key: string;
  /** Continues behind this sort key, in the range's direction. */
  readonly after?: string | undefined;
}

/** All items of any bucket. The order is the same on all nodes; the items of one key follow each other, by their sort keys. */
export interface ScanQuery extends PageQuery {
  /** Only keys that begin like this. */
  readonly prefix?: string | undefined;
  readonly segment?: Segment | undefined;
  readonly after?: ItemNames | undefined;
}

export interface IndexPlace extends ItemNames {
  readonly indexKey: readonly string[];
}

/** Items by their index keys, and those with equal index keys by their names. The bounds apply to the part that follows `equal`. */
export interface IndexQuery extends PageQuery, Bounds {
  /** {@link IndexDefinition.id} */
  readonly index: string;
  /** The first parts of the index key. Without any, the query is a scan of the index. */
  readonly equal: readonly string[];
  readonly segment?: Segment | undefined;
  readonly after?: IndexPlace | undefined;
  /** The key of all items that `equal` selects, as in a local index. Only its owners are asked then. */
  readonly key?: string | undefined;
  /**
   * Takes candidates only from this node's index, for work that every member does: those of the partitions whose first
   * live owner it is, or those of the others. Without a candidate, the query reads no record and sends nothing.
   */
  readonly own?: "first" | "others" | undefined;
  /** Leaves out the partitions that have too many owners down, and the items that can't be read, instead of failing. For work that is repeated anyway. */
  readonly skipsUnreached?: boolean | undefined;
}

/** A key or an item that has a value. Its fields are computed when they are used. */
export interface PageItem extends ItemNames {
  readonly id: Uint8Array;
  /** Undefined if there are siblings, also if one of them is a tombstone. */
  readonly value: Uint8Array | undefined;
  /** What a read of this item would answer. */
  readonly got: Got;
  /** The size of its id and its stored state. */
  readonly bytes: number;
  /** In the answer to an {@link IndexQuery}: where the item stands in the index. */
  readonly position?: Uint8Array | undefined;
}

/** A page may be short, or even empty, although more follows: only a cursor of null says that nothing does. */
export interface ItemPage {
  readonly items: readonly PageItem[];
  readonly cursor: string | null;
}

type PageReply = (outcome: Outcome<ItemPage>) => void;

/**
 * A page shows every write that was acknowledged before it was asked for, as a read with the same `r` does. In a
 * consistent bucket each item is linearizable. A page is no snapshot. Both calls check their input themselves.
 */
export interface RangeReads {
  range(query: RangeQuery, options: RequestOptions, reply: PageReply): void;
  scan(query: ScanQuery, options: RequestOptions, reply: PageReply): void;
}

/** In the order of the query. They may be too many, and may name an item twice. */
export interface KeyCandidates {
  readonly names: readonly ItemNames[];
  readonly cursor: string | null;
  /** Whether the candidate with this number comes after the place. */
  follows(at: number, place: IndexPlace): boolean;
}

export interface IndexReads {
  /** Candidates of one key that lack no item which a consistent read would find. Undefined if its owners can't vouch for that now. */
  candidates(
    query: IndexQuery & { readonly key: string },
    options: RequestOptions,
    reply: (outcome: Outcome<KeyCandidates | undefined>) => void,
  ): void;
  /** Each item is read from its owners, so none is deleted, uncommitted, or under an index key that its merged value lacks. */
  query(query: IndexQuery, options: RequestOptions, reply: PageReply): void;
  /** Whether enough members have built the index to answer for the whole bucket. It does not wait for them. */
  isReady(bucket: string, index: string, timeoutMs: number, reply: (outcome: Outcome<boolean>) => void): void;
  /** This node's own entries, without a request and without reading a record. */
  readonly own: OwnIndexEntries;
}

/** Lets background work find out that an index has nothing for it, and then wait until that may have changed. */
export interface OwnIndexEntries {
  /** The lowest index key from `start` on. Null if there is none, and undefined while the index is not built. */
  lowest(
    from: Pick<IndexQuery, "bucket" | "index" | "equal" | "start">,
    done: (indexKey: readonly string[] | null | undefined) => void,
  ): void;
  /** Calls `hear` when a built index of a bucket may gain entries. Returns the function that ends this. */
  watch(hear: (bucket: string) => void): () => void;
  /** Grows when a full disk undoes writes. Removed entries then come back, and `watch` does not report them. */
  readonly retryReasons: number;
}

/** Of a node that builds its order: after an upgrade, a restore or damage, or for a new index. */
export interface OrderProgress {
  /** From 0 to 1. */
  readonly share: number;
  /** False if only new indexes are left. */
  readonly isAwaited: boolean;
  /** The build waits for space on the disk. */
  readonly isOutOfRoom: boolean;
}

export type IndexedValue = Pick<Sibling, "value" | "contentType">;

export interface IndexDefinition {
  /** Unique in its bucket, and never used again for another function. */
  readonly id: string;
  /** Its name in queries and between members, if that is not `id`: members of two releases may index by different functions (I1015). */
  readonly peerId?: string;
  /** A node is ready without it: no client can query it yet, or its clients wait for the build. */
  readonly isHidden?: boolean;
  /**
   * The index keys of a value, each as its parts; none if the index leaves the value out. `key` is the item's, without its sort key.
   * It calls `onCut` if it drops index keys because of a limit. It must be pure, and must not throw. All indexes of a bucket get the
   * same object in a row, so that one can parse it for the others.
   */
  keysOf(value: IndexedValue, key: string, onCut?: () => void): readonly (readonly string[])[];
  /**
   * The value that readers make of several versions, if they merge them. Its index key may be that of none of them, as
   * with a sum. Undefined if all have the same index keys. It is the same function for all indexes of a bucket, is pure, and must not throw.
   */
  mergedOf?(hashing: Hashing, versions: readonly Sibling[]): IndexedValue | undefined;
}

export function peerIdOf({ id, peerId }: IndexDefinition): string {
  return peerId ?? id;
}

/** Derives a bucket's indexes from its settings, which are gossiped facts. Each member asks it again and again. */
export type IndexesOf = (bucket: string) => readonly IndexDefinition[];
