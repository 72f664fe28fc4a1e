/**
 * Recognizes requests that come through a proxy. A node that listens on loopback needs no tokens, because only its own
 * machine can reach it. A proxy ends that, so such a node refuses what a proxy forwards (I1771).
 */
import type { IncomingMessage } from "node:http";

const HEADERS = ["forwarded", "x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-real-ip", "via"];

/** Health checks tell nothing, and a link always needs its own token. */
export const OPEN_TO_PROXIES = /^\/(health\/|v1\/link$)/;

/** Why a node that asks for no tokens refuses the request; undefined if it has not come through a proxy. */
export function refusalOfForwarded({ headers, httpVersion }: IncomingMessage): string | undefined {
  // By default nginx adds no header. It speaks HTTP/1.0 and asks to close the connection, which no client of 1.0 needs to.
  const isOfNginx = httpVersion === "1.0" && headers.connection === "close";
  const sign = isOfNginx ? "HTTP/1.0" : HEADERS.find((name) => headers[name] !== undefined);
  return (
    sign &&
    `this request has come through a proxy (${sign}), and this node asks for no tokens: start it with --auth, or allow ` +
      "unprotected access with --insecure; see docs/guide/access.md"
  );
}
