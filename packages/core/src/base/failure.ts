/**
 * The ways in which a request can fail: each with a stable code, the numbers that explain it, and whether a write may
 * have taken effect.
 */

import type { Trace } from "./trace.js";

/** Stable codes; over HTTP they appear as `urn:kvorum:<code>`. Append only: the wire encodes them by position. */
export const failureCodes = [
  "bad-parameter",
  "bad-context",
  "too-large",
  "overloaded",
  "storage-full",
  "quorum-not-met",
  "idempotency-mismatch",
  "exists",
  "too-many-siblings",
  "clock-skew",
  "n-fixed",
  "not-found",
  "not-owner",
  "stopping",
  "storage-failed",
  "join-refused",
  "member-alive",
  "unauthorized",
  "forbidden",
  "siblings",
  "unpatchable",
  "kind-fixed",
  "transaction-conflict",
  "condition-failed",
  "outcome-unknown",
  "majority-lost",
  "bucket-linked",
  "link-refused",
  "bad-value",
  "subscription-ended",
  "needs-index",
  "not-unique",
] as const;

export type FailureCode = (typeof failureCodes)[number];

/** `none`: the write did not take place. `unknown`: it may have been stored on some replicas, and may still appear. */
export type Effect = "none" | "unknown";

/**
 * Distinguishes failures with the same code, where a program acts on the difference. Append only: the wire encodes
 * them by position.
 *
 * - `other-call`: two requests with the same idempotency key have both claimed to be its first attempt.
 * - `needs-versions`: the write has a condition that only a strongly consistent bucket can honour.
 * - `user-share`: the node is not overloaded, but the user whom the request's grant names has used up their per-user
 *   limit on this node. The client does not switch to another node.
 * - `flood`: requests keep arriving faster than the node serves them, so a retry would take a fresh request's place.
 */
export const failureReasons = ["other-call", "needs-versions", "user-share", "flood"] as const;
export type FailureReason = (typeof failureReasons)[number];

/** What is wrong with one part of a value. */
export interface Issue {
  /** A JSON Pointer. */
  readonly path: string;
  readonly message: string;
}

export interface Failure {
  readonly code: FailureCode;
  /** What was wrong and what to do, for people. */
  readonly detail: string;
  readonly effect: Effect;
  readonly reason?: FailureReason;
  /** The replies that the quorum needed, and those that it received. */
  readonly needed?: number;
  readonly received?: number;
  /**
   * The number of members in the cluster, if the quorum needs more than that. A retry then succeeds only after members
   * were added.
   */
  readonly members?: number;
  readonly retryAfterMs?: number;
  /** For `bad-value`. */
  readonly issues?: readonly Issue[];
  /** The path of the request through the cluster, if the client asked for it. */
  readonly trace?: Trace;
}

/**
 * The kinds of fault on a node that are not a client's mistake. Append only: the wire encodes them by position.
 *
 * - `request-failed`: the node could not serve a request, because of a bug in Kvorum or a storage error.
 * - `message-failed`: the same for a message on the peer port.
 * - `disk-full`: the disk refused a write for lack of space.
 * - `fact-skipped`: a piece of cluster metadata in the data directory is invalid, and is ignored.
 * - `majority-lost`: most owners of a partition have lost their copies, so its registers may lack writes.
 * - `memory-full`: a new key was refused for lack of memory.
 */
export const faultKinds = [
  "request-failed",
  "message-failed",
  "disk-full",
  "fact-skipped",
  "majority-lost",
  "memory-full",
] as const;
export type FaultKind = (typeof faultKinds)[number];

/**
 * A summary of the faults of one kind on one node. A *fault* is a problem of the node itself, such as a full disk or a
 * bug, and not a client's mistake.
 */
export interface Fault {
  readonly kind: FaultKind;
  /** How many faults of this kind have occurred since the node was started. */
  readonly count: number;
  /** Milliseconds since the latest fault of this kind. */
  readonly agoMs: number;
  /**
   * The id under which the node's log has the latest occurrence of this kind of problem, such as a full disk or a
   * request that failed because of a bug.
   */
  readonly id: string;
  /** Whether the cause of the fault persists, as with a disk that is still full. */
  readonly isLasting: boolean;
}

export type Outcome<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly failure: Failure };

export function ok<T>(value: T): Outcome<T> {
  return { ok: true, value };
}

export function fail(
  code: FailureCode,
  detail: string,
  effect: Effect = "none",
  more: Partial<Failure> = {},
): { readonly ok: false; readonly failure: Failure } {
  return { ok: false, failure: { ...more, code, detail, effect } };
}

/**
 * Shortens a long error text by cutting out its middle. An error may quote much of what a client has sent, and give the
 * reason only at its end.
 */
export function abridged(text: string, charsMax = 4096): string {
  if (text.length <= charsMax) return text;
  const head = text.slice(0, charsMax / 2);
  const tail = text.slice(1 - charsMax / 2);
  return `${head.replace(/[\ud800-\udbff]$/, "")}…${tail.replace(/^[\udc00-\udfff]/, "")}`;
}

/** The failure of a patch or an update that may only change an existing value, when the key has none (I1220). */
export const NO_VALUE = /* @__PURE__ */ fail("not-found", "the key has no value, and this write must not create it");

/** Ends a read or a list whose connection has closed. No client ever receives it. */
export const CLIENT_GONE = /* @__PURE__ */ fail("stopping", "the client is gone");

/** What an operator can do about a full disk. The log, the risk report and refused writes all say it. */
export const WAYS_OUT = "enlarge the disk, remove other files from it, or delete keys, a bucket or a table";

/** What an operator can do about a node whose memory is full. */
export const WAYS_TO_MEMORY = "give it more memory, add members, or delete keys, a bucket or a table";
