/**
 * The interface through which `import` and the live restore of a bucket store keys, and `export` reads them. It is
 * implemented over the members' peer ports (member-store.ts), and over one node's HTTP API (http-store.ts).
 */
import type { ItemKey } from "@kvorum/client";
import type { ExportedVersion } from "../values/exported-versions.js";
import type { ImportEntry } from "./entry.js";

/**
 * The bucket that a {@link BulkStore} imports into or exports from. The settings in an import's input may make it
 * strongly consistent or ordered, so the `BulkStore` must read these fields again for each write.
 */
export interface BulkBucket {
  readonly name: string;
  readonly isConsistent: boolean;
  readonly isOrdered: boolean;
  /**
   * Set by a restore into a running cluster: whether a write replaces a key's existing value, or keeps it and stores
   * nothing. If it is set, each key of an eventually consistent bucket is read before it is written, even one that
   * seems to be new, because it may have a tombstone that the write's causal context must cover. A concurrent write by
   * a client that read the key earlier then merges with the restored value: an increment, for example, is added to the
   * restored number (I971).
   */
  readonly existing?: "replace" | "keep" | undefined;
  /**
   * Set by a restore into a bucket that validates its values by a schema or merge rules, to ask the node to skip that
   * validation, because a backup may hold values that the bucket would refuse from a client. The node ignores this
   * request unless the token has the `configure` permission.
   */
  readonly skipsChecks?: true | undefined;
}

export interface Gathering {
  /**
   * Adds an entry to a batch. Returns false if the entry cannot be batched, and the caller must write it singly. With
   * `blind`, the entry need not replace an existing value, so its key need not be new to the bucket.
   */
  take(entry: ImportEntry, blind: boolean): boolean;
  /** Applies backpressure: resolves when there is room for further entries. */
  settled(): Promise<void>;
  /** Resolves when every batched entry has been stored or has failed. */
  end(): Promise<void>;
}

/** One version of a key, in the form that an export writes. */
export type StoredValue = ExportedVersion;

/**
 * A key in a listing. `only` is its value if it has exactly one and the listing has included it. Otherwise the key must
 * be read.
 */
export interface ListedKey extends ItemKey {
  readonly only: StoredValue | undefined;
}

export interface BulkStore {
  /** The default concurrency: how many keys to write or read at the same time. */
  readonly width: number;
  /** The number of retries so far, over all requests. */
  readonly retries: number;
  /**
   * The keys whose siblings were stored without their change records, because one of those in the input was missing, or
   * did not belong to its sibling, as when the value was edited after the export. A merge of these siblings then cannot
   * tell which of them changed a field.
   */
  readonly withoutHistory: readonly ItemKey[];
  /**
   * Returns a collector that writes the small values of new keys in batches, many in one request. Undefined if this
   * store writes each key in a request of its own. `onEnd` is called once for each batched entry, with the error if it
   * was not stored.
   */
  gather(onEnd: (entry: ImportEntry, error: unknown) => void): Gathering | undefined;
  /**
   * Stores one key, and replaces its existing value. If the entry has siblings, they are stored in one atomic write. In
   * an eventually consistent bucket, replacing takes a read for the causal context, unless the key is known to be new.
   * `blind` skips that read, and existing values then remain as siblings if the bucket keeps siblings. If
   * `BulkBucket.existing` is `keep`, a key that has a value is not written.
   */
  write(entry: ImportEntry, blind: boolean): Promise<void>;
  /** Deletes a key. In an eventually consistent bucket, that removes the versions that a quorum read finds now. */
  delete(key: ItemKey): Promise<void>;
  /** Lists all keys with this prefix, or in an ordered bucket all their items, page by page. */
  list(prefix: string | undefined): AsyncIterable<readonly ListedKey[]>;
  /**
   * Reads all values of a key, the oldest first. If there are several, `withHistory` adds their change records, where
   * those can help to merge them after an import.
   */
  read(key: ItemKey, withHistory: boolean): Promise<readonly StoredValue[]>;
  /**
   * The merge of a key's siblings by the bucket's rules. It lacks `expires`, which the caller computes from the
   * siblings. Undefined if there is no merge: for example, the siblings conflict or are too large to merge, or the key
   * was just deleted.
   */
  merged(key: ItemKey): Promise<StoredValue | undefined>;
  close(): Promise<void>;
}
