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
  /** Aborting ends the wait, not the work: an aborted write may still take effect. The call rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** Milliseconds for the whole call including its retries (default 5,000). */
  readonly timeout?: Duration | undefined;
}

/** Options of calls that can return the path of their request. */
export interface ExplainOptions {
  /**
   * With `true`, the result has a `trace`: the coordinator, which replicas were asked, when each answered and what,
   * which replies counted, which fallbacks were used, and what was repaired. Errors of the cluster have it too. A
   * function gets the trace also if there is no value.
   */
  readonly explain?: boolean | ((trace: Trace) => void) | undefined;
}

export interface ReadOptions extends CallOptions, ExplainOptions {
  /** How many replicas must answer the read: a number, `one`, `quorum` or `all`. Default: the bucket's configuration in the cluster. */
  readonly r?: QuorumArg | undefined;
  /**
   * `false`: only the key's primary replicas count. `true` (default): fallbacks may answer for unreachable primaries; then even R + W >
   * N does not guarantee that a read sees the latest write.
   */
  readonly sloppy?: boolean | undefined;
  /**
   * After this many milliseconds without an answer, the client sends the same read to a second member. This shortens the slowest reads
   * and costs some load.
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
   * Identifies the write: if the same key is sent again within ten minutes, also by another process or over HTTP, it counts as the same write. Only
   * needed for your own retries; the client's retries use a key of their own.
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
  /** `true`: if the key has no value, the call rejects with the code `not-found` instead of creating it, also with `initial`. */
  readonly ifExists?: boolean | undefined;
  /** How many replicas must store the new value durably. */
  readonly w?: QuorumArg | undefined;
  /** Seconds until the new value expires. Default: the value keeps what is left of its expiry. */
  readonly ttl?: Duration | undefined;
  /** Replaces the bucket's resolver for this call. */
  readonly resolve?: Resolver<T> | undefined;
}

/** Options of `patch`. Without `ttl` and `expires`, here or at the bucket object, the value keeps its expiry. */
export interface PatchOptions
  extends Omit<PutOptions, "context" | "ifAbsent">, Pick<UpdateOptions<never>, "r" | "ifExists"> {
  /** `true`: it is a JSON Merge Patch, also if it has a field called `increment`, `add`, `remove` or `set`, or is no object. Set it for patches that your users make. */
  readonly mergePatch?: boolean | undefined;
}

export interface ListOptions extends CallOptions {
  /** The list ends after this many entries. Lists have no particular order. */
  readonly limit?: number | undefined;
}

export interface KeysOptions extends ListOptions {
  /** List only keys that begin with this text. */
  readonly prefix?: string | undefined;
  /** Keys of one page (default 1,000). The client requests the next page when the program has consumed this one. */
  readonly pageSize?: number | undefined;
}

export interface CursorOptions {
  /**
   * Continues behind the result that had this `cursor`, also if that was deleted since. The list must have the same bucket, key,
   * `prefix` and direction; otherwise it fails with a ValidationError. `null` and `""` mean the first page.
   */
  readonly cursor?: string | null | undefined;
}

export interface UnreadableOptions {
  /**
   * Called for each item on which the codec, the schema or the resolver fails. The list waits for a promise that it returns. Without
   * this option, the list gives all other items, and then throws an error that has those items in `unreadable`.
   */
  readonly onUnreadable?: ((item: Unreadable) => unknown) | undefined;
}

export interface EntriesOptions<T>
  extends KeysOptions, CursorOptions, UnreadableOptions, Pick<ResolveOptions<T>, "resolve"> {}

/** Sort keys are compared by their UTF-8 bytes. An item is listed if it meets all of `prefix`, `start` and `end`. */
export interface RangeOptions<T>
  extends CallOptions, CursorOptions, UnreadableOptions, Pick<ResolveOptions<T>, "r" | "resolve"> {
  /** Only sort keys that begin with this text. */
  readonly prefix?: string | undefined;
  /** The least sort key, which is included. */
  readonly start?: string | undefined;
  /** All sort keys are less than this one. */
  readonly end?: string | undefined;
  /** `true`: the greatest sort key comes first. `start` and `end` keep their meaning. */
  readonly reverse?: boolean | undefined;
  /** The list ends after this many items. */
  readonly limit?: number | undefined;
  /** Items of one page (default 1,000). The client requests the next page when the program has consumed this one. */
  readonly pageSize?: number | undefined;
}

/** Options of `batch`. `timeout` applies to each operation, from the moment when it is sent. */
export interface BatchOptions extends CallOptions, Pick<ReadOptions, "r">, Pick<PutOptions, "w" | "sloppy"> {}

/** Defaults for all calls of a bucket. */
export interface BucketDefaults {
  /** Milliseconds for each call including its retries (default 5,000). */
  readonly timeout?: Duration | undefined;
  /** How many replicas must answer a read: a number, `one`, `quorum` or `all`. Default: the bucket's configuration in the cluster. */
  readonly r?: QuorumArg | undefined;
  /** How many replicas must store a write durably. Default: the bucket's configuration in the cluster. */
  readonly w?: QuorumArg | undefined;
  /** `false`: only a key's primary replicas count for a quorum. `true` (default): fallbacks may replace unreachable primaries. */
  readonly sloppy?: boolean | undefined;
  /**
   * After this many milliseconds without an answer, the client sends the same read to a second member. This shortens the slowest reads
   * and costs some load.
   */
  readonly hedge?: Duration | undefined;
  /**
   * Seconds until a value expires that this object puts or patches, or that its `update` creates; 0: never. Default: the bucket's configuration in the cluster, which
   * `configure` sets for all programs.
   */
  readonly ttl?: Duration | undefined;
  /** `true`: the first call makes the bucket ordered, if it is empty and the token may configure it. */
  readonly ordered?: boolean | undefined;
}

/**
 * What the program needs of its bucket. The first call adds the rules and indexes that the bucket lacks, and changes or removes none.
 * Only that needs a majority of the members and the `configure` permission. `Index`: the names of the indexes.
 */
export interface BucketModel<Index extends string = string> {
  /** Merge rules by path, such as `{ "/stock": "sum" }`. If the bucket has another rule for a path, that one applies, and the client warns. */
  readonly merge?: MergeRules | undefined;
  /** Indexes by name, such as `{ byDue: { paths: ["/due"] } }`. If the bucket has other paths under a name, `find` fails. */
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
  /** `hedge` of buckets that set none. */
  readonly hedge?: Duration | undefined;
  /** Resolver of buckets that have none. It must work for values of any type. */
  readonly resolve?: AnyResolver | undefined;
}
