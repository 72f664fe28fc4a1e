/** The byte stream of a connection, carried by the binary messages of a WebSocket (design/formats/frame.md). */
import type { FrameSocket, SocketError } from "../base/platform/frame-socket.js";
import type { StandardWebSocket } from "../base/platform/types.js";

/** The largest WebSocket message that members accept. Longer data is split into pieces of this size. */
export const PIECE_BYTES = 64 * 1024;
/**
 * The socket stops sending while the WebSocket's own send buffer holds this many bytes or more, because browsers close
 * a WebSocket whose buffer is full. Further frames wait in the connection's queue, which has a limit of its own.
 */
const BUFFERED_BYTES_MAX = 1024 * 1024;
/** How often a full WebSocket buffer is polled, in milliseconds, because there is no event for when it has drained. */
const DRAIN_LOOK_MS = 10;

/**
 * A WebSocket has failed to open, and browsers do not tell a page why. If this happens while the client connects, the
 * error that the program gets lists the usual causes.
 */
export class UnopenedError extends Error {}

interface Events {
  data: Uint8Array;
  error: SocketError;
  connect: undefined;
  secureConnect: undefined;
  close: undefined;
}

export class UrlSocket implements FrameSocket {
  connecting = true;
  bytesRead = 0;
  #socket: StandardWebSocket | undefined;
  readonly #listeners: { readonly event: string; readonly listener: (detail: never) => void }[] = [];
  #unsent: { bytes: Uint8Array; readonly written: () => void } | undefined;
  #look: ReturnType<typeof setTimeout> | undefined;

  constructor(open: () => StandardWebSocket) {
    try {
      this.#attach(open());
    } catch (error) {
      // A browser's `WebSocket` constructor throws if an `https:` page opens an unencrypted `ws:` URL. Report that
      // later, when the caller has attached its listeners to this socket.
      queueMicrotask(() => this.#fail(error as Error));
    }
  }

  on<E extends keyof Events>(event: E, listener: (detail: Events[E]) => void): void {
    this.#listeners.push({ event, listener });
  }

  write(bytes: Uint8Array, written: () => void): void {
    this.#unsent = { bytes, written };
    this.#send();
  }

  end(): void {
    this.#socket?.close();
  }

  destroy(): void {
    const socket = this.#socket;
    this.#socket = undefined;
    this.#listeners.length = 0;
    clearTimeout(this.#look);
    if (socket?.terminate === undefined) socket?.close();
    else socket.terminate();
  }

  #attach(socket: StandardWebSocket): void {
    this.#socket = socket;
    socket.binaryType = "arraybuffer";
    socket.addEventListener("open", () => {
      this.connecting = false;
      this.#emit("connect", undefined);
      this.#send();
    });
    socket.addEventListener("message", ({ data }) => {
      if (typeof data === "string") return this.#fail(new Error("it sends text, so it is not a Kvorum node"));
      const bytes = new Uint8Array(data as ArrayBuffer);
      this.bytesRead += bytes.length;
      this.#emit("data", bytes);
      // Also send any bytes that are waiting for room in the WebSocket's buffer. A timer polls for that room, but a
      // hidden tab delays timers, and does not delay incoming messages.
      this.#send();
    });
    socket.addEventListener("error", ({ error }) => this.#fail(error));
    socket.addEventListener("close", ({ reason }) => this.#fail(reason ? new Error(reason) : undefined));
  }

  #send(): void {
    const socket = this.#socket;
    const unsent = this.#unsent;
    if (socket === undefined || unsent === undefined || this.connecting) return;
    clearTimeout(this.#look);
    while (unsent.bytes.length > 0) {
      if ((socket.bufferedAmount ?? 0) >= BUFFERED_BYTES_MAX)
        return void (this.#look = setTimeout(() => this.#send(), DRAIN_LOOK_MS));
      try {
        // Send a copy, because some WebSockets read their argument only later. By then the caller may have reused the
        // memory of `unsent.bytes` for other frames.
        socket.send(unsent.bytes.slice(0, PIECE_BYTES));
      } catch (error) {
        // In edge runtimes, `send` throws if the WebSocket is closed. Report that in a microtask, because the caller
        // does not expect its connection to end in the middle of a write.
        return queueMicrotask(() => this.#fail(error as Error));
      }
      unsent.bytes = unsent.bytes.subarray(PIECE_BYTES);
    }
    this.#unsent = undefined;
    unsent.written();
  }

  /**
   * Emits the error, if any, and then `close`. If the socket was still opening, the error becomes an `UnopenedError`,
   * unless it is a system error with a code such as ECONNREFUSED, which already names the cause.
   */
  #fail(error: SocketError | undefined): void {
    if (this.connecting && !(error?.code && error.message)) {
      const detail = error?.message ? ` (${error.message})` : "";
      this.#emit("error", new UnopenedError(`the WebSocket did not open${detail}`));
    } else if (error?.message) this.#emit("error", error);
    this.#emit("close", undefined);
  }

  #emit<E extends keyof Events>(event: E, detail: Events[E]): void {
    for (const each of this.#listeners) if (each.event === event) each.listener(detail as never);
  }
}
