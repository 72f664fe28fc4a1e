/**
 * The port for connections between linked sites. Frames arrive whole, in order and at most once. No function of this
 * port calls a listener before it has returned.
 */
import type { Outcome } from "../base/failure.js";

export interface LinkSocket {
  /**
   * Sends a frame to the other site. The transport may keep the bytes, so the caller must not reuse them. Frames that
   * are sent before the connection is open are queued until it is.
   */
  send(frame: Uint8Array): void;
  /**
   * Closes the connection. If it is open, queued frames are sent first, but only for a short time. The listener is not
   * called again.
   */
  close(): void;
}

export interface LinkListener {
  /** Delivers a frame from the other site. Its bytes are only guaranteed to be valid during the call. */
  receive(frame: Uint8Array): void;
  /**
   * Reports a sign of life from the other site: it has sent a part of a frame, or the setup of the connection has made
   * progress.
   */
  heard?(): void;
  /**
   * Reports that the connection has closed. `isRefused` means that reconnecting will not help, as with a wrong token or
   * certificate.
   */
  closed(reason: string, isRefused?: boolean): void;
}

export interface LinkTarget {
  /**
   * The URL of the other site. A target that is passed to a {@link LinkDialer}, which opens a connection, has a single
   * URL. One that is passed to a {@link LinkTargetCheck}, which validates a link's settings, may have several,
   * separated by commas.
   */
  readonly to: string;
  readonly token: string;
  readonly ca: string | undefined;
  /** Allows an unencrypted connection to a site on another machine. Otherwise such a connection must use TLS. */
  readonly insecure?: boolean | undefined;
}

/**
 * Validates the addresses and credentials with which a link is to connect to another site, and returns them in the form
 * that is stored. Here `to` may list several addresses.
 */
export type LinkTargetCheck = (target: LinkTarget) => Outcome<LinkTarget>;

export type LinkDialer = (target: LinkTarget, listener: LinkListener) => LinkSocket;
