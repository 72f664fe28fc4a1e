/**
 * Serves clients that come over a WebSocket, such as pages. They speak the peer protocol, to a `TcpNetwork` of their own
 * that listens nowhere and admits only the role `client` (I1040). Their number and memory count as HTTP's (I1041).
 */
import type { IncomingMessage } from "node:http";
import { limits, ThrottledLog } from "@kvorum/core";
import type { Certified, Hello } from "@kvorum/core";
import type { WebSocket } from "ws";
import { formatAddress } from "../config/address.js";
import type { Connection } from "../http/connections.js";
import type { HttpContext } from "../http/context.js";
import { offers, webSocketAcceptor, type Acceptor } from "../http/upgrades.js";
import { ConnectionMemory } from "../transport/peer-memory.js";
import { TcpNetwork } from "../transport/tcp-network.js";
import type { TcpNetworkOptions, TcpStats } from "../transport/tcp-options.js";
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

const ONLY_CLIENTS = `${CLIENT_PATH} admits only clients; members use the port of --listen`;
const TOO_MANY = "too many connections: try another node, or give this one more --memory";

export class WebClients {
  readonly #options: TcpNetworkOptions;
  readonly #http: HttpContext;
  readonly #log: ThrottledLog;
  /** Made for the first client, since it has a timer. */
  #network: TcpNetwork | undefined;
  /** The connection whose greeting is being judged. */
  #greeting: Connection | undefined;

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
    const path = (url.split("?")[0] as string).slice(0, 200);
    this.#log.write("warn", "a client's WebSocket was refused", { from: socket.remoteAddress, path, why });
  }

  /** Call this after the node has stopped, as for the peer port (I1043). */
  close(done: () => void): void {
    if (this.#network === undefined) done();
    else this.#network.close(done);
  }

  #serve(socket: WebSocket, connection: Connection): void {
    const { clock } = this.#http;
    const { socket: carrier, account } = connection;
    const from = formatAddress({ host: carrier.remoteAddress ?? "unknown", port: carrier.remotePort ?? 0 });
    const stream = new PieceStream(socket, carrier, account, clock);
    const handle = (run: () => void): void => {
      if (session.isGreeted) return run();
      this.#greeting = connection;
      run();
      this.#greeting = undefined;
      if (session.isGreeted) session.pipe.memory = new ConnectionMemory(account, clock);
    };
    this.#network ??= this.#openNetwork();
    const session = this.#network.adopt(from, (...given) => new WebConnection(stream, carrier, handle, ...given));
    stream.on("violation", (reason: string) => {
      if (session.pipe.open) this.#log.write("warn", "a connection sent an invalid message", { address: from, reason });
      session.pipe.destroy(reason);
    });
    connection.outlivesServer = true;
    // Until it has greeted, it is among the first to be closed for room.
    connection.expects(true);
  }

  #admit(hello: Hello, certified: Certified | undefined): string | undefined {
    const refusal = hello.role === "client" ? this.#options.handler.admit(hello, certified) : ONLY_CLIENTS;
    if (refusal !== undefined || this.#http.connections.beginLasting(this.#greeting as Connection)) return refusal;
    this.#log.write("warn", "a client's WebSocket was refused", { why: TOO_MANY });
    return TOO_MANY;
  }

  #openNetwork(): TcpNetwork {
    const { handler, limits: given } = this.#options;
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
        admit: (hello, certified) => this.#admit(hello, certified),
        receive: (envelope, link) => handler.receive(envelope, link),
        refused: () => {},
        lost: () => {},
      },
    });
  }
}
