/**
 * The connections of the HTTP server: limits their memory (I100), and decides when their requests begin (I101).
 *
 * A client may send several requests on one connection without waiting for the answers. Node's server passes them on as
 * soon as it has read them, and only keeps the answers in order. So a GET could be carried out before a PUT that was
 * sent earlier, and a client that never reads would fill the memory with answers. Therefore a request begins only when
 * the client has received the previous answer, as RFC 9112 (§9.3.2) requires for requests that change something.
 */
import type { Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { Hangup, MemoryBudget, type Clock, type MemoryAccount } from "@kvorum/core";

const POLL_MS = 10;
/** The memory that Node uses for an open connection, and for a request that has not begun (measured, rounded up). */
export const CONNECTION_BYTES = 16 * 1024;
export const WAITING_REQUEST_BYTES = 4 * 1024;

/**
 * Bodies leave this share of the memory to new connections. A request that the node holds is never cut off, so such
 * requests could otherwise fill the memory, and a health check would find its connection closed.
 */
const SPARE_SHARE = 1 / 32;

/** Connections that wait for the node are not closed for room. Those that last may take this share of both limits (I1041). */
const LASTING_SHARE = 3 / 4;

/**
 * An answer above the first size is written in pieces of the second, because Node reports only the end of a write. The
 * system often takes a smaller one at once, which frees its memory sooner than pieces would.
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
  /** The number of requests that have begun and are not answered. */
  requests = 0;
  #isStopping = false;
  /**
   * For how many reasons the node will stop soon. Requests are still answered, but each answer closes its connection, so
   * that its client opens the next one to another node.
   */
  #reasonsToLeave = 0;
  /** When the last request of a client came. Health checks and metrics do not count. */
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

  /** True when the node will stop soon. */
  get isLeaving(): boolean {
    return this.#reasonsToLeave > 0;
  }

  get bytes(): number {
    return this.#budget.bytes;
  }

  get count(): number {
    return this.#open.size;
  }

  /** The number of connections that were closed to free memory for others. */
  get cut(): number {
    return this.#budget.cut;
  }

  watch(server: Server): void {
    server.on("connection", (socket: Socket) => this.#accept(socket));
  }

  /** Undefined if the connection was closed. */
  of(socket: Socket): Connection | undefined {
    return this.#open.get(socket);
  }

  /** How many connections of one kind fit, if there are no others. */
  roomFor(kind: "request" | "stream" | "websocket"): number {
    const { httpConnectionsMax, httpBytesMax, httpHeaderBytesMax } = this.#limits;
    const bytes = CONNECTION_BYTES + (kind === "websocket" ? 0 : httpHeaderBytesMax);
    return Math.floor(Math.min(httpConnectionsMax, httpBytesMax / bytes) * (kind === "request" ? 1 : LASTING_SHARE));
  }

  /** Lets a connection stay for long, until it closes or {@link endLasting} is called. False if too many do. */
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
   * Lets clients go to other nodes. Resolves when no request has come for `quietMs`, or after {@link LEAVING_MAX} times
   * as long. `takenBack` undoes this call, also after that.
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
   * Refuses new requests. Resolves when all running ones are answered and the system has accepted the answers, or after
   * `graceMs`.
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

  /** Answers the requests that are still running, so that their clients get a reason before their connections are cut. */
  giveUp(): void {
    for (const { running } of this.#open.values()) running?.giveUp();
  }

  /** Node's server waits for connections that have asked for an upgrade, but does not close them. */
  closeAll(): void {
    for (const { socket, outlivesServer } of this.#open.values()) if (!outlivesServer) socket.destroy();
  }

  /**
   * Accepts a connection. If there is no memory left for it, another connection that waits for its client is closed. So
   * health checks and ordinary clients are served even if thousands of connections send nothing.
   */
  #accept(socket: Socket): void {
    const nowMs = this.#clock.monotonicMs();
    const account = this.#budget.open(socket.remoteAddress ?? "", nowMs, () => socket.destroy());
    // Node reports a request only when it has read all headers. So their largest possible size is reserved from the
    // start.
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
  /** Requests that the client has sent before it received the previous answer. */
  readonly #waiting: Begin[] = [];
  #isBusy = false;
  /** Whether pieces of an answer are still to be passed to Node. */
  #isWriting = false;
  /** It carries no requests any more. It is never idle, and a node that stops does not wait for it. */
  isUpgraded = false;
  /** Its new protocol closes it, when the node has stopped. */
  outlivesServer = false;
  readonly hangup = new Hangup();
  /** The request that has begun and is not answered. */
  running: { giveUp(): void; waitNoLonger(): void } | undefined;

  constructor(
    readonly socket: Socket,
    readonly account: MemoryAccount,
    readonly clock: Clock,
    readonly waitingMax: number,
    readonly spareBytes: number,
  ) {}

  /**
   * Calls `begin` now, or when the previous requests are answered. Each request that has begun must call {@link
   * answered} once.
   */
  take(begin: Begin): void {
    if (!this.#isBusy) return this.#begin(begin);
    const hasRoom = this.#waiting.length < this.waitingMax;
    if (hasRoom && this.account.take(WAITING_REQUEST_BYTES, this.clock.monotonicMs())) this.#waiting.push(begin);
    else this.socket.destroy();
  }

  /**
   * Counts received bytes of a body as used memory, until {@link answered} is called. Returns false if the limit is
   * reached.
   */
  received(bytes: number): boolean {
    this.account.moved(bytes);
    return this.account.take(bytes, this.clock.monotonicMs(), this.spareBytes);
  }

  /** Says whether the node is waiting for the client to send more of the request. */
  expects(isMore: boolean): void {
    this.account.wait(isMore ? "peer" : "node", this.clock.monotonicMs());
  }

  /** Sends the body and ends the answer. */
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
    // If the client closes its side, Node sends only what it has been given by then.
    this.socket.prependListener("end", finish);
    next();
  }

  /**
   * The answer was passed to Node. The next request begins when the client has received it. Then `heldBytes`, the
   * memory of this request and its answer, are free again.
   */
  answered(response: ServerResponse, heldBytes: number): void {
    this.running = undefined;
    if (this.isUpgraded) return;
    const unreadBytes = response.writableLength;
    if (unreadBytes === 0 && !this.#isWriting && this.#waiting.length === 0) return this.#end(heldBytes);
    // From now on the node waits for the client to read the answer, whose memory is already counted.
    this.#awaitReader();
    response.once("finish", () => this.#end(heldBytes));
  }

  closed(): void {
    this.account.close();
    this.#waiting.length = 0;
    this.hangup.happen();
  }

  /**
   * Gives the client the time for one piece. Earlier pieces earn it no more: the system's buffers take megabytes even
   * from a client that reads nothing.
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
    // In a later turn, so that a client with many requests ahead does not keep all others waiting.
    setImmediate(() => {
      // The client has disconnected: its next request is not carried out.
      if (!this.socket.destroyed) this.#begin(next);
    });
  }
}
