/**
 * Explains why a link's connection to another site has failed, and whether waiting may help (`offline`) or something
 * must be corrected first (`refused`).
 */
import type { IncomingMessage } from "node:http";
import { datesAdvice } from "@kvorum/client/internal/tls";

export interface Ending {
  readonly reason: string;
  readonly isRefused: boolean;
}

/**
 * The header that a node adds when its route for links, `GET /v1/link`, rejects another site's request. By it, the
 * caller distinguishes such a response from the errors of proxies and of other paths, which lack it.
 */
export const LINK_HEADER = "Kvorum-Link";

export const offline = (reason: string): Ending => ({ reason, isRefused: false });
export const refused = (reason: string): Ending => ({ reason, isRefused: true });

const UNTRUSTED = /SELF_SIGNED|^UNABLE_TO_|^CERT_(?:UNTRUSTED|SIGNATURE_FAILURE)$/;
const SHOWN_CHARS = 200;

export function endingOfError(to: string, { code = "", message, syscall }: NodeJS.ErrnoException): Ending {
  if (code === "ECONNREFUSED") return offline(`${to} refuses the connection: nothing listens there`);
  // A failed DNS lookup counts as temporary, because it also occurs on a machine whose network is down.
  if (syscall === "getaddrinfo") return offline(`the name of ${to} can't be found in DNS (${code})`);
  if (code === "ECONNRESET" || code === "EPIPE") {
    const advice = to.startsWith("http:") ? "; if it uses TLS, call it with https://" : "";
    return offline(`${to} closed the connection without a response${advice}`);
  }
  if (UNTRUSTED.test(code))
    return refused(`the certificate of ${to} is not trusted (${shown(message)}); pass its CA certificate with --ca`);
  if (/CERT_|^INVALID_(?:CA|PURPOSE)$/.test(code))
    return refused(`the certificate of ${to} is refused: ${shown(message)}${datesAdvice(code)}`);
  if (/wrong version number|packet length too long/.test(message)) return refused(`${to} does not respond with TLS`);
  if (code === "EPROTO" || code.startsWith("ERR_SSL")) return refused(`TLS with ${to} has failed: ${shown(message)}`);
  if (code === "" || code.startsWith("HPE_"))
    return refused(`${to} does not respond like Kvorum's HTTP port: ${shown(message)}`);
  return offline(`${to} can't be reached (${code})`);
}

/**
 * Turns an HTTP response that did not open a link's WebSocket to the site `to` into a reason for the operator, and says
 * whether waiting may help. `body` may be only the beginning of the response's body.
 */
export function endingOfAnswer(to: string, { statusCode: status = 0, headers }: IncomingMessage, body: string): Ending {
  const said = `${to} responds with ${status}`;
  const detail = detailOf(body);
  if (isPassing(status)) return offline(`${said}: ${detail ?? "a proxy there reaches no member, or is overloaded"}`);
  if (status >= 300 && status < 400)
    return refused(`${said}, and a link follows no redirect; it leads to ${shown(headers.location ?? "no address")}`);
  if (detail === undefined) return refused(`${said}, but not as Kvorum does; check the address, and any proxy there`);
  // A wrong path gives 404, or 401 if the cluster requires tokens. A node that rejects the link itself adds the header
  // `Kvorum-Link`, so a response without it came from another path or from a proxy.
  if ((status === 401 || status === 404) && headers[LINK_HEADER.toLowerCase()] === undefined)
    return refused(`${said}: the address has a wrong path, or a proxy there refuses the link`);
  return refused(`${said}: ${detail}`);
}

/** Explains why a forward proxy has responded to CONNECT with `status`, and opened no tunnel. */
export function endingOfTunnel(to: string, proxy: string, status: number): Ending {
  const said = `the proxy ${proxy} responds with ${status}`;
  if (isPassing(status)) return offline(`${said}: it can't reach ${to}`);
  if (status === 407) return refused(`${said}: its URL needs the right login, as in http://USER:PASSWORD@HOST:PORT`);
  return refused(`${said}: it allows no CONNECT to ${to}; allow that there, or add the host to NO_PROXY`);
}

function isPassing(status: number): boolean {
  return status >= 500 || status === 408 || status === 429;
}

function detailOf(body: string): string | undefined {
  try {
    const { type, detail } = JSON.parse(body) as Record<string, unknown>;
    return String(type).startsWith("urn:kvorum:") && typeof detail === "string" ? shown(detail) : undefined;
  } catch {
    return undefined;
  }
}

/** Makes text from the other site short and printable, because it ends up in terminals and logs. */
function shown(text: string): string {
  return text
    .slice(0, SHOWN_CHARS)
    .replaceAll(/[^\x20-\x7e]+/g, " ")
    .trim();
}
