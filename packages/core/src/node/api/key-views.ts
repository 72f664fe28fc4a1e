/** What a node tells about keys beside their values: the copies of one, and lists of keys, buckets and conflicts. */
import type { KeyId } from "../../base/key-id.js";
import type { ConflictReason, ContentKind } from "../../versions/reading/conflict.js";
import type { ConflictOrder } from "../../wire/messages.js";
import type { MemberStatus } from "./cluster-views.js";

export interface ReplicaView {
  readonly node: string;
  readonly role: "primary" | "fallback";
  readonly status: MemberStatus;
  readonly reply: "ok" | "not-found" | "timeout" | "error";
  /** 16 hex digits; null without a state. */
  readonly digest: string | null;
  readonly siblings: readonly { readonly dot: string; readonly timestamp: number; readonly deleted: boolean }[];
  /** Only in a consistent bucket. */
  readonly register?: RegisterView | undefined;
}

export interface RegisterView {
  /** The ETag of the value. */
  readonly version: string;
  /** Of the proposal that has brought the state, in the same form. Of two states, the greater ballot is kept. */
  readonly ballot: string;
  /** Whether the replica has accepted the state from the proposer. False for a copy that repair has brought. */
  readonly voted: boolean;
  /** Whether a transaction claims the key. */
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
  /** The live keys of the member that has most of them. */
  readonly keys: number;
  /** The live keys in the whole cluster. */
  readonly total: number;
  /** Whether `total` is worked out from a part of the copies, because members did not answer or data is moving. */
  readonly estimated: boolean;
  /** Too few members have answered, so there may be more keys, and more buckets. */
  readonly partial?: true;
}

export interface KeyPage {
  readonly keys: readonly string[];
  /** If the page lists the items of an ordered bucket: the sort key of each. A key then appears once for each item. */
  readonly sorts?: readonly string[] | undefined;
  /** The state of each key, if the query asks for states. Empty for a key that must be read alone. */
  readonly states?: readonly Uint8Array[];
  readonly cursor: string | null;
}

export interface ConflictPage {
  readonly conflicts: readonly {
    readonly bucket: string;
    readonly key: string;
    /** In an ordered bucket. */
    readonly sort?: string | undefined;
    readonly siblings: number;
    /** Milliseconds since the epoch. */
    readonly since: number;
  }[];
  readonly cursor: string | null;
  readonly total: number;
}

/** A key in conflict, as a person sees it in a list. */
export interface ConflictView {
  readonly bucket: string;
  readonly key: string;
  /** In an ordered bucket. */
  readonly sort?: string | undefined;
  /** Versions with a value. */
  readonly siblings: number;
  /** Whether one more version is a delete that raced an update. */
  readonly deleted: boolean;
  /** Milliseconds since the epoch. */
  readonly since: number;
  readonly kind: ContentKind;
  /** Up to four of the writers who set the conflicting values, by the names that they gave. If the versions merge, their writers. */
  readonly writers: readonly string[];
  readonly reason: ConflictReason;
}

export interface ConflictViews extends ConflictPage {
  readonly conflicts: readonly ConflictView[];
  /** With `merges`: the keys that this filter has left out. */
  readonly others?: number;
  /** With `merges`: the keys that no owner has merged yet. They are neither in `total` nor in `others`. */
  readonly unchecked?: number;
  /** Too few members have answered, so there may be more. */
  readonly partial?: true;
}

export interface ConflictQuery {
  readonly bucket?: string;
  readonly limit: number;
  readonly cursor?: string;
  /** By name unless it says otherwise. */
  readonly order?: ConflictOrder;
  /** Also keys with one value that raced a delete. */
  readonly deletes?: boolean;
  /** True: only keys whose versions merge by themselves. False: only those that wait for a decision. */
  readonly merges?: boolean;
  /** Only conflicts that are at least so old. */
  readonly ageMs?: number;
  /** Only these keys, or all but these. */
  readonly only?: readonly KeyId[];
  readonly except?: readonly KeyId[];
}
