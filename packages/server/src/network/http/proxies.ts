/**
 * Recognizes requests that come through a proxy. A node that listens on loopback needs no tokens, because only its own
 * machine can reach it. A proxy would expose it to other machines. So a node that requires no tokens, and runs without
 * `--insecure`, rejects what a proxy forwards, except to the routes in {@link OPEN_TO_PROXIES} (I1771).
 */
import type { IncomingMessage } from "node:http";

const HEADERS = ["forwarded", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip", "via"];

/**
 * The routes that a proxy may reach even if the node requires no tokens. Health checks reveal no data, and a link from
 * another site (`/v1/link`) always needs its own token.
 */
export const OPEN_TO_PROXIES = /^\/(health\/|v1\/link$)/;

/**
 * If the request shows signs of having come through a proxy, returns the message with which to refuse it. This is
 * called only on a node that requires no tokens and runs without `--insecure`. Such a node relies on being reachable
 * only from its own machine, which a proxy would undo.
 */
export function refusalOfForwarded({ headers, httpVersion }: IncomingMessage): string | undefined {
  // By default nginx adds none of the usual proxy headers. Where it forwards with HTTP/1.0, its traditional default, it
  // can be recognized because it also sends `Connection: close`, which is redundant in that version.
  const isOfNginx = httpVersion === "1.0" && headers.connection === "close";
  const sign = isOfNginx ? "HTTP/1.0" : HEADERS.find((name) => headers[name] !== undefined);
  return (
    sign &&
    `this request has come through a proxy (${sign}), and this node asks for no tokens: start it with --auth, or allow ` +
      "unprotected access with --insecure; see docs/guide/access.md"
  );
}
