/** Tells the operator why connections fail before the greeting, in the words of the resolver or of TLS. */
import { isIP, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { namedIn } from "@kvorum/client/internal";
import type { Address, Clock, Log } from "@kvorum/core";
import { Turns } from "./turns.js";

const LINES_MAX = 16;
const NAMES_MAX = 256;
/** So long a reason counts as the present one. */
const FRESH_MS = 30_000;
/** How connections to a member end that is down or restarts. The failure detector reports that. */
const ORDINARY = new Set(["ECONNREFUSED", "ECONNRESET", "EPIPE"]);

/** `reason` is OpenSSL's text without its codes and source lines. */
type SocketError = NodeJS.ErrnoException & { readonly reason?: string };

export class Obstacles {
  readonly #lines: Turns;
  readonly #distrusted = new Map<string, string>();
  #last: { readonly text: string; readonly atMs: number } | undefined;

  constructor(
    readonly log: Log,
    readonly clock: Clock,
  ) {
    this.#lines = new Turns(clock, LINES_MAX);
  }

  /** What has lately kept this node from connecting to an address. */
  get latest(): string | undefined {
    const last = this.#last;
    return last !== undefined && this.clock.monotonicMs() - last.atMs < FRESH_MS ? last.text : undefined;
  }

  /** Why TLS has refused the last certificate that claimed this member's name. Only for messages: the claim is unproven. */
  distrustOf(name: string): string | undefined {
    return this.#distrusted.get(name);
  }

  /** Watches a connection that this node opens. `mayBePlain`: it is no fault if the other side speaks no TLS. */
  dialled(socket: Socket, address: Address, host: string, mayBePlain: boolean): void {
    const failed = (why: string): void => {
      this.#last = { text: `${address}: ${why}`, atMs: this.clock.monotonicMs() };
      this.#write("cannot connect to a member", { address, why });
    };
    let isResolved = isIP(host) !== 0;
    const begunMs = this.clock.monotonicMs();
    socket.once("lookup", () => (isResolved = true));
    socket.once("close", () => {
      const seconds = Math.floor((this.clock.monotonicMs() - begunMs) / 1000);
      if (!isResolved && seconds > 0) failed(`the resolver gave no answer for ${host} in time`);
    });
    socket.once("error", (error: SocketError) => {
      const { code = "", syscall, message } = error;
      const isCutHandshake = code === "ECONNRESET" && syscall === undefined;
      if (isCutHandshake && !mayBePlain) failed(`${message}; was it started with --tls?`);
      else if (!ORDINARY.has(code)) failed(reasonOf(error));
    });
  }

  /** Call this for each connection that this node accepts, when its handshake is complete. */
  accepted(socket: TLSSocket): void {
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) return;
    const { names = [] } = namedIn(certificate.subjectAltName) ?? {};
    if (socket.authorized) return names.forEach((name) => this.#distrusted.delete(name));
    const code = String(socket.authorizationError);
    const words = code
      .replace(/^CERT_/, "certificate ")
      .replaceAll("_", " ")
      .toLowerCase();
    const why = `${words} (${code})`;
    if (this.#distrusted.size >= NAMES_MAX) this.#distrusted.clear();
    for (const name of names) this.#distrusted.set(name, why);
    const { validFrom, validTo } = certificate;
    const about = { from: socket.remoteAddress ?? "", names: names.slice(0, 8).join(), why, validFrom, validTo };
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

function reasonOf({ code, reason, message }: SocketError): string {
  const text = (reason ?? message).trim();
  return code === undefined || text.includes(code) ? text : `${text} (${code})`.trim();
}
