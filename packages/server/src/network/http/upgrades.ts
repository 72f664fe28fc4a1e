/** Lets an API change a connection to WebSocket. Until then the request is like any other, with its checks and its errors. */
import { ServerResponse, type IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import type { ServerOptions, WebSocket } from "ws";

const upgraded = new WeakSet<IncomingMessage>();

/**
 * Whether to accept a request's offer of an upgrade, after which the server parses no further request. curl and Java
 * offer h2c with ordinary requests, which have bodies and successors.
 */
export function takesUpgrade(request: IncomingMessage): boolean {
  const { method, headers, url = "" } = request;
  const hasBody = headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0;
  if (method === "GET" && !hasBody && headers.upgrade?.toLowerCase() === "websocket" && UPGRADED_PATH.test(url))
    upgraded.add(request);
  return isUpgrade(request);
}

/** Other routes ignore the offer. Their long answers need the parts of Node's server that an upgrade takes away. */
const UPGRADED_PATH = /^\/v1\/(?:link|client)(?:\?|$)/;

/** Whether Node has left the request's socket to its handler. */
export function isUpgrade(request: IncomingMessage): boolean {
  return upgraded.has(request);
}

/** Node makes no response for such a request. This one closes the connection. `head`: the bytes behind the request. */
export function responseToUpgrade(request: IncomingMessage, socket: Socket, head: Buffer): ServerResponse | undefined {
  socket.on("error", () => socket.destroy());
  if (head.length > 0) socket.unshift(head);
  const response = new ServerResponse(request);
  response.shouldKeepAlive = false;
  try {
    response.assignSocket(socket);
  } catch {
    // The client has not waited for its previous answer, which Node can't finish any more.
    return void socket.destroy();
  }
  return response.once("finish", () => socket.destroySoon());
}

/** What keeps a request for the WebSocket at `path` from being one. */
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

/** Answers the request on its socket. Returns what is wrong with its headers, if it has written nothing for that reason. */
export type Acceptor<T> = (request: IncomingMessage, take: T) => string | undefined;

/** `ws` is loaded only now, since many nodes never need it. */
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
