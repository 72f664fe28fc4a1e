/** The types that both implementations of the module `#platform` use: node.ts for Node.js, and web.ts for browsers. */
import type { Primitives } from "@kvorum/core/client";
import type { FrameSocket, SocketError } from "./frame-socket.js";

export type Hash64 = Primitives["hash64"];

export interface Tracer<Context> {
  readonly isWatched: () => boolean;
  /**
   * Runs `run`, and reports its start and its end, with `context`, to the monitoring tools that have subscribed through
   * Node's `diagnostics_channel`.
   */
  readonly trace: <T>(run: () => Promise<T>, context: Context) => Promise<T>;
}

/** Holds a value for the current chain of calls and awaits. It is the part of `AsyncLocalStorage` that the client uses. */
export interface FlowStorage<T> {
  getStore(): T | undefined;
  enterWith(value: T): void;
  run<R>(value: T, work: () => R): R;
}

export type OpenPeerSocket = (target: { readonly host: string; readonly port: number }) => FrameSocket;
export type OpenWebSocket = (url: string, protocol: string) => StandardWebSocket;

/** What the WebSockets of browsers, edge workers and the package `ws` have in common. */
export interface StandardWebSocket {
  binaryType: string;
  readonly bufferedAmount?: number;
  addEventListener(
    type: "open" | "message" | "error" | "close",
    listener: (event: { readonly data?: unknown; readonly error?: SocketError; readonly reason?: string }) => void,
  ): void;
  send(bytes: Uint8Array): void;
  close(): void;
  /** Closes the connection without waiting for the other side to confirm. Browsers' WebSockets lack this method. */
  terminate?(): void;
}
