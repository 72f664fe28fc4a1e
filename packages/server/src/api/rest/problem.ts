/**
 * The errors of the HTTP API as `application/problem+json` (RFC 9457). Each kind has a name, a status and a title that
 * never change.
 */
import { abridged, type Failure, type FailureCode } from "@kvorum/core";
import type { Answer } from "../../network/http/refusal.js";
import { jsonBytes } from "../../values/json-pieces.js";

/** The names of all errors of the HTTP API: the node's failure codes, and those that the HTTP layer adds. */
export type ProblemName =
  | FailureCode
  | "changed-since"
  | "context-used"
  | "headers-too-large"
  | "internal"
  | "malformed-request"
  | "method-not-allowed"
  | "no-such-route"
  | "not-ready"
  | "not-supported"
  | "request-timeout"
  | "unsupported-media-type";

interface ProblemKind {
  readonly status: number;
  readonly title: string;
}

export const problemKinds: Readonly<Record<ProblemName, ProblemKind>> = {
  "bad-parameter": { status: 400, title: "A bucket, key, header or parameter is invalid" },
  "bad-context": { status: 400, title: "The causal context is malformed, was modified, or belongs to another key" },
  "too-large": { status: 413, title: "The request is too large" },
  overloaded: { status: 503, title: "The node is overloaded and is shedding load" },
  "storage-full": { status: 507, title: "Too many replicas of the key are out of disk space or memory" },
  "quorum-not-met": { status: 503, title: "Too few replicas responded in time" },
  "idempotency-mismatch": { status: 422, title: "The idempotency key belongs to another write" },
  exists: { status: 412, title: "The key already has a value, or the bucket exists" },
  "context-used": { status: 409, title: "A different save has already used this context" },
  "condition-failed": { status: 412, title: "The key does not have the version that the write requires" },
  "outcome-unknown": { status: 409, title: "The outcome of the write's first attempt is no longer known" },
  "too-many-siblings": { status: 409, title: "The key has too many siblings for a write without a context" },
  "clock-skew": { status: 503, title: "The node's clock is too far off to timestamp writes" },
  "n-fixed": { status: 409, title: "The number of replicas is set for the whole cluster and cannot be changed here" },
  "not-found": { status: 404, title: "Nothing exists under this name" },
  "not-owner": { status: 503, title: "The node is not a replica of the key's partition" },
  stopping: { status: 503, title: "The node is stopping" },
  "storage-failed": { status: 503, title: "The node's storage failed" },
  "join-refused": { status: 409, title: "The node is not allowed to join" },
  "bucket-linked": { status: 409, title: "The bucket is linked to another site" },
  "link-refused": { status: 409, title: "The link was rejected" },
  "majority-lost": { status: 409, title: "Removing the node may lose writes in strongly consistent buckets" },
  "member-alive": { status: 409, title: "The member is not down" },
  "changed-since": { status: 409, title: "The key has changed since it was read" },
  unauthorized: { status: 401, title: "A valid token is required" },
  forbidden: { status: 403, title: "The request is not allowed" },
  "headers-too-large": { status: 431, title: "The request headers are too large" },
  internal: { status: 500, title: "Internal error in Kvorum" },
  "malformed-request": { status: 400, title: "This is not well-formed HTTP" },
  "method-not-allowed": { status: 405, title: "The resource does not support this method" },
  "no-such-route": { status: 404, title: "There is no such resource" },
  "not-ready": { status: 503, title: "The node is not ready for requests yet" },
  "not-supported": { status: 501, title: "This node does not support the operation" },
  siblings: { status: 409, title: "The key has concurrent versions (siblings)" },
  "kind-fixed": { status: 409, title: "This type of bucket does not support the operation" },
  "subscription-ended": { status: 410, title: "The subscription has ended" },
  "bad-value": { status: 422, title: "The bucket does not allow this value" },
  "needs-index": { status: 400, title: "No index serves the query" },
  "not-unique": { status: 409, title: "Another item has the same value in a unique index" },
  unpatchable: { status: 422, title: "The patch cannot be applied to the key's value" },
  "transaction-conflict": { status: 409, title: "Other transactions held the keys for too long" },
  "unsupported-media-type": { status: 415, title: "The Content-Type is not a supported patch format" },
  "request-timeout": { status: 408, title: "The request did not arrive in time" },
};

export function isServerProblem(name: string): boolean {
  return Object.hasOwn(problemKinds, name) && problemKinds[name as ProblemName].status >= 500;
}

/** An error for the client: a {@link Failure} of the node, or an error that the HTTP layer raises itself. */
export interface Problem extends Omit<Failure, "code"> {
  readonly code: ProblemName;
  /** The indexes of a transaction's operations whose condition has failed. */
  readonly failed?: readonly number[];
  /** The paths at which a merge has unresolved conflicts. */
  readonly paths?: readonly { readonly path: string; readonly kind: string }[];
  /**
   * If the condition of a document's write has failed, as when it was based on an outdated version: the current
   * document's value (`merged`) and conflicts (`paths`). They are added to the error's body, so that the client need
   * not read again.
   */
  readonly current?: object | undefined;
}

/**
 * Thrown to reject a request before it has changed anything, for example because it is invalid or not allowed. The
 * client receives `problem` as its response.
 */
export class ProblemError extends Error {
  override readonly name = "ProblemError";
  readonly problem: Problem;

  constructor(code: ProblemName, detail: string, more: Pick<Problem, "paths"> = {}) {
    super(detail);
    this.problem = { code, detail, effect: "none", ...more };
  }
}

/**
 * A rejection that may be wrong, because it rests only on this member not knowing of something, such as a new token or
 * table. If it is thrown synchronously and reaches `admit` in enter.ts, the member fetches the latest metadata from a
 * majority, and runs the request once more (I520). So a handler may throw this only before it has done anything.
 */
export class UnconfirmedRefusal extends ProblemError {}

export const PROBLEM_TYPE = "application/problem+json";

/**
 * Advice that is appended to an error's text, by the error's name. It mentions HTTP headers and methods, which the
 * node's own text does not, because that is also shown to clients that use no HTTP.
 */
const advice: Partial<Record<ProblemName, string>> = {
  "too-many-siblings": "GET it, resolve them, and PUT the result with the Kvorum-Context of that GET",
  "bad-context": "it is the header Kvorum-Context",
  exists: "If-None-Match: * allows only creating it",
};
const SAME_WRITE = "with the same Idempotency-Key another attempt is the same write";

function detailOf({ code, detail: said, effect }: Problem, method: string | undefined, takesKey: boolean): string {
  const isChange = changesSomething(method);
  // The node's error text may advise a lower read quorum `r`. That would not help a plain PUT or a DELETE, which ignore
  // the parameter. So the advice is removed for every method that writes, except PATCH, which does use `r`.
  const detail = isChange && method !== "PATCH" ? said.replace(", or ask for fewer with r", "") : said;
  const isUnsure = code === "quorum-not-met" && isChange && effect === "unknown";
  // An administrative change, such as one of a bucket's settings, takes no idempotency key, and its error already says
  // what to do, so no advice is added.
  if (said.startsWith("an administrative change")) return said;
  const words = isUnsure && takesKey ? SAME_WRITE : advice[code];
  return words === undefined ? detail : `${detail}; ${words}`;
}

/**
 * The body of an error response. `effect` says whether a write may have happened, so it is left out for methods that
 * change nothing. `takesKey` says that the route accepts an `Idempotency-Key`. Only then does a write that has missed
 * its quorum, and may still take effect, get the advice to retry with the same key.
 */
export function problemDocument(
  problem: Problem,
  method: string | undefined,
  takesKey = true,
): Record<string, unknown> {
  const { status, title } = problemKinds[problem.code];
  const document: Record<string, unknown> = {
    type: `urn:kvorum:${problem.code}`,
    title,
    status,
    detail: abridged(detailOf(problem, method, takesKey)),
  };
  if (changesSomething(method)) document["effect"] = problem.effect;
  if (problem.needed !== undefined) document["needed"] = problem.needed;
  if (problem.received !== undefined) document["received"] = problem.received;
  if (problem.members !== undefined) document["members"] = problem.members;
  if (problem.failed !== undefined) document["failed"] = problem.failed;
  if (problem.issues !== undefined) document["issues"] = problem.issues;
  if (problem.paths !== undefined) document["paths"] = problem.paths;
  if (problem.trace !== undefined) document["trace"] = problem.trace;
  return Object.assign(document, problem.current);
}

export function problemAnswer(problem: Problem, method?: string, takesKey = true): Answer {
  const headers: Answer["headers"] = { "Content-Type": PROBLEM_TYPE, "Cache-Control": "no-store" };
  const retryAfter = retryAfterSeconds(problem);
  if (retryAfter !== undefined) headers["Retry-After"] = retryAfter;
  if (problem.code === "unauthorized") headers["WWW-Authenticate"] = 'Bearer realm="kvorum"';
  const body = jsonBytes(problemDocument(problem, method, takesKey), Infinity) as Buffer;
  return { status: problemKinds[problem.code].status, headers, body };
}

/**
 * The value of `Retry-After` in whole seconds: the wait that the error suggests, or one second for an overloaded node.
 * Undefined for other errors, which get no such header.
 */
export function retryAfterSeconds(problem: Problem): string | undefined {
  if (problem.retryAfterMs === undefined) return problem.code === "overloaded" ? "1" : undefined;
  return String(Math.max(1, Math.ceil(problem.retryAfterMs / 1000)));
}

function changesSomething(method: string | undefined): boolean {
  return method !== "GET" && method !== "HEAD" && method !== "OPTIONS" && method !== "TRACE";
}
