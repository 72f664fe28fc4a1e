/** HTTP requests for tests: the target is sent exactly as written, and the answer is returned unchanged. */
import { Agent, request, type IncomingHttpHeaders } from "node:http";
import { Agent as SecureAgent, request as secureRequest } from "node:https";
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as secureConnect, type SecureContextOptions } from "node:tls";

export interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface Problem {
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly detail: string;
  readonly effect?: "none" | "unknown";
  readonly needed?: number;
  readonly received?: number;
}

export interface Sibling {
  readonly expires?: number;
  readonly value: string;
  readonly encoding: "utf8" | "base64";
  readonly contentType: string;
  readonly dot: string;
  readonly timestamp: number;
  readonly clock: Readonly<Record<string, number>>;
  readonly origin: {
    readonly node: string;
    readonly fallback: boolean;
    readonly context: boolean;
    readonly writer?: string;
  };
}

export interface Envelope {
  readonly bucket: string;
  readonly key: string;
  readonly context: string | null;
  readonly siblings: readonly Sibling[];
  readonly quorum: { readonly needed: number; readonly received: number; readonly fallbacks: number };
}

export type Headers = Readonly<Record<string, string>>;

export const ENVELOPE = "application/vnd.kvorum+json";
const SILENCE_MS = 60_000;

/** A client of one node's HTTP address, with its own kept-alive connections. */
export class Http {
  #agent = new Agent({ keepAlive: true, maxSockets: 64 });
  #tls: SecureContextOptions | undefined;
  /** Sent with every request, where the cluster asks for it. */
  token: string | undefined;

  constructor(
    readonly host: string,
    readonly port: number,
  ) {}

  /** Uses TLS from now on. `ca` is the certificate of the authority that the node's own one comes from. */
  secure(tls: SecureContextOptions): void {
    this.close();
    this.#tls = tls;
    this.#agent = new SecureAgent({ ...tls, keepAlive: true, maxSockets: 64 });
  }

  get url(): string {
    return `${this.#tls ? "https" : "http"}://${this.host}:${this.port}`;
  }

  /** Sends `target` exactly as written, with `..` and `%2F`. Rejects when there is no answer. */
  send(method: string, target: string, given: Headers = {}, body?: Uint8Array | string): Promise<Reply> {
    const headers = { ...(this.token !== undefined && { authorization: `Bearer ${this.token}` }), ...given };
    return new Promise((resolve, reject) => {
      const outgoing = (this.#tls ? secureRequest : request)(
        { host: this.host, port: this.port, agent: this.#agent, method, path: target, headers, timeout: SILENCE_MS },
        (incoming) => {
          const chunks: Buffer[] = [];
          incoming.on("data", (chunk: Buffer) => chunks.push(chunk));
          incoming.on("error", reject);
          incoming.on("end", () => {
            resolve({ status: incoming.statusCode ?? 0, headers: incoming.headers, body: Buffer.concat(chunks) });
          });
        },
      );
      outgoing.on("timeout", () => outgoing.destroy(new Error(`no answer to ${method} ${target} in ${SILENCE_MS} ms`)));
      outgoing.on("error", reject);
      outgoing.end(body);
    });
  }

  get(target: string, headers: Headers = {}): Promise<Reply> {
    return this.send("GET", target, headers);
  }

  put(target: string, body: Uint8Array | string, headers: Headers = {}): Promise<Reply> {
    return this.send("PUT", target, headers, body);
  }

  delete(target: string, headers: Headers = {}): Promise<Reply> {
    return this.send("DELETE", target, headers);
  }

  /** Repeats a request that gets 503, as clients do. For tests in which a starved machine may cause that. */
  async persist(method: string, target: string, body?: string): Promise<Reply> {
    for (let left = 10; ; left--) {
      const reply = await this.send(method, target, {}, body);
      if (reply.status !== 503 || left === 0) return reply;
      await sleep(1_000);
    }
  }

  /** The JSON document at `target`; @throws Error for anything but 200. */
  async json<T>(target: string): Promise<T> {
    let reply = await this.get(target);
    if (reply.status === 503 && reply.body.includes("urn:kvorum:overloaded")) reply = await this.persist("GET", target);
    if (reply.status !== 200) throw new Error(`GET ${target}: ${reply.status} ${reply.body.toString("utf8", 0, 500)}`);
    return jsonOf<T>(reply);
  }

  /** Reads a key as an envelope; `target` may have a query. */
  async envelope(target: string): Promise<Envelope> {
    const reply = await this.get(target, { accept: ENVELOPE });
    if (reply.headers["content-type"] !== ENVELOPE)
      throw new Error(`GET ${target}: ${reply.status} ${reply.body.toString()}`);
    return jsonOf<Envelope>(reply);
  }

  /** A bare connection, for requests that no HTTP client would send. */
  connect(): Socket {
    const { host, port } = this;
    return this.#tls ? secureConnect({ ...this.#tls, host, port }) : connect(port, host);
  }

  close(): void {
    this.#agent.destroy();
  }
}

export function kv(bucket: string, key: string): string {
  return `/v1/kv/${encodeURIComponent(bucket)}/${encodeURIComponent(key)}`;
}

export function jsonOf<T>(reply: Reply): T {
  return JSON.parse(reply.body.toString("utf8")) as T;
}

/** The bytes of a sibling's value. */
export function bytesOf({ value, encoding }: Pick<Sibling, "value" | "encoding">): Buffer {
  return Buffer.from(value, encoding);
}

/** The context in an answer. @throws Error when there is none. */
export function contextOf(reply: Reply): string {
  const context = reply.headers["kvorum-context"];
  if (typeof context === "string" && context !== "") return context;
  throw new Error(`no Kvorum-Context with the ${reply.status}: ${reply.body.toString("utf8", 0, 500)}`);
}
