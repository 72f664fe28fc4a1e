/**
 * Builds the paths and queries of requests. An invalid name of a bucket or key is refused here, before anything is
 * sent.
 */
import type { ItemKey, Key } from "@kvorum/client";
import { bucketProblem, keyNamesProblem } from "@kvorum/core/checks";
import { CliError, exitCodes } from "../terminal/exit.js";

export type Parameters = Readonly<Record<string, string | number | boolean | undefined>>;

/**
 * The path of a key, with its sort key and further parameters. `below` is a subresource, such as `/history`.
 * @throws CliError if a name is invalid
 */
export function keyPath(bucket: string, key: Key, below = "", parameters: Parameters = {}): string {
  return `/v1/kv/${namesPath(bucket, key)}${below}${query({ sort: itemOf(key).sort, ...parameters })}`;
}

export function namesPath(bucket: string, key: Key): string {
  const item = itemOf(key);
  const problem = keyNamesProblem(item);
  if (problem !== undefined) throw badParameter(problem);
  return `${bucketSegment(bucket)}/${segment(item.key)}`;
}

export function bucketSegment(bucket: string): string {
  const problem = bucketProblem(bucket);
  if (problem !== undefined) throw badParameter(problem);
  return segment(bucket);
}

export function itemOf(key: Key): ItemKey {
  return typeof key === "string" ? { key } : { key: key.key, sort: key.sort };
}

/** An error that the server would answer with 400, found before the request is sent. */
function badParameter(detail: string): CliError {
  const problem = { type: "urn:kvorum:bad-parameter", title: "Bad parameter", status: 400, detail };
  return new CliError(exitCodes.usage, problem);
}

/**
 * Encodes one segment of a path. `.` and `..` are valid keys, so their dots are encoded too: in a URL, they would
 * otherwise mean the current and the parent directory, and a proxy might resolve them.
 */
export function segment(name: string): string {
  return name === "." || name === ".." ? name.replaceAll(".", "%2E") : encodeURIComponent(name);
}

/** Builds a query string such as `?a=1&b=2`, without the undefined values. It is empty if no value is left. */
export function query(values: Parameters): string {
  const pairs = Object.entries(values).filter(([, value]) => value !== undefined);
  if (pairs.length === 0) return "";
  return `?${pairs.map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`).join("&")}`;
}
