/**
 * The interface that a connection needs from its socket. Node's sockets implement it as they are, and url-socket.ts
 * adapts a WebSocket to it.
 */

export interface SocketError extends Error {
  readonly code?: string | undefined;
  readonly address?: string | undefined;
}

export interface FrameSocket {
  readonly connecting: boolean;
  readonly bytesRead: number;
  on(event: "data", listener: (chunk: Uint8Array) => void): unknown;
  on(event: "error", listener: (error: SocketError) => void): unknown;
  on(event: "connect" | "secureConnect" | "close", listener: () => void): unknown;
  /**
   * Sends `bytes`. The socket calls `written` when it no longer needs that buffer, and can take more. Only one write
   * may run at a time.
   */
  write(bytes: Uint8Array, written: (error?: Error | null) => void): unknown;
  end(): unknown;
  destroy(): unknown;
  /**
   * Stops reading, until `resume` is called. `pause` and `resume` are optional, because only the server's side of a
   * connection needs them.
   */
  pause?(): unknown;
  resume?(): unknown;
}
