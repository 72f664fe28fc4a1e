/**
 * One connection that carries frames. Both clients and members use it for the peer protocol. Both directions have size
 * limits. Frames are encoded directly into a send buffer (a *slab*), and those from one turn of the event loop normally
 * share one system call, because the number of system calls decides a node's throughput.
 *
 * Delivery is at most once: frames that the kernel has not accepted when the connection ends are lost, and the sender
 * is not told which those were.
 */
import {
  encodeFrame,
  FrameParser,
  MalformedError,
  type AllowedFrames,
  type Certified,
  type Envelope,
  type Frame,
  type Message,
  type MessageSet,
  type Pipe,
  type PipeHandler,
  type SendResult,
  type Writer,
} from "@kvorum/core/client";
export type { SendResult } from "@kvorum/core/client";
import { nextTick } from "#platform";
import type { FrameSocket, SocketError } from "../base/platform/frame-socket.js";
import { ProgressWatch, type ProgressLimits } from "./progress-watch.js";
import type { SendTurn } from "./send-turn.js";
import { SLAB_BYTES_FULL, type SlabPool } from "./slab-pool.js";
import { certifiedBy, datesAdvice, readyEvent } from "../base/tls/certified.js";

export interface FrameConnectionOptions extends ProgressLimits {
  readonly messages: MessageSet<Message>;
  readonly slabs: SlabPool;
  readonly turn: SendTurn;
  /** The maximum size of a sent frame. It also limits received frames, until `receivedFrameBytesMax` is set. */
  readonly frameBytesMax: number;
  /**
   * The maximum size of the send queue: the bytes that are encoded, but not yet accepted by the kernel. A frame that
   * does not fit is refused as `full`, unless the queue is empty.
   */
  readonly queueBytesMax: number;
  /**
   * Called when the handler of a frame throws anything but a MalformedError, which means a bug in this program. Only
   * that connection is then closed. Without this function, the error is rethrown.
   */
  readonly onMistake?: (error: unknown) => void;
  /**
   * The connection stops reading when more than this many bytes wait to be sent, and resumes when at most half as many
   * are left. The serving side sets this, so that a client that does not read its responses cannot fill the server's
   * memory.
   */
  readonly queueBytesPause?: number;
}

/** Counts the memory of a connection towards a limit that all connections share. */
export interface HeldMemory {
  /**
   * Reports that the connection's memory has grown by `bytes`, or shrunk if that is negative. Returns false if the
   * shared limit has no room for the growth, and this connection must then close.
   *
   * The other arguments reveal slow peers, whose connections are closed first when memory is short. `movedBytes` is how
   * much the connection has sent and received since the last report. `isWaiting` means that the memory can only be
   * freed if the other side sends or reads more.
   */
  change(bytes: number, movedBytes: number, isWaiting: boolean): boolean;
  close(): void;
}

/**
 * A connection reports its memory use to the limit that all connections share (`HeldMemory`) only when that use has
 * changed by this many bytes, so that ordinary requests have no overhead.
 */
const REPORTED_BYTES = 32 * 1024;

/**
 * When this many frames are queued, they are worth a system call. Unless the socket is still busy with a write, they
 * are sent without waiting for the end of the event loop's turn, so that the other side can start on them.
 */
const FRAMES_ENOUGH = 12;

/**
 * Traffic counters, which several connections may share. Bytes count as sent when the kernel has accepted them, or on a
 * client's WebSocket when that has taken them into its own buffer.
 */
export interface FrameStats {
  bytesSent: number;
  bytesReceived: number;
  framesSent: number;
  framesReceived: number;
}

export function frameStats(): FrameStats {
  return { bytesSent: 0, bytesReceived: 0, framesSent: 0, framesReceived: 0 };
}

export class FrameConnection implements Omit<Pipe, "hold"> {
  readonly #parser: FrameParser;
  /** The send buffer (slab) into which new frames are encoded. */
  #filling: Writer | undefined;
  /** The full send buffers that wait to be sent, oldest first. */
  readonly #full: Writer[] = [];
  /** The send buffer that the socket is writing. */
  #flying: Writer | undefined;
  #queuedBytes = 0;
  #takenBytes = 0;
  #flushComes = false;
  /**
   * The number of frames that were queued since the last write to the socket. At `FRAMES_ENOUGH`, they are sent without
   * waiting for the end of the event loop's turn.
   */
  #gathered = 0;
  #paused = false;
  #state: "open" | "ending" | "closed" = "open";
  #reason = "closed by the other side";
  #isCutOff = false;
  #error: SocketError | undefined;
  #reached = false;
  #certified: Certified | "nobody" | undefined;
  /**
   * The timeout, in milliseconds, of the first request that was sent since `check` last saw bytes arrive. If nothing
   * arrives for that long, plus an allowance for latency, `check` closes the connection. It is 0 if no response is
   * expected.
   */
  #awaitedMs = 0;
  readonly #watch: ProgressWatch;
  /**
   * Counts this connection's buffers towards a memory limit that all connections share. It is undefined if there is no
   * such limit.
   */
  memory: HeldMemory | undefined;
  #reportedBytes = 0;
  #reportedMoves = 0;

  /** `socket` may still be connecting: frames are queued until then. */
  constructor(
    readonly socket: FrameSocket,
    readonly options: FrameConnectionOptions,
    readonly handler: PipeHandler,
    readonly stats: FrameStats = frameStats(),
  ) {
    this.#parser = new FrameParser(options.messages, options.slabs.text, options.frameBytesMax);
    this.#watch = new ProgressWatch(options);
    socket.on("data", (chunk) => this.#receive(chunk));
    socket.on("error", (error) => {
      this.#error = error;
      this.#reason = error.message + datesAdvice(error.code);
    });
    socket.on("close", () => {
      const code = this.#error?.code;
      this.#isCutOff = this.#state === "open" && (!this.#error || code === "ECONNRESET" || code === "EPIPE");
      this.#close(this.#reason);
    });
    if (socket.connecting) socket.on(readyEvent(socket), () => (this.#reached = true));
    else this.#reached = true;
  }

  get open(): boolean {
    return this.#state === "open";
  }

  /** Whether the connection was established, so that sent frames may have arrived. */
  get reached(): boolean {
    return this.#reached;
  }

  /**
   * The role (member or client) and the names in the other side's TLS certificate, or undefined if it has no trusted
   * one. Read this only after the other side's handshake message has arrived. Before that, TLS may not have the
   * certificate yet, and the missing result would stay cached.
   */
  get certified(): Certified | undefined {
    this.#certified ??= certifiedBy(this.socket) ?? "nobody";
    return this.#certified === "nobody" ? undefined : this.#certified;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /**
   * The total size of all frames that were given to this connection, whether they are sent or still queued. It is the
   * offset in the outgoing stream at which the next frame begins. The client uses these offsets to estimate how much
   * data is still in transit.
   */
  get streamBytes(): number {
    return this.#takenBytes + this.#queuedBytes;
  }

  /** Whether the connection has stopped reading, because too much is waiting to be sent. */
  protected get isPaused(): boolean {
    return this.#paused;
  }

  /**
   * Whether a frame has arrived only in part so far. That may be a large message on a slow network, which delays all
   * that follow it.
   */
  get isInFrame(): boolean {
    return this.#parser.heldBytes > 0;
  }

  /**
   * Changes the size limit for received frames. The limit depends on who the other side is, which the handshake tells.
   */
  set receivedFrameBytesMax(bytes: number) {
    this.#parser.frameBytesMax = bytes;
  }

  allow(frames: AllowedFrames): void {
    this.#parser.allowed = frames;
  }

  send(clusterId: bigint, envelope: Envelope): SendResult {
    if (this.#state !== "open") return "closed";
    const slab = (this.#filling ??= this.options.slabs.take());
    const start = slab.length;
    const refusal = this.#encode(slab, clusterId, envelope);
    if (refusal !== undefined) {
      slab.length = start;
      if (start === 0) this.#dropFilling(slab);
      return refusal;
    }
    this.#queuedBytes += slab.length - start;
    this.stats.framesSent++;
    if (++this.#gathered === FRAMES_ENOUGH) nextTick(this.#flush);
    if (this.#awaitedMs === 0) this.#awaitedMs = envelope.deadlineMs;
    if (slab.length >= SLAB_BYTES_FULL) {
      this.#full.push(slab);
      this.#filling = undefined;
    }
    if (!this.#flushComes && this.#flying === undefined) this.#scheduleFlush();
    if (!this.#paused && this.#queuedBytes > (this.options.queueBytesPause ?? Infinity)) this.#pause();
    if (this.memory !== undefined) this.#report(this.memory);
    return this.#state === "open" ? "taken" : "closed";
  }

  /**
   * Whether the other side has closed or reset the connection, as opposed to this side closing it or another socket
   * error ending it. A member does that, for example, if the handshake message does not arrive in time, so the client
   * may then report a slow token function as the cause.
   */
  get isCutOff(): boolean {
    return this.#isCutOff;
  }

  /** The socket's error, if one has ended the connection. */
  get error(): SocketError | undefined {
    return this.#error;
  }

  /** Sends the queued frames, and then closes the connection. Frames that still arrive are ignored. */
  end(reason: string): void {
    if (this.#state !== "open") return;
    this.#state = "ending";
    this.#parser.end();
    this.#reason = reason;
    this.#watch.ending();
    this.socket.resume?.();
    if (!this.#flushComes && this.#flying === undefined) this.#scheduleFlush();
  }

  /** Closes immediately; queued frames are lost. The handler is informed before this returns. */
  destroy(reason: string): void {
    this.#close(reason);
  }

  /**
   * Closes the connection, because reading or handling a frame has thrown `error`. Anything but a MalformedError is a
   * bug on this side, and is rethrown instead if there is no `onMistake`.
   */
  failed(error: unknown): void {
    if (error instanceof MalformedError) return this.#close(error.message, true);
    const { onMistake } = this.options;
    if (onMistake === undefined) throw error;
    onMistake(error);
    this.#close("an internal error occurred on this side");
  }

  /**
   * Closes the connection if it has made no progress for too long. Call this a few times a second, with the monotonic
   * clock. `lineMs` is the allowance for network latency: how long after its deadline a response may still arrive.
   */
  check(nowMs: number, lineMs = 0): void {
    if (this.#state === "closed") return;
    const { connecting, bytesRead } = this.socket;
    if (this.#watch.received(bytesRead)) this.#awaitedMs = 0;
    const awaitedMs = this.#awaitedMs && this.#awaitedMs + lineMs;
    const overdue = this.#watch.check(nowMs, connecting, this.#queuedBytes > 0, this.#takenBytes, awaitedMs);
    if (overdue !== undefined) this.destroy(overdue);
  }

  #encode(slab: Writer, clusterId: bigint, envelope: Envelope): "full" | "too-large" | undefined {
    const { frameBytesMax, queueBytesMax } = this.options;
    if (this.#queuedBytes >= queueBytesMax) return "full";
    const start = slab.length;
    try {
      encodeFrame(this.#parser.encoder, slab, clusterId, envelope);
    } catch (error) {
      // Remove the incomplete frame. If it were sent, the receiver would close the connection, and the other requests
      // on that connection would fail.
      slab.length = start;
      throw error;
    }
    const size = slab.length - start;
    if (size > frameBytesMax) return "too-large";
    // An empty queue accepts even a frame that is larger than `queueBytesMax`, which could otherwise never be sent.
    return this.#queuedBytes > 0 && this.#queuedBytes + size > queueBytesMax ? "full" : undefined;
  }

  #report(memory: HeldMemory): void {
    const held = this.#queuedBytes + this.#parser.heldBytes;
    const change = held - this.#reportedBytes;
    if (change < REPORTED_BYTES && change > -REPORTED_BYTES) return;
    this.#reportedBytes = held;
    const moves = this.#takenBytes + this.socket.bytesRead;
    const moved = moves - this.#reportedMoves;
    this.#reportedMoves = moves;
    if (!memory.change(change, moved, held >= REPORTED_BYTES))
      this.#close("all connections together use too much memory");
  }

  /**
   * Returns the current send buffer to the pool, after the only frame for it was refused. That frame may have enlarged
   * the buffer, and the connection would otherwise hold on to the memory although it has nothing to send.
   */
  #dropFilling(slab: Writer): void {
    this.#filling = undefined;
    this.options.slabs.giveBack(slab);
  }

  #scheduleFlush(): void {
    this.#flushComes = true;
    this.options.turn.flush(this.#flush);
  }

  /**
   * Passes one send buffer (slab) to the socket. New frames collect in the next buffer until the socket has sent this
   * one.
   */
  readonly #flush = (): void => {
    this.#flushComes = false;
    if (this.#state === "closed" || this.#flying !== undefined) return;
    const slab = this.#full.shift() ?? this.#filling;
    if (slab === undefined || slab.length === 0) {
      if (this.#state === "ending") this.socket.end();
      return;
    }
    if (slab === this.#filling) this.#filling = undefined;
    this.#flying = slab;
    this.#gathered = 0;
    this.socket.write(slab.view(), this.#written);
  };

  readonly #written = (error?: Error | null): void => {
    const slab = this.#flying;
    // After an error, the kernel may still be reading the send buffer (`slab`), so it is not returned to the pool.
    if (error || slab === undefined) return;
    this.#flying = undefined;
    this.#queuedBytes -= slab.length;
    this.#takenBytes += slab.length;
    this.stats.bytesSent += slab.length;
    this.options.slabs.giveBack(slab);
    if (this.memory !== undefined) this.#report(this.memory);
    if (this.#paused && this.#queuedBytes <= (this.options.queueBytesPause ?? Infinity) / 2) this.#resume();
    if (this.#flushComes) return;
    // If only a partly filled buffer is waiting, send it at the end of this turn of the event loop. With TLS, a write
    // completes shortly before the turn ends, and the frames that are added until then can share the system call.
    const isPartial = this.#state === "open" && this.#full.length === 0 && this.#queuedBytes > 0;
    if (isPartial) this.#scheduleFlush();
    else this.#flush();
  };

  #receive(chunk: Uint8Array): void {
    this.stats.bytesReceived += chunk.length;
    if (this.#state !== "open") return;
    try {
      // Pass the chunk as a plain Uint8Array, because subarrays of a Buffer would be Buffers, which are slower to
      // create.
      this.#parser.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length), this.#deliver);
      if (this.memory !== undefined) this.#report(this.memory);
    } catch (error) {
      this.failed(error);
    }
  }

  readonly #deliver = (frame: Frame): void => {
    if (this.#state !== "open") return;
    this.stats.framesReceived++;
    this.handler.frame(frame);
  };

  #pause(): void {
    this.#paused = true;
    this.socket.pause?.();
  }

  #resume(): void {
    this.#paused = false;
    this.socket.resume?.();
  }

  #close(reason: string, malformed = false): void {
    if (this.#state === "closed") return;
    const why = this.#state === "ending" ? this.#reason : reason;
    this.#state = "closed";
    this.#parser.end();
    this.socket.destroy();
    this.memory?.close();
    this.handler.closed(why, malformed);
  }
}
