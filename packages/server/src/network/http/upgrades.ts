/**
 * Lets an API change a connection to WebSocket. Until then the API handles the request like any other, and so can
 * reject it with an ordinary error response, for example because of its origin or its token.
 */
import { ServerResponse, type IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { ServerOptions, WebSocket } from "ws";

const upgraded = new WeakSet<IncomingMessage>();

/**
 * Whether to accept a request's `Upgrade` header, after which the server parses nothing more on that connection. Only a
 * WebSocket is accepted, and only on the routes that serve one. curl and Java offer an upgrade to HTTP/2 (h2c) with
 * ordinary requests, whose bodies and following requests must still be parsed.
 */
export function takesUpgrade(request: IncomingMessage): boolean {
  const { method, headers, url = "" } = request;
  const hasBody = headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0;
  if (method === "GET" && !hasBody && headers.upgrade?.toLowerCase() === "websocket" && UPGRADED_PATH.test(url))
    upgraded.add(request);
  return isUpgrade(request);
}

/**
 * The routes that accept a WebSocket. Others ignore an `Upgrade` header, because their long responses need the HTTP
 * server of Node.js to manage the socket, which it no longer does after an upgrade.
 */
const UPGRADED_PATH = /^\/v1\/(?:link|client)(?:\?|$)/;

/** Whether the request was accepted as an upgrade, so that Node.js has handed its socket over to the handler. */
export function isUpgrade(request: IncomingMessage): boolean {
  return upgraded.has(request);
}

/**
 * Creates a response object for an upgrade request, for which Node.js makes none, so that the request can be rejected
 * like any other. Ending that response closes the connection. `head` holds the bytes that were read after the request's
 * headers. If an earlier response is still using the socket, this closes the connection and returns undefined.
 */
export function responseToUpgrade(request: IncomingMessage, socket: Socket, head: Buffer): ServerResponse | undefined {
  socket.on("error", () => socket.destroy());
  if (head.length > 0) socket.unshift(head);
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  try {
    response.assignSocket(socket);
  } catch {
    // The client has sent the upgrade before its previous response was complete, and Node.js can no longer finish that
    // response.
    return void socket.destroy();
  }
  return response.once("finish", () => socket.destroySoon());
}

/**
 * Why this request cannot open the WebSocket at `path`: it has a query, or is not an upgrade. Undefined if neither is
 * so. The other headers of the handshake are validated later, by the {@link Acceptor}.
 */
export function upgradeProblem(request: IncomingMessage, path: string): string | undefined {
  if (request.url?.includes("?") === true) return `${path} takes no parameters`;
  if (isUpgrade(request)) return undefined;
  return (
    `${path} needs a WebSocket, but this request is not an upgrade; a proxy must use HTTP/1.1, and forward the ` +
    "Upgrade and Connection headers"
  );
}

export function offers({ headers }: IncomingMessage, protocol: string): boolean {
  return headers["sec-websocket-protocol"]?.split(",").some((each) => each.trim() === protocol) === true;
}

/**
 * Completes the WebSocket handshake on the request's socket, and passes the open WebSocket to the callback `take`. If
 * the request's headers are invalid, it writes nothing and returns the error message.
 */
export type Acceptor<T> = (request: IncomingMessage, take: T) => string | undefined;

/**
 * Returns a function that completes the handshake of WebSockets with the subprotocol `protocol`. The package `ws` is
 * loaded only now, since many nodes never need it.
 */
export async function webSocketAcceptor(
  protocol: string,
  limits: ServerOptions,
): Promise<Acceptor<(socket: WebSocket) => void>> {
  const { WebSocketServer } = await import("ws");
  const options = { ...limits, noServer: true, clientTracking: false, handleProtocols: () => protocol };
  return (request, take) => {
    const server = new WebSocketServer(options);
    let problem: string | undefined;
    server.on("wsClientError", ({ message }) => (problem = `this opens no WebSocket: ${message}`));
    server.handleUpgrade(request, request.socket, Buffer.alloc(0), take);
    return problem;
  };
}
