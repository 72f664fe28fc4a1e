/** Tells the operator why connections fail before the greeting, in the words of the resolver or of TLS. */
import { isIP, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { datesAdvice, distrustOf, namedIn } from "@kvorum/client/internal";
import type { Address, Clock, Log } from "@kvorum/core";
import { Turns } from "./turns.js";

const LINES_MAX = 16;
const ADDRESSES_MAX = 256;
/** So long a reason counts as the present one. */
const FRESH_MS = 30_000;
/** How connections to a member end that is down or restarts. The failure detector reports that. */
const ORDINARY = new Set(["ECONNREFUSED", "ECONNRESET", "EPIPE"]);

/** `reason` is OpenSSL's text without its codes and source lines. */
type SocketError = NodeJS.ErrnoException & { readonly reason?: string };

export class Obstacles {
  readonly #lines: Turns;
  /** The newest comes last. */
  readonly #reasons = new Map<Address, { readonly why: string; readonly atMs: number }>();

  constructor(
    readonly log: Log,
    readonly clock: Clock,
  ) {
    this.#lines = new Turns(clock, LINES_MAX);
  }

  /** What has lately kept this node from connecting to an address. */
  get latest(): string | undefined {
    const address = [...this.#reasons.keys()].at(-1) ?? "";
    const why = this.at(address);
    return why && `${address}: ${why}`;
  }

  /** The same for this address. */
  at(address: Address): string | undefined {
    const known = this.#reasons.get(address);
    return known !== undefined && this.clock.monotonicMs() - known.atMs < FRESH_MS ? known.why : undefined;
  }

  note(address: Address, why: string): void {
    this.#reasons.delete(address);
    if (this.#reasons.size >= ADDRESSES_MAX) this.#reasons.clear();
    this.#reasons.set(address, { why, atMs: this.clock.monotonicMs() });
  }

  /** Watches a connection that this node opens. `mayBePlain`: it is no fault if the other side speaks no TLS. */
  dialled(socket: Socket, address: Address, host: string, mayBePlain: boolean): void {
    let shown: Readonly<Record<string, string>> = {};
    const failed = (why: string): void => {
      this.note(address, why);
      this.#write("cannot connect to a member", { address, why, ...shown });
    };
    // Node's own listener destroys the socket if it refuses the certificate, which can't be read after that.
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

  /** Call this for each connection that this node accepts, when its handshake is complete. */
  accepted(socket: TLSSocket): void {
    const why = distrustOf(socket);
    if (why === undefined) return;
    const about = { from: socket.remoteAddress ?? "", why, ...certificateOf(socket) };
    this.#write("TLS refuses the certificate of a connection", about);
  }

  /** A connection to this node has failed in its handshake. */
  handshakeFailed(error: SocketError, from: string): void {
    // Probes of the port, and clients that give up, end without a reason of TLS.
    if (error.code?.startsWith("ERR_SSL_") !== true) return;
    const isPlain = error.code === "ERR_SSL_WRONG_VERSION_NUMBER" || error.code === "ERR_SSL_HTTP_REQUEST";
    const why = `${reasonOf(error)}${isPlain ? "; the other side uses no TLS" : ""}`;
    this.#write("a TLS handshake failed", { from, why });
  }

  #write(event: string, about: Readonly<Record<string, string>>): void {
    if (this.#lines.take(JSON.stringify(about))) this.log("warn", event, about);
  }
}

/** Whom the other side's certificate names, and its dates. */
function certificateOf(socket: TLSSocket): Record<string, string> {
  const { subjectaltname, valid_from: validFrom, valid_to: validTo } = socket.getPeerCertificate() ?? {};
  const { names = [] } = namedIn(subjectaltname) ?? {};
  return { names: names.slice(0, 8).join(), validFrom, validTo };
}

function reasonOf({ code, reason, message }: SocketError): string {
  const text = (reason ?? message).trim();
  return code === undefined || text.includes(code) ? text : `${text} (${code})`.trim();
}
