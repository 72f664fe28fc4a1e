/**
 * The storage port: records stored by (partition, hash, key), a sorted index next to them, atomic batches, and a
 * callback when a batch is durable.
 */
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
  /**
   * One byte, from 0 to 255, that the writer of a record may use as it likes. The store keeps it in its index, where it
   * can be read without reading the record.
   */
  readonly mark: number;
  /** A number for the caller's own use, from 0 to 65,535. A scan can be restricted to records with certain tags. */
  readonly tag: number;
}

/** A record's entry in the index. Two keys with equal hashes have an entry each. */
export interface IndexEntry extends IndexMarks {
  readonly hash: bigint;
}

/**
 * A storage engine reserves some space on a nearly full disk. This says why a write may use that reserve. As the disk
 * fills further, the kinds are refused in this order:
 *
 * - `tombstone`: the write deletes a key. A tombstone may be larger than the record that it replaces, and there can be
 *   any number of such writes.
 * - `fact`: the node needs the write to keep up with its cluster, and such writes are few. Writes of metadata are of
 *   this kind.
 * - `removal`: the write adds nothing to the live data. Writes that remove a record are of this kind.
 * - `start`: the write records that the node has started or stopped.
 */
export type Reserve = "tombstone" | "fact" | "removal" | "start";

/** A write of one record. If `value` is undefined, it removes the record. */
export interface RecordWrite extends RecordKey, Partial<IndexMarks> {
  readonly value: Uint8Array | undefined;
  /** A hint that the record will rarely be read, so the storage need not cache it in memory. */
  readonly isCold?: true;
  /** Allows this write to use the space that the engine reserves on a nearly full disk, and says why. */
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
  /**
   * The entries to remove from the sorted index. They are removed before `added` is applied. It is no error to remove
   * an entry that is absent, or to add one that is present.
   */
  readonly removed: readonly Uint8Array[];
  readonly added: readonly Uint8Array[];
  /**
   * Whether these changes are part of building a whole index. They must not use the space that the engine reserves on a
   * nearly full disk.
   */
  readonly isBulk?: boolean;
}

export interface Batch {
  /** Partitions whose records are all deleted before the rest of the batch is written. */
  readonly drops?: readonly number[] | undefined;
  readonly records?: readonly RecordWrite[] | undefined;
  readonly entries?: EntryChanges | undefined;
  /**
   * Acknowledges that the caller has handled the result of {@link Storage.losses}. Once this batch is durable, these
   * losses are not reported again.
   */
  readonly heard?: true | undefined;
  readonly meta?: readonly MetaWrite[] | undefined;
  /**
   * Allows the whole batch to use the space that the engine reserves on a nearly full disk. It overrides the rank that
   * would follow from the batch's parts.
   */
  readonly reserve?: Reserve | undefined;
}

/**
 * Why a batch could not be made durable.
 *
 * `full`: the disk is full. Nothing of the batch was written, and reads still work. All batches that were applied while
 * it was visible to reads fail with it, because they may have been computed from it. A batch that is refused before
 * `apply` returns was never visible, and fails alone.
 *
 * `failed`: an fsync failed. The batch may or may not be on disk, the store accepts no more writes, and only a restart
 * can tell what is durable.
 */
export type StorageError = "full" | "failed";

/**
 * The result of reading a record. `damaged` means that there is or was a record, but it can't be read. Never treat that
 * as absence.
 */
export type ReadOutcome =
  | { readonly kind: "found"; readonly value: Uint8Array }
  | { readonly kind: "absent" }
  | { readonly kind: "damaged" };

/**
 * Says whether durable data was lost in a way that does not show which keys are affected. If `records` is true, any
 * record may be missing or outdated, and `facts` says the same of the metadata. (A damaged record whose key is known is
 * not reported here. Reading it returns `damaged`.)
 */
export interface Losses {
  readonly records: boolean;
  readonly facts: boolean;
}

export const NO_LOSSES: Losses = { records: false, facts: false };

/**
 * Restricts a scan to records with certain tags. A *tag* is a small number that the writer stores with a record
 * (`IndexMarks.tag`), such as one that stands for the record's bucket. The filter is only an optimization. An engine
 * that keeps the tags in its index of all records by hash can skip the other records without reading them, but any
 * engine may also visit them.
 */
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
  /**
   * For each damaged record in `hashes`, the small number that its writer stored with it (`IndexMarks.tag`), such as
   * one that stands for the record's bucket. Undefined if the engine does not know these numbers.
   */
  readonly tags?: readonly number[];
}

/**
 * The storage port. Callbacks may be called before the method returns. A batch is visible to `get` and `scan` as soon
 * as `apply` returns, and durable when its callback reports no error. Batches become durable in the order of `apply`,
 * so the callback of an empty batch means that all earlier batches are durable.
 */
export interface Storage {
  /**
   * Reads one record. With `isUncached`, the engine neither uses nor fills its own cache, so that the read reveals
   * damage in its files.
   */
  get(key: RecordKey, done: (outcome: ReadOutcome) => void, isUncached?: boolean): void;
  /**
   * Reads a record synchronously if it is cached in memory, where it was verified on loading. The bytes are valid only
   * until the next call to the storage. Returns undefined if the caller must use {@link Storage.get}.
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
   * Reads entries of the sorted index: the first `limit` in the span, in its direction, or all if it has fewer. `limit`
   * must be at least 1. Changes during the read may or may not show. The caller must not change the bytes. `done` gets
   * undefined if the engine cannot tell which entries there are.
   */
  range(span: Span, limit: number, done: (entries: readonly Uint8Array[] | undefined) => void): void;
  /**
   * A counter that rises whenever the engine finds its sorted index damaged, and empties it. The index is lost entirely
   * or not at all, also across a restart. So if an entry is present, all entries added before it are too, and an entry
   * can serve as a mark of how far a build has come (I557).
   */
  readonly orderLosses: number;
  /**
   * Writes a batch atomically, and calls `done` when it is durable or has failed. The storage copies the bytes that it
   * needs before this returns, so that the caller may reuse them.
   */
  apply(batch: Batch, done: (error: StorageError | undefined) => void): void;
  /** Whether the disk would take a value of this size now. Undefined if only a write can tell. */
  hasRoom?(bytes: number): boolean | undefined;
  getMeta(name: string, done: (outcome: ReadOutcome) => void): void;
  /** Visits the metadata entries whose name starts with `prefix`, ordered by name. */
  scanMeta(prefix: string, visit: (name: string, value: Uint8Array) => void, done: () => void): void;
  /**
   * Reports the data losses that were found when the store was opened, this time or earlier, and that were not
   * acknowledged since (see `Batch.heard`).
   */
  losses(done: (losses: Losses) => void): void;
  /** Waits until all applied batches are durable, then releases the files. */
  close(done: () => void): void;
}

export const HASH_MAX = 0xffff_ffff_ffff_ffffn;
export const MARK_MAX = 0xff;
export const TAG_MAX = 0xffff;

/** The values that the store's index keeps for a written record, with 0 for each that the write leaves out. */
export function marksOf({ digest = 0n, mark = 0, tag = 0 }: Partial<IndexMarks>): IndexMarks {
  return { digest, mark, tag };
}

/**
 * Whether {@link Storage.peek} has found that there is no record. V8 would compile a comparison with "absent" for strings
 * alone while it sees only new keys, and discard that code at the first record.
 */
export function isAbsent(found: object | "absent" | undefined): found is "absent" {
  return typeof found === "string";
}
