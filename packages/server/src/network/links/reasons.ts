/** Says why a call to another site has failed, and whether waiting may help. */
import type { IncomingMessage } from "node:http";
import { datesAdvice } from "@kvorum/client/internal/tls";

export interface Ending {
  readonly reason: string;
  readonly isRefused: boolean;
}

/** Names the protocol in refusals of `GET /v1/link`. Those of proxies and of other paths lack it. */
export const LINK_HEADER = "Kvorum-Link";

export const offline = (reason: string): Ending => ({ reason, isRefused: false });
export const refused = (reason: string): Ending => ({ reason, isRefused: true });

const UNTRUSTED = /SELF_SIGNED|^UNABLE_TO_|^CERT_(?:UNTRUSTED|SIGNATURE_FAILURE)$/;
const SHOWN_CHARS = 200;

export function endingOfError(to: string, { code = "", message, syscall }: NodeJS.ErrnoException): Ending {
  if (code === "ECONNREFUSED") return offline(`${to} refuses the connection: nothing listens there`);
  // A machine without a network finds no names either.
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

/** For an answer that does not open the connection. `body` may be only its beginning. */
export function endingOfAnswer(to: string, { statusCode: status = 0, headers }: IncomingMessage, body: string): Ending {
  const said = `${to} responds with ${status}`;
  const detail = detailOf(body);
  if (isPassing(status)) return offline(`${said}: ${detail ?? "a proxy there reaches no member, or is overloaded"}`);
  if (status >= 300 && status < 400)
    return refused(`${said}, and a link follows no redirect; it leads to ${shown(headers.location ?? "no address")}`);
  if (detail === undefined) return refused(`${said}, but not as Kvorum does; check the address, and any proxy there`);
  // A cluster that asks for tokens answers 401 for a path that it does not know.
  if ((status === 401 || status === 404) && headers[LINK_HEADER.toLowerCase()] === undefined)
    return refused(`${said}: the address has a wrong path, or a proxy there refuses the link`);
  return refused(`${said}: ${detail}`);
}

/** For a forward proxy that opens no tunnel. */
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

/** The other site's words reach terminals and logs. */
function shown(text: string): string {
  return text
    .slice(0, SHOWN_CHARS)
    .replaceAll(/[^\x20-\x7e]+/g, " ")
    .trim();
}
