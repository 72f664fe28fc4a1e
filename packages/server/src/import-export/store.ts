/** Where `import` stores keys and `export` reads them: the members themselves (member-store.ts), or one node over HTTP (http-store.ts). */
import type { ItemKey } from "@kvorum/client";
import type { ExportedVersion } from "../values/exported-versions.js";
import type { ImportEntry } from "./entry.js";

/** An import may make its bucket consistent or ordered, so a store must look at each write. */
export interface BulkBucket {
  readonly name: string;
  readonly isConsistent: boolean;
  readonly isOrdered: boolean;
  /**
   * For a restore beside running clients: whether a write replaces a key's value, or leaves the key alone. Each key is then read first,
   * also a deleted one. So the write follows the key's tombstone, and merges with those of clients that read the key earlier.
   */
  readonly existing?: "replace" | "keep" | undefined;
  /** Set by a restore into a bucket that checks its values. A backup may have some that it would refuse from a client. */
  readonly skipsChecks?: true | undefined;
}

export interface Gathering {
  /** Takes a value, or returns false if it must be written alone. */
  take(entry: ImportEntry, blind: boolean): boolean;
  /** Waits until further values may be taken. */
  settled(): Promise<void>;
  /** Waits until all values have ended. */
  end(): Promise<void>;
}

/** What an export writes of a version. */
export type StoredValue = ExportedVersion;

/** `only`: the key's only value; undefined if the key must be read to know. */
export interface ListedKey extends ItemKey {
  readonly only: StoredValue | undefined;
}

export interface BulkStore {
  /** How many keys to write or read at the same time, if the user does not say. */
  readonly width: number;
  /** Attempts after the first, for all writes together. */
  readonly retries: number;
  /** Keys whose siblings were read or stored without a history, although they may have had one. */
  readonly withoutHistory: readonly ItemKey[];
  /**
   * Gathers small new values, to write many at once. Undefined if this store writes each key alone. `onEnd` is called once for each value; `error`: why it
   * was not stored.
   */
  gather(onEnd: (entry: ImportEntry, error: unknown) => void): Gathering | undefined;
  /** Stores one key, with all of its versions or none. `blind`: existing values remain as siblings; else it replaces those that a quorum has. */
  write(entry: ImportEntry, blind: boolean): Promise<void>;
  /** Deletes the versions that a quorum has now. */
  delete(key: ItemKey): Promise<void>;
  /** All keys with this prefix, or all their items, page by page. */
  list(prefix: string | undefined): AsyncIterable<readonly ListedKey[]>;
  /** All siblings of a key, the oldest first. */
  read(key: ItemKey, withHistory: boolean): Promise<readonly StoredValue[]>;
  /** The merge of a key's siblings by the bucket's rules, without an expiry. Undefined if it leaves a question. */
  merged(key: ItemKey): Promise<StoredValue | undefined>;
  close(): Promise<void>;
}
