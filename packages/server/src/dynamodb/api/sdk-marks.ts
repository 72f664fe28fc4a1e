/**
 * Reads the headers with which Amazon's SDKs identify a call and count its attempts, so that a retried write is applied
 * only once (I612). docs/reference/dynamodb.md lists the SDKs whose retries are recognized.
 */
import type { IncomingHttpHeaders } from "node:http";

const ATTEMPT = /attempt=(\d{1,6})/;
const RETRIES = /^(\d{1,6})\//;
const RANDOM_UUID = /^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/i;
/**
 * Matches ten equal digits after a hyphen, as in `00000000-0000-4000-8000-000000000001`. That reveals an invocation ID
 * which looks like a random UUID, but which a test has made up, and may use for many calls. These must not be mistaken
 * for retries of each other. Fewer than one random UUID in a billion has such a run.
 */
const LONG_RUN = /-(.)\1{9}/;
const NEVER_RESENDS = /\bmd\/nodejs|\bBotocore\//;

export function invocationIdIn(headers: IncomingHttpHeaders): string | undefined {
  return ((headers["amz-sdk-invocation-id"] ?? headers["aws-sdk-invocation-id"]) as string | undefined) || undefined;
}

/**
 * Which attempt of its call this request is, from 1, according to the headers in which AWS SDKs count their retries.
 * Undefined if the headers do not tell.
 */
export function attemptIn(headers: IncomingHttpHeaders): number | undefined {
  const retries = RETRIES.exec(String(headers["amz-sdk-retry"] ?? headers["aws-sdk-retry"]))?.[1];
  if (retries !== undefined) return Number(retries) + 1;
  const attempt = ATTEMPT.exec(String(headers["amz-sdk-request"]))?.[1];
  // Some releases of the SDK for Ruby count from 0, so their `attempt=1` may be a retry.
  if (attempt === undefined || (attempt === "1" && headers["user-agent"]?.includes("aws-sdk-ruby"))) return undefined;
  return Math.max(1, Number(attempt));
}

/**
 * Whether the request's invocation ID looks made up, as when a test has fixed the SDK's generator of UUIDs, so that all
 * its calls have the same one (I611). Each request that is marked as a first attempt then counts as a new call.
 * Otherwise a second call with the same body would be taken for a retry, and not applied.
 *
 * The result is false for all SDKs but those for Node.js and Python. Browsers and libcurl may send a request again by
 * themselves, still marked as the first attempt, and it would then apply twice (I950).
 */
export function hasFixedId(headers: IncomingHttpHeaders): boolean {
  const id = invocationIdIn(headers);
  if (id === undefined || (RANDOM_UUID.test(id) && !LONG_RUN.test(id))) return false;
  return NEVER_RESENDS.test(headers["user-agent"] ?? "");
}
