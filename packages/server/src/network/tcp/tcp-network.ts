/**
 * Implements the core's `Network` interface over TCP. A node opens one connection to each address that it sends
 * requests to, and a second one for gossip if the first is congested. It accepts a limited number of connections from
 * others. Frames that are sent in the same turn of the event loop are normally written together.
 *
 * Replies return on the connection of their request. So two nodes that ask each other have two connections, and each
 * can close and reopen its own when no replies arrive, without waiting for TCP to notice a dead connection.
 *
 * If a frame arrives in one read of the socket, the byte arrays in its message are slices of that read's buffer (at
 * most 64 KiB), and keep the whole buffer in memory. So an array must be copied if it is kept for longer than it takes
 * to handle the message and fsync its data. Copying every frame on arrival would cost more, as measurements showed,
 * because only few are kept.
 */
import { createServer, type Server, type Socket } from "node:net";
import { frameStats, SendTurn, SlabPool, systemClock, type FrameConnectionOptions } from "@kvorum/client/internal";
import { dial } from "@kvorum/client/internal/tls";
import {
  allMessages,
  Faults,
  ampleMemory,
  limits as defaultLimits,
  refusalWords,
  Session,
  ThrottledLog,
  type Address,
  type Certified,
  type Clock,
  type Envelope,
  type Hello,
  type Remote,
  type Message,
  type Network,
  type PortQueue,
  type Proof,
  type SendResult,
  type SessionOwner,
} from "@kvorum/core";
import { formatAddress, parseAddress } from "../../config/address.js";
import { LISTEN_BACKLOG, requestQueue } from "../../base/request-queue.js";
import { ClientRequests } from "./client-requests.js";
import type { TcpNetworkOptions, TcpStats, TransportLimits } from "./tcp-options.js";
import { secureServer } from "../tls/secure-server.js";
import { answerToHttp } from "./http-at-peer-port.js";
import { Obstacles } from "./obstacles.js";
import { OtherReleases } from "./other-releases.js";
import { pipeOver, type OpenPipe, type PeerConnection } from "./peer-connection.js";
import { PeerMemory } from "./peer-memory.js";
import { TcpPeer, type TcpSession } from "./tcp-peer.js";

const SWEEP_INTERVAL_MS = 250;
const KEEP_ALIVE_MS = 10_000;
const REFUSALS_AT_ONCE = 64;

export class TcpNetwork implements Network, SessionOwner<PeerConnection> {
  readonly #options: TcpNetworkOptions;
  readonly #limits: TransportLimits;
  readonly #clock: Clock;
  readonly #outboundOptions: FrameConnectionOptions;
  readonly #inboundOptions: FrameConnectionOptions;
  readonly #peers = new Map<Address, TcpPeer>();
  /**
   * By address, second connections that carry only gossip. One is used while the main connection to that member is
   * congested, where a heartbeat could wait so long that this node seems down.
   */
  readonly #gossipPeers = new Map<Address, TcpPeer>();
  /**
   * All open connections, each with the time when it was opened, so that one can be closed if the other side's
   * handshake does not arrive in time.
   */
  readonly #sessions = new Map<TcpSession, number>();
  readonly #clients = new Map<TcpSession, ClientRequests>();
  readonly #frames = frameStats();
  readonly #turn = new SendTurn();
  readonly #counts = { inbound: 0, framesRefused: 0, malformed: 0, refused: 0, mistakes: 0 };
  #server: Server | undefined;
  #cancelSweep: (() => void) | undefined;
  #whenClosed: (() => void)[] | undefined;
  readonly #memory: PeerMemory;
  readonly #log: ThrottledLog;
  readonly #faults: Faults;
  readonly #otherReleases: OtherReleases;
  readonly #obstacles: Obstacles;

  constructor(options: TcpNetworkOptions) {
    this.#options = options;
    this.#limits = { ...defaultLimits, ...ampleMemory, ...options.limits };
    this.#clock = options.clock ?? systemClock;
    this.#memory = new PeerMemory(this.#limits.peerBytesMax, this.#limits.peerOverdraftBytesMax ?? 0, this.#clock);
    const { log = () => {} } = options;
    this.#log = new ThrottledLog(log, () => this.#clock.monotonicMs());
    this.#faults = options.faults ?? new Faults(log, this.#clock, "peer");
    this.#otherReleases = new OtherReleases(log, options.text, this.#clock);
    this.#obstacles = new Obstacles(log, this.#clock);
    const { frameBytesMax, peerQueueBytesMax, replyQueueBytesMax, replyQueueBytesPause } = this.#limits;
    const onMistake = (error: unknown): void => this.#mistaken(error);
    const common = {
      ...this.#limits,
      messages: allMessages,
      slabs: new SlabPool(options.text),
      turn: this.#turn,
      frameBytesMax,
      onMistake,
    };
    this.#outboundOptions = { ...common, queueBytesMax: peerQueueBytesMax };
    this.#inboundOptions = { ...common, queueBytesMax: replyQueueBytesMax, queueBytesPause: replyQueueBytesPause };
    this.#sweep();
  }

  /**
   * Listens for members and clients. With port 0, the system chooses a free one. Rejects with the system's error if the
   * address is not available.
   */
  listen(host: string, port: number): Promise<{ readonly port: number }> {
    const server = createServer({ noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS }, (socket) =>
      this.#accept(socket),
    );
    if (this.#options.tls !== undefined) secureServer(server, this.#options.tls, this.#obstacles);
    server.on("connection", requestQueue.accepted);
    // Some connections above the limit are accepted, to tell the client why it is refused. Further ones are dropped.
    server.maxConnections = this.#limits.peerConnectionsMax + REFUSALS_AT_ONCE;
    this.#server = server;
    return new Promise((resolve, reject) => {
      const failed = (error: Error): void => {
        // The server never began to listen, so it is forgotten. Otherwise `close` would never finish, because it waits
        // until `#server` is undefined.
        this.#server = undefined;
        reject(error);
      };
      server.once("error", failed);
      server.listen({ host, port, backlog: LISTEN_BACKLOG }, () => {
        const bound = server.address();
        server.off("error", failed);
        // If a connection cannot be accepted, for example because the process has too many open files, the node
        // continues.
        server.on("error", () => {});
        resolve({ port: typeof bound === "object" && bound !== null ? bound.port : port });
      });
    });
  }

  /**
   * Serves the peer protocol on an inbound connection: one to the peer port, or a client's WebSocket on the HTTP port.
   * The caller must limit the number and the memory of such connections.
   */
  adopt(from: Address, open: OpenPipe): TcpSession {
    this.#counts.inbound++;
    const session = this.#open("acceptor", from, this.#inboundOptions, open);
    session.pipe.receivedFrameBytesMax = this.#limits.helloBytesMax;
    return session;
  }

  send(to: Address, envelope: Envelope): SendResult {
    if (this.#whenClosed !== undefined || this.#options.mayDial?.(to) === false) return "closed";
    const clusterId = this.clusterId();
    const overtakes = envelope.message.kind === "gossip" && this.#peers.get(to)?.isCrowded() === true;
    // If the main connection is congested, gossip is also sent on a second one, where it need not wait. It is still
    // sent on the main connection too, so nothing depends on the second. It does no harm if gossip arrives twice.
    if (overtakes) this.#sessionTo(this.#gossipPeers, to, clusterId)?.send(clusterId, envelope);
    const session = this.#sessionTo(this.#peers, to, clusterId);
    const result = session?.send(clusterId, envelope) ?? "closed";
    if (result !== "taken") this.#counts.framesRefused++;
    return result;
  }

  atTurnsEnd(run: () => void): void {
    this.#turn.before(run);
  }

  /**
   * Closes the outbound connection to an address, so that the next message opens a new one at once. Only tests call it.
   */
  forget(address: Address): void {
    const peer = this.#peers.get(address);
    peer?.session?.pipe.destroy("forgotten");
    peer?.forgive();
  }

  get obstacle(): string | undefined {
    return this.#obstacles.latest;
  }

  get queued(): number {
    return requestQueue.taken;
  }

  get portQueue(): PortQueue {
    return requestQueue;
  }

  obstacleAt(address: Address): string | undefined {
    return this.#obstacles.at(address);
  }

  /** The memory of the peer port's inbound connections, plus the bytes that wait to be sent on outbound ones. */
  get memoryBytes(): number {
    let bytes = this.#memory.bytes;
    for (const { pipe } of this.#sessions.keys()) if (pipe.memory === undefined) bytes += pipe.queuedBytes;
    return bytes;
  }

  get stats(): TcpStats {
    const { inbound } = this.#counts;
    const { bytes: heldBytes, cut } = this.#memory;
    return { ...this.#frames, ...this.#counts, heldBytes, cut, inbound, outbound: this.#sessions.size - inbound };
  }

  /**
   * Stops listening, and closes all connections. Frames that are queued for sending get at most `lingerMs` to leave,
   * and no further incoming messages are delivered. Calls `done` when all is closed.
   */
  close(done: () => void): void {
    if (this.#whenClosed !== undefined) {
      this.#whenClosed.push(done);
      return this.#finishClose();
    }
    // Clients' requests that still wait in the request queue are passed to the node first, so that it can respond to
    // them. On closing, each client is told which requests this node has read, and those include the waiting ones.
    // Without a response, the client could not tell whether they have taken effect.
    for (const requests of this.#clients.values()) requests.proceed();
    this.#whenClosed = [done];
    for (const session of this.#sessions.keys()) session.leave();
    const server = this.#server;
    if (server?.listening !== true) return this.#finishClose();
    server.close(() => {
      this.#server = undefined;
      this.#finishClose();
    });
  }

  // The following methods implement `SessionOwner`. A session runs the peer protocol on one connection. It calls them
  // to get this node's part of the handshake, and to report the messages that arrive and the connection's end.

  hello(to?: Address | Hello): Hello {
    return this.#options.hello(to);
  }

  challenge(hello: Hello): Hello | undefined {
    return this.#options.handler.challenge?.(hello);
  }

  prove(own: Hello, answer: Hello): Proof | undefined {
    return this.#options.handler.prove?.(own, answer);
  }

  markers(): readonly Message[] | undefined {
    return this.#options.handler.markers?.();
  }

  clusterId(): bigint {
    return this.#options.clusterId();
  }

  admit(hello: Hello, certified?: Certified, own?: Hello, remote?: Remote): string | undefined {
    const connectionsMax = Math.min(this.#limits.peerConnectionsMax, this.#memory.connectionsMax);
    const from = { address: remote?.address, isWebSocket: remote?.isWebSocket, hangup: remote?.hangup, connectionsMax };
    return this.#nameProblem(hello, certified) ?? this.#options.handler.admit(hello, certified, own, from);
  }

  doubt(hello: Hello, certified?: Certified, own?: Hello, remote?: Remote): string | undefined {
    return this.#nameProblem(hello, certified) ?? this.#options.handler.doubt?.(hello, own, remote);
  }

  sought(hello: Hello, certified?: Certified): string | undefined {
    return this.#nameProblem(hello, certified) === undefined ? this.#options.handler.sought?.(hello) : undefined;
  }

  greeted(session: TcpSession): void {
    if (session.side === "opener") return;
    const { frameBytesMax, clientFrameBytesMax } = this.#limits;
    const isMember = session.hello.role === "member";
    session.pipe.receivedFrameBytesMax = isMember ? frameBytesMax : clientFrameBytesMax;
    if (session.hello.role === "client")
      this.#clients.set(session, new ClientRequests(session, this.#options.handler, this.#clock));
    // A member has connected to this node, as each member does when it starts. That is a sign that a member which was
    // unreachable may be back, so the backoff after failed attempts to connect ends for all addresses.
    if (isMember) for (const peer of this.#peers.values()) peer.endPause(this.#clock.monotonicMs());
  }

  receive(envelope: Envelope, session: TcpSession): void {
    const requests = this.#clients.get(session);
    if (requests !== undefined) return requests.receive(envelope);
    // While new connections wait to be accepted, reading of other members' requests pauses. Those members can usually
    // reach a quorum without this node, so they do not slow down for it, and their writes alone could keep it too busy
    // to accept connections.
    if (requestQueue.isCrowded && session.side === "acceptor" && envelope.message.kind !== "gossip")
      session.pipe.pauseWhileAccepting();
    this.#options.handler.receive(envelope, session);
  }

  /**
   * The reason to give for a rejected connection. That is normally `refusal`. But the node's core cannot tell a
   * certificate that TLS has rejected from a missing one, so for a rejected certificate this gives the reason from TLS.
   */
  causeOf(session: TcpSession, refusal: string): string {
    const why = session.handshake.refusal === "unauthorized" ? session.pipe.distrust : undefined;
    return why === undefined ? refusal : `${refusalWords.distrusted} of the connecting side: ${why}`;
  }

  refused(session: TcpSession, reason: string, byUs: boolean): void {
    this.#counts.refused++;
    if (session.side === "acceptor" || this.#whenClosed !== undefined) return;
    const kind = session.handshake.refusal;
    if (kind === "distrusted") this.#obstacles.note(session.address, reason);
    if (byUs) this.#lose(session);
    else this.#options.handler.refused(session.address, reason, kind);
  }

  replyLost(session: TcpSession, why: SendResult): void {
    this.#counts.framesRefused++;
    // The other side sends requests without reading the replies. The connection is closed, because the replies fill
    // this node's memory.
    if (why === "full" && session.side === "acceptor") session.pipe.destroy("replies are not read");
  }

  ended(session: TcpSession, reason: string, malformed: boolean): void {
    this.#sessions.delete(session);
    this.#clients.get(session)?.ended();
    this.#clients.delete(session);
    if (malformed) {
      this.#counts.malformed++;
      const who = session.isGreeted ? session.hello : undefined;
      this.#log.write("warn", "a connection sent an invalid message", {
        address: session.address,
        name: who?.name,
        role: who?.role,
        reason,
      });
    }
    if (session.side === "acceptor") this.#counts.inbound--;
    else this.#lose(session);
    this.#finishClose();
  }

  #mistaken(error: unknown): void {
    this.#counts.mistakes++;
    const why = error instanceof Error ? error.stack : String(error);
    this.#faults.report("message-failed", "a message could not be handled; its connection was closed", { why });
  }

  /**
   * With TLS, a member's certificate must carry the name that its greeting claims. Returns the reason for rejecting the
   * connection if it does not. While TLS is optional, a member without a valid certificate is not rejected here.
   */
  #nameProblem({ role, name }: Hello, certified: Certified | undefined): string | undefined {
    const { tls } = this.#options;
    if (tls === undefined || role !== "member" || (tls.isOptional && certified === undefined)) return undefined;
    if (certified?.role === "member" && certified.names.includes(name)) return undefined;
    return `${refusalWords.unauthorized}${name} has no certificate as the member ${name}`;
  }

  /**
   * Tells the node that an outbound connection has ended, and so its unanswered messages are lost. That happens
   * synchronously, before a new connection to the address accepts messages, which the node would otherwise count as
   * lost too. Nothing is reported for a connection that was already replaced, or while the network closes.
   */
  #lose(session: TcpSession): void {
    // The loss of the second connection, for gossip, is not reported, because all that it carries is also sent on the
    // main one.
    this.#gossipPeers.get(session.address)?.leave(session, this.#clock.monotonicMs());
    const isCurrent = this.#peers.get(session.address)?.leave(session, this.#clock.monotonicMs()) === true;
    if (isCurrent && this.#whenClosed === undefined) {
      // If there is a second connection to this address for gossip, it is closed too: the fault that broke the main
      // connection may have silently broken that one as well.
      this.#gossipPeers.get(session.address)?.session?.pipe.destroy("the connection for requests has ended");
      this.#options.handler.lost(session.address, session.mayHaveArrived, session.lastReadThere);
    }
  }

  #sessionTo(peers: Map<Address, TcpPeer>, address: Address, clusterId: bigint): TcpSession | undefined {
    const peer = peers.get(address) ?? this.#meet(peers, address);
    const session = peer?.session;
    if (session?.pipe.open === true && session.greetedAs === clusterId) return session;
    if (peer === undefined || !peer.mayDial(this.#clock.monotonicMs())) return undefined;
    const next = this.#dial(peer);
    // If the old connection is still open, its greeting had another cluster id, from before this node joined. It is
    // closed after its last frames, and not reported as lost.
    session?.pipe.end("replaced by a connection with a new greeting");
    return next;
  }

  #meet(peers: Map<Address, TcpPeer>, address: Address): TcpPeer | undefined {
    const target = parseAddress(address);
    if (target === undefined || target.port === 0) return undefined;
    const peer = new TcpPeer(address, target, this.#limits, this.#options.tls);
    peers.set(address, peer);
    return peer;
  }

  #dial(peer: TcpPeer): TcpSession {
    const socket = dial(peer.target, peer.isSecure ? this.#options.tls?.context : undefined);
    this.#obstacles.dialled(socket, peer.address, peer.target.host, this.#options.tls?.isOptional !== false);
    peer.session = this.#open("opener", peer.address, this.#outboundOptions, pipeOver(socket));
    return peer.session;
  }

  #accept(socket: Socket): void {
    const from = formatAddress({ host: socket.remoteAddress ?? "unknown", port: socket.remotePort ?? 0 });
    // This listener sends an error to a client that speaks HTTP, or the peer protocol of an incompatible release. It is
    // added before the session's, which reads the same bytes, and closes the connection if they are not a valid frame.
    socket.once("data", (first: Buffer) => {
      const answer = answerToHttp(first, this.#options.httpAddress?.() ?? "");
      if (answer !== undefined) socket.write(answer);
      const refusal = this.#otherReleases.refusalFor(first, socket.remoteAddress ?? "unknown");
      if (refusal === undefined || !session.pipe.open) return;
      this.#counts.refused++;
      socket.write(refusal);
      session.pipe.end("the other side is of a release that cannot work with this one");
    });
    const session = this.adopt(from, pipeOver(socket));
    const cut = (): void => session.pipe.destroy("others need the memory of this connection");
    session.pipe.memory = this.#memory.open(socket.remoteAddress ?? "", cut);
    if (this.#counts.inbound > this.#limits.peerConnectionsMax)
      session.refuse("too many connections: try another node");
  }

  #open(side: TcpSession["side"], address: Address, options: FrameConnectionOptions, open: OpenPipe): TcpSession {
    const session: TcpSession = new Session(side, address, this, (handler) => open(options, handler, this.#frames));
    this.#sessions.set(session, this.#clock.monotonicMs());
    return session;
  }

  #sweep(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [session, sinceMs] of this.#sessions) {
      if (!session.isGreeted && nowMs - sinceMs >= this.#limits.helloTimeoutMs) {
        session.pipe.destroy("no handshake was received");
      } else session.pipe.check(nowMs);
    }
    for (const peers of [this.#peers, this.#gossipPeers]) {
      for (const peer of peers.values()) if (peer.isForgettable(nowMs)) peers.delete(peer.address);
    }
    this.#cancelSweep = this.#clock.after(SWEEP_INTERVAL_MS, () => this.#sweep());
  }

  #finishClose(): void {
    if (this.#whenClosed === undefined || this.#sessions.size > 0 || this.#server !== undefined) return;
    this.#cancelSweep?.();
    for (const done of this.#whenClosed.splice(0)) done();
  }
}
