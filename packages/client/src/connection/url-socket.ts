/** The byte stream of a connection, carried by the binary messages of a WebSocket (docs/formats/frame.md). */
import type { FrameSocket, SocketError } from "./frame-socket.js";
import type { StandardWebSocket } from "../platform/types.js";

/** The largest message that members accept. */
export const PIECE_BYTES = 64 * 1024;
/** Browsers close a WebSocket whose buffer is full. Beyond this, frames stay in the connection's queue, which has a limit. */
const BUFFERED_BYTES_MAX = 1024 * 1024;
/** A WebSocket has no event for a buffer that has drained. */
const DRAIN_LOOK_MS = 10;

/** An opening has failed for an unknown reason: browsers do not tell it to a page. */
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
      // A browser throws if a page with TLS opens a WebSocket without.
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
      // Hidden tabs delay timers, but not messages.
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
        // A copy, because some WebSockets read their argument later, when the slab holds other frames.
        socket.send(unsent.bytes.slice(0, PIECE_BYTES));
      } catch (error) {
        // An edge worker throws if the socket is closed. The caller must not see its connection end while it sends.
        return queueMicrotask(() => this.#fail(error as Error));
      }
      unsent.bytes = unsent.bytes.subarray(PIECE_BYTES);
    }
    this.#unsent = undefined;
    unsent.written();
  }

  /** An error of the system, which has a code, names its cause. */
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
