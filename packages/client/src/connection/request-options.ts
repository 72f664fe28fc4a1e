/**
 * The options of a request in bytes: those of a bucket's calls, but with milliseconds in their names and contexts as bytes. Only types,
 * in a separate file, so that a program that imports them compiles without Node's types.
 */
import type { MergeRules, DocumentWrite, GetCommand, Trace, Transact } from "@kvorum/core/client";
import type * as buckets from "../buckets/options.js";
import type { QuorumReport, ReadResult } from "../results/read-result.js";
import type { DrawnKey } from "../transactions/drawn-key.js";

export interface CallOptions extends Pick<buckets.CallOptions, "signal"> {
  /** Milliseconds. The deadline is sent with the request, and members stop working on it when it has passed. */
  readonly timeoutMs?: number | undefined;
  /** If `timeoutMs` is only that of one attempt: up to how many milliseconds it may grow by the time that the network takes. */
  readonly limitMs?: number | undefined;
  /** Whether `timeoutMs` is what is left of the default timeout, which grows by the time that the network takes. */
  readonly mayGrow?: boolean | undefined;
  /** Where the call records what it did, if a program subscribed to traces. */
  readonly trace?: { target: string | undefined; retries: number; hedged: boolean } | undefined;
  /** Whether the answer must contain the path of the request. */
  readonly explain?: boolean | undefined;
  /** Whether the call times out early if its member falls silent. For a caller that then repeats it. */
  readonly isImpatient?: boolean | undefined;
  /** Whether an earlier request of the same call was answered. It then passes the calls that wait in the client. */
  readonly isNextStep?: boolean | undefined;
  /** For locks: the request waits behind no other kind, neither in the client nor on a busy connection. */
  readonly isUrgent?: boolean | undefined;
  /** How long the request may wait in the client, if its call has more time than `timeoutMs`. That then counts from the end of the wait. */
  readonly queueMs?: number | undefined;
}

/** Options of reads. */
export interface HedgeOptions extends CallOptions {
  /** After this many milliseconds without an answer, the client sends the read to a second member. The first answer counts. */
  readonly hedgeMs?: number | undefined;
}

export interface KindOptions {
  /** Whether the key is a register of a consistent bucket. The members refuse a key of the wrong kind. */
  readonly consistent?: boolean | undefined;
}

export interface TransactOptions extends CallOptions {
  /** A transaction that writes is only repeated if it has one. */
  readonly idempotencyKey?: string | undefined;
  /** In the place of `idempotencyKey`: the retry policy asks it for that of each attempt. */
  readonly drawnKey?: DrawnKey | undefined;
  readonly reservation?: Transact["reservation"];
  /** From 0 to below 1. Requests with the same number go to the same member, while that answers. */
  readonly affinity?: number | undefined;
}

export interface GetOptions
  extends HedgeOptions, KindOptions, Pick<buckets.ReadOptions, "r" | "sloppy">, Pick<GetCommand, "lostForMs"> {
  readonly isOfDocument?: boolean | undefined;
  /** Called before each retry, which counts as a loss for `lostForMs`. */
  readonly onRetry?: (() => void) | undefined;
}

/** Without an idempotency key or an operation id, the client never repeats a write that may have arrived. */
export interface DeleteOptions
  extends CallOptions, KindOptions, Pick<buckets.WriteOptions, "w" | "sloppy" | "idempotencyKey"> {
  /** The context of the read that this write is based on: the write replaces exactly the versions that it covers. */
  readonly context?: Uint8Array | undefined;
  /** 16 unique bytes instead of an idempotency key, for callers that draw them for each write. */
  readonly operationId?: Uint8Array | undefined;
  /** 1: this is the first attempt, so the coordinator need not look for an earlier one. */
  readonly attempt?: number | undefined;
  /** Of a retry: milliseconds since the first attempt began. Undefined if that is not known. */
  readonly ageMs?: number | undefined;
  /** Only if the register has a value of this version. `*`: if the key has any value; that also goes for patches and updates of documents. */
  readonly ifVersion?: string | undefined;
}

export interface PutOptions extends DeleteOptions, Pick<buckets.PutOptions, "ifAbsent" | "expires"> {
  /** Seconds until the value expires; 0: never. */
  readonly ttl?: number | undefined;
  readonly contentType?: string | undefined;
  /**
   * Instead of a context: the write replaces this client's earlier writes of the key. These bytes are the context of the last one, or empty if none is
   * known.
   */
  readonly own?: Uint8Array | undefined;
  /** The change record, or `NO_CHANGES` for none. If it is undefined, the coordinator makes one where it can. */
  readonly changes?: Uint8Array | undefined;
  /** Those of the program's resolver. They are not sent. */
  readonly rules?: MergeRules | undefined;
  /** Marks the write as a touch; made by `touchOf`. */
  readonly touch?: Uint8Array | undefined;
  /** Only the expiry of a register changes, and the bytes are empty. */
  readonly keepsValue?: true | undefined;
  /** Set if the bytes are a patch of the media type `contentType`, which an owner applies to what `r` replicas have. */
  readonly patch?: { readonly r: buckets.ReadOptions["r"] } | undefined;
  readonly document?: DocumentWrite | undefined;
  /** The put may share a message with others of this group. */
  readonly group?: PutGroup | undefined;
}

/** The puts of one `putMany`, which have different keys. */
export interface PutGroup {
  /** False once most values of a shared message needed a put of their own. */
  isWorthwhile: boolean;
}

export interface WriteResult {
  /** The context covers this write and what the request's context covered, nothing else. */
  readonly context: Uint8Array;
  /** The number of values that the coordinator holds after the write. */
  readonly siblings: number;
  /** Of a register. */
  readonly version?: string | undefined;
  /** After a patch: the new value. */
  readonly value?: Uint8Array | undefined;
  /** After a patch, or a write of a register. */
  readonly expires?: number | undefined;
  /** After a write of a document: the whole key. */
  readonly after?: ReadResult | undefined;
  readonly quorum: QuorumReport;
  /** Only if the request was to be explained. */
  readonly trace?: Trace | undefined;
}
