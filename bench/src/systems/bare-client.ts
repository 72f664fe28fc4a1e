/**
 * Sends requests over HTTP/1.1 on kept connections, one request at a time on each. The load shares the cores with the servers, and the client of `node:http`
 * takes about as much processor time for a request as a server does. That would hold back a system of several processes, but not one of a single thread.
 */
import { connect, type Socket } from "node:net";

export interface Answer {
  readonly status: number;
  /** The status line and the headers. */
  readonly head: string;
  /** Valid until the next request. */
  readonly body: Buffer;
}

/** Shorter than the time after which a server closes an idle connection, so that no request begins on one that is being closed. */
const IDLE_MS = 2_000;
const ANSWER_BYTES_FIRST = 16 * 1024;

/** Kvorum and dynalite want a signature to be there, and neither checks it. */
export const DYNAMODB_HEADERS = [
  "content-type: application/x-amz-json-1.0",
  "authorization: AWS4-HMAC-SHA256 Credential=bench/20260101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0",
  "x-amz-date: 20260101T000000Z",
  "amz-sdk-request: attempt=1; max=3",
]
  .map((line) => `${line}\r\n`)
  .join("");

/** The sockets of all such clients, to tell them from those of other callers in this process. */
export const bareSockets = new WeakSet<Socket>();

export class BareClient {
  readonly #idle: Connection[] = [];
  readonly #fixed: string;

  /** `fixed`: the header lines that every request has. */
  constructor(
    private readonly port: number,
    fixed: string,
  ) {
    this.#fixed = `host: 127.0.0.1:${port}\r\n${fixed}`;
  }

  post(headers: string, body: string): Promise<Answer> {
    return this.send("POST", "/", headers, body);
  }

  /** `headers`: lines that end in CRLF. They and the body are ASCII. */
  send(method: string, path: string, headers: string, body: string): Promise<Answer> {
    const head = `${method} ${path} HTTP/1.1\r\n${this.#fixed}${headers}content-length: ${body.length}`;
    return this.#take().ask(`${head}\r\n\r\n${body}`);
  }

  close(): void {
    for (const { socket } of this.#idle.splice(0)) socket.destroy();
  }

  #take(): Connection {
    for (let connection; (connection = this.#idle.pop()) !== undefined;) {
      if (connection.socket.writable && performance.now() - connection.usedAtMs < IDLE_MS) return connection;
      connection.socket.destroy();
    }
    return new Connection(this.port, this.#idle);
  }
}

/** The socket reads into the connection's own buffer, so that an answer costs no stream and no copy. */
class Connection {
  readonly socket: Socket;
  usedAtMs = 0;
  #bytes = Buffer.allocUnsafe(ANSWER_BYTES_FIRST);
  #length = 0;
  #head: (Omit<Answer, "body"> & { readonly bodyAt: number; readonly end: number }) | undefined;
  #waiting: { resolve(answer: Answer): void; reject(error: Error): void } | undefined;

  /** After each answer, it joins `idle`. */
  constructor(
    port: number,
    private readonly idle: Connection[],
  ) {
    const onread = { buffer: () => this.#room(), callback: (length: number) => (this.#receive(length), true) };
    this.socket = connect({ host: "127.0.0.1", port, noDelay: true, onread });
    bareSockets.add(this.socket);
    this.socket.on("error", (error) => this.#waiting?.reject(error));
    this.socket.on("close", () => this.#waiting?.reject(new Error("the server has closed the connection")));
  }

  ask(request: string): Promise<Answer> {
    this.socket.write(request, "latin1");
    return new Promise((resolve, reject) => (this.#waiting = { resolve, reject }));
  }

  #room(): Buffer {
    if (this.#length === this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * this.#length);
    return this.#length === 0 ? this.#bytes : this.#bytes.subarray(this.#length);
  }

  #receive(length: number): void {
    this.#length += length;
    if (this.#head === undefined) this.#readHead();
    if (this.#head === undefined || this.#length < this.#head.end) return;
    const { status, head, bodyAt, end } = this.#head;
    this.#waiting?.resolve({ status, head, body: this.#bytes.subarray(bodyAt, end) });
    this.#head = undefined;
    this.#length = 0;
    this.usedAtMs = performance.now();
    this.idle.push(this);
  }

  #readHead(): void {
    const end = this.#bytes.subarray(0, this.#length).indexOf("\r\n\r\n", 0, "latin1");
    if (end < 0) return;
    const head = this.#bytes.toString("latin1", 0, end);
    const status = Number(head.slice(9, 12));
    const length = status === 204 ? 0 : /\r\ncontent-length: *(\d+)/i.exec(head)?.[1];
    if (length === undefined) this.socket.destroy(new Error(`an answer without a length: ${head}`));
    else this.#head = { status, head, bodyAt: end + 4, end: end + 4 + Number(length) };
  }
}
