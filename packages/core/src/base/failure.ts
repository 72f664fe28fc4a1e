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
] as const;

export type FailureCode = (typeof failureCodes)[number];

/** `none`: the write did not take place. `unknown`: it may have been stored on some replicas, and may still appear. */
export type Effect = "none" | "unknown";

/**
 * Tells failures with one code apart, where a program acts on the difference.
 * `other-call`: two requests under one id have both claimed to be its first attempt.
 * `needs-versions`: the write has a condition that only a consistent bucket can honour.
 * `not-an-update`: the write starts from a remembered value, which only an update may do.
 * `user-share`: the node is not overloaded, but the grant's user has had a full share of it. The client stays there.
 */
export type FailureReason = "other-call" | "needs-versions" | "not-an-update" | "user-share";

/** On the wire, a text that begins like this stands for the reason `user-share`. It must not change. */
export const USER_SHARE = "this user's share of the node is used up: ";

/** The wire has no field for the reason, so these texts stand for it there, and must not change (wire/failure-codec.ts). */
export const reasonTexts = {
  "other-call": "this idempotency key was used for another call",
  "needs-versions":
    "only a consistent bucket can honour a condition on the version, and this one is available; there, a write follows a read by its context",
  "not-an-update": "only an update can start from a remembered value",
} as const;

export interface Failure {
  readonly code: FailureCode;
  /** What was wrong and what to do, for people. */
  readonly detail: string;
  readonly effect: Effect;
  readonly reason?: FailureReason;
  /** The replies that the quorum needed, and those that it received. */
  readonly needed?: number;
  readonly received?: number;
  /** The number of members, if more than that are needed: a retry succeeds only after members were added. */
  readonly members?: number;
  readonly retryAfterMs?: number;
  /** The path of the request through the cluster, if the client asked for it. */
  readonly trace?: Trace;
}

/**
 * What can go wrong on a node that is not its clients' mistake. Append only: the wire encodes them by position.
 * `request-failed`: the node could not answer a request because of a mistake in Kvorum or because of its storage.
 * `message-failed`: the same for a message on the peer port. `disk-full`: the disk refused a write for lack of space.
 * `fact-skipped`: a fact of the cluster in the data folder is invalid and has no effect.
 * `majority-lost`: most owners of a partition have lost their copies, so its registers may lack writes.
 */
export const faultKinds = ["request-failed", "message-failed", "disk-full", "fact-skipped", "majority-lost"] as const;
export type FaultKind = (typeof faultKinds)[number];

/** Faults of one kind on one node. */
export interface Fault {
  readonly kind: FaultKind;
  /** Since the node was started. */
  readonly count: number;
  /** Milliseconds since the last one. */
  readonly agoMs: number;
  /** The id of the last one in that node's log. */
  readonly id: string;
  /** The cause is still there. */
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

/** Without the middle of a long text. An error may quote what a client has sent, and says why at its end. */
export function abridged(text: string, charsMax = 4096): string {
  if (text.length <= charsMax) return text;
  const head = text.slice(0, charsMax / 2);
  const tail = text.slice(1 - charsMax / 2);
  return `${head.replace(/[\ud800-\udbff]$/, "")}…${tail.replace(/^[\udc00-\udfff]/, "")}`;
}

/** Refuses a patch or an update that must not create its key (I1220). */
export const NO_VALUE = /* @__PURE__ */ fail("not-found", "the key has no value, and this write must not create it");

/** Ends a read or a list whose connection has closed. No client ever receives it. */
export const CLIENT_GONE = /* @__PURE__ */ fail("stopping", "the client is gone");

/** What an operator can do about a full disk. The log, the risk report and refused writes all say it. */
export const WAYS_OUT = "enlarge the disk, remove other files from it, or delete keys, a bucket or a table";
