/** The storage port: bytes by (partition, hash, key), a sorted set beside them, atomic batches, and a callback when a batch is durable. */
import type { Span } from "../ordering/span.js";

/** Identifies a record. `key` is `bucket/key` in UTF-8; records of a partition are ordered by hash. */
export interface RecordKey {
  readonly partition: number;
  readonly hash: bigint;
  readonly key: Uint8Array;
}

export interface StoredRecord extends RecordKey {
  readonly value: Uint8Array;
}

/**
 * Values that the store keeps in its index for each record, so that the caller can read them without reading the
 * record. The store does not interpret them. Values missing in a write are 0.
 */
export interface IndexMarks {
  /** 64 bits: a hash of the record's content. */
  readonly digest: bigint;
  /** 0 to 255. */
  readonly mark: number;
  /** 0 to 65,535. */
  readonly tag: number;
}

/** A record's entry in the index. Two keys with equal hashes have an entry each. */
export interface IndexEntry extends IndexMarks {
  readonly hash: bigint;
}

/**
 * Why a write may use the space that an engine keeps free on a full disk. A filling disk refuses them in this order:
 * - `tombstone`: it deletes data, but may be larger than what it replaces, and there can be any number of them.
 * - `fact`: the node needs it to follow its cluster, and such writes are few. Metadata has this rank.
 * - `removal`: it adds nothing to the live data. Writes without a value have this rank.
 * - `start`: the record of a start or a stop.
 */
export type Reserve = "tombstone" | "fact" | "removal" | "start";

/** `value: undefined` removes. */
export interface RecordWrite extends RecordKey, Partial<IndexMarks> {
  readonly value: Uint8Array | undefined;
  /** The record will hardly be read, so the storage need not hold it in memory. */
  readonly isCold?: true;
  /** Lets the value into the space that an engine keeps free on a full disk. */
  readonly reserve?: Reserve | undefined;
}

/** Metadata of this node (identity, gossip, counters) by name, written in the same batches as records. */
export interface MetaWrite {
  readonly name: string;
  readonly value: Uint8Array | undefined;
}

/**
 * Changes of the *order*: a sorted set of byte strings, the *entries*, which the node derives from its records. An entry
 * is not empty, and its first byte is below 255. The caller must not change the bytes afterwards.
 */
export interface EntryChanges {
  /** These go first. They need not be there, and added ones may be. */
  readonly removed: readonly Uint8Array[];
  readonly added: readonly Uint8Array[];
  /** They are part of a build, which must not use the space that an engine keeps free on a full disk. */
  readonly isBulk?: boolean;
}

export interface Batch {
  /** Partitions whose records are all deleted before the rest of the batch is written. */
  readonly drops?: readonly number[];
  readonly records?: readonly RecordWrite[];
  readonly entries?: EntryChanges | undefined;
  /**
   * The caller has handled the result of {@link Storage.losses}. Once this batch is durable, these losses are not
   * reported again.
   */
  readonly heard?: true;
  readonly meta?: readonly MetaWrite[];
  /** The rank of the whole batch on a full disk, in place of the one that follows from its parts. */
  readonly reserve?: Reserve | undefined;
}

/**
 * `full`: the disk is full. Nothing of the batch was written, and reads still work. All batches that were applied while it
 * was visible fail with it, because they may have been computed from it. A batch that is refused before `apply` returns was
 * never visible, and fails alone.
 *
 * `failed`: a flush failed. The batch
 * may or may not be on disk, the store accepts no more writes, and only a restart can tell what is durable.
 */
export type StorageError = "full" | "failed";

/** `damaged`: there is or was a record, but it can't be read. Never treat that as absence. */
export type ReadOutcome =
  | { readonly kind: "found"; readonly value: Uint8Array }
  | { readonly kind: "absent" }
  | { readonly kind: "damaged" };

/**
 * Durable data that was lost without a trace of which: any record or metadata may be missing, or older than the lost
 * version. (A damaged record whose key is known is not reported here; reading it returns `damaged`.)
 */
export interface Losses {
  readonly records: boolean;
  readonly facts: boolean;
}

export const NO_LOSSES: Losses = { records: false, facts: false };

/** Which records a scan is for. It need not visit others, so an engine with an index does not read them. */
export interface ScanFilter {
  readonly tag: (tag: number) => boolean;
}

/** What a scan could not read. */
export interface Scanned {
  /** How many records in the range are damaged. */
  readonly damaged: number;
  /**
   * The hashes of damaged records, as far as they are known. If there are fewer than `damaged`, any key of the
   * partition may be among the others.
   */
  readonly hashes?: readonly bigint[];
  /** The tag for each of those hashes, if the engine knows them. */
  readonly tags?: readonly number[];
}

/**
 * The storage port. Callbacks may be called before the method returns. A batch is visible to `get` and `scan` as soon
 * as `apply` returns, and durable when its callback reports no error. Batches become durable in the order of `apply`,
 * so the callback of an empty batch means that all earlier batches are durable.
 */
export interface Storage {
  /** `isUncached`: the engine neither uses nor fills a cache of its own, so that damage in its files shows. */
  get(key: RecordKey, done: (outcome: ReadOutcome) => void, isUncached?: boolean): void;
  /**
   * The record's value if it lies in memory, where it was verified when it came there; valid until the storage is used
   * again. Undefined if only {@link Storage.get} can tell.
   */
  peek?(key: RecordKey): Uint8Array | "absent" | undefined;
  /**
   * Visits the partition's records with `fromHash <= hash <= toHash`, ordered by (hash, key), until `visit` returns
   * false. (Keys of over 1,900 bytes that have one hash may come in another order.) Records written during the scan may or may not be visited. Damaged records are not visited, but counted in
   * the result.
   */
  scan(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (record: StoredRecord) => boolean,
    done: (result: Scanned) => void,
    only?: ScanFilter,
  ): void;
  /** Like `scan`, but visits the index entries, ordered by hash, and reads no records unless the engine has to. */
  scanIndex(
    partition: number,
    fromHash: bigint,
    toHash: bigint,
    visit: (entry: IndexEntry) => boolean,
    done: (result: Scanned) => void,
  ): void;
  /**
   * The first entries of a span, in its direction: `limit` of them, which is at least 1, unless the span has fewer. Changes
   * during the read may or may not show. The caller must not change the bytes. Undefined means "don't know".
   */
  range(span: Span, limit: number, done: (entries: readonly Uint8Array[] | undefined) => void): void;
  /**
   * Rises when the engine finds its order damaged, and empties it. An order is lost whole or not at all, also between two
   * starts. So an entry can vouch for those that were added before it (I557).
   */
  readonly orderLosses: number;
  /** The storage copies the bytes that it needs before this returns, so that the caller may reuse them. */
  apply(batch: Batch, done: (error: StorageError | undefined) => void): void;
  /** Whether the disk would take a value of this size now. Undefined if only a write can tell. */
  hasRoom?(bytes: number): boolean | undefined;
  getMeta(name: string, done: (outcome: ReadOutcome) => void): void;
  /** Visits the metadata entries whose name starts with `prefix`, ordered by name. */
  scanMeta(prefix: string, visit: (name: string, value: Uint8Array) => void, done: () => void): void;
  /** The losses found when the store was opened, now or earlier, and not acknowledged since (see `Batch.heard`). */
  losses(done: (losses: Losses) => void): void;
  /** Waits until all applied batches are durable, then releases the files. */
  close(done: () => void): void;
}

export const HASH_MAX = 0xffff_ffff_ffff_ffffn;
export const MARK_MAX = 0xff;
export const TAG_MAX = 0xffff;

/** The index marks of a write; missing ones are 0. */
export function marksOf({ digest = 0n, mark = 0, tag = 0 }: Partial<IndexMarks>): IndexMarks {
  return { digest, mark, tag };
}
