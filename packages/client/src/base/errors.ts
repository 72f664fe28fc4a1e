/**
 * The errors with which calls reject. Each is a KvorumError with a stable code; errors of writes also tell whether the
 * write may have had an effect.
 */
import {
  NO_VALUE,
  type Effect,
  type Failure,
  type FailureCode,
  type FailureReason,
  type Issue,
  type Trace,
} from "@kvorum/core/client";
import type { PartlyMerged, Question, UnmergedPath } from "./results/question.js";
import type { Sibling } from "./results/sibling.js";

/**
 * The error codes of the cluster, and these codes of the client:
 * - `timeout`: the call's timeout has passed.
 * - `unreachable`: no node accepted the request, or responded to it.
 * - `closed`: the client is closed.
 * - `protocol`: the client received a response that it does not understand.
 * - `conflict`: the resolver left the choice to a person, or the codec rejected the merged value.
 * - `unresolved`: the program read siblings as if they were one value.
 * - `bad-value`: the codec rejected the value. The cluster uses this code too.
 * - `resolver-failed`: the resolver threw an error, or returned undefined or a promise.
 * - `context-used`: a different put of the document has already used this context, which serves only one put.
 * - `session-not-met`: no reachable replica has all that a client from `kv.session()` has read or written of the key.
 * - `cluster-changed`: only nodes of another cluster respond, as after a restore. Connect again.
 * - `subscription-restarted`: a subscription is about to deliver all keys again. Its `onError` gets this, or else it rejects.
 * - `lock-lost`: a lock was lost (this is the reason of its `signal`), or its `ttl` was too short to acquire it.
 */
export type KvorumErrorCode =
  | FailureCode
  | "timeout"
  | "unreachable"
  | "protocol"
  | "conflict"
  | "unresolved"
  | "resolver-failed"
  | "context-used"
  | "session-not-met"
  | "cluster-changed"
  | "lock-lost"
  | "subscription-restarted"
  | "closed";

export interface KvorumErrorDetails {
  /**
   * Whether a failed write may have taken effect. `none`: the write did not take place. `unknown`: the value may be
   * stored, now or later, and only a retry with the same idempotency key is safe.
   */
  readonly effect?: Effect;
  readonly cause?: unknown;
  /**
   * The coordinator's report of which replicas it asked and how they responded, if the call had the option `explain`
   * and a node responded.
   */
  readonly trace?: Trace | undefined;
  readonly issues?: readonly Issue[] | undefined;
}

/** An item that a list has skipped because it could not be decoded or resolved. `error` is what `get` throws for it. */
export interface Unreadable {
  readonly key: string;
  /** The item's sort key, if the bucket is ordered. */
  readonly sort?: string | undefined;
  readonly error: KvorumError;
}

/** An item that a bulk change could not change, and the error that a write of it would have. */
export interface ItemFailure {
  readonly key: string;
  readonly sort?: string | undefined;
  readonly code: KvorumErrorCode;
  readonly detail: string;
}

/**
 * Base class of this client's error classes. `code` is stable; `message` is for people and may change. A call can also
 * reject with other errors, such as the reason of its aborted `signal`, or what an update's function has thrown.
 */
export class KvorumError extends Error {
  override readonly name: string = "KvorumError";
  readonly code: KvorumErrorCode;
  readonly effect: Effect;
  /**
   * The coordinator's report of which replicas it asked and how they responded, if the call had the option `explain`
   * and a node responded.
   */
  declare readonly trace?: Trace;
  /**
   * The problems that the client's schema or the cluster has found in a written value, each with the JSON Pointer of
   * the invalid part. Only errors with the code `bad-value` can have this field.
   */
  declare readonly issues?: readonly Issue[];
  /**
   * The first 100 items that a list has skipped because they could not be decoded or resolved. It is set on the error
   * that a list without the option `onUnreadable` throws after its last readable item, and is not enumerable.
   */
  declare readonly unreadable?: readonly Unreadable[];
  /** The first 100 items that a bulk change or a backfill could not change. */
  declare readonly failures?: readonly ItemFailure[];
  /**
   * Set if a bucket from `kv.bucket` cannot decode or resolve the versions of a key. A `put` with this context replaces
   * exactly those versions.
   */
  declare readonly context?: string | undefined;

  constructor(code: KvorumErrorCode, message: string, details: KvorumErrorDetails = {}) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.code = code;
    this.effect = details.effect ?? "none";
    if (details.trace !== undefined) this.trace = details.trace;
    if (details.issues !== undefined) this.issues = details.issues;
  }
}

/**
 * Fewer than R or W replicas responded in time. It is also thrown, without asking any replica, if R or W exceeds the
 * number of nodes.
 */
export class QuorumNotMetError extends KvorumError {
  override readonly name = "QuorumNotMetError";

  /** `needed` is the number of replicas that had to respond, and `received` the number that did. */
  constructor(
    message: string,
    readonly needed: number,
    readonly received: number,
    details: KvorumErrorDetails = {},
    /**
     * The number of nodes in the cluster, if R or W exceeds it. The call then fails immediately, and will do so until
     * nodes are added.
     */
    readonly members?: number | undefined,
  ) {
    super("quorum-not-met", message, details);
  }
}

/**
 * What a call can be waiting for when it times out: the cluster's response (`read`, `write`), competing updates or
 * transactions on the same key (`turn`), or the program's own `change` function or `codec`.
 */
export type Wait = "read" | "write" | "turn" | "change" | "codec";

const waits: Readonly<Record<Wait, string>> = {
  read: "there was no response to the read",
  write: "there was no response to the write",
  turn:
    "an earlier update of this key by this process had not finished (an update inside another's `change` on the " +
    "same key deadlocks)",
  change: "your function had not finished",
  codec: "the codec had not ended",
};

const isWait = (text: string): text is Wait => Object.hasOwn(waits, text);

/** The call's timeout has passed. */
export class TimeoutError extends KvorumError {
  override readonly name = "TimeoutError";

  /** What the call was waiting for when it timed out. */
  readonly waitedFor: Wait;

  /**
   * `wait` is either what the call was waiting for, or a custom error message. A message does not say what to put in
   * `waitedFor`, so that is then `write` if a write may have taken effect (`effect` is `unknown`), and otherwise
   * `read`.
   */
  constructor(
    wait: Wait | (string & {}),
    /** The timeout that has passed, in milliseconds. */
    readonly timeoutMs: number,
    details: KvorumErrorDetails = {},
  ) {
    super("timeout", isWait(wait) ? `${waits[wait]} after ${timeoutMs} ms` : wait, details);
    this.waitedFor = isWait(wait) ? wait : this.effect === "unknown" ? "write" : "read";
  }
}

/**
 * The request was refused because the cluster is overloaded, or because too many requests are waiting in this client.
 * Try again later, after `retryAfterMs` if that is set. `effect` tells whether an attempt of a write may have been
 * applied.
 */
export class OverloadedError extends KvorumError {
  override readonly name = "OverloadedError";

  constructor(
    message: string,
    readonly retryAfterMs: number | undefined,
    details: KvorumErrorDetails = {},
  ) {
    super("overloaded", message, details);
  }
}

/**
 * The request is invalid, for example in a name, a parameter, a context or a size, or a value does not fit the codec or
 * schema. Repeating the call does not help until that cause is removed.
 */
export class ValidationError extends KvorumError {
  override readonly name = "ValidationError";
}

/**
 * The condition (`ifVersion` or `ifAbsent`) of a write to a strongly consistent bucket did not hold. It is also thrown
 * if a write's context is outdated, and using it could undo later changes or count increments twice. The program must
 * then read again. Nothing was written, and no attempt of this write will take effect later.
 */
export class ConditionFailedError extends KvorumError {
  override readonly name = "ConditionFailedError";

  constructor(message: string, { trace }: Pick<KvorumErrorDetails, "trace"> = {}) {
    super("condition-failed", message, { trace });
  }
}

/** The key that an error is about, and its siblings, so that the program can recover the values. */
export interface KeyTrouble<T> {
  readonly bucket: string;
  readonly key: string;
  /** The item's sort key, if the bucket is ordered. */
  readonly sort?: string | undefined;
  /** The versions that the read of the key returned, without deleted ones. */
  readonly siblings: readonly Sibling<T>[];
  /** The causal context of `siblings`. A `put` with it replaces exactly those versions. */
  readonly context: string;
}

/** Base class of errors that carry the siblings of a key. */
abstract class SiblingsError<T> extends KvorumError implements KeyTrouble<T> {
  readonly bucket: string;
  readonly key: string;
  declare readonly sort?: string;
  readonly siblings: readonly Sibling<T>[];
  override readonly context: string;

  constructor(
    code: KvorumErrorCode,
    message: string,
    { bucket, key, sort, siblings, context }: KeyTrouble<T>,
    details: KvorumErrorDetails,
  ) {
    super(code, message, details);
    this.bucket = bucket;
    this.key = key;
    if (sort !== undefined) this.sort = sort;
    this.siblings = siblings;
    this.context = context;
  }
}

export type { UnmergedPath };

/** The partial result of a merge that has left conflicts: the paths in conflict, and the rest of the value. */
export interface Unmerged {
  /** The paths that could not be merged. It is empty if the resolver did not try to merge. */
  readonly paths: readonly UnmergedPath[];
  /**
   * The merged value, without the parts that are listed in `paths`. It may not fit the schema. If the merge was
   * complete but the codec has rejected its result, this is that whole result. It is undefined if the resolver did not
   * try to merge, or could merge no part of the value.
   */
  readonly merged: unknown;
}

/**
 * The key has several versions, and the resolver (the function that merges them) has left the choice to a person, or
 * the codec rejects their merged value. Choose or merge the versions, then `put` the result with this error's
 * `context`. `bucket.isConflict(error)` narrows a caught error to this class, typed for that bucket's values.
 */
export class ConflictError<T = unknown> extends SiblingsError<T> implements Unmerged {
  override readonly name = "ConflictError";
  readonly paths: readonly Question<T>[];
  readonly merged: PartlyMerged<T> | undefined;

  constructor(message: string, trouble: KeyTrouble<T>, details: KvorumErrorDetails & Partial<Unmerged> = {}) {
    super("conflict", message, trouble, details);
    this.paths = (details.paths ?? []) as readonly Question<T>[];
    this.merged = details.merged as PartlyMerged<T> | undefined;
  }
}

/**
 * The resolver threw an error (`cause`), or returned undefined or a promise. Nothing was written, and the siblings
 * remain. If a resolver throws a KvorumError, the call rejects with that error instead, and if it throws `Undecided`,
 * with a ConflictError.
 */
export class ResolverError<T = unknown> extends SiblingsError<T> {
  override readonly name = "ResolverError";

  constructor(message: string, trouble: KeyTrouble<T>, details: KvorumErrorDetails = {}) {
    super("resolver-failed", message, trouble, details);
  }
}

/**
 * No node accepted the request, or no confirmation of it arrived, as when the connection is lost. The cause can also be
 * that the client's token function has failed. `effect` tells whether a write may have been applied.
 */
export class UnreachableError extends KvorumError {
  override readonly name = "UnreachableError";

  constructor(message: string, details: KvorumErrorDetails = {}) {
    super("unreachable", message, details);
  }
}

/** The client was closed before the call began, or before it had finished. */
export class ClosedError extends KvorumError {
  override readonly name = "ClosedError";

  constructor(details: KvorumErrorDetails = {}) {
    super("closed", "the client is closed", details);
  }
}

export function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Creates the error for a patch or an update with `ifExists` whose key has no value. */
export function noValueError(trace?: Trace): KvorumError {
  return errorOf({ ...NO_VALUE.failure, ...(trace && { trace }) });
}

/**
 * Advice that is appended to a node's error message, and names this client's functions and options. The node's own
 * message cannot name them, because it is written for all APIs.
 */
const advice: Partial<Record<FailureCode, string>> = {
  "too-many-siblings": "resolve them with `update`, or `put` the result with the `context` of a `get`",
  exists: "`ifAbsent` allows only creating it",
};

/**
 * Converts a node's error response into one of this client's errors. A code without a class of its own becomes a plain
 * {@link KvorumError}.
 */
export function errorOf(failure: Failure): KvorumError {
  const { code, effect, trace } = failure;
  const words = advice[code];
  const detail = words === undefined ? failure.detail : `${failure.detail}; ${words}`;
  switch (code) {
    case "quorum-not-met":
      return new QuorumNotMetError(
        detail,
        failure.needed ?? 0,
        failure.received ?? 0,
        { effect, trace },
        failure.members,
      );
    case "condition-failed":
      return new ConditionFailedError(detail, { trace });
    case "overloaded":
      return withReason(new OverloadedError(detail, failure.retryAfterMs, { effect, trace }), failure);
    case "bad-value":
      return new ValidationError(code, detail, { effect, trace, issues: failure.issues });
    case "bad-parameter":
    case "bad-context":
    case "too-large":
    case "unpatchable":
    case "needs-index":
    case "kind-fixed":
    case "idempotency-mismatch":
      return withReason(new ValidationError(code, detail, { effect, trace }), failure);
    default:
      return new KvorumError(code, detail, { effect, trace });
  }
}

/**
 * For validation and overload errors: the machine-readable reason that the node has given besides the code, if any. The
 * client uses it to decide, for example, for how long to retry a watch that was refused because its user has too many.
 * It is not a field of the error, so that programs cannot come to rely on it.
 */
const reasons = new WeakMap<object, FailureReason>();

function withReason(error: KvorumError, { reason }: Failure): KvorumError {
  if (reason !== undefined) reasons.set(error, reason);
  return error;
}

export const failureReasonOf = (error: KvorumError): FailureReason | undefined => reasons.get(error);
