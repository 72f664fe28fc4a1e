/**
 * Adds TLS to an existing plain server, without that server having to know. It is used for the HTTP server and for the
 * peer port.
 */
import type { Server, Socket } from "node:net";
import { createServer } from "node:tls";
import type { SecureContextOptions, TLSSocket } from "node:tls";

/**
 * The first byte of every connection with TLS. Plain HTTP and the peer protocol begin with a letter, so one port can
 * serve connections with and without TLS.
 */
const TLS_RECORD = 0x16;
/**
 * The timeout for an inbound TLS handshake. It is long, because a device on a slow network needs several seconds just
 * to transfer the certificates.
 */
const HANDSHAKE_TIMEOUT_MS = 20_000;
/**
 * How many TLS handshakes may be in progress at once. Above this number, the oldest is closed, so that clients which
 * never finish theirs can neither fill the memory nor keep new ones out.
 */
const HANDSHAKES_MAX = 1_024;

export interface TlsForServer {
  /** Calls `use` with the current certificates, and again with all later ones. */
  follow(use: (options: SecureContextOptions) => void): void;
  /** Whether connections without TLS are served too, while a cluster is switching to TLS node by node. */
  readonly isOptional: boolean;
}

/** Is told the result of each inbound TLS handshake, so that failures can be logged. */
export interface HandshakeWatcher {
  accepted(socket: TLSSocket): void;
  handshakeFailed(error: Error, from: string): void;
}

/**
 * Makes the existing `connection` listeners of `server` receive TLS sockets, once their handshake is complete. A client
 * certificate is requested but not required: `certifiedBy` tells whether a socket has a valid one. If TLS is optional,
 * the listeners also receive the plain sockets of clients that use none.
 */
export function secureServer(server: Server, tls: TlsForServer, watcher: HandshakeWatcher): void {
  const serve = server.listeners("connection") as ((socket: Socket) => void)[];
  const begin = (socket: Socket): void => {
    for (const each of serve) each.call(server, socket);
  };
  const greeting = new Map<string, Socket>();
  let allowsHalfOpen = false;
  const secure = createServer({
    requestCert: true,
    rejectUnauthorized: false,
    handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    ALPNProtocols: ["http/1.1"],
  });
  tls.follow((options) => secure.setSecureContext(options));
  secure.on("tlsClientError", (error, socket) => {
    watcher.handshakeFailed(error, socket.remoteAddress ?? "");
    socket.destroy();
  });
  secure.on("secureConnection", (socket) => {
    socket.allowHalfOpen = allowsHalfOpen;
    greeting.delete(nameOf(socket));
    watcher.accepted(socket);
    begin(socket);
  });
  const greet = (socket: Socket): void => {
    const name = nameOf(socket);
    greeting.set(name, socket);
    socket.once("close", () => greeting.delete(name));
    const [oldest] = greeting.values();
    if (greeting.size > HANDSHAKES_MAX) oldest?.destroy();
    // Half-open sockets are not allowed during the handshake. A client that distrusts the certificate closes its side,
    // and the socket would otherwise stay open and delay the node's shutdown.
    allowsHalfOpen = socket.allowHalfOpen;
    socket.allowHalfOpen = false;
    secure.emit("connection", socket);
  };
  server.removeAllListeners("connection");
  server.on("connection", (socket: Socket) => {
    if (tls.isOptional) afterFirstByte(socket, (byte) => (byte === TLS_RECORD ? greet(socket) : begin(socket)));
    else greet(socket);
  });
}

function nameOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`;
}

/**
 * Calls `decide` with the connection's first byte, which shows whether it uses TLS, and leaves that byte to be read.
 * Closes the socket if none arrives in time.
 */
function afterFirstByte(socket: Socket, decide: (byte: number | undefined) => void): void {
  const failed = (): void => void socket.destroy();
  socket.setTimeout(HANDSHAKE_TIMEOUT_MS, failed);
  socket.on("error", failed);
  socket.once("readable", () => {
    const first = socket.read(1) as Buffer | null;
    if (first === null) return failed();
    socket.unshift(first);
    socket.setTimeout(0);
    socket.off("timeout", failed);
    socket.off("error", failed);
    decide(first[0]);
  });
}
