/** One WebSocket to another site, at either end. It bounds what the other end can make this node hold (I653). */
import type { Duplex } from "node:stream";
import { limits, linkLimits, type Clock, type Faults, type LinkListener, type LinkSocket } from "@kvorum/core";
import type { WebSocket } from "ws";
import { offline, refused, type Ending } from "./reasons.js";

export interface LineContext {
  readonly clock: Clock;
  readonly faults: Pick<Faults, "report">;
  /** All lines of the node, also those that are closing, and the sum of what waits in them. */
  readonly lines: Set<Line>;
  unsentBytes: number;
}

/** For `ws`. A proxy may cut a frame into fragments, but each of them keeps a buffer of the socket alive. */
export const SOCKET_OPTIONS = {
  // It bounds a frame before and after inflating, and random bytes grow a little by deflating.
  maxPayload: linkLimits.frameBytesMax + 1_024,
  maxFragments: 128,
  maxBufferedChunks: 1_024,
  // Each frame is compressed alone, so its size tells nothing about earlier ones. zlib then takes under 250 kB for a link (I1065).
  perMessageDeflate: {
    serverNoContextTakeover: true,
    clientNoContextTakeover: true,
    serverMaxWindowBits: 13,
    zlibDeflateOptions: { level: 3, memLevel: 6 },
    threshold: 128,
    // Files need the other threads of the pool.
    concurrencyLimit: 2,
  },
} as const;

/** The caller copies each frame to mask it, so `ws` gets only a few at a time. */
const WRITING_BYTES_MAX = 4 * linkLimits.frameBytesMax;
/** What a waiting frame takes beside its content. */
const FRAME_BYTES = 512;
/** A correct site reads a batch before it answers it. So its window waits at most, and one message of any size. */
const BESIDE_LARGEST_BYTES_MAX = 4 * linkLimits.windowBytesMax;
const ALL_LINES_BYTES_MAX = 2 * limits.stateBytesMax + 2 * BESIDE_LARGEST_BYTES_MAX;
/** Sites send no pings, but a proxy may. */
const PINGS = { max: 32, perMs: 10_000 };
/** Long, because the system takes more only when a slow line has carried megabytes of its buffer. Heartbeats cause the check. */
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
  /** The frames of a message come in one turn. These are the bytes of this turn, and of the largest since nothing waited. */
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

  /** `explain` is for errors before the socket is open. */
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

  /** Each byte is a sign of life, since a frame may take minutes. Call it once `ws` reads this socket, or bytes get lost. */
  watch(wire: Duplex): void {
    wire.on("data", () => this.#listener?.heard?.());
  }

  send(frame: Uint8Array): void {
    if (this.#state === "closing" || this.isEnded) return;
    // Later, because the listener must not hear of the end during its own call.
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

  /** Replaces the earlier deadline, which is a step of progress. Opening cancels it. */
  endAfter(delayMs: number, ending: Ending): void {
    if (this.isEnded) return;
    this.#listener?.heard?.();
    this.#cancelDeadline?.();
    this.#cancelDeadline = this.#context.clock.after(delayMs, () => this.end(ending));
  }

  /** Drops what waits, and tells the listener. */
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
