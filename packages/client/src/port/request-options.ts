/**
 * The options and results of a transport's requests. They mirror the options of a bucket's calls, but durations are
 * plain numbers (seconds for `ttl`, otherwise milliseconds), and contexts are bytes.
 */
import type { DocumentWrite, GetCommand, Trace, Transact } from "@kvorum/core/client";
import type * as buckets from "./user-options.js";
import type { QuorumReport, ReadResult } from "../base/results/read-result.js";
import type { DrawnKey } from "./drawn-key.js";
import type { Bulk } from "../base/waits/call-window.js";

export interface CallOptions extends Pick<buckets.CallOptions, "signal"> {
  /**
   * The timeout in milliseconds. It is sent with the request, so that the member knows how long the client will wait
   * for its response.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * The longest that the request may take, in milliseconds. Up to this limit, `timeoutMs` is extended by the time that
   * the network takes, for example to connect, or to transfer a large value over a WebSocket.
   */
  readonly limitMs?: number | undefined;
  /**
   * Says that `timeoutMs` is what remains of the default timeout, and not of one that the program has set. It may then
   * be extended by the time that the network takes. Only the calls on documents set this.
   */
  readonly mayGrow?: boolean | undefined;
  /**
   * Set if a program has subscribed to traces, or if a caller needs to know whether the request was retried. The
   * transports note in it the node that the request was last sent to, the number of retries, and whether the read was
   * also sent to a second node.
   */
  readonly trace?: { target: string | undefined; retries: number; hedged: boolean } | undefined;
  /** Whether the response must include a trace of the request's path through the cluster. */
  readonly explain?: boolean | undefined;
  /**
   * With `true`, the request times out before `timeoutMs` if the member that it was sent to stops responding, even to
   * pings. This is for callers that retry the request after a timeout.
   */
  readonly isImpatient?: boolean | undefined;
  /**
   * Whether this request continues a call that is already under way, like the write of an update. If the client has too
   * many requests in flight, this request is sent before the new calls that are queued, so that its call waits behind
   * them only once.
   */
  readonly isNextStep?: boolean | undefined;
  /**
   * Set for the requests of locks. They have a queue of their own in the client, and use a second connection to a
   * member if the first is busy, so that they do not wait behind other requests.
   */
  readonly isUrgent?: boolean | undefined;
  /**
   * How long the request may take including its wait in the client's queue, in milliseconds. It is for a call that has
   * more time than `timeoutMs`, such as a transaction. `timeoutMs` then starts when the request leaves the queue.
   */
  readonly queueMs?: number | undefined;
  /**
   * Set if this request is part of a call for many keys, such as `getMany`. An overloaded client shortens its queue by
   * rejecting requests before their timeout, but it spares those of such a call once one of them was sent. Otherwise
   * nearly every such call would fail for some of its keys.
   */
  readonly bulk?: Bulk | undefined;
}

/** The options of a read that can be hedged, which means sent to a second member if the first is slow. */
export interface HedgeOptions extends CallOptions {
  /**
   * After this many milliseconds without a response, the client also sends the read to a second member. The first
   * response is used, so that one slow member does not delay the read.
   */
  readonly hedgeMs?: number | undefined;
}

export interface KindOptions {
  /**
   * Whether the key is in a strongly consistent bucket. The members reject a get, a put or a delete if this does not
   * match the bucket.
   */
  readonly consistent?: boolean | undefined;
}

export interface TransactOptions extends CallOptions {
  /**
   * Identifies the transaction across retries, so that it takes effect only once. A transaction that writes needs this
   * or `drawnKey`, because `RetryingTransport` retries it even if an attempt may have taken effect.
   */
  readonly idempotencyKey?: string | undefined;
  /**
   * Generates the idempotency key of a transaction for which the program has given no `idempotencyKey`.
   * `RetryingTransport` asks it for the key of each attempt.
   */
  readonly drawnKey?: DrawnKey | undefined;
  readonly reservation?: Transact["reservation"];
  /**
   * A number from 0 to below 1 that selects the coordinator. Over TCP, requests with the same number go to the same
   * member, as long as that member responds promptly. A transaction draws a random number for its requests. But if it
   * competes with others for a key, it derives the number from that key, so that one member can queue them all.
   */
  readonly affinity?: number | undefined;
}

export interface GetOptions
  extends HedgeOptions, KindOptions, Pick<buckets.ReadOptions, "r" | "sloppy">, Pick<GetCommand, "lostForMs"> {
  readonly isOfDocument?: boolean | undefined;
  /**
   * `RetryingTransport` calls this before it retries the read. If the read begins a read-modify-write update, the retry
   * is sent as if that update had lost a race (`lostForMs` above 0), so the owner makes other updates of the key wait
   * for its write. An update of a document notes that in this callback, because it must tell the owner to let them go
   * on if it then has nothing to write.
   */
  readonly onRetry?: (() => void) | undefined;
}

/**
 * The options of a delete, which puts have too. A write that may have arrived is only sent again if it has
 * `idempotencyKey` or `operationId`. `RetryingTransport` generates the latter if both are missing.
 */
export interface DeleteOptions
  extends CallOptions, KindOptions, Pick<buckets.DeleteOptions, "w" | "sloppy" | "idempotencyKey" | "purge"> {
  /**
   * The context of the read that this write is based on: the write replaces the versions that it covers. A delete with
   * an empty context, or none, removes all versions that a quorum read finds. For a write with `document`, the context
   * says which versions the writer has edited.
   */
  readonly context?: Uint8Array | undefined;
  /** 16 unique bytes that serve as the idempotency key, for callers that generate one for each write. */
  readonly operationId?: Uint8Array | undefined;
  /**
   * The number of this attempt of the write, starting at 1. A retry keeps the number 1 while no earlier attempt can
   * have taken effect. With 1, the coordinator need not ask the other owners whether they have applied the write
   * already.
   */
  readonly attempt?: number | undefined;
  /**
   * For a retry: the milliseconds since the first attempt began, or undefined if that is not known. If a strongly
   * consistent key has lost some old deduplication records, the member can tell from this that they predate the write.
   * It then knows that it would recognize an earlier attempt, and need not fail the retry.
   */
  readonly ageMs?: number | undefined;
  /**
   * For a strongly consistent key: writes only if its value has this version. With `*`, it writes only if the key has
   * any value. `*` also works for patches of eventually consistent keys, and for updates of documents.
   */
  readonly ifVersion?: string | undefined;
}

export interface PutOptions extends DeleteOptions, Pick<buckets.PutOptions, "ifAbsent" | "expires"> {
  /** Seconds until the value expires; 0: never. */
  readonly ttl?: number | undefined;
  readonly contentType?: string | undefined;
  /**
   * Set instead of `context` for a write that replaces only this client's own earlier writes of the key. The bytes are
   * the context that the latest of those writes returned, or empty if the client knows of none.
   */
  readonly own?: Uint8Array | undefined;
  /**
   * The change record, which tells later merges what this write has changed. If the field is undefined, the coordinator
   * computes one where it can, by comparing the value with the versions that the context covers. Empty bytes turn that
   * comparison off.
   */
  readonly changes?: Uint8Array | undefined;
  /**
   * Marks the write as a *touch*, which stores again what a read has found, to change its expiry or to replace siblings
   * by their merged value. A concurrent delete of the versions that were read removes the touch too. The value also
   * keeps the timestamp of the newest of them, so it does not win over a newer, concurrent write. `touchOf` creates
   * these bytes.
   */
  readonly touch?: Uint8Array | undefined;
  /**
   * Set to change only the expiry of a strongly consistent key, and keep its value. The put's own value is then empty.
   */
  readonly keepsValue?: true | undefined;
  /**
   * Set if the put's value is a patch, whose media type is `contentType`. An owner reads the key from `r` replicas, and
   * applies the patch to the result.
   */
  readonly patch?: { readonly r: buckets.ReadOptions["r"] } | undefined;
  readonly document?: DocumentWrite | undefined;
  /** The `putMany` that this put belongs to. Puts of the same group may be sent together in one message. */
  readonly group?: PutGroup | undefined;
}

/** What the puts of one `putMany` share. */
export interface PutGroup {
  /**
   * Whether the puts should be sent in batches, with many values in one message. It is false from the start if there
   * are few puts, or a key occurs twice. It becomes false once a member has stored fewer than half of a batch's values,
   * for example because their keys already exist. Each value that a batch has not stored must be sent again as a single
   * put.
   */
  isWorthwhile: boolean;
}

export interface WriteResult {
  /**
   * The causal context for a following write. After a plain put, it covers this write and the versions that it has
   * replaced, but no concurrent sibling. After a patch, it also covers the versions that the owner has read. It is
   * empty for a strongly consistent key.
   */
  readonly context: Uint8Array;
  /** The number of concurrent values (siblings) that the coordinator has for the key after the write. */
  readonly siblings: number;
  /**
   * For a strongly consistent key: the ID of the new version, which a later write can pass as `ifVersion`. A delete
   * returns none.
   */
  readonly version?: string | undefined;
  /** After a put with the option `patch`: the patched value. */
  readonly value?: Uint8Array | undefined;
  /**
   * When the value expires, in milliseconds since the epoch. Patches, puts with the option `document`, and strongly
   * consistent writes report it, but a plain put does not.
   */
  readonly expires?: number | undefined;
  /** After a put with the option `document`: the key's new state with all its versions, as a read would return it. */
  readonly after?: ReadResult | undefined;
  readonly quorum: QuorumReport;
  /** The trace of the request, if it had the option `explain`. */
  readonly trace?: Trace | undefined;
}
