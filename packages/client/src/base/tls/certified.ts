/**
 * Reads the role and the name from a certificate. A member's certificate contains the URI `kvorum:member:NAME`, and a
 * client's contains `kvorum:client:NAME`, in addition to the host names and addresses that browsers check. So a
 * client's certificate cannot pass for a member's, and neither can one from a public certificate authority.
 */
import type { TLSSocket } from "node:tls";
import type { Certified } from "@kvorum/core/client";

const URI = /^URI:kvorum:(member|client):([A-Za-z0-9._-]{1,64})$/;

/**
 * Returns the role and the names that a certificate states, or undefined if it states none or is ambiguous. It is
 * ambiguous if it has several client names, or both a client's and a member's name. `altNames` has its subject
 * alternative names in Node's form, such as `DNS:localhost, URI:kvorum:member:n1`.
 */
export function namedIn(altNames: string | undefined): Certified | undefined {
  // Reject any list with quotes. Node quotes names that contain special characters. Kvorum's names have none, and a
  // quoted name could contain text that looks like a further name.
  if (altNames === undefined || altNames.includes('"')) return undefined;
  const found = altNames.split(", ").flatMap((name) => {
    const [, role, owner] = URI.exec(name) ?? [];
    return owner === undefined ? [] : { role: role as Certified["role"], owner };
  });
  const role = found[0]?.role;
  const isClear = role === "member" ? found.every((each) => each.role === role) : found.length === 1;
  return role !== undefined && isClear ? { role, names: found.map(({ owner }) => owner) } : undefined;
}

/**
 * Whether a socket uses TLS. It avoids `instanceof TLSSocket`, because loading `node:tls` takes longer than many short
 * programs run.
 */
function isSecure(socket: object): socket is TLSSocket {
  return "encrypted" in socket;
}

/**
 * The event that a connecting socket emits when it is ready to send data. With TLS, that is after the TLS handshake.
 */
export function readyEvent(socket: object): "connect" | "secureConnect" {
  return isSecure(socket) ? "secureConnect" : "connect";
}

/**
 * Returns the role and the names in the other side's certificate. Returns undefined without TLS, if that certificate is
 * not trusted, or if it states no clear Kvorum role and name.
 */
export function certifiedBy(socket: object): Certified | undefined {
  if (!isSecure(socket) || !socket.authorized) return undefined;
  return namedIn(socket.getPeerCertificate().subjectaltname);
}

/**
 * Returns the reason for which TLS has rejected the other side's certificate. Undefined if the certificate is valid, or
 * if the other side has presented none.
 */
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
 * Returns advice to append to the message of a TLS error, if its `code` means that a certificate has expired or is not
 * valid yet (I984). The advice shows this machine's time without seconds, so that repeated failures have the same text,
 * and logs can suppress them.
 */
export function datesAdvice(code: string | undefined): string {
  const clock = `: the clock of the machine that checked it shows ${new Date().toISOString().slice(0, 16)}Z; `;
  if (code === "CERT_HAS_EXPIRED") return `${clock}renew it, or check the clocks of both machines`;
  return code === "CERT_NOT_YET_VALID"
    ? `${clock}check the clocks of both machines, and of the one that issued it`
    : "";
}
