/**
 * Posts over HTTP/1.1 on kept connections, one request at a time on each. The load shares the cores with the servers, and the client of `node:http`
 * takes about as much processor time for a request as a server does. That would hold back a system of several processes, but not one of a single thread.
 */
import { connect, type Socket } from "node:net";

export interface Answer {
  readonly status: number;
  readonly body: Buffer;
}

/** Shorter than the time after which a server closes an idle connection, so that no request begins on one that is being closed. */
const IDLE_MS = 2_000;

export class BareClient {
  readonly #idle: Connection[] = [];

  /** `fixed`: the headers that every request has. */
  constructor(
    private readonly port: number,
    private readonly fixed: Readonly<Record<string, string>>,
  ) {}

  async post(headers: Readonly<Record<string, string>>, body: string): Promise<Answer> {
    let text = `POST / HTTP/1.1\r\nhost: 127.0.0.1:${this.port}\r\ncontent-length: ${Buffer.byteLength(body)}\r\n`;
    for (const some of [this.fixed, headers]) for (const name in some) text += `${name}: ${some[name]}\r\n`;
    const connection = this.#take();
    const answer = await connection.ask(`${text}\r\n${body}`);
    this.#idle.push(connection);
    return answer;
  }

  #take(): Connection {
    for (let connection; (connection = this.#idle.pop()) !== undefined;) {
      if (connection.socket.writable && performance.now() - connection.usedAtMs < IDLE_MS) return connection;
      connection.socket.destroy();
    }
    return new Connection(connect({ host: "127.0.0.1", port: this.port, noDelay: true }));
  }
}

class Connection {
  usedAtMs = 0;
  #parts: Buffer[] = [];
  #missing = 0;
  #status = 0;
  #waiting: { resolve(answer: Answer): void; reject(error: Error): void } | undefined;

  constructor(readonly socket: Socket) {
    socket.on("data", (part: Buffer) => this.#receive(part));
    socket.on("error", (error) => this.#waiting?.reject(error));
    socket.on("close", () => this.#waiting?.reject(new Error("the server has closed the connection")));
  }

  ask(request: string): Promise<Answer> {
    this.socket.write(request);
    return new Promise((resolve, reject) => (this.#waiting = { resolve, reject }));
  }

  #receive(part: Buffer): void {
    this.#parts.push(part);
    if (this.#status !== 0) this.#missing -= part.length;
    else if (!this.#readHead()) return;
    if (this.#missing > 0) return;
    this.#waiting?.resolve({ status: this.#status, body: this.#joined() });
    [this.#parts, this.#status, this.usedAtMs] = [[], 0, performance.now()];
  }

  /** False while the head is not complete. */
  #readHead(): boolean {
    const bytes = this.#joined();
    const end = bytes.indexOf("\r\n\r\n");
    if (end < 0) return false;
    const head = bytes.toString("latin1", 0, end);
    const length = /\r\ncontent-length: *(\d+)/i.exec(head)?.[1];
    if (length === undefined) {
      this.socket.destroy(new Error(`an answer without a length: ${head}`));
      return false;
    }
    const body = bytes.subarray(end + 4);
    [this.#parts, this.#status, this.#missing] = [[body], Number(head.slice(9, 12)), Number(length) - body.length];
    return true;
  }

  #joined(): Buffer {
    return this.#parts.length === 1 ? (this.#parts[0] as Buffer) : Buffer.concat(this.#parts);
  }
}
