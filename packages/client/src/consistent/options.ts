/** The options and results of a consistent bucket's calls. They have no quorums and no contexts: a majority decides, and a key has one version. */
import type { FindOptions } from "../buckets/find.js";
import type { Trace } from "@kvorum/core/client";
import type { Outcome } from "../buckets/many.js";
import type {
  BucketModel,
  BucketOptions,
  PatchOptions,
  PutOptions,
  RangeOptions,
  ReadOptions,
  SchemaBucketOptions,
  UpdateOptions,
} from "../buckets/options.js";
import type { ItemKey } from "../base/key.js";

/** The result of a write. */
export interface VersionWritten {
  /** Names this write of the key, for `ifVersion`. Over HTTP it is the `ETag`, without its quotes. */
  readonly version: string;
  /** Only with `explain`. */
  readonly trace?: Trace;
}

/** The value of a key. */
export interface Versioned<T> extends VersionWritten {
  readonly value: T;
  /** When the value expires, in milliseconds since the epoch; absent if it does not. */
  readonly expires?: number;
}

/** A first call with a sort key makes a new bucket ordered even without `ordered`. */
export interface ConsistentBucketOptions<T, In = never, Index extends string = string>
  extends
    Omit<BucketOptions<T, In>, "r" | "w" | "sloppy" | "resolve" | keyof BucketModel>,
    Pick<BucketModel<Index>, "indexes"> {}

/** The same with a schema in place of the codec. */
export interface ConsistentSchemaOptions<T, In = unknown, Index extends string = string>
  extends
    Omit<SchemaBucketOptions<T, In>, "r" | "w" | "sloppy" | "resolve" | keyof BucketModel>,
    Pick<BucketModel<Index>, "indexes"> {}

export interface ConsistentReadOptions extends Omit<ReadOptions, "r" | "sloppy"> {}

export interface ConsistentDeleteOptions extends Pick<PutOptions, "signal" | "timeout" | "explain" | "idempotencyKey"> {
  /**
   * Only if the key's value has this version (an `ETag` may keep its quotes), or with `*` any; otherwise the call rejects with a ConditionFailedError. Undefined is no condition, so
   * `ifVersion: found?.version` does not protect a key that had no value: use `ifAbsent` for that.
   */
  readonly ifVersion?: string | undefined;
}

export interface ConsistentPutOptions extends ConsistentDeleteOptions, Pick<PutOptions, "ttl" | "expires"> {
  /** Only if the key has no value; otherwise the call rejects with a ConditionFailedError. Of several such calls at once, one succeeds. */
  readonly ifAbsent?: boolean | undefined;
}

/** Without `ttl` and `expires`, here or at the bucket object, the value keeps its expiry. */
export interface ConsistentPatchOptions
  extends ConsistentDeleteOptions, Pick<PatchOptions, "ttl" | "expires" | "mergePatch" | "ifExists"> {}

/** The timeout covers all attempts together. */
export interface ConsistentUpdateOptions extends Pick<
  UpdateOptions<never>,
  "signal" | "timeout" | "explain" | "ttl" | "ifExists"
> {}

export interface ConsistentRangeOptions extends Omit<RangeOptions<never>, "r" | "resolve"> {}

export interface ConsistentFindOptions<Big extends bigint = never> extends Omit<FindOptions<Big>, "r"> {}

/** One key to write with `putMany`. `ttl` and `expires` replace those of the call. */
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
