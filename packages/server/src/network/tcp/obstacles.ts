/**
 * Tells the operator about *obstacles*: the reasons, such as DNS or TLS errors, for which connections fail before the
 * two sides have exchanged their greetings.
 */
import { isIP, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { datesAdvice, distrustOf, namedIn } from "@kvorum/client/internal";
import type { Address, Clock, Log } from "@kvorum/core";
import { Turns } from "./turns.js";

const LINES_MAX = 16;
const ADDRESSES_MAX = 256;
/** For how long a connection's error is still reported as the reason why its address cannot be reached. */
const FRESH_MS = 30_000;
/**
 * The errors of connections to a member that is down or restarting. They are not logged here, because the failure
 * detector reports such members. The exception is a TLS handshake that the member breaks off while this node requires
 * TLS: that member may have been started without it.
 */
const ORDINARY = new Set(["ECONNREFUSED", "ECONNRESET", "EPIPE"]);

/** For a TLS error, `reason` is OpenSSL's short description, without the codes and file names that `message` has. */
type SocketError = NodeJS.ErrnoException & { readonly reason?: string };

export class Obstacles {
  readonly #lines: Turns;
  /**
   * For each address, the last recorded reason why a connection to it failed. The newest entry is last. An entry is
   * removed when the address refuses a connection, since the member is then simply down.
   */
  readonly #reasons = new Map<Address, { readonly why: string; readonly atMs: number }>();

  constructor(
    readonly log: Log,
    readonly clock: Clock,
  ) {
    this.#lines = new Turns(clock, LINES_MAX);
  }

  /**
   * The most recently recorded reason why a connection failed, such as a DNS or TLS error, with its address. Undefined
   * if none was recorded in the last `FRESH_MS`. A node that reaches no member puts it into its warning.
   */
  get latest(): string | undefined {
    const address = [...this.#reasons.keys()].at(-1) ?? "";
    const why = this.at(address);
    return why && `${address}: ${why}`;
  }

  /**
   * Why a connection to this address has failed, such as a DNS or TLS error, if that was recorded within `FRESH_MS`.
   */
  at(address: Address): string | undefined {
    const known = this.#reasons.get(address);
    return known !== undefined && this.clock.monotonicMs() - known.atMs < FRESH_MS ? known.why : undefined;
  }

  note(address: Address, why: string): void {
    this.#reasons.delete(address);
    if (this.#reasons.size >= ADDRESSES_MAX) this.#reasons.clear();
    this.#reasons.set(address, { why, atMs: this.clock.monotonicMs() });
  }

  /**
   * Records and logs the errors of a connection that this node opens. The usual errors of a member that is down are
   * left out. With `mayBePlain`, TLS is optional or off, so a member that breaks off the TLS handshake is not reported.
   */
  dialled(socket: Socket, address: Address, host: string, mayBePlain: boolean): void {
    let shown: Readonly<Record<string, string>> = {};
    const failed = (why: string): void => {
      this.note(address, why);
      this.#write("cannot connect to a member", { address, why, ...shown });
    };
    // Save the certificate's details for the log. This listener must run before that of Node.js, which destroys the
    // socket if it rejects the certificate, and the certificate cannot be read after that.
    socket.prependOnceListener("secure", () => (shown = certificateOf(socket as TLSSocket)));
    let isResolved = isIP(host) !== 0;
    const begunMs = this.clock.monotonicMs();
    socket.once("lookup", () => (isResolved = true));
    socket.once("close", () => {
      const seconds = Math.floor((this.clock.monotonicMs() - begunMs) / 1000);
      if (!isResolved && seconds > 0) failed(`the DNS lookup of ${host} timed out`);
    });
    socket.once("error", (error: SocketError) => {
      const { code = "", syscall, message } = error;
      const isCutHandshake = code === "ECONNRESET" && syscall === undefined;
      if (isCutHandshake && !mayBePlain) failed(`${message}; was it started with --tls?`);
      else if (!ORDINARY.has(code)) failed(reasonOf(error) + datesAdvice(code));
      else if (code === "ECONNREFUSED") this.#reasons.delete(address);
    });
  }

  /**
   * Logs a warning if TLS has rejected the certificate of an inbound connection. Repeated warnings are rate-limited.
   * Call this when its handshake is complete.
   */
  accepted(socket: TLSSocket): void {
    const why = distrustOf(socket);
    if (why === undefined) return;
    const about = { from: socket.remoteAddress ?? "", why, ...certificateOf(socket) };
    this.#write("TLS refuses the certificate of a connection", about);
  }

  /**
   * Logs why the TLS handshake of an inbound connection has failed, if the cause is an error of TLS itself. Repeated
   * warnings are rate-limited.
   */
  handshakeFailed(error: SocketError, from: string): void {
    // Port probes and clients that give up also end a handshake, but without a TLS error. They are not worth a warning.
    if (error.code?.startsWith("ERR_SSL_") !== true) return;
    const isPlain = error.code === "ERR_SSL_WRONG_VERSION_NUMBER" || error.code === "ERR_SSL_HTTP_REQUEST";
    const why = `${reasonOf(error)}${isPlain ? "; the other side uses no TLS" : ""}`;
    this.#write("a TLS handshake failed", { from, why });
  }

  #write(event: string, about: Readonly<Record<string, string>>): void {
    if (this.#lines.take(JSON.stringify(about))) this.log("warn", event, about);
  }
}

/** The members or clients that the other side's certificate names, and its period of validity, for the log. */
function certificateOf(socket: TLSSocket): Record<string, string> {
  const { subjectaltname, valid_from: validFrom, valid_to: validTo } = socket.getPeerCertificate() ?? {};
  const { names = [] } = namedIn(subjectaltname) ?? {};
  return { names: names.slice(0, 8).join(), validFrom, validTo };
}

function reasonOf({ code, reason, message }: SocketError): string {
  const text = (reason ?? message).trim();
  return code === undefined || text.includes(code) ? text : `${text} (${code})`.trim();
}
