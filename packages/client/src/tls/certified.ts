/**
 * Whom a certificate names. A certificate for a member contains the URI `kvorum:member:NAME`, and one for a client
 * `kvorum:client:NAME`, beside the names and addresses of hosts that browsers check. So a client's certificate is no
 * member's, and no certificate of a public authority is either.
 */
import type { TLSSocket } from "node:tls";
import type { Certified } from "@kvorum/core/client";

const URI = /^URI:kvorum:(member|client):([A-Za-z0-9._-]{1,64})$/;

/** `altNames`: the certificate's alternative names in Node's form, such as `DNS:localhost, URI:kvorum:member:n1`. */
export function namedIn(altNames: string | undefined): Certified | undefined {
  // Node quotes names that contain special characters. Ours have none, and such a name could imitate another one.
  if (altNames === undefined || altNames.includes('"')) return undefined;
  const found = altNames.split(", ").flatMap((name) => {
    const [, role, owner] = URI.exec(name) ?? [];
    return owner === undefined ? [] : { role: role as Certified["role"], owner };
  });
  const role = found[0]?.role;
  const isClear = role === "member" ? found.every((each) => each.role === role) : found.length === 1;
  return role !== undefined && isClear ? { role, names: found.map(({ owner }) => owner) } : undefined;
}

/** Not `instanceof`: loading `node:tls` takes longer than most programs take without it. */
function isSecure(socket: object): socket is TLSSocket {
  return "encrypted" in socket;
}

/** What a socket that connects emits when data can arrive at the other side. */
export function readyEvent(socket: object): "connect" | "secureConnect" {
  return isSecure(socket) ? "secureConnect" : "connect";
}

/** Whom the other side's certificate names; undefined without TLS, or if no known authority has signed it. */
export function certifiedBy(socket: object): Certified | undefined {
  if (!isSecure(socket) || !socket.authorized) return undefined;
  return namedIn(socket.getPeerCertificate().subjectaltname);
}

/** Why TLS has refused the certificate that the other side has shown; undefined if that is valid, or if there is none. */
export function distrustOf(socket: object): string | undefined {
  if (!isSecure(socket) || socket.authorized || socket.getPeerCertificate()?.raw === undefined) return undefined;
  const code = String(socket.authorizationError);
  const words = code
    .replace(/^CERT_/, "certificate ")
    .replaceAll("_", " ")
    .toLowerCase();
  return `${words} (${code})${datesAdvice(code)}`;
}

/**
 * Continues the text of an error of TLS, if its code is about a certificate's dates (I984). The time has no seconds, so that
 * repeated failures have the same text, which logs leave out.
 */
export function datesAdvice(code: string | undefined): string {
  const clock = `: the clock of the machine that checked it shows ${new Date().toISOString().slice(0, 16)}Z; `;
  if (code === "CERT_HAS_EXPIRED") return `${clock}renew it, or check the clocks of both machines`;
  return code === "CERT_NOT_YET_VALID"
    ? `${clock}check the clocks of both machines, and of the one that issued it`
    : "";
}
