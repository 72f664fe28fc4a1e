/** Opens WebSockets with the runtime's built-in `WebSocket` class. */
import type { TlsOptions } from "../tls/tls-options.js";
import type { OpenWebSocket, StandardWebSocket } from "./types.js";

type Constructor = new (url: string, protocol: string) => StandardWebSocket;

/**
 * Returns a function that opens the runtime's built-in WebSocket.
 * @throws Error if the runtime has none, or if `tls` is given, which it cannot use. The message ends with the advice
 * `remedy`.
 */
export function globalWebSockets(tls: TlsOptions | undefined, remedy: string): OpenWebSocket {
  const { WebSocket } = globalThis as unknown as { readonly WebSocket?: Constructor };
  if (WebSocket === undefined) throw new Error(`a URL needs a WebSocket, which this runtime lacks: ${remedy}`);
  if (tls !== undefined) throw new Error(`this runtime's WebSocket takes no option tls: leave it out, or ${remedy}`);
  return (url, protocol) => new WebSocket(url, protocol);
}
