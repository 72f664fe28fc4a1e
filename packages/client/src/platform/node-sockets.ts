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

/** An idle client must not keep the process alive; ClientSession does that while calls wait. So these sockets do not. */
export async function peerSockets(tls: TlsOptions | undefined, hasToken: boolean): Promise<OpenPeerSocket> {
  const secure = tls && secureContextOf(tls, hasToken);
  return (target) => {
    const socket = dial(target, secure).unref();
    // Node may use another handle after connecting.
    return socket.once("connect", () => socket.unref());
  };
}

/** Prefers the package `ws`. Unlike Node's own WebSocket, it lets the process end, takes `tls`, and tells why an opening has failed. */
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
  // A computed name, so that bundlers neither include the package nor miss it.
  const name = ["w", "s"].join("");
  return import(/* webpackIgnore: true */ /* @vite-ignore */ name).catch(() => undefined) as Promise<Ws | undefined>;
}
