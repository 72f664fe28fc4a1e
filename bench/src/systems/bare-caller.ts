/** One HTTP connection with one request at a time. It reads only the status and the length of a response, so thousands of them cost little CPU. */
import { connect, type Socket } from "node:net";
import { connect as connectSecurely, createSecureContext } from "node:tls";

/**
 * It offers only the cheapest key exchange, and does not verify the benchmark's own certificates. Parsing them would take
 * the callers' one process longer than the handshakes take all three servers.
 */
const LEAN_TLS = { secureContext: createSecureContext({ ecdhCurve: "X25519", ca: [] }), rejectUnauthorized: false };

export class BareCaller {
  #socket: Socket | undefined;
  #head = "";
  #status = 0;
  #missingBytes = 0;
  #answer: (status: number) => void = () => {};

  constructor(
    readonly port: number,
    readonly isSecure: boolean,
  ) {}

  /** Connects if necessary. Resolves with the response's status, or with 0 if the connection has ended without one. */
  send(request: string): Promise<number> {
    (this.#socket ??= this.#connect()).write(request, "latin1");
    this.#status = 0;
    this.#head = "";
    return new Promise((resolve) => (this.#answer = resolve));
  }

  /** A reset leaves no port in TIME_WAIT, of which a connection for each request would soon need too many. */
  close(): void {
    if (this.isSecure) this.#socket?.destroy();
    else this.#socket?.resetAndDestroy();
    this.#socket = undefined;
  }

  #connect(): Socket {
    const to = { host: "127.0.0.1", port: this.port };
    const socket = this.isSecure ? connectSecurely({ ...to, ...LEAN_TLS }) : connect(to);
    socket.setNoDelay().on("data", (chunk: Buffer) => this.#read(chunk));
    socket.on("error", () => {});
    return socket.on("close", () => {
      if (this.#socket !== socket) return;
      this.#socket = undefined;
      this.#answer(0);
    });
  }

  #read(chunk: Buffer): void {
    if (this.#status === 0) {
      this.#head += chunk.toString("latin1");
      const end = this.#head.indexOf("\r\n\r\n");
      if (end < 0) return;
      const length = Number(/content-length: (\d+)/i.exec(this.#head.slice(0, end))?.[1] ?? 0);
      this.#status = Number(this.#head.slice(9, 12));
      this.#missingBytes = end + 4 + length - this.#head.length;
    } else this.#missingBytes -= chunk.length;
    if (this.#missingBytes <= 0) this.#answer(this.#status);
  }
}
