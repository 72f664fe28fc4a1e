/**
 * Presents the binary messages (*pieces*) of a client's WebSocket as one stream of bytes, from which the peer
 * protocol's frames are read. It limits how much memory the client can make this node hold, and detects a client that
 * sends or reads too slowly (I1042).
 */
import { EventEmitter } from "node:events";
import { limits } from "@kvorum/core";
import type { WebSocket } from "ws";
import type { Connection } from "../../network/http/connections.js";

const PIECE_BYTES = limits.webClientPieceBytesMax;
/**
 * The bytes of memory that Node.js is assumed to use for each chunk read from the socket, in addition to its content.
 * They are charged to the connection's memory budget, so that many tiny chunks cannot hold memory unnoticed.
 */
const CHUNK_BYTES = 256;
/**
 * The bytes that are buffered for a client's WebSocket are charged to the connection's memory budget in steps of this
 * size, rounded down, so that ordinary small requests need no accounting.
 */
const STEP_BYTES = 16 * 1024;
/**
 * The limit for the bytes from a client's socket that the library `ws` has not yet delivered as a WebSocket message. A
 * client that exceeds it is disconnected. It allows for one nearly complete message, the next chunk from the socket,
 * and the overhead of both.
 *
 * A frame of the peer protocol can span many messages, and some of their header bytes count as undelivered until the
 * frame is complete. To leave room for those, the check adds the part of the frame that was already delivered to this
 * limit.
 */
const UNDELIVERED_BYTES_MAX = 4 * PIECE_BYTES;
/**
 * The size of the header of a short WebSocket frame from a client. For each message, ping or pong, this is subtracted
 * along with the payload from the count of bytes that wait in the library `ws`, so that headers do not pile up in it.
 */
const HEADER_BYTES = 6;
/**
 * How many pings, pongs and empty messages a client may send in each `webClientPingMs` before its connection is closed,
 * so that it cannot flood the node with messages that carry no request. Browsers send only pongs, but a proxy may ping.
 */
const EMPTY_MAX = 32;

/**
 * Presents the binary messages of a client's WebSocket as a stream of bytes. It stands in for a TCP socket, and has
 * those of a socket's events and methods that `FrameConnection` uses to read and write the peer protocol's frames.
 */
export class PieceStream extends EventEmitter {
  readonly connecting = false;
  /**
   * The bytes of all binary messages received so far, by which `FrameConnection` tells whether the client is active.
   * Pongs do not count, so responding to pings does not keep a connection from being closed as idle.
   */
  bytesRead = 0;
  /** If the stream has ended because the client violated the protocol or a limit, the description of that violation. */
  violation: string | undefined;
  readonly #socket: WebSocket;
  /**
   * The bytes received since the last complete frame of the peer protocol, in two counts. Delivered bytes are those
   * that the library `ws` has handed over as messages. Undelivered ones still wait in `ws`, or were WebSocket headers,
   * and are charged to the connection's memory budget. If the sum grows too slowly, the client is disconnected.
   */
  #deliveredBytes = 0;
  #undeliveredBytes = 0;
  /**
   * The sizes of two chunks from the socket, for estimating the connection's memory: the latest chunk (`#chunkBytes`),
   * and the one in which the last frame of the peer protocol ended (`#carriedBytes`). That one may still be in memory,
   * because it can also hold the start of the next message.
   */
  #chunkBytes = 0;
  #carriedBytes = 0;
  /**
   * The number of chunks read from the socket since the last binary WebSocket message. For each, `CHUNK_BYTES` are
   * charged to the connection's memory budget, because a buffered chunk takes more memory than its content.
   */
  #chunks = 0;
  #heldBytes = 0;
  #empties = 0;
  #heardMs: number;
  #pingedMs: number;
  /**
   * When the frame that is being received began, or last grew by `webClientProgressBytes`, and its size at that time.
   * If that is too long ago, the client is disconnected for sending too slowly.
   */
  #grown: { readonly atMs: number; readonly bytes: number } | undefined;
  #writingSinceMs: number | undefined;

  /** `below` is the HTTP connection that has become this WebSocket. */
  constructor(
    socket: WebSocket,
    readonly below: Connection,
  ) {
    super();
    this.#socket = socket;
    this.#heardMs = this.#pingedMs = below.clock.monotonicMs();
    below.socket.prependListener("data", (chunk: Buffer) => this.#arrived(chunk.length));
    below.socket.on("data", () => this.#count());
    socket.on("message", (piece, isBinary) => this.#receive(piece as Buffer, isBinary));
    socket.on("ping", (data) => this.#receiveEmpty(data));
    socket.on("pong", (data) => this.#receiveEmpty(data));
    socket.on("error", ({ message }) => this.#refuse(message));
    socket.on("close", () => this.emit("close"));
  }

  /**
   * Sends the bytes as a series of WebSocket messages of at most `PIECE_BYTES`, each when the previous one was written.
   * The timeout for writing restarts with each message, so that a client that reads slowly stays connected, while one
   * that reads nothing is disconnected.
   */
  write(bytes: Uint8Array, done: (error?: Error | null) => void): void {
    this.#writingSinceMs = this.below.clock.monotonicMs();
    this.#socket.send(bytes.subarray(0, PIECE_BYTES), (error) => {
      this.#writingSinceMs = undefined;
      if (error || bytes.length <= PIECE_BYTES) done(error);
      else this.write(bytes.subarray(PIECE_BYTES), done);
    });
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(): void {
    this.#socket.close(1000);
  }

  destroy(): void {
    this.#socket.terminate();
  }

  /**
   * Call this for each complete frame of the peer protocol. It restarts the counts of the bytes received for the
   * current frame, and the timer that detects a frame which arrives too slowly.
   */
  framed(): void {
    this.#deliveredBytes = this.#undeliveredBytes = 0;
    this.#carriedBytes = this.#chunkBytes;
    this.#grown = undefined;
  }

  /**
   * Sends a ping if one is due, and checks the timeouts. If the client has exceeded one, returns the reason for closing
   * the connection. `isInFrame` says that a frame of the peer protocol is partly received. Call this a few times a
   * second.
   */
  check(nowMs: number, isInFrame: boolean): string | undefined {
    if (nowMs - this.#pingedMs >= limits.webClientPingMs) {
      this.#pingedMs = nowMs;
      this.#empties = 0;
      this.#socket.ping();
    }
    if (nowMs - (this.#writingSinceMs ?? nowMs) >= limits.webClientSilenceMs) return "its responses are not read";
    // While this node has paused reading, the client's silence is not its fault, so its timeouts restart.
    if (this.#socket.isPaused) {
      this.#heardMs = nowMs;
      this.#grown = undefined;
    }
    if (nowMs - this.#heardMs >= limits.webClientSilenceMs) return "it does not respond to pings";
    const bytes = this.#deliveredBytes + this.#undeliveredBytes;
    if (bytes === 0 && !isInFrame) this.#grown = undefined;
    else if (this.#grown === undefined || bytes - this.#grown.bytes >= limits.webClientProgressBytes)
      this.#grown = { atMs: nowMs, bytes };
    else if (nowMs - this.#grown.atMs >= limits.webClientWaitMs) return "a request arrives too slowly";
    return undefined;
  }

  #arrived(bytes: number): void {
    this.#heardMs = this.below.clock.monotonicMs();
    this.#chunkBytes = bytes;
    this.#chunks++;
    this.#undeliveredBytes += bytes;
  }

  #receive(piece: Buffer, isBinary: boolean): void {
    if (!isBinary) return this.#refuse("a text message; only binary ones are taken");
    if (piece.length === 0) return this.#receiveEmpty(piece);
    this.#deliver(piece.length);
    this.#chunks = 0;
    this.#deliveredBytes += piece.length;
    this.bytesRead += piece.length;
    this.emit("data", piece);
  }

  #receiveEmpty(data: Buffer): void {
    this.#deliver(data.length);
    if (++this.#empties > EMPTY_MAX) this.#refuse("too many pings, pongs or empty messages");
  }

  #deliver(bytes: number): void {
    this.#undeliveredBytes = Math.max(0, this.#undeliveredBytes - bytes - HEADER_BYTES);
  }

  /**
   * Charges the bytes that are buffered in the library `ws` to the connection's memory budget, and closes the
   * connection if they do not fit. Messages that `ws` has already delivered are left out, even if they are only part of
   * a frame of the peer protocol, because the reader of this stream (`FrameConnection`) counts those.
   */
  #count(): void {
    if (this.#undeliveredBytes > UNDELIVERED_BYTES_MAX + this.#deliveredBytes)
      return this.#refuse("too many fragments");
    const bytes = this.#undeliveredBytes + this.#carriedBytes + this.#chunks * CHUNK_BYTES;
    const change = bytes - (bytes % STEP_BYTES) - this.#heldBytes;
    this.#heldBytes += change;
    const { account, spareBytes } = this.below;
    if (change < 0) account.release(-change);
    else if (change > 0 && !account.take(change, this.#heardMs, spareBytes)) this.destroy();
  }

  /**
   * Ends the stream because the client has violated the protocol or a limit, by emitting `close` at once. Waiting for
   * the socket to close would let the library `ws` go on delivering the messages that it has already read.
   */
  #refuse(violation: string): void {
    this.violation ??= violation;
    this.emit("close");
  }
}
