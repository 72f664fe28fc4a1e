/** The sockets of a client on Node.js, Bun and Deno. */
import type { IncomingMessage } from "node:http";
import { dial } from "../tls/dial.js";
import { secureContextOf } from "../tls/secure-context.js";
import type { TlsOptions } from "../tls/tls-options.js";
import { globalWebSockets } from "./global-web-sockets.js";
import type { OpenPeerSocket, OpenWebSocket, StandardWebSocket } from "./types.js";

interface Ws {
  readonly default: new (
    url: string,
    protocol: string,
    options: object,
  ) => StandardWebSocket & { on(event: "upgrade", listener: (response: IncomingMessage) => void): unknown };
}

/**
 * Returns a function that opens TCP or TLS sockets to peer ports. The sockets do not keep the process alive, so that an
 * idle client lets it exit. `ClientSession` keeps it alive while calls are pending. If the client has an access token
 * (`hasToken`), the dates, chain and key usage of its own certificate in `tls` are not checked, because members then
 * ignore that certificate.
 */
export async function peerSockets(tls: TlsOptions | undefined, hasToken: boolean): Promise<OpenPeerSocket> {
  const secure = tls && secureContextOf(tls, hasToken);
  return (target) => {
    const socket = dial(target, secure).unref();
    // Call `unref` again once the socket is connected, because Node may have replaced its underlying handle while
    // connecting, and the new handle would keep the process alive.
    return socket.once("connect", () => socket.unref());
  };
}

/**
 * Returns a function that opens WebSockets, on Node.js with the package `ws` if that is installed. Bun and Deno always
 * use their built-in WebSocket. Unlike Node's own WebSocket, `ws` lets the process exit, supports the option `tls`, and
 * reports why a connection has failed to open.
 */
export async function webSockets(tls: TlsOptions | undefined, hasToken: boolean): Promise<OpenWebSocket> {
  const ws = await loadWs();
  if (ws === undefined) return globalWebSockets(tls, "install the package ws (npm install ws)");
  const options = { perMessageDeflate: false, ...(tls && { secureContext: secureContextOf(tls, hasToken) }) };
  return (url, protocol) => {
    const socket = new ws.default(url, protocol, options);
    socket.on("upgrade", (response) => response.socket.unref());
    return socket;
  };
}

async function loadWs(): Promise<Ws | undefined> {
  if ("Bun" in globalThis || "Deno" in globalThis) return undefined;
  // The module's name is computed, so that bundlers neither include the optional package nor complain that it is
  // missing.
  const name = ["w", "s"].join("");
  return import(/* webpackIgnore: true */ /* @vite-ignore */ name).catch(() => undefined) as Promise<Ws | undefined>;
}
