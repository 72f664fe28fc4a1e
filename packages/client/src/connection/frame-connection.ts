/**
 * One connection that carries frames; all sides of the peer protocol use it. Both directions have size limits. Frames that are sent
 * in the same turn of the event loop leave in one system call, which decides the speed of a node. They are encoded directly into a send
 * buffer (slab).
 *
 * Delivery is at most once: frames that the kernel has not accepted when the connection ends are lost, and the sender is not informed.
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
import type { FrameSocket, SocketError } from "./frame-socket.js";
import { ProgressWatch, type ProgressLimits } from "./progress-watch.js";
import type { SendTurn } from "./send-turn.js";
import { SLAB_BYTES_FULL, type SlabPool } from "./slab-pool.js";
import { certifiedBy, datesAdvice, readyEvent } from "../tls/certified.js";

export interface FrameConnectionOptions extends ProgressLimits {
  readonly messages: MessageSet<Message>;
  readonly slabs: SlabPool;
  readonly turn: SendTurn;
  /** Maximum size of a frame in either direction, and of the queue: bytes that are encoded but not yet accepted by the kernel. */
  readonly frameBytesMax: number;
  readonly queueBytesMax: number;
  /**
   * Called when the handler of a frame throws anything but a MalformedError: a mistake in this program. That connection ends, and
   * nothing else. Without this function the error is thrown again.
   */
  readonly onMistake?: (error: unknown) => void;
  /**
   * Stop reading while more than this is queued. Set on the side that answers, so that a client that does not read replies cannot fill
   * our memory.
   */
  readonly queueBytesPause?: number;
}

/** Counts the memory of a connection towards a limit that all connections share. */
export interface HeldMemory {
  /**
   * The memory has grown by `bytes`, or shrunk if negative. `movedBytes`: what the other side has sent and read since the last call.
   * `isWaiting`: it must send or read more. Returns false if there is no memory left: then the connection must close.
   */
  change(bytes: number, movedBytes: number, isWaiting: boolean): boolean;
  close(): void;
}

/** Smaller changes are not reported, so that ordinary requests cost nothing. */
const REPORTED_BYTES = 32 * 1024;

/** This many frames are worth a system call. They leave without waiting for the end of the turn, so that the other side can begin. */
const FRAMES_ENOUGH = 12;

/** Counters that several connections may share. Bytes count when the kernel has accepted them. */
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
  /** The slab that frames are written into, the full ones in order, and the one that the socket is sending. */
  #filling: Writer | undefined;
  readonly #full: Writer[] = [];
  #flying: Writer | undefined;
  #queuedBytes = 0;
  #takenBytes = 0;
  #flushComes = false;
  /** The number of frames since the last write to the socket. */
  #gathered = 0;
  #paused = false;
  #state: "open" | "ending" | "closed" = "open";
  #reason = "closed by the other side";
  #isCutOff = false;
  #error: SocketError | undefined;
  #reached = false;
  #certified: Certified | "nobody" | undefined;
  /** Deadline of the first request sent since the last byte arrived; 0 if no reply is expected. */
  #awaitedMs = 0;
  readonly #watch: ProgressWatch;
  /** Undefined if the memory of this connection has no limit that others share. */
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

  /** Known once the other side has greeted. */
  get certified(): Certified | undefined {
    this.#certified ??= certifiedBy(this.socket) ?? "nobody";
    return this.#certified === "nobody" ? undefined : this.#certified;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** The bytes of all frames that were given to it. */
  get streamBytes(): number {
    return this.#takenBytes + this.#queuedBytes;
  }

  /** Whether it has stopped reading, because too much waits to be sent. */
  protected get isPaused(): boolean {
    return this.#paused;
  }

  /** Whether a part of a frame has arrived. */
  get isInFrame(): boolean {
    return this.#parser.heldBytes > 0;
  }

  /** Changes the limit for received frames, once the greeting has told who sends them. */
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

  /** Whether the other side has closed or reset the connection, as it does when it cannot read the greeting. */
  get isCutOff(): boolean {
    return this.#isCutOff;
  }

  /** The socket's error, if one has ended the connection. */
  get error(): SocketError | undefined {
    return this.#error;
  }

  /** Sends the queue, then closes. Frames that still arrive are ignored. */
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

  /** Closes because a frame could not be read or handled. */
  failed(error: unknown): void {
    if (error instanceof MalformedError) return this.#close(error.message, true);
    const { onMistake } = this.options;
    if (onMistake === undefined) throw error;
    onMistake(error);
    this.#close("an internal error occurred on this side");
  }

  /**
   * Closes the connection if it has made no progress for too long. Call it a few times a second with the monotonic clock. `lineMs`: how
   * long after its deadline a reply may arrive.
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
      encodeFrame(this.options.messages, slab, clusterId, envelope);
    } catch (error) {
      // Remove the incomplete frame: if it were sent, the receiver would close the connection, and other requests on it would fail.
      slab.length = start;
      throw error;
    }
    const size = slab.length - start;
    if (size > frameBytesMax) return "too-large";
    // An empty queue accepts a frame of any size, because otherwise a large one could never be sent.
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

  /** Releases the memory that an oversized frame has allocated. */
  #dropFilling(slab: Writer): void {
    this.#filling = undefined;
    this.options.slabs.giveBack(slab);
  }

  #scheduleFlush(): void {
    this.#flushComes = true;
    this.options.turn.flush(this.#flush);
  }

  /** Gives one slab to the socket. New frames collect in the next slab until the socket has sent this one. */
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
    // After an error the kernel may still be reading this memory, so the slab is not reused.
    if (error || slab === undefined) return;
    this.#flying = undefined;
    this.#queuedBytes -= slab.length;
    this.#takenBytes += slab.length;
    this.stats.bytesSent += slab.length;
    this.options.slabs.giveBack(slab);
    if (this.memory !== undefined) this.#report(this.memory);
    if (this.#paused && this.#queuedBytes <= (this.options.queueBytesPause ?? Infinity) / 2) this.#resume();
    if (this.#flushComes) return;
    // With TLS, a write ends shortly before this turn does. What is written until then leaves together.
    const isPartial = this.#state === "open" && this.#full.length === 0 && this.#queuedBytes > 0;
    if (isPartial) this.#scheduleFlush();
    else this.#flush();
  };

  #receive(chunk: Uint8Array): void {
    this.stats.bytesReceived += chunk.length;
    if (this.#state !== "open") return;
    try {
      // A plain Uint8Array: subarrays of a Buffer would be Buffers, which are slower to create.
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
