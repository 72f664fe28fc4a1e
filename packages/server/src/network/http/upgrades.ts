/** Lets an API change a connection to WebSocket. Until then the request is like any other, with its checks and its errors. */
import { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { ServerOptions, WebSocket } from "ws";

/**
 * A server that listens for upgrades stops parsing after each request that offers one. But curl and Java offer h2c
 * with ordinary requests, which have bodies and successors. Node 20 has no `shouldUpgradeCallback`, and decides by
 * the property `upgrade`.
 */
export class UpgradableRequest extends IncomingMessage {
  /** Only declared, because the constructor of the base class sets it. */
  declare private offersUpgrade: boolean | null;

  get upgrade(): boolean {
    if (this.offersUpgrade !== true) return false;
    const { method, headers, url = "" } = this;
    if (method !== "GET") return method === "CONNECT";
    const hasBody = headers["transfer-encoding"] !== undefined || Number(headers["content-length"] ?? 0) > 0;
    return !hasBody && headers.upgrade?.toLowerCase() === "websocket" && UPGRADED_PATH.test(url);
  }

  set upgrade(isOffered: boolean | null) {
    this.offersUpgrade = isOffered;
  }
}

/** Other routes ignore the offer. Their long answers need the parts of Node's server that an upgrade takes away. */
const UPGRADED_PATH = /^\/v1\/(?:link|client)(?:\?|$)/;

/** Whether Node has left the request's socket to its handler. */
export function isUpgrade(request: IncomingMessage): boolean {
  return request instanceof UpgradableRequest && request.upgrade;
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
