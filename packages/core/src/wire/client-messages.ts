/**
 * Requests of clients other than reads and writes of single keys: many small writes at once, lists over the whole cluster, and the configuration of
 * buckets.
 */
import type { QuorumArg } from "../base/quorum-arg.js";

/** Asks for a page of a bucket's keys in the whole cluster. An empty cursor means the first page. */
export interface ClientList {
  readonly kind: "client-list";
  readonly bucket: string;
  readonly prefix: string;
  readonly limit: number;
  readonly cursor: string;
}

export interface ClientListed {
  readonly kind: "client-listed";
  readonly keys: readonly string[];
  /** The cursor of the next page; empty if this was the last one. */
  readonly cursor: string;
}

/** Asks for a page of a bucket's keys with their states, for an export. An empty cursor means the first page. */
export interface ClientStates {
  readonly kind: "client-states";
  readonly bucket: string;
  readonly prefix: string;
  readonly limit: number;
  readonly cursor: string;
}

export interface KeyWithState {
  readonly key: string;
  /**
   * The state on which a majority of the key's owners agrees. Empty if the key must be read alone: it has siblings, is large, will expire, or its owners
   * differ.
   */
  readonly state: Uint8Array;
}

export interface ClientStatesSaid {
  readonly kind: "client-states-said";
  readonly keys: readonly KeyWithState[];
  /** The cursor of the next page; empty if this was the last one. */
  readonly cursor: string;
}

/** Asks for a page of the keys in conflict. An empty bucket means all buckets, an empty cursor the first page. */
export interface ClientConflicts {
  readonly kind: "client-conflicts";
  readonly bucket: string;
  readonly limit: number;
  readonly cursor: string;
}

export interface ClientConflict {
  readonly bucket: string;
  readonly key: string;
  readonly siblings: number;
  /** Milliseconds since the epoch. */
  readonly since: number;
}

export interface ClientConflictsListed {
  readonly kind: "client-conflicts-listed";
  readonly conflicts: readonly ClientConflict[];
  readonly cursor: string;
  /** The number of conflicts on all pages. */
  readonly total: number;
}

/** Asks for a bucket's configuration. */
export interface ClientBucket {
  readonly kind: "client-bucket";
  readonly bucket: string;
}

/** Changes a bucket's configuration; undefined settings remain unchanged. */
export interface ClientSetBucket {
  readonly kind: "client-set-bucket";
  readonly bucket: string;
  readonly r: QuorumArg | undefined;
  readonly w: QuorumArg | undefined;
  readonly conflicts: "siblings" | "lww" | undefined;
  /** The default TTL in seconds; null removes it. */
  readonly ttl: number | null | undefined;
}

/** Deletes a bucket's keys and settings. The answer has the default settings. */
export interface ClientDeleteBucket {
  readonly kind: "client-delete-bucket";
  readonly bucket: string;
}

export interface ClientBucketSaid {
  readonly kind: "client-bucket-said";
  readonly n: number;
  readonly r: QuorumArg;
  readonly w: QuorumArg;
  readonly conflicts: "siblings" | "lww";
  /** The default TTL in seconds; undefined if the bucket has no default. */
  readonly ttl: number | undefined;
}

/** One write of {@link ClientPuts}. `key` is without its bucket, in UTF-8. */
export interface PutEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** 16 bytes. */
  readonly operationId: Uint8Array;
}

/**
 * Writes many values of one bucket at once, most often new keys. Each has the same effect as a put without a context, a
 * W and a TTL of its own. The coordinator writes those that can take the fast path, and the client sends the others
 * again, one by one.
 */
export interface ClientPuts {
  readonly kind: "client-puts";
  readonly bucket: string;
  readonly contentType: string;
  /** The client's name, to be stored with each version; empty if it has none. */
  readonly writer: string;
  /** Whether the answer must contain receipts. An import needs none, and each one costs a keyed hash. */
  readonly withReceipts: boolean;
  readonly entries: readonly PutEntry[];
}

/**
 * `stored`: the write is on W disks. `alone`: nothing was written, because this key needs a put of its own. `unknown`:
 * fewer than W owners confirmed the write in time. A put with the same operation id, marked as a retry, completes it.
 */
export const putResults = ["stored", "alone", "unknown"] as const;
export type PutResult = (typeof putResults)[number];

/** What the answer to a single put would say of a stored value: its context, and on how many disks it had to be. */
export interface PutReceipt {
  readonly context: Uint8Array;
  readonly needed: number;
}

/** The results in the order of the entries. */
export interface ClientPutsSaid {
  readonly kind: "client-puts-said";
  readonly results: readonly PutResult[];
  /** If they were asked for: one for each result `stored`, in the same order. */
  readonly receipts: readonly PutReceipt[];
}

export type ClientRequest =
  | ClientList
  | ClientConflicts
  | ClientBucket
  | ClientSetBucket
  | ClientDeleteBucket
  | ClientPuts
  | ClientStates;
export type ClientReply = ClientListed | ClientConflictsListed | ClientBucketSaid | ClientPutsSaid | ClientStatesSaid;
