/**
 * Serves clients that connect over a WebSocket, such as web pages. They speak the peer protocol to a separate
 * `TcpNetwork`, which listens on no port and admits only the role `client` (I1040). Their connections and memory count
 * against the HTTP server's limits (I1041).
 */
import type { IncomingMessage } from "node:http";
import { limits, ThrottledLog, type Frame, type PipeHandler } from "@kvorum/core";
import type { WebSocket } from "ws";
import { formatAddress } from "../../config/address.js";
import type { Connection } from "../../network/http/connections.js";
import type { HttpContext } from "../../network/http/context.js";
import { offers, webSocketAcceptor, type Acceptor } from "../../network/http/upgrades.js";
import { ConnectionMemory } from "../../network/tcp/peer-memory.js";
import { TcpNetwork } from "../../network/tcp/tcp-network.js";
import type { TcpNetworkOptions, TcpStats } from "../../network/tcp/tcp-options.js";
import type { TcpSession } from "../../network/tcp/tcp-peer.js";
import { PieceStream } from "./piece-stream.js";
import { WebConnection } from "./web-connection.js";

export const CLIENT_PATH = "/v1/client";
export const CLIENT_PROTOCOL = "kvorum-client.1";

const SOCKET_OPTIONS = {
  maxPayload: limits.webClientPieceBytesMax,
  maxFragments: 128,
  maxBufferedChunks: 1_024,
  perMessageDeflate: false,
} as const;

const SHOWN_CHARS = 200;
const REFUSED = "a client's WebSocket was refused";
const ONLY_CLIENTS = `${CLIENT_PATH} admits only clients; members use the port of --listen`;
const TOO_MANY = "too many connections: try another node, or give this one more --memory";

export class WebClients {
  readonly #options: TcpNetworkOptions;
  readonly #http: HttpContext;
  readonly #log: ThrottledLog;
  /**
   * The network that speaks the peer protocol over the WebSockets. It is created only when the first client connects,
   * because it runs a timer.
   */
  #network: TcpNetwork | undefined;

  /** `options` are those with which the node serves the peer protocol over TCP. The WebSockets use an adapted copy. */
  constructor(options: TcpNetworkOptions, http: HttpContext) {
    this.#options = options;
    this.#http = http;
    this.#log = new ThrottledLog(http.log, () => http.clock.monotonicMs());
  }

  get stats(): TcpStats | undefined {
    return this.#network?.stats;
  }

  async acceptor(): Promise<Acceptor<Connection>> {
    const accept = await webSocketAcceptor(CLIENT_PROTOCOL, SOCKET_OPTIONS);
    return (request, connection) => accept(request, (socket) => this.#serve(socket, connection));
  }

  /**
   * Logs why a client's WebSocket request was rejected. Browsers hide that response from the page, so the node's log is
   * where its developer finds the reason.
   */
  noteRefusal(request: IncomingMessage, why: string): void {
    if (!offers(request, CLIENT_PROTOCOL)) return;
    const { socket, url = "" } = request;
    const path = (url.split("?")[0] as string).slice(0, SHOWN_CHARS);
    this.#log.write("warn", REFUSED, { from: socket.remoteAddress, path, why });
  }

  /**
   * Closes the clients' WebSockets. Each client is first told which of its requests was the last that the node has
   * read, so it knows that its later requests had no effect (I1043). Call this after the node has stopped, so that the
   * node's last responses are still sent.
   */
  close(done: () => void): void {
    if (this.#network === undefined) done();
    else this.#network.close(done);
  }

  #serve(socket: WebSocket, connection: Connection): void {
    const { remoteAddress: host = "unknown", remotePort: port = 0 } = connection.socket;
    const stream = new PieceStream(socket, connection);
    const handler: PipeHandler = {
      frame: (frame) => {
        stream.framed();
        if (session.isGreeted) session.frame(frame);
        else this.#greet(session, frame, connection);
      },
      closed: (reason, malformed) =>
        session.closed(stream.violation ?? reason, malformed || stream.violation !== undefined),
    };
    this.#network ??= this.#openNetwork();
    const session: TcpSession = this.#network.adopt(
      formatAddress({ host, port }),
      (options, _, stats) => new WebConnection(stream, options, handler, stats),
    );
    connection.outlivesServer = true;
    // Until the client has sent its greeting, the first frame, the connection is marked as waiting for the client. A
    // client that is slow to greet is then among the first to be disconnected when memory is short.
    connection.expects(true);
  }

  /**
   * Handles a client's first frame, the greeting with its credential. The number of long-lived connections is limited,
   * so the client is refused if no slot is free. It keeps its slot only if the node admits it.
   */
  #greet(session: TcpSession, frame: Frame, connection: Connection): void {
    const { connections, clock } = this.#http;
    const hasPlace = connections.beginLasting(connection);
    if (hasPlace) session.frame(frame);
    else session.refuse(TOO_MANY);
    if (session.isGreeted) {
      session.pipe.memory = new ConnectionMemory(connection.account, clock, connection.spareBytes);
      return;
    }
    connections.endLasting(connection);
    const why = hasPlace ? session.handshake.reason.slice(0, SHOWN_CHARS) : TOO_MANY;
    this.#log.write("warn", REFUSED, { from: connection.socket.remoteAddress, why });
  }

  #openNetwork(): TcpNetwork {
    const { handler, limits: given } = this.#options;
    const connectionsMax = this.#http.connections.roomFor("websocket");
    return new TcpNetwork({
      ...this.#options,
      tls: undefined,
      limits: {
        ...given,
        helloTimeoutMs: limits.webClientWaitMs,
        idleTimeoutMs: limits.webClientIdleMs,
        lingerMs: limits.webClientLingerMs,
        // The network's timeout for a client that reads nothing is off, because `PieceStream` has its own for the
        // writing of each WebSocket message.
        stallTimeoutMs: Infinity,
      },
      // Unlike the peer port's handler, this one has no `challenge`, which asks a member to prove that it has the
      // cluster's key, and no `markers`, which tell a member to take its snapshot for a backup. Those messages are for
      // members, and must never be sent to a WebSocket client.
      handler: {
        admit: (hello, certified, own, remote) =>
          hello.role === "client" ? handler.admit(hello, certified, own, { ...remote, connectionsMax }) : ONLY_CLIENTS,
        receive: (envelope, link) => handler.receive(envelope, link),
        refused: () => {},
        lost: () => {},
      },
    });
  }
}
