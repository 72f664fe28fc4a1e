/**
 * The error for a request that got no response. It says whether the request may have arrived, and what the user can do.
 */
import { datesAdvice } from "@kvorum/client/internal/tls";
import { CliError, exitCodes, messageOf } from "../terminal/exit.js";

/**
 * No complete response arrived. `effect` says whether the request may have changed anything: it is `none` for a read,
 * and for a request that is known not to have been sent.
 */
export class ConnectionError extends CliError {
  constructor(
    url: string,
    cause: NodeJS.ErrnoException,
    readonly effect: "none" | "unknown",
  ) {
    const detail =
      `no response from ${url}: ` +
      `${messageOf(cause) || (cause.code ?? "the connection broke")}${adviceFor(url, cause)}`;
    super(exitCodes.failed, { type: "urn:kvorum:unreachable", title: "No response", detail, effect });
    this.code = cause.code ?? "";
    this.isUnconnected = neverConnected.has(this.code);
  }

  /** The system's code, such as `ECONNRESET`; empty for an error without one. */
  readonly code: string;

  /** No connection was established, so the request can safely be sent to another node. */
  readonly isUnconnected: boolean;
}

/**
 * A reused keep-alive connection was reset. Usually the server had closed it just before the request was sent, so a
 * read can simply be repeated.
 */
export class StaleConnection extends ConnectionError {}
export const neverConnected = new Set([
  "ECONNREFUSED",
  "ENOTFOUND",
  "EAI_AGAIN",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "ECONNTIMEOUT",
]);

/**
 * Whether the error is about a TLS certificate, normally because the client has rejected the server's. The handshake
 * has then failed, so the server has not received the request.
 */
export function isDistrusted({ code = "" }: NodeJS.ErrnoException): boolean {
  return /CERT|ISSUER|LEAF_SIGNATURE/.test(code);
}

function adviceFor(url: string, cause: NodeJS.ErrnoException): string {
  const { code } = cause;
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID")
    return "; use one of those in --url, or add it with kvorum certs node --host";
  if (isDistrusted(cause)) return datesAdvice(code) || "; pass the cluster's ca.crt with --tls";
  if (cause.message.includes("wrong version number"))
    return "; this node does not use TLS, so its URL begins with http:";
  const isHere = /\/\/(127\.|localhost|\[::1\])/.test(url);
  if (code === "ECONNREFUSED" && isHere) {
    return "; is a node running there? Use --url for another address, or start a local cluster with kvorum dev";
  }
  // A reset connection, or a response that is not HTTP (`HPE_`), is what a request may get at a node's port for the
  // peer protocol, if that port cannot answer it with an HTTP error. So the user may have given the wrong port.
  const isPeerPort = code === "ECONNRESET" || code?.startsWith("HPE_") === true;
  return isPeerPort ? "; if that is the peer port (--listen, 7401), use the HTTP port instead (--http, 7400)" : "";
}
