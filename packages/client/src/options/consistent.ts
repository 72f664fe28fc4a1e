/**
 * The options and results of a strongly consistent bucket's calls. They have no quorums and no contexts, because every
 * read and write of a key needs a majority of its replicas, and a key has only one version.
 */
import type { Trace } from "@kvorum/core/client";
import type {
  BucketModel,
  BucketOptions,
  PatchOptions,
  PutOptions,
  RangeOptions,
  ReadOptions,
  SchemaBucketOptions,
  UpdateOptions,
  Outcome,
  FindOptions,
} from "./buckets.js";
import type { ItemKey } from "../base/key.js";

/** The result of a write. */
export interface VersionWritten {
  /**
   * Identifies this write of the key. Pass it as `ifVersion` to make a later write conditional. Over HTTP it is the
   * `ETag`, without its quotes.
   */
  readonly version: string;
  /** A report of how the cluster has handled the request, for debugging. It is set only with the option `explain`. */
  readonly trace?: Trace;
}

/** The value of a key in a strongly consistent bucket, with its version. */
export interface Versioned<T> extends VersionWritten {
  readonly value: T;
  /** When the value expires, in milliseconds since the epoch; absent if it does not. */
  readonly expires?: number;
}

/**
 * The options of `kv.consistentBucket`. The first call on the bucket makes it strongly consistent, if it is not yet.
 * That requires an empty bucket and the `configure` permission. If the call that makes it so has a sort key, the bucket
 * also becomes ordered, even without the option `ordered`.
 */
export interface ConsistentBucketOptions<T, In = never, Index extends string = string>
  extends
    Omit<BucketOptions<T, In>, "r" | "w" | "sloppy" | "resolve" | keyof BucketModel>,
    Pick<BucketModel<Index>, "indexes"> {}

/** The options of `kv.consistentBucket` without a codec. The values are JSON, and may have a schema. */
export interface ConsistentSchemaOptions<T, In = unknown, Index extends string = string>
  extends
    Omit<SchemaBucketOptions<T, In>, "r" | "w" | "sloppy" | "resolve" | keyof BucketModel>,
    Pick<BucketModel<Index>, "indexes"> {}

export interface ConsistentReadOptions extends Omit<ReadOptions, "r" | "sloppy"> {}

export interface ConsistentDeleteOptions extends Pick<PutOptions, "signal" | "timeout" | "explain" | "idempotencyKey"> {
  /**
   * Writes only if the key's value has this version, or with `*` if it has any value. Otherwise the call rejects with a
   * ConditionFailedError. You can pass an `ETag` with its quotes.
   *
   * If the option is present but undefined, the key must have no value. So you can pass `found?.version`.
   */
  readonly ifVersion?: string | undefined;
  /**
   * Also keeps the retries of earlier patches and transactions from returning the value. A strongly consistent bucket
   * has no other history.
   */
  readonly purge?: boolean | undefined;
}

export interface ConsistentPutOptions
  extends Omit<ConsistentDeleteOptions, "purge">, Pick<PutOptions, "ttl" | "expires"> {
  /**
   * Writes only if the key has no value. Otherwise the call rejects with a ConditionFailedError. Of several such
   * concurrent calls, at most one succeeds.
   */
  readonly ifAbsent?: boolean | undefined;
}

/**
 * The options of `patch`. The value keeps its expiry, unless `ttl` or `expires` is given here, or the bucket was opened
 * with a `ttl`.
 */
export interface ConsistentPatchOptions
  extends Omit<ConsistentDeleteOptions, "purge">, Pick<PatchOptions, "ttl" | "expires" | "mergePatch" | "ifExists"> {}

/** The options of `update`. The timeout covers all its attempts together. */
export interface ConsistentUpdateOptions extends Pick<
  UpdateOptions<never>,
  "signal" | "timeout" | "explain" | "ttl" | "ifExists"
> {}

export interface ConsistentRangeOptions extends Omit<RangeOptions<never>, "r" | "resolve"> {}

export interface ConsistentFindOptions<Big extends bigint = never> extends Omit<FindOptions<Big>, "r"> {}

/**
 * One key to write with `putMany`. If the entry has `ttl` or `expires`, both the `ttl` and the `expires` of the call's
 * options are ignored for it.
 */
export interface ConsistentEntry<T>
  extends ItemKey, Pick<ConsistentPutOptions, "ifVersion" | "ifAbsent" | "ttl" | "expires"> {
  readonly value: T;
}

/** The result for one entry of `putMany`. */
export type ConsistentPutOutcome = Outcome<VersionWritten>;

/** One operation of a consistent bucket's `batch`. */
export type ConsistentBatchOperation<T> =
  | ({ readonly op: "get" } & ItemKey)
  | ({ readonly op: "put" } & ConsistentEntry<T>)
  | ({ readonly op: "delete" } & ItemKey & Pick<ConsistentDeleteOptions, "ifVersion">);
