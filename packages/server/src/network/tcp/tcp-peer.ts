/**
 * The connection to one address. It is opened when there is something to send. After a failed attempt there is a pause,
 * which doubles with each further failure, up to a limit.
 */
import type { Address, Session } from "@kvorum/core";
import type { PeerConnection } from "./peer-connection.js";

export type TcpSession = Session<PeerConnection>;

export interface RedialLimits {
  readonly redialMinMs: number;
  readonly redialMaxMs: number;
}

const CROWDED_BYTES = 256 * 1024;

export class TcpPeer {
  session: TcpSession | undefined;
  #movedBytes = 0;
  #failures = 0;
  #notBeforeMs = 0;
  #isSecure: boolean;

  constructor(
    readonly address: Address,
    readonly target: { readonly host: string; readonly port: number },
    readonly limits: RedialLimits,
    readonly tls: { readonly isOptional: boolean } | undefined,
  ) {
    this.#isSecure = tls !== undefined && !tls.isOptional;
  }

  /**
   * Whether the next connection uses TLS. While a cluster is switching to TLS, which is then optional, some members
   * accept only connections with TLS and others only those without. So after a failure the other kind is tried.
   */
  get isSecure(): boolean {
    return this.#isSecure;
  }

  /**
   * Whether a new connection to this address may be opened: false during the backoff after a failed attempt. Messages
   * are then refused immediately, so that their sender can ask another member.
   */
  mayDial(nowMs: number): boolean {
    return nowMs >= this.#notBeforeMs;
  }

  /**
   * Whether at least `CROWDED_BYTES` wait to be sent on the connection, or have been sent and received on it since the
   * last call. A heartbeat could wait behind that data for so long that this node seems down, so gossip is then also
   * sent on a connection of its own (I199).
   */
  isCrowded(): boolean {
    if (this.session?.isAdmitted !== true) return false;
    const { socket, queuedBytes, streamBytes } = this.session.pipe;
    const before = this.#movedBytes;
    this.#movedBytes = socket.bytesRead + streamBytes - queuedBytes;
    return queuedBytes >= CROWDED_BYTES || this.#movedBytes - before >= CROWDED_BYTES;
  }

  /** Whether this object can be deleted: it has no connection, and the last failure was long ago. */
  isForgettable(nowMs: number): boolean {
    return this.session === undefined && nowMs >= this.#notBeforeMs + this.limits.redialMaxMs * 10;
  }

  /**
   * Ends the current pause after a failed attempt to connect. The failures are still counted, so the backoff continues
   * to grow if the next attempt fails too.
   */
  endPause(nowMs: number): void {
    this.#notBeforeMs = Math.min(this.#notBeforeMs, nowMs);
  }

  /** Forgets the failed attempts to connect, so that a new connection may be opened immediately. */
  forgive(): void {
    this.#failures = 0;
    this.#notBeforeMs = 0;
  }

  /**
   * Records that the connection `session` has ended. Does nothing, and returns false, unless it is this object's
   * current connection. If the other side has not accepted the greeting, this counts as a failed attempt, and a backoff
   * begins: otherwise a node that is refused would reconnect in an endless loop. After any other connection, a new one
   * may be opened immediately.
   */
  leave(session: TcpSession, nowMs: number): boolean {
    if (this.session !== session) return false;
    this.session = undefined;
    if (session.isAdmitted) {
      this.#failures = 0;
      return true;
    }
    if (this.tls?.isOptional === true) this.#isSecure = !this.#isSecure;
    const { redialMinMs, redialMaxMs } = this.limits;
    this.#notBeforeMs = nowMs + Math.min(redialMaxMs, redialMinMs * 2 ** this.#failures);
    this.#failures = Math.min(this.#failures + 1, 16);
    return true;
  }
}
