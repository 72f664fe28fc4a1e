/** The options of a bucket's calls, and their defaults for a bucket or a whole client. */
import type { IndexSetting, MergeRules, QuorumArg, Trace } from "@kvorum/core/client";
import type { StandardSchemaV1 } from "@standard-schema/spec";
import type { JsonOptions } from "../codecs/options.js";
import type { Codec } from "../codecs/codec.js";
import type { Unreadable } from "../errors.js";
import type { AnyResolver, Resolver } from "../resolvers/resolver.js";
import type { Duration } from "./durations.js";

/** Options of every call. */
export interface CallOptions {
  /**
   * Aborts the call, which then rejects with the signal's reason. It does not undo anything: an aborted write may still
   * take effect.
   */
  readonly signal?: AbortSignal | undefined;
  /** Milliseconds for the whole call including its retries (default 5,000). */
  readonly timeout?: Duration | undefined;
}

/** Options of calls that can return a trace of their request. */
export interface ExplainOptions {
  /**
   * With `true`, the result has a `trace`. It shows the coordinator, which replicas were asked, when and how each
   * responded, which responses counted, which fallbacks were used, and what was repaired. Errors from the cluster have
   * a trace too.
   *
   * If you pass a function, it is called with the trace, even if the key has no value.
   */
  readonly explain?: boolean | ((trace: Trace) => void) | undefined;
}

export interface ReadOptions extends CallOptions, ExplainOptions {
  /**
   * How many replicas must respond to the read: a number, `one`, `quorum` or `all`. Default: the bucket's configuration
   * in the cluster.
   */
  readonly r?: QuorumArg | undefined;
  /**
   * With `false`, only the key's primary replicas count. With `true` (the default), fallbacks may respond in place of
   * unreachable primaries. Then even R + W > N does not guarantee that a read sees the latest write.
   */
  readonly sloppy?: boolean | undefined;
  /**
   * After this many milliseconds without a response, the client also sends the read to a second node (a hedged read).
   * This shortens the slowest reads, and adds some load.
   */
  readonly hedge?: Duration | undefined;
}

export interface WriteOptions extends CallOptions, ExplainOptions {
  /** How many replicas must store the write durably. */
  readonly w?: QuorumArg | undefined;
  /**
   * `false`: only the key's primary replicas count. `true` (default): a fallback may store the write for an unreachable primary and
   * deliver it later.
   */
  readonly sloppy?: boolean | undefined;
  /**
   * The context of the read or write that this one is based on: the versions that it covers are replaced. Without a context a delete removes what a quorum
   * read sees now.
   */
  readonly context?: string | undefined;
  /**
   * Identifies the write. If the same idempotency key is sent again within ten minutes, even by another process or over
   * HTTP, the write is applied only once. You need this only for your own retries, because the client generates a key
   * for its automatic ones.
   */
  readonly idempotencyKey?: string | undefined;
}

export interface PutOptions extends Omit<WriteOptions, "context"> {
  /** Fails with `exists` if a quorum read sees a value. Two concurrent calls may both succeed, and their values become siblings. */
  readonly ifAbsent?: boolean | undefined;
  /** Seconds until the value expires on all replicas; 0: never. Default: the bucket's configuration in the cluster. */
  readonly ttl?: Duration | undefined;
  /** When the value expires, in milliseconds since the epoch; instead of `ttl`. */
  readonly expires?: number | undefined;
  /**
   * The context of the read or write that this one is based on: this write replaces exactly the versions that it covers. Without a context it replaces this
   * client's own earlier writes of the key, and nothing that others wrote. `null`: it replaces nothing, and becomes a sibling of what is there. After a
   * read that may find nothing, pass `found?.context ?? null`.
   */
  readonly context?: string | null | undefined;
}

/** Options of reads that may call a resolver. */
export interface ResolveOptions<T> extends ReadOptions {
  /** Replaces the bucket's resolver for this call. */
  readonly resolve?: Resolver<T> | undefined;
  /** Whether to write a value that was resolved from several siblings back, so that it replaces them in the cluster. */
  readonly writeBack?: boolean | undefined;
}

/** Options of `update`. The timeout covers reading, changing and writing together. */
export interface UpdateOptions<T> extends ReadOptions {
  /**
   * With `true`, the call rejects with the code `not-found` if the key has no value, instead of creating it. This holds
   * even with the option `initial`.
   */
  readonly ifExists?: boolean | undefined;
  /** How many replicas must store the new value durably. */
  readonly w?: QuorumArg | undefined;
  /** Seconds until the new value expires. Default: the value keeps what is left of its expiry. */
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
   * With `true`, the patch is always treated as a JSON Merge Patch, even if it has a field called `increment`, `add`,
   * `remove` or `set`, or is not an object. Set this for patches that come from your users.
   */
  readonly mergePatch?: boolean | undefined;
}

export interface ListOptions extends CallOptions {
  /** The list ends after this many entries. Lists have no particular order. */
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
   * must have the same bucket, key, `prefix` and direction, or it fails with a ValidationError. `null` and `""` mean
   * the first page.
   */
  readonly cursor?: string | null | undefined;
}

export interface UnreadableOptions {
  /**
   * Called for each item on which the codec, the schema or the resolver fails. If it returns a promise, the list waits
   * for it. Without this option, the list yields all other items, and then throws an error that has the skipped items
   * in `unreadable`.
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

/** Options of `batch`. `timeout` applies to each operation, from the moment when it is sent. */
export interface BatchOptions extends CallOptions, Pick<ReadOptions, "r">, Pick<PutOptions, "w" | "sloppy"> {}

/** Defaults for all calls of a bucket. */
export interface BucketDefaults {
  /** Milliseconds for each call including its retries (default 5,000). */
  readonly timeout?: Duration | undefined;
  /**
   * How many replicas must respond to a read: a number, `one`, `quorum` or `all`. Default: the bucket's configuration
   * in the cluster.
   */
  readonly r?: QuorumArg | undefined;
  /** How many replicas must store a write durably. Default: the bucket's configuration in the cluster. */
  readonly w?: QuorumArg | undefined;
  /** `false`: only a key's primary replicas count for a quorum. `true` (default): fallbacks may replace unreachable primaries. */
  readonly sloppy?: boolean | undefined;
  /**
   * After this many milliseconds without a response, the client also sends a read to a second node (a hedged read).
   * This shortens the slowest reads, and adds some load.
   */
  readonly hedge?: Duration | undefined;
  /**
   * The time to live, in seconds, of the values that are put or patched through this bucket object, or that its
   * `update` creates. With 0 they never expire. Default: the bucket's configuration in the cluster, which `configure`
   * sets for all programs.
   */
  readonly ttl?: Duration | undefined;
  /**
   * With `true`, the first call makes the bucket ordered, if it is empty and the token has the `configure` permission.
   */
  readonly ordered?: boolean | undefined;
}

/**
 * The merge rules and indexes that the program needs. The first call adds those that the bucket lacks, and never
 * changes or removes any. A majority of the nodes and the `configure` permission are needed only if something is
 * missing. `Index` is the type of the index names.
 */
export interface BucketModel<Index extends string = string> {
  /** Merge rules by path, such as `{ "/stock": "sum" }`. If the bucket has another rule for a path, that one applies, and the client warns. */
  readonly merge?: MergeRules | undefined;
  /**
   * Secondary indexes by name, such as `{ byDue: { paths: ["/due"] } }`. If the bucket has an index of that name with
   * different paths, `find` fails.
   */
  readonly indexes?: { readonly [Name in Index]: IndexSetting } | undefined;
}

export interface BucketOptions<T, In = never> extends BucketDefaults, BucketModel {
  /**
   * Converts values to bytes and back, and so determines `T`: `json()`, `text()`, `bytes()`, `msgpack()`, each with or without a schema,
   * or your own codec.
   */
  readonly codec: Codec<T, In>;
  /**
   * Merges siblings into one value. Without a resolver here or at the client, reads return the siblings. (`NoInfer`: the type of values
   * comes from the codec alone.)
   */
  readonly resolve?: Resolver<NoInfer<T>> | undefined;
}

/** The options of a bucket of JSON values, with a schema in place of the codec. */
export interface SchemaBucketOptions<T, In = unknown> extends Omit<BucketOptions<T>, "codec">, JsonOptions<T, In> {
  readonly schema: StandardSchemaV1<In, T>;
  readonly codec?: undefined;
}

export interface ClientDefaults {
  /** Timeout in milliseconds of calls that set none (default 5,000; over a URL, more on a slow connection). */
  readonly timeout?: Duration | undefined;
  /** The default for the option `hedge` of this client's buckets. */
  readonly hedge?: Duration | undefined;
  /** The resolver for buckets that have none of their own. It must work for values of any type. */
  readonly resolve?: AnyResolver | undefined;
}
