/**
 * Detects paths that a proxy has rewritten, or that come from a wrong base URL. Such a request must not reach another
 * key. It must not get 404 either, which the client would take to mean that the key has no value.
 */
import type { IncomingMessage } from "node:http";
import { ProblemError } from "./problem.js";
import { decodeSegment, parseTarget } from "./target.js";

const PROXY =
  "a proxy must pass the path on unchanged (in nginx: proxy_pass without a path); see docs/guide/deployment.md#the-http-api-and-the-console";

/**
 * Examines a path that matches no route. One that looks like a key's path was probably changed by a proxy or a wrong
 * base URL, and must not get 404, which the client would take to mean that the key has no value.
 * @throws ProblemError with the status 400 for such a path
 */
export function refuseMangledKey(path: readonly string[]): void {
  const at = path.findIndex((segment, index) => segment === "kv" && (index === 1 || path[index - 1] === "v1"));
  if (at < 0 || at === path.length - 1) return;
  const isAtRoot = at === 2;
  throw new ProblemError(
    "bad-parameter",
    isAtRoot
      ? `this is not the path of a key: a / inside a key is sent as %2F, and ${PROXY}`
      : "the paths of keys begin with /v1/kv; give the URL of the node without /v1 or another path",
  );
}

/**
 * A proxy that decodes and normalizes paths turns the key `/a` into `a`, and the key `a/history` into a request for the
 * history of `a`. To detect that, a client may repeat its path in `Kvorum-Path`.
 * @throws ProblemError if the path that has arrived differs from that header
 */
export function refuseChangedPath({ url, headers }: IncomingMessage): void {
  const sent = headers["kvorum-path"];
  if (typeof sent !== "string" || decoded(sent) === decoded(url as string)) return;
  throw new ProblemError(
    "bad-parameter",
    `the path has changed on its way: the URL of a node does not end in /v1, and ${PROXY}`,
  );
}

function decoded(target: string): string {
  return JSON.stringify(parseTarget(target).path.map((segment) => decodeSegment(segment, "the path")));
}
