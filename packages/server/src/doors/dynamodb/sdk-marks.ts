/** Reads how Amazon's SDKs mark a call and its retries (I612). docs/guide/from-dynamodb.md lists which sends what. */
import type { IncomingHttpHeaders } from "node:http";

const ATTEMPT = /attempt=(\d{1,6})/;
const RETRIES = /^(\d{1,6})\//;

export function invocationIdIn(headers: IncomingHttpHeaders): string | undefined {
  return ((headers["amz-sdk-invocation-id"] ?? headers["aws-sdk-invocation-id"]) as string | undefined) || undefined;
}

/** From 1. Undefined if the request does not tell. */
export function attemptIn(headers: IncomingHttpHeaders): number | undefined {
  const retries = RETRIES.exec(String(headers["amz-sdk-retry"] ?? headers["aws-sdk-retry"]))?.[1];
  if (retries !== undefined) return Number(retries) + 1;
  const attempt = ATTEMPT.exec(String(headers["amz-sdk-request"]))?.[1];
  // Some releases for Ruby count from 0, so their first retry says 1.
  if (attempt === undefined || (attempt === "1" && headers["user-agent"]?.includes("aws-sdk-ruby"))) return undefined;
  return Math.max(1, Number(attempt));
}
