/** Lets a door change a connection to WebSocket. Until then the request is like any other, with its checks and its errors. */
import { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";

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
const UPGRADED_PATH = /^\/v1\/link(?:\?|$)/;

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
