/** Opens connections to the peer port of members, with or without TLS. */
import { connect, type Socket } from "node:net";
import type { SecureContext } from "node:tls";
import { namedIn } from "./certified.js";

/**
 * Opens a socket to a member's peer port. `secure` has the certificate authority that signed the members' certificates,
 * and this side's own certificate if it has one. If `secure` is given, nothing is sent before the other side has
 * presented a member's certificate. Otherwise the connection has no TLS.
 */
export function dial(target: { readonly host: string; readonly port: number }, secure?: SecureContext): Socket {
  const keepAliveInitialDelay = 10_000;
  if (secure === undefined) return connect({ ...target, noDelay: true, keepAlive: true, keepAliveInitialDelay });
  const socket = process.getBuiltinModule("node:tls").connect({
    ...target,
    secureContext: secure,
    // Do not check the host name, because members can change their addresses. The certificate must only be that of some
    // member, and Kvorum's handshake then tells which one it is.
    checkServerIdentity: (_host, { subjectaltname }) =>
      namedIn(subjectaltname)?.role === "member" ? undefined : new Error("its certificate names no member"),
  });
  return socket.once("connect", () => socket.setNoDelay(true).setKeepAlive(true, keepAliveInitialDelay));
}
