/**
 * The connections of the HTTP server: limits their memory (I100), and decides when their requests begin (I101).
 *
 * A client may send several requests on one connection without waiting for the responses (pipelining). The server of
 * Node.js passes them on as soon as it has read them, and only keeps the responses in order. So a GET could run before
 * a PUT that was sent earlier, and a client that never reads would fill the memory with responses. Therefore a request
 * begins only when the operating system has accepted the previous response for sending, which keeps them in sequence,
 * as RFC 9112 (§9.3.2) requires for requests that change something.
 */
import type { Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { Hangup, MemoryBudget, type Clock, type MemoryAccount } from "@kvorum/core";

const POLL_MS = 10;
/**
 * The bytes of memory that Node.js uses for an open connection (measured, rounded up). They count toward the memory
 * limit for HTTP connections.
 */
export const CONNECTION_BYTES = 16 * 1024;
/** The bytes of memory that Node.js uses for a pipelined request that has not begun (measured, rounded up). */
export const WAITING_REQUEST_BYTES = 4 * 1024;

/**
 * The fraction of the memory limit for HTTP connections that request bodies may not use, so that it stays free for new
 * connections. A connection whose request is running is not normally closed to make room. So the bodies of running
 * requests could otherwise fill that memory, and the connection of a health check would be rejected.
 */
const SPARE_SHARE = 1 / 32;

/**
 * The fraction of the limits on connections and on their memory that long-lived ("lasting") connections may use, such
 * as watchers and WebSockets. They never count as idle, and so are not normally closed to make room for others. They
 * must therefore leave some room for ordinary requests (I1041).
 */
const LASTING_SHARE = 3 / 4;

/**
 * A response larger than `WHOLE_BYTES_MAX` is written in pieces of `PIECE_BYTES`. Node.js reports only the end of a
 * write, so only pieces show whether the client is still reading. A smaller response is written in one call: the kernel
 * often accepts all of it at once, which frees its memory sooner.
 */
const WHOLE_BYTES_MAX = 2 * 1024 * 1024;
const PIECE_BYTES = 64 * 1024;

type Begin = () => void;

export interface ConnectionLimits {
  readonly httpBytesMax: number;
  readonly httpShareBytesMax: number;
  readonly httpOverdraftBytesMax: number;
  readonly httpConnectionsMax: number;
  readonly httpHeaderBytesMax: number;
  readonly httpPipelinedMax: number;
}
const LEAVING_MAX = 10;

export class Connections {
  readonly #limits: ConnectionLimits;
  readonly #clock: Clock;
  readonly #budget: MemoryBudget;
  readonly #open = new Map<Socket, Connection>();
  readonly #lasting = new Map<Connection, number>();
  #lastingBytes = 0;
  /** The number of requests that have begun and have no response yet. */
  requests = 0;
  #isStopping = false;
  /**
   * The number of calls of {@link leave}, each of which announces that the node will stop soon, that have not been
   * taken back. While there is one, requests are still served, but each response closes its connection, so that the
   * client opens its next connection to another node.
   */
  #reasonsToLeave = 0;
  /**
   * When the last request of a client began, on the monotonic clock. {@link leave} uses it to tell when clients have
   * stopped sending requests, so that the node can stop. Requests that the metrics do not count, such as health checks,
   * scrapes and watches, do not set it.
   */
  askedAtMs = 0;

  constructor(limits: ConnectionLimits, clock: Clock) {
    this.#limits = limits;
    this.#clock = clock;
    const overdraft = { connections: 1, bytesMax: limits.httpOverdraftBytesMax };
    this.#budget = new MemoryBudget(limits.httpBytesMax, limits.httpShareBytesMax, overdraft);
  }

  /** True when the node is stopping. New requests are then refused. */
  get isStopping(): boolean {
    return this.#isStopping;
  }

  /**
   * True while the node has announced that it will stop soon. It still serves requests, but closes each connection
   * after its response, so that clients move to other nodes.
   */
  get isLeaving(): boolean {
    return this.#reasonsToLeave > 0;
  }

  get bytes(): number {
    return this.#budget.bytes;
  }

  get count(): number {
    return this.#open.size;
  }

  /** The number of connections that were closed to make room for others, at the limit on memory or on connections. */
  get cut(): number {
    return this.#budget.cut;
  }

  watch(server: Server): void {
    server.on("connection", (socket: Socket) => this.#accept(socket));
  }

  /** The connection of this socket; undefined if it was closed. */
  of(socket: Socket): Connection | undefined {
    return this.#open.get(socket);
  }

  /**
   * How many connections of this kind fit into the limits on connections and on their memory, if there are no others.
   * Streams and WebSockets, which are long-lived, may use only a share of those limits. The APIs derive their own
   * limits from this number, such as how many requests one user of a grant may have open.
   */
  roomFor(kind: "request" | "stream" | "websocket"): number {
    const { httpConnectionsMax, httpBytesMax, httpHeaderBytesMax } = this.#limits;
    const bytes = CONNECTION_BYTES + (kind === "websocket" ? 0 : httpHeaderBytesMax);
    return Math.floor(Math.min(httpConnectionsMax, httpBytesMax / bytes) * (kind === "request" ? 1 : LASTING_SHARE));
  }

  /**
   * Counts a connection, such as a WebSocket, toward the share of the limits that long-lived connections may use
   * (`LASTING_SHARE`), until it closes or {@link endLasting} is called. Returns false, and does not count it, if it is
   * closed or that share is used up.
   */
  beginLasting(connection: Connection): boolean {
    this.endLasting(connection);
    const { httpConnectionsMax, httpBytesMax, httpHeaderBytesMax } = this.#limits;
    const bytes = CONNECTION_BYTES + (connection.isUpgraded ? 0 : httpHeaderBytesMax);
    const isFull =
      this.#lasting.size >= httpConnectionsMax * LASTING_SHARE ||
      this.#lastingBytes + bytes > httpBytesMax * LASTING_SHARE;
    if (isFull || !this.#open.has(connection.socket)) return false;
    this.#lasting.set(connection, bytes);
    this.#lastingBytes += bytes;
    return true;
  }

  endLasting(connection: Connection): void {
    this.#lastingBytes -= this.#lasting.get(connection) ?? 0;
    this.#lasting.delete(connection);
  }

  /**
   * Prepares a shutdown: from now on each response closes its connection, so that clients move to other nodes. Resolves
   * when no request has begun for `quietMs`, or at the latest after {@link LEAVING_MAX} times as long. Requests that
   * the metrics do not count, such as health checks, do not prolong that wait. Aborting `takenBack` ends the wait and
   * undoes this call, even after the promise has resolved.
   */
  leave(quietMs: number, takenBack?: AbortSignal): Promise<void> {
    this.#reasonsToLeave++;
    takenBack?.addEventListener("abort", () => this.#reasonsToLeave--);
    const beganMs = this.#clock.monotonicMs();
    return new Promise((resolve) => {
      const look = (): void => {
        const nowMs = this.#clock.monotonicMs();
        const isQuiet = nowMs - Math.max(beganMs, this.askedAtMs) >= quietMs;
        if (isQuiet || nowMs - beganMs >= quietMs * LEAVING_MAX || takenBack?.aborted === true) resolve();
        else this.#clock.after(POLL_MS, look);
      };
      look();
    });
  }

  /**
   * Sets {@link isStopping}, so that the APIs reject new requests from now on. Resolves when all running requests have
   * their responses and the kernel has accepted those bytes, or after `graceMs`. It does not wait for the unsent bytes
   * of WebSockets.
   */
  drain(graceMs: number): Promise<void> {
    this.#isStopping = true;
    const endMs = this.#clock.monotonicMs() + graceMs;
    return new Promise((resolve) => {
      const look = (): void => {
        if (this.#isQuiet() || this.#clock.monotonicMs() >= endMs) resolve();
        else this.#clock.after(POLL_MS, look);
      };
      look();
    });
  }

  /**
   * For a node that is stopping: fails the requests that are still running, so that their clients get an error that
   * says why, before their connections are closed.
   */
  giveUp(): void {
    for (const { running } of this.#open.values()) running?.giveUp();
  }

  /**
   * Closes all connections except the WebSockets marked `outlivesServer`, which are closed after the node has stopped.
   * This is needed because a closing server of Node.js waits for upgraded connections (WebSockets), but does not close
   * them itself.
   */
  closeAll(): void {
    for (const { socket, outlivesServer } of this.#open.values()) if (!outlivesServer) socket.destroy();
  }

  /**
   * Accepts a connection. If the limit on connections or on their memory is reached, another connection is closed to
   * make room: that of a slow client, an idle one, or one from another address that holds more than its share of the
   * memory. The new one is closed only if that does not make enough room. So health checks and ordinary clients are
   * served even if thousands of connections send nothing.
   */
  #accept(socket: Socket): void {
    const nowMs = this.#clock.monotonicMs();
    const account = this.#budget.open(socket.remoteAddress ?? "", nowMs, () => socket.destroy());
    // Node.js reports a request only when it has read all headers, so their bytes cannot be counted as they arrive.
    // Their largest possible size is reserved from the start instead.
    const headBytes = CONNECTION_BYTES + this.#limits.httpHeaderBytesMax;
    const isBelowMax = this.#open.size < this.#limits.httpConnectionsMax || this.#budget.cutOne(account, nowMs);
    if (!isBelowMax || !account.take(headBytes, nowMs)) {
      account.close();
      socket.destroy();
      return;
    }
    const { httpPipelinedMax, httpBytesMax } = this.#limits;
    const connection = new Connection(socket, account, this.#clock, httpPipelinedMax, httpBytesMax * SPARE_SHARE);
    this.#open.set(socket, connection);
    socket.once("close", () => {
      this.#open.delete(socket);
      this.endLasting(connection);
      connection.closed();
    });
  }

  #isQuiet(): boolean {
    if (this.requests > 0) return false;
    for (const { socket, isUpgraded } of this.#open.values())
      if (socket.writableLength > 0 && !isUpgraded) return false;
    return true;
  }
}

export class Connection {
  /** Pipelined requests, in order: those that arrived before the previous response was sent, and have not begun yet. */
  readonly #waiting: Begin[] = [];
  #isBusy = false;
  /** Whether a large response is being written in pieces, and some of them are still to be passed to Node.js. */
  #isWriting = false;
  /**
   * Whether the connection has become a WebSocket, and so carries no more HTTP requests. It then never counts as idle,
   * and a stopping node does not wait for its output.
   */
  isUpgraded = false;
  /**
   * Whether this WebSocket stays open when the HTTP server closes its connections at a shutdown. It is set for clients
   * that speak the peer protocol, whose connections are closed only after the node has stopped, so that each client is
   * first told which of its requests was the last that the node has read (I1043).
   */
  outlivesServer = false;
  readonly hangup = new Hangup();
  /**
   * The request of this connection that has begun and has no response yet. Through it, the server fails that request at
   * a shutdown, or takes it out of the request queue when the client half-closes the connection.
   */
  running: { giveUp(): void; waitNoLonger(): void } | undefined;

  constructor(
    readonly socket: Socket,
    readonly account: MemoryAccount,
    readonly clock: Clock,
    readonly waitingMax: number,
    readonly spareBytes: number,
  ) {}

  /**
   * Calls `begin` now, or when the earlier requests of this connection have their responses. Closes the connection if
   * the client has pipelined too many requests, or if there is no memory for another. Each request that has begun must
   * call {@link answered} once.
   */
  take(begin: Begin): void {
    if (!this.#isBusy) return this.#begin(begin);
    const hasRoom = this.#waiting.length < this.waitingMax;
    if (hasRoom && this.account.take(WAITING_REQUEST_BYTES, this.clock.monotonicMs())) this.#waiting.push(begin);
    else this.socket.destroy();
  }

  /**
   * Counts received bytes of a body as used memory, until the response has been sent (see {@link answered}). Returns
   * false, and counts nothing, if they do not fit even after slow and idle connections have been closed.
   */
  received(bytes: number): boolean {
    this.account.moved(bytes);
    return this.account.take(bytes, this.clock.monotonicMs(), this.spareBytes);
  }

  /**
   * Records whether the node is waiting for the client to send more, or is itself working on the request. While it
   * waits, the client's speed is measured, because slow clients are disconnected first when memory is short.
   */
  expects(isMore: boolean): void {
    this.account.wait(isMore ? "peer" : "node", this.clock.monotonicMs());
  }

  /**
   * Sends the body and ends the response. A large body is written in pieces, because only the end of each write shows
   * that the client is still reading.
   */
  write(response: ServerResponse, body: Uint8Array | undefined): void {
    if (body === undefined || body.length <= WHOLE_BYTES_MAX) return void response.end(body);
    let at = 0;
    const finish = (): void => {
      this.#isWriting = false;
      this.socket.off("end", finish);
      response.end(body.subarray(at));
    };
    const next = (error?: Error | null): void => {
      if (error || !this.#isWriting) return;
      this.#awaitReader();
      if (body.length - at <= PIECE_BYTES) return finish();
      at += PIECE_BYTES;
      response.write(body.subarray(at - PIECE_BYTES, at), next);
    };
    this.#isWriting = true;
    // If the client half-closes the connection (the event `end`), Node.js sends only the bytes that were already
    // written to the response. So `finish` must write the whole rest of the body before Node's own listener runs.
    this.socket.prependListener("end", finish);
    next();
  }

  /**
   * Call this when the response has been passed to Node.js. Once the operating system has accepted all its bytes for
   * sending, `heldBytes` (the memory of the request and its response) are released, and the connection's next request
   * begins. For a connection that has become a WebSocket, neither happens.
   */
  answered(response: ServerResponse, heldBytes: number): void {
    this.running = undefined;
    if (this.isUpgraded) return;
    const unreadBytes = response.writableLength;
    if (unreadBytes === 0 && !this.#isWriting && this.#waiting.length === 0) return this.#end(heldBytes);
    // The operating system may not have accepted the whole response yet. Until it has, the connection counts as waiting
    // for the client to read, and keeps the response's memory.
    this.#awaitReader();
    response.once("finish", () => this.#end(heldBytes));
  }

  closed(): void {
    this.account.close();
    this.#waiting.length = 0;
    this.hangup.happen();
  }

  /**
   * Restarts the measurement of how fast the client reads, by which slow clients are disconnected first when memory is
   * short. If a large response is being written in pieces, the client is allowed the time to read one piece. Earlier
   * pieces give it no credit, because the kernel's buffers accept megabytes even for a client that reads nothing.
   */
  #awaitReader(): void {
    this.account.wait("peer", this.clock.monotonicMs());
    if (this.#isWriting) this.account.moved(PIECE_BYTES);
  }

  #begin(begin: Begin): void {
    this.#isBusy = true;
    this.account.wait("node", this.clock.monotonicMs());
    begin();
  }

  #end(heldBytes: number): void {
    this.account.release(heldBytes);
    const next = this.#waiting.shift();
    this.#isBusy = next !== undefined;
    if (next === undefined) return this.account.wait("nothing", this.clock.monotonicMs());
    this.account.release(WAITING_REQUEST_BYTES);
    // The next request begins in a later turn of the event loop, so that a client with many pipelined requests does not
    // keep all other clients waiting.
    setImmediate(() => {
      // If the client has disconnected meanwhile, its next request is not executed.
      if (!this.socket.destroyed) this.#begin(next);
    });
  }
}
