/** The port for connections between sites. Frames arrive whole, in order and at most once. None of its calls calls back before it returns. */

export interface LinkSocket {
  /** The transport may keep the bytes. Frames that are sent before the connection is open wait for it. */
  send(frame: Uint8Array): void;
  /** Sends what waits, and closes. The listener hears nothing more. */
  close(): void;
}

export interface LinkListener {
  /** The bytes need be valid only during the call. */
  receive(frame: Uint8Array): void;
  /** `isRefused`: waiting will not help, as with a wrong token or certificate. */
  closed(reason: string, isRefused?: boolean): void;
}

export interface LinkTarget {
  /** One address. */
  readonly to: string;
  readonly token: string;
  readonly ca: string | undefined;
}

export type LinkDialer = (target: LinkTarget, listener: LinkListener) => LinkSocket;
