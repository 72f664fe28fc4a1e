/**
 * The public options of a program's reads and writes. The options that a transport takes (request-options.ts) reuse
 * some of them, and have others in a converted form, such as a timeout in plain milliseconds.
 */
import type { IndexSetting, MergeRules, QuorumArg, Trace } from "@kvorum/core/client";
import type { Duration } from "../base/durations.js";

/** The options that most calls take. */
export interface CallOptions {
  /**
   * Aborts the call, which then rejects with the signal's reason. It does not undo anything: an aborted write may still
   * take effect.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Milliseconds for the whole call including its retries. The default is the `timeout` with which the bucket was
   * opened, or else that of `connect`. Without either it is 5,000, or more over a slow connection to a URL. The default
   * of a transaction is at least 30,000. In a list, the timeout applies to each page, and in a call such as `getMany`
   * to each key.
   */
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
   * How many replicas must respond to the read: a number, `one`, `quorum` or `all`. Default: the `r` with which the
   * bucket was opened, or else its configuration in the cluster.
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
   * `false`: only the key's primary replicas count. `true` (default): a fallback may store the write for an unreachable
   * primary and deliver it later.
   */
  readonly sloppy?: boolean | undefined;
  /**
   * The context of the read or write that this one is based on: the versions that it covers are replaced. If it is
   * present but undefined, the read found nothing, and a delete removes nothing. Without the option, a delete removes
   * what a quorum read sees now.
   */
  readonly context?: string | undefined;
  /**
   * Identifies the write. If the same idempotency key is sent again within ten minutes, even by another process or over
   * HTTP, the write is applied only once. SPEC.md lists the exceptions, such as a retry on the other side of a network
   * partition. You need this only for your own retries, because the client generates a key for its automatic ones.
   */
  readonly idempotencyKey?: string | undefined;
}

export interface DeleteOptions extends WriteOptions {
  /**
   * Also erases the key's history, on every node and at linked sites. The history has old values that nodes keep for a
   * while, after last-write-wins has overwritten them or they were discarded from a conflict. The key need not have a
   * value now.
   */
  readonly purge?: boolean | undefined;
}

export interface PutOptions extends Omit<WriteOptions, "context"> {
  /**
   * With `true`, the put fails with the code `exists` if a quorum read sees a value. Two concurrent calls may both
   * succeed, and their values then become siblings.
   */
  readonly ifAbsent?: boolean | undefined;
  /**
   * Seconds until the value expires on all replicas; 0: never. Default: the `ttl` with which the bucket was opened, or
   * else its configuration in the cluster. A patch, and a document's put that is based on a read, keep the value's
   * expiry instead of using that configuration.
   */
  readonly ttl?: Duration | undefined;
  /** When the value expires, in milliseconds since the epoch; instead of `ttl`. */
  readonly expires?: number | undefined;
  /**
   * The context of the read or write that this one is based on: this write replaces exactly the versions that it
   * covers. Without a context it replaces this client's own earlier writes of the key, and nothing that others wrote.
   * If it is present but `undefined` or `null`, the read found nothing: the write replaces nothing, and becomes a
   * sibling of what is there. So you can pass `found?.context`.
   *
   * In `kv.documents`, a put with a context applies only its changes since that read, and a put without one replaces
   * the current value.
   */
  readonly context?: string | null | undefined;
}

/**
 * The merge rules and indexes that the program needs. The first call through the bucket object adds those that the
 * bucket lacks, and never changes or removes any. A majority of the nodes and the `configure` permission are needed
 * only if something is missing. `Index` is the type of the index names.
 */
export interface BucketModel<Index extends string = string> {
  /**
   * Merge rules by path, such as `{ "/stock": "sum" }`. If the bucket already has a different rule for a path, the
   * bucket's rule applies to reads. The client then warns, and rejects writes that change that path.
   */
  readonly merge?: MergeRules | undefined;
  /**
   * Secondary indexes by name, such as `{ byDue: { paths: ["/due"] } }`. If the bucket has an index of that name with
   * different paths or a different `local` (whether each key has a separate index of its own items), a `find` on it
   * fails.
   */
  readonly indexes?: { readonly [Name in Index]: IndexSetting } | undefined;
}
