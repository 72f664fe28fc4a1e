/** The options of a bucket's calls, and their defaults for a bucket or a whole client. */
import type { IndexFilter, QuorumArg } from "@kvorum/core/client";
import type { JsonOptions } from "../values/codecs/options.js";
import type { Codec } from "../values/codecs/codec.js";
import type { Unreadable } from "../base/errors.js";
import type { AnyResolver, Resolver } from "../values/resolvers/resolver.js";
import type { BucketModel, CallOptions, PutOptions, ReadOptions } from "../port/user-options.js";
import type { Duration } from "../base/durations.js";

export type * from "../port/user-options.js";

/** Options of reads that may call a resolver, a function that merges a key's siblings into one value. */
export interface ResolveOptions<T> extends ReadOptions {
  /** Replaces the bucket's resolver for this call. */
  readonly resolve?: Resolver<T> | undefined;
  /**
   * With `true`, a `get` that has merged several siblings also writes the merged value, so that it replaces them in the
   * cluster. By default, the siblings stay until the next write.
   */
  readonly writeBack?: boolean | undefined;
}

/** Options of `update`. The timeout covers reading, changing and writing together. */
export interface UpdateOptions<T> extends ReadOptions {
  /**
   * With `true`, the call rejects with the code `not-found` if the key has no value, instead of creating it. This holds
   * even for documents with the option `initial`, which would otherwise stand in for the missing value. Only in a
   * strongly consistent bucket does it also protect against a concurrent delete.
   */
  readonly ifExists?: boolean | undefined;
  /** How many replicas must store the new value durably. */
  readonly w?: QuorumArg | undefined;
  /**
   * Seconds until the new value expires. By default, it expires at the same time as the value that it replaces. If the
   * key had no value, the bucket's default applies.
   */
  readonly ttl?: Duration | undefined;
  /** Replaces the bucket's resolver for this call. */
  readonly resolve?: Resolver<T> | undefined;
}

/**
 * Options of `patch`. The value keeps its expiry, unless `ttl` or `expires` is given here, or the bucket was opened
 * with a `ttl`.
 */
export interface PatchOptions
  extends Omit<PutOptions, "context" | "ifAbsent">, Pick<UpdateOptions<never>, "r" | "ifExists"> {
  /**
   * With `true`, the patch is always treated as a JSON Merge Patch, which lists the fields to set. Otherwise it is read
   * as {@link Operations} if its field `increment`, `add` or `remove` is an object, or if its field `set` is an object
   * whose first name begins with `/`. Set this for patches that come from your users, so that their fields are never
   * run as operations.
   */
  readonly mergePatch?: boolean | undefined;
}

export interface ListOptions extends CallOptions {
  /** The list ends after this many entries. Lists of keys, entries and conflicts have no particular order. */
  readonly limit?: number | undefined;
}

export interface KeysOptions extends ListOptions {
  /** List only keys that begin with this text. */
  readonly prefix?: string | undefined;
  /**
   * The number of keys in one page (default 1,000). The client requests the next page when the program has consumed the
   * current one.
   */
  readonly pageSize?: number | undefined;
}

export interface CursorOptions {
  /**
   * Continues the list after the result that had this `cursor`, even if that result has been deleted since. The list
   * must have the same bucket, key, `prefix` and direction, and for a `find` the same indexed paths and `equal`, or it
   * fails with a ValidationError. `null` and `""` mean the first page.
   */
  readonly cursor?: string | null | undefined;
}

export interface UnreadableOptions {
  /**
   * Called for each item on which the codec, the schema or the resolver fails. If it returns a promise, the list waits
   * for it. Without this option, the list yields all other items, and then throws an error that has the first 100
   * skipped items in `unreadable`.
   */
  readonly onUnreadable?: ((item: Unreadable) => unknown) | undefined;
}

export interface EntriesOptions<T>
  extends KeysOptions, CursorOptions, UnreadableOptions, Pick<ResolveOptions<T>, "resolve"> {}

/** Sort keys are compared by their UTF-8 bytes. An item is listed if it meets all of `prefix`, `start` and `end`. */
export interface RangeOptions<T>
  extends CallOptions, CursorOptions, UnreadableOptions, Pick<ResolveOptions<T>, "r" | "resolve"> {
  /** List only the items whose sort key begins with this text. */
  readonly prefix?: string | undefined;
  /** The inclusive lower bound of the sort keys. */
  readonly start?: string | undefined;
  /** The exclusive upper bound of the sort keys. */
  readonly end?: string | undefined;
  /** `true`: the greatest sort key comes first. `start` and `end` keep their meaning. */
  readonly reverse?: boolean | undefined;
  /** The list ends after this many items. */
  readonly limit?: number | undefined;
  /**
   * The number of items in one page (default 1,000). The client requests the next page when the program has consumed
   * the current one.
   */
  readonly pageSize?: number | undefined;
}

/**
 * Options of `batch`. Each operation has its own `timeout`. The time in which it waits for the batch's earlier
 * operations does not count.
 */
export interface BatchOptions extends CallOptions, Pick<ReadOptions, "r">, Pick<PutOptions, "w" | "sloppy"> {}

/**
 * The options with which a bucket object is opened. Except for `ordered`, they are only defaults for the calls through
 * that object, and do not change the bucket's settings in the cluster.
 */
export interface BucketDefaults {
  /**
   * Milliseconds for each call including its retries. The default is the option `timeout` of `connect`, or else 5,000.
   * If the client connects to a URL, those 5,000 are extended by the time that a slow network takes.
   */
  readonly timeout?: Duration | undefined;
  /**
   * How many replicas must respond to a read: a number, `one`, `quorum` or `all`. Default: the bucket's configuration
   * in the cluster.
   */
  readonly r?: QuorumArg | undefined;
  /** How many replicas must store a write durably. Default: the bucket's configuration in the cluster. */
  readonly w?: QuorumArg | undefined;
  /**
   * With `false`, only a key's primary replicas count toward a quorum. With `true` (the default), fallback nodes may
   * count in place of unreachable primaries.
   */
  readonly sloppy?: boolean | undefined;
  /**
   * When a `get` has had no response for this many milliseconds, the client also sends it to a second node (a hedged
   * read). This shortens the slowest reads, and adds some load.
   */
  readonly hedge?: Duration | undefined;
  /**
   * The time to live, in seconds, of the values that are put or patched through this bucket object, or that its
   * `update` creates. With 0 they never expire. Default: the bucket's configuration in the cluster, which `configure`
   * sets for all programs.
   */
  readonly ttl?: Duration | undefined;
  /**
   * With `true`, the first call through this bucket object configures the bucket as ordered, so that it supports sort
   * keys and range queries. Unless the bucket is ordered already, that requires that it is empty, and that the token
   * has the `configure` permission. Otherwise the bucket stays unordered, and calls with a sort key fail.
   */
  readonly ordered?: boolean | undefined;
}

export interface BucketOptions<T, In = never> extends BucketDefaults, BucketModel {
  /**
   * Converts values to bytes and back, and so determines `T`: `json()`, `text()`, `bytes()`, `msgpack()`, each with or
   * without a schema, or your own codec.
   */
  readonly codec: Codec<T, In>;
  /**
   * Merges siblings into one value. The default is the option `resolve` of `connect`. If neither is set, reads return
   * the siblings. `NoInfer` makes TypeScript infer the type of the values from the codec alone.
   */
  readonly resolve?: Resolver<NoInfer<T>> | undefined;
}

/** The options of a bucket without a codec. Its values are JSON, and may have a schema. */
export interface SchemaBucketOptions<T, In = unknown> extends Omit<BucketOptions<T>, "codec">, JsonOptions<T, In> {
  readonly codec?: undefined;
}

export interface ClientDefaults {
  /**
   * The timeout in milliseconds for calls for which neither the call nor its bucket sets one. The default is 5,000. If
   * the client connects to a URL, that default is extended by the time that a slow network takes. For a transaction or
   * a wait for a lock, the timeout applies to each request, and not to the whole call.
   */
  readonly timeout?: Duration | undefined;
  /**
   * The default for the option `hedge` of this client's buckets: the milliseconds after which a read without a response
   * is also sent to a second node.
   */
  readonly hedge?: Duration | undefined;
  /**
   * The resolver, a function that merges siblings, for each `kv.bucket` that is opened without one. It must work for
   * values of any type.
   */
  readonly resolve?: AnyResolver | undefined;
}

/**
 * The options of `find`, which searches a secondary index on one or more paths of JSON values. `equal` gives the values
 * for the first paths of the index, and `prefix`, `start` and `end` apply to the path after those. Values sort in this
 * order: null, false, true, numbers, and strings by their UTF-8 bytes. A missing field, an object and a list count as
 * null.
 *
 * Pass an integer beyond 2^53 as a bigint, which is compared exactly. The type of such options is
 * `FindOptions<bigint>`.
 */
export interface FindOptions<Big extends bigint = never>
  extends IndexFilter<Big>, Omit<RangeOptions<never>, keyof IndexFilter | "resolve"> {}

/** The outcome for one key of a bulk call such as `getMany`. It has `sort` if the key was given with a sort key. */
export type Outcome<Result> =
  | ({ readonly key: string; readonly sort?: string; readonly ok: true } & Result)
  | { readonly key: string; readonly sort?: string; readonly ok: false; readonly error: unknown };
