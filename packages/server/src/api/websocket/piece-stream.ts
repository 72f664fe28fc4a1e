/**
 * The binary messages of a client's WebSocket as the stream of bytes that frames need. It bounds what the client can
 * make this node hold, and tells when the client keeps it waiting (I1042).
 */
import { EventEmitter } from "node:events";
import { limits } from "@kvorum/core";
import type { WebSocket } from "ws";
import type { Connection } from "../../network/http/connections.js";

const PIECE_BYTES = limits.webClientPieceBytesMax;
/** What Node takes for each read beside its bytes. */
const CHUNK_BYTES = 256;
/** Memory counts in these steps, so that ordinary requests cost nothing. */
const STEP_BYTES = 16 * 1024;
/** A message that is nearly complete, the next read, and the overhead of both. */
const UNDELIVERED_BYTES_MAX = 4 * PIECE_BYTES;
/** The header of a short WebSocket frame from a client. */
const HEADER_BYTES = 6;
/** Pings, pongs and empty messages in each `webClientPingMs`. Browsers send only pongs, but a proxy may ping. */
const EMPTY_MAX = 32;

/** It has the events and methods of a socket that `FrameConnection` uses. */
export class PieceStream extends EventEmitter {
  readonly connecting = false;
  /** Pongs do not count, so a client that only answers pings is idle. */
  bytesRead = 0;
  /** The rule that the client has broken, if that has ended the stream. */
  violation: string | undefined;
  readonly #socket: WebSocket;
  /** Since the last complete frame: the bytes that were passed on, and those that wait in `ws` or were only framing. */
  #deliveredBytes = 0;
  #undeliveredBytes = 0;
  /** The last read, and the one in which the last frame ended: that may also hold the start of the next message. */
  #chunkBytes = 0;
  #carriedBytes = 0;
  /** The reads since the last message. */
  #chunks = 0;
  #heldBytes = 0;
  #empties = 0;
  #heardMs: number;
  #pingedMs: number;
  /** When the incomplete frame was last seen to have grown enough, and its size then. */
  #grown: { readonly atMs: number; readonly bytes: number } | undefined;
  #writingSinceMs: number | undefined;

  /** `below`: the HTTP connection that has become this WebSocket. */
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

  /** One piece at a time, so that a slow reader is told from one that reads nothing. */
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

  /** Call this for each complete frame. */
  framed(): void {
    this.#deliveredBytes = this.#undeliveredBytes = 0;
    this.#carriedBytes = this.#chunkBytes;
    this.#grown = undefined;
  }

  /** Pings when it is time. Returns what is overdue, as a text for people. Call it a few times a second. */
  check(nowMs: number, isInFrame: boolean): string | undefined {
    if (nowMs - this.#pingedMs >= limits.webClientPingMs) {
      this.#pingedMs = nowMs;
      this.#empties = 0;
      this.#socket.ping();
    }
    if (nowMs - (this.#writingSinceMs ?? nowMs) >= limits.webClientSilenceMs) return "its responses are not read";
    // It is this node that does not read.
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

  /** The bytes of an incomplete frame are counted by its connection. */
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

  /** Ends it at once: `ws` would go on with the messages that it has read. */
  #refuse(violation: string): void {
    this.violation ??= violation;
    this.emit("close");
  }
}
