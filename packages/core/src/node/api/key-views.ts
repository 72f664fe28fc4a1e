/**
 * What a node reports about keys, apart from their values: the state of one key on each replica, and lists of keys,
 * buckets and conflicts.
 */
import type { KeyId } from "../../base/key-id.js";
import type { ConflictReason, ContentKind } from "../../versions/reading/conflict.js";
import type { ConflictOrder } from "../../wire/messages.js";
import type { MemberStatus } from "./cluster-views.js";

export interface ReplicaView {
  readonly node: string;
  readonly role: "primary" | "fallback";
  readonly status: MemberStatus;
  readonly reply: "ok" | "not-found" | "timeout" | "error";
  /** The digest of the replica's state, as 16 hex digits; null if it has no state for the key. */
  readonly digest: string | null;
  readonly siblings: readonly { readonly dot: string; readonly timestamp: number; readonly deleted: boolean }[];
  /** The replica's consensus state for the key. Set only in a strongly consistent bucket. */
  readonly register?: RegisterView | undefined;
}

export interface RegisterView {
  /** The version of the register's value, which clients see as its ETag. */
  readonly version: string;
  /**
   * The ballot of the proposal that produced this state, in the same format as `version`. When two states meet, the one
   * with the higher ballot is kept.
   */
  readonly ballot: string;
  /**
   * Whether the replica accepted the state directly from the proposer, as a vote. False for a copy that it received
   * through repair.
   */
  readonly voted: boolean;
  /** Whether the key has an intent: a pending write or lock of a transaction. */
  readonly intent: boolean;
}

export interface Explanation {
  readonly partition: number;
  readonly preferenceList: readonly string[];
  readonly coordinator: string;
  readonly replicas: readonly ReplicaView[];
  readonly agree: boolean;
}

export interface BucketCount {
  readonly name: string;
  /** The number of this bucket's live keys on the member that has the most of them. */
  readonly keys: number;
  /** The number of live keys in the whole cluster. */
  readonly total: number;
  /**
   * Whether `total` is extrapolated from only some of the replicas, because members did not respond or data is moving.
   */
  readonly estimated: boolean;
  /** Set if too few members responded, so that there may be more keys, and more buckets. */
  readonly partial?: true;
}

export interface KeyPage {
  readonly keys: readonly string[];
  /** If the page lists the items of an ordered bucket: the sort key of each. A key then appears once for each item. */
  readonly sorts?: readonly string[] | undefined;
  /**
   * The encoded state of each key, if the query asks for states. An empty array means that the client must read that
   * key with a separate request.
   */
  readonly states?: readonly Uint8Array[];
  readonly cursor: string | null;
}

export interface ConflictPage {
  readonly conflicts: readonly {
    readonly bucket: string;
    readonly key: string;
    /** The sort key of the item that has the conflict, if the bucket is ordered. */
    readonly sort?: string | undefined;
    readonly siblings: number;
    /** When the conflict arose, in milliseconds since the epoch. */
    readonly since: number;
  }[];
  readonly cursor: string | null;
  readonly total: number;
}

/** One entry in the list of conflicts that the console and the command line show: a key with concurrent versions. */
export interface ConflictView {
  readonly bucket: string;
  readonly key: string;
  /** The item's sort key, if the bucket is ordered. */
  readonly sort?: string | undefined;
  /** The number of concurrent versions that have a value, so not counting tombstones. */
  readonly siblings: number;
  /** Whether the key also has a tombstone, from a delete that was concurrent with an update. */
  readonly deleted: boolean;
  /** When the conflict arose, in milliseconds since the epoch. */
  readonly since: number;
  readonly kind: ContentKind;
  /**
   * The self-reported names of up to four writers who set the conflicting values. If the versions merge without a
   * conflict, these are the writers of the versions.
   */
  readonly writers: readonly string[];
  readonly reason: ConflictReason;
}

export interface ConflictViews extends ConflictPage {
  readonly conflicts: readonly ConflictView[];
  /**
   * Set if the query has the filter `merges`, which selects keys by whether their concurrent versions merge
   * automatically. It is the number of keys that this filter has left out.
   */
  readonly others?: number;
  /**
   * Set if the query has the filter `merges`, which selects keys by whether their concurrent versions merge
   * automatically. It is the number of keys for which no owner has checked that yet. They count neither as matches
   * (`total`) nor as left out by the filter (`others`).
   */
  readonly unchecked?: number;
  /** Set if too few members responded, so that there may be more conflicts. */
  readonly partial?: true;
}

export interface ConflictQuery {
  readonly bucket?: string;
  readonly limit: number;
  readonly cursor?: string;
  /** How the list is sorted; by default by name. */
  readonly order?: ConflictOrder;
  /** Whether to include keys that have only one value, but also a tombstone from a concurrent delete. */
  readonly deletes?: boolean;
  /**
   * If true, lists only keys whose concurrent versions merge automatically. If false, lists only keys with a conflict
   * that someone must resolve. By default, both are listed.
   */
  readonly merges?: boolean;
  /** Lists only conflicts that are at least this many milliseconds old. */
  readonly ageMs?: number;
  /** Restricts the list to these keys. `except` does the opposite, and leaves its keys out. */
  readonly only?: readonly KeyId[];
  readonly except?: readonly KeyId[];
}
