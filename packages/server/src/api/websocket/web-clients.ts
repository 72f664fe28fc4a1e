/**
 * Serves clients that come over a WebSocket, such as pages. They speak the peer protocol, to a `TcpNetwork` of their own
 * that listens nowhere and admits only the role `client` (I1040). Their number and memory count as HTTP's (I1041).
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
  /** Made for the first client, since it has a timer. */
  #network: TcpNetwork | undefined;

  /** `options`: those of the peer port. */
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

  /** Browsers hide the response to a WebSocket's request from the page. So its developer finds the reason in the log. */
  noteRefusal(request: IncomingMessage, why: string): void {
    if (!offers(request, CLIENT_PROTOCOL)) return;
    const { socket, url = "" } = request;
    const path = (url.split("?")[0] as string).slice(0, SHOWN_CHARS);
    this.#log.write("warn", REFUSED, { from: socket.remoteAddress, path, why });
  }

  /** Call this after the node has stopped, as for the peer port (I1043). */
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
    // Until it has greeted, it is among the first to be closed for room.
    connection.expects(true);
  }

  /** Only a client that was admitted keeps one of the lasting places. */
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
        // The stream watches each piece, where this would watch a whole response.
        stallTimeoutMs: Infinity,
      },
      // Without `challenge` and `markers`, nothing that is meant for members leaves here.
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
