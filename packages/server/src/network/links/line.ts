/**
 * A *line* is one WebSocket of a link to another site, at either end. It limits how much memory the other end can make
 * this node hold (I653).
 */
import type { Duplex } from "node:stream";
import { limits, linkLimits, type Clock, type Faults, type LinkListener, type LinkSocket } from "@kvorum/core";
import type { WebSocket } from "ws";
import { offline, refused, type Ending } from "./reasons.js";

export interface LineContext {
  readonly clock: Clock;
  readonly faults: Pick<Faults, "report">;
  /**
   * All WebSockets of this node's links to other sites, including those that are opening or closing. `unsentBytes` is
   * the memory of all their unsent frames.
   */
  readonly lines: Set<Line>;
  unsentBytes: number;
}

/**
 * The options for the package `ws`. A proxy may split a frame into fragments. Each fragment keeps one of the socket's
 * buffers in memory, so their number is limited.
 */
export const SOCKET_OPTIONS = {
  // This limit applies to a frame both compressed and inflated. The margin is for random bytes, which grow a little
  // when they are compressed.
  maxPayload: linkLimits.frameBytesMax + 1_024,
  maxFragments: 128,
  maxBufferedChunks: 1_024,
  // Each frame is compressed on its own, so that its size reveals nothing about earlier frames (I1065). With these
  // settings, zlib needs under 250 kB of memory for a link.
  perMessageDeflate: {
    serverNoContextTakeover: true,
    clientNoContextTakeover: true,
    serverMaxWindowBits: 13,
    zlibDeflateOptions: { level: 3, memLevel: 6 },
    threshold: 128,
    // zlib runs in the thread pool of Node.js, whose other threads must stay free for file I/O.
    concurrencyLimit: 2,
  },
} as const;

/**
 * A link hands further frames to the package `ws` only while that holds fewer unwritten bytes than this. `ws` copies a
 * frame to compress or mask it, so handing over the whole queue could double its memory.
 */
const WRITING_BYTES_MAX = 4 * linkLimits.frameBytesMax;
/**
 * The bytes of memory that a queued frame is assumed to use in addition to its content. They count toward the limits on
 * unsent bytes, so that many tiny frames reach those too.
 */
const FRAME_BYTES = 512;
/**
 * How many unsent bytes one WebSocket of a link may hold besides its largest message. Beyond that it is closed, on the
 * assumption that the other site does not read. A link sends only about `windowBytesMax` bytes, or one larger message,
 * before it waits for the other site to confirm them. So a site that reads before it confirms stays well below this
 * limit.
 */
const BESIDE_LARGEST_BYTES_MAX = 4 * linkLimits.windowBytesMax;
const ALL_LINES_BYTES_MAX = 2 * limits.stateBytesMax + 2 * BESIDE_LARGEST_BYTES_MAX;
/**
 * How many WebSocket pings and pongs a link tolerates in each period of `perMs`, before it closes the connection.
 * Kvorum sends none, but a proxy may. They are limited because `ws` answers each ping with a pong, which the limits on
 * unsent bytes do not count.
 */
const PINGS = { max: 32, perMs: 10_000 };
/**
 * A link's WebSocket is closed if it has unsent frames, and none of them has gone out for this long. The time is long
 * because, on a slow network, the kernel accepts more bytes only after it has sent megabytes from its buffer. The check
 * needs no timer: it runs after each send, and heartbeats are sent regularly.
 */
const STALLED_MS = 5 * linkLimits.batchMs;
const CLOSING_MS = 2_000;

const UNREAD = offline("the other site does not read what is sent to it");

export class Line implements LinkSocket {
  readonly #context: LineContext;
  readonly #waiting: Uint8Array[] = [];
  #listener: LinkListener | undefined;
  #socket: WebSocket | undefined;
  #state: "opening" | "open" | "closing" | "ended" = "opening";
  #cancelDeadline: (() => void) | undefined;
  #unsentBytes = 0;
  #writingBytes = 0;
  /**
   * The unsent frames may exceed their memory limit by the size of one message, which can consist of many frames. Those
   * are all passed to `send` in one synchronous run, so the bytes of such a run are taken as the message's size.
   * `#turnBytes` counts the current run, and `#largestBytes` is the largest since nothing was last left to send.
   */
  #turnBytes = 0;
  #largestBytes = 0;
  #movedAtMs = 0;
  #pings = { count: 0, untilMs: 0 };

  constructor(context: LineContext) {
    this.#context = context;
    context.lines.add(this);
  }

  get isEnded(): boolean {
    return this.#state === "ended";
  }

  listen(take: (socket: LinkSocket) => LinkListener): void {
    this.#guarded(() => {
      const listener = take(this);
      if (this.#state === "opening" || this.#state === "open") this.#listener = listener;
    });
  }

  /**
   * Gives this object the WebSocket over which it sends and receives the link's frames. `explain` turns an error that
   * occurs before the socket is open into the reason for the failure.
   */
  attach(socket: WebSocket, explain = endingOfBreak): void {
    this.#socket = socket;
    socket.on("error", (error) => this.end(this.#state === "opening" ? explain(error) : endingOfBreak(error)));
    socket.on("close", () => this.end(offline("the connection to the other site has ended")));
    socket.on("ping", () => this.#pinged());
    socket.on("pong", () => this.#pinged());
    socket.on("message", (frame, isBinary) => {
      if (isBinary) this.#guarded(() => this.#listener?.receive(frame as Buffer));
      else this.end(refused("the other site has sent text, which a link does not carry"));
    });
    if (socket.readyState === socket.OPEN) this.#opened();
    else socket.once("open", () => this.#opened());
  }

  /**
   * Reports every chunk on the underlying socket `wire` as a sign that the other site is alive, since a whole frame may
   * take minutes on a slow network. Call this only once the package `ws` reads that socket: adding a `data` handler
   * starts the flow of data, and `ws` would miss what arrives before it listens.
   */
  watch(wire: Duplex): void {
    wire.on("data", () => this.#listener?.heard?.());
  }

  send(frame: Uint8Array): void {
    if (this.#state === "closing" || this.isEnded) return;
    // The limits on unsent bytes are checked in a microtask, after this call has returned. The check may close the
    // WebSocket, and the link must not be told so in the middle of its own call of `send`.
    if (this.#turnBytes === 0) queueMicrotask(() => this.#endTurn());
    if (this.#unsentBytes === 0) {
      this.#largestBytes = 0;
      this.#movedAtMs = this.#context.clock.monotonicMs();
    }
    this.#turnBytes += frame.length + FRAME_BYTES;
    this.#count(frame.length + FRAME_BYTES);
    this.#waiting.push(frame);
    this.#write();
  }

  close(): void {
    this.#listener = undefined;
    if (this.#state === "opening") this.end(UNREAD);
    if (this.#state !== "open") return;
    this.#state = "closing";
    this.endAfter(CLOSING_MS, UNREAD);
    this.#write();
  }

  /**
   * Sets a deadline for opening or closing the WebSocket: after `delayMs`, the connection ends with the reason
   * `ending`. The deadline replaces the previous one, and is cancelled when the WebSocket opens. While connecting, this
   * is called after each completed step, such as the TLS handshake, so it also tells the listener that the other site
   * is alive.
   */
  endAfter(delayMs: number, ending: Ending): void {
    if (this.isEnded) return;
    this.#listener?.heard?.();
    this.#cancelDeadline?.();
    this.#cancelDeadline = this.#context.clock.after(delayMs, () => this.end(ending));
  }

  /** Closes the WebSocket at once, drops the unsent frames, and reports the reason to the link that uses it. */
  end({ reason, isRefused }: Ending): void {
    if (this.isEnded) return;
    const listener = this.#listener;
    this.#state = "ended";
    this.#listener = undefined;
    this.#cancelDeadline?.();
    this.#waiting.length = 0;
    this.#count(-this.#unsentBytes);
    this.#context.lines.delete(this);
    this.#socket?.terminate();
    this.#guarded(() => listener?.closed(reason, isRefused));
  }

  #opened(): void {
    this.#state = "open";
    this.#cancelDeadline?.();
    this.#write();
  }

  #write(): void {
    const socket = this.#socket;
    if (socket === undefined || socket.readyState !== socket.OPEN) return;
    while (this.#waiting.length > 0 && this.#writingBytes < WRITING_BYTES_MAX) {
      const frame = this.#waiting.shift() as Uint8Array;
      const bytes = frame.length + FRAME_BYTES;
      this.#writingBytes += bytes;
      socket.send(frame, () => this.#written(bytes));
    }
    if (this.#state === "closing" && this.#waiting.length === 0) socket.close();
  }

  #written(bytes: number): void {
    if (this.isEnded) return;
    this.#movedAtMs = this.#context.clock.monotonicMs();
    this.#writingBytes -= bytes;
    this.#count(-bytes);
    this.#write();
  }

  #count(bytes: number): void {
    this.#unsentBytes += bytes;
    this.#context.unsentBytes += bytes;
  }

  #endTurn(): void {
    const context = this.#context;
    this.#largestBytes = Math.max(this.#largestBytes, this.#turnBytes);
    this.#turnBytes = 0;
    const isStalled = this.#unsentBytes > 0 && context.clock.monotonicMs() - this.#movedAtMs > STALLED_MS;
    if (isStalled || this.#unsentBytes > this.#largestBytes + BESIDE_LARGEST_BYTES_MAX) this.end(UNREAD);
    if (context.unsentBytes <= ALL_LINES_BYTES_MAX) return;
    const behind = [...context.lines].filter((line) => line.#unsentBytes > 0);
    for (const line of behind.sort((a, b) => a.#movedAtMs - b.#movedAtMs))
      if (context.unsentBytes > ALL_LINES_BYTES_MAX) line.end(UNREAD);
  }

  #pinged(): void {
    const nowMs = this.#context.clock.monotonicMs();
    if (nowMs >= this.#pings.untilMs) this.#pings = { count: 0, untilMs: nowMs + PINGS.perMs };
    if (++this.#pings.count > PINGS.max) this.end(refused("the other site has sent too many pings"));
  }

  #guarded(call: () => void): void {
    try {
      call();
    } catch (error) {
      const why = error instanceof Error ? error.stack : error;
      const id = this.#context.faults.report("message-failed", "a link's connection failed", { why });
      this.end(offline(`an internal error occurred; search this node's log for ${id}`));
    }
  }
}

function endingOfBreak({ code, message }: NodeJS.ErrnoException): Ending {
  if (code?.startsWith("WS_ERR")) return refused(`the other site has sent an invalid frame: ${message}`);
  return offline(`the connection to the other site has broken: ${message}`);
}
