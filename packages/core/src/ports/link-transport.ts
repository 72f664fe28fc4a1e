/** The port for connections between sites. Frames arrive whole, in order and at most once. None of its calls calls back before it returns. */
import type { Outcome } from "../base/failure.js";

export interface LinkSocket {
  /** The transport may keep the bytes. Frames that are sent before the connection is open wait for it. */
  send(frame: Uint8Array): void;
  /** Sends what waits if the connection is open, but only for a short time, and closes. The listener hears nothing more. */
  close(): void;
}

export interface LinkListener {
  /** The bytes need be valid only during the call. */
  receive(frame: Uint8Array): void;
  /** The other site lives: it has sent a part of a frame, or the opening of the connection has made a step. */
  heard?(): void;
  /** `isRefused`: waiting will not help, as with a wrong token or certificate. */
  closed(reason: string, isRefused?: boolean): void;
}

export interface LinkTarget {
  /** One address. */
  readonly to: string;
  readonly token: string;
  readonly ca: string | undefined;
  /** Allows an address on another machine without TLS. */
  readonly insecure?: boolean | undefined;
}

/** Checks where a link is to call, and gives it in the form that is stored. Here `to` may have several addresses. */
export type LinkTargetCheck = (target: LinkTarget) => Outcome<LinkTarget>;

export type LinkDialer = (target: LinkTarget, listener: LinkListener) => LinkSocket;
