/** Recognizes responses that come from a proxy or another server, and would be mistaken for those of a node (I269). */
import { CliError, failedError } from "../terminal/exit.js";
import type { HttpRequest, HttpReply } from "./messages.js";

const KEY_PATH = /^\/v1\/kv\/[^/?]+\/[^/?]+(\?|$)/;

/**
 * Whether a response seems to come from a proxy or another server, and would be mistaken for a key's value or for "not
 * found". That is a 200 for a key without Kvorum's headers, or a 404 that lacks the content type or body with which a
 * node reports that something does not exist.
 */
export function isForeign({ method, path }: HttpRequest, { status, headers, body }: HttpReply): boolean {
  if (status === 200)
    return KEY_PATH.test(path) && (headers["kvorum-context"] ?? headers["kvorum-siblings"]) === undefined;
  if (status !== 404) return false;
  const type = headers["content-type"] ?? "";
  if (type.startsWith("application/vnd.kvorum+json")) return false;
  return !type.startsWith("application/problem+json") || (method !== "HEAD" && !body.includes("urn:kvorum:not-found"));
}

export function foreignError(url: string, { method, path }: HttpRequest, { status, body }: HttpReply): CliError {
  const advice = body.includes("urn:kvorum:no-such-route")
    ? "the URL of a node has no path such as /v1, and a node of an earlier release has fewer routes"
    : "is that the URL of a node?";
  const detail = `${url} does not serve ${method} ${path.split("?")[0]} as a node does (HTTP ${status}); ${advice}`;
  return failedError("not-kvorum", "Not a Kvorum node", detail);
}
