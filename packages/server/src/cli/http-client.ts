/**
 * An HTTP client for the commands. It differs from `fetch` in two ways: paths are sent exactly as given (`fetch`
 * resolves `..`, which can be a key), and the server can refuse a large body before it is sent.
 */
import { Agent as HttpAgent, request as httpRequest, type ClientRequest, type IncomingMessage } from "node:http";
import type { Agent as HttpsAgent, AgentOptions } from "node:https";
import type { Readable } from "node:stream";
import type { PeerCertificate } from "node:tls";
import type { TlsOptions } from "@kvorum/client";
import { namedIn } from "@kvorum/client/tls";
import { tokenIdOf } from "@kvorum/core/checks";
import { CliError, exitCodes, failedError, messageOf, usageError } from "./exit.js";
import { readAll } from "./io.js";

/** A body that is opened only when it is sent, such as a file. */
export interface LazyBody {
  readonly bytes: number;
  open(): Readable;
}

export interface HttpRequest {
  readonly method: "GET" | "HEAD" | "PUT" | "PATCH" | "POST" | "DELETE";
  /** Percent-encoded, with the leading slash and the query. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | LazyBody;
  /**
   * Send the headers first, and the body only if the server does not refuse them. A {@link LazyBody} is always sent so.
   */
  readonly offer?: boolean;
  /** The server may need so long for its answer, even if that is more than the usual silence. */
  readonly patienceMs?: number | undefined;
}

export interface HttpReply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Buffer;
}

export interface Download extends Omit<HttpReply, "body"> {
  readonly body: Readable;
}

/** No answer arrived. `effect` says whether a write may have happened: `none` if there was never a connection. */
export class ConnectionError extends CliError {
  constructor(
    url: string,
    cause: NodeJS.ErrnoException,
    readonly effect: "none" | "unknown",
  ) {
    const detail = `no answer from ${url}: ${messageOf(cause) || (cause.code ?? "the connection broke")}${adviceFor(url, cause)}`;
    super(exitCodes.failed, { type: "urn:kvorum:unreachable", title: "No answer", detail, effect });
    this.code = cause.code ?? "";
    this.isUnconnected = neverConnected.has(this.code);
  }

  /** The system's code, such as `ECONNRESET`; empty if there is none. */
  readonly code: string;

  /** There was no connection at all, so another node can be asked the same. */
  readonly isUnconnected: boolean;
}

function adviceFor(url: string, cause: NodeJS.ErrnoException): string {
  const { code } = cause;
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID")
    return "; use one of those in --url, or add it with kvorum certs node --host";
  if (code === "CERT_HAS_EXPIRED") return "; renew the node's certificate, or look at this machine's clock";
  if (code === "CERT_NOT_YET_VALID") return "; look at this machine's clock";
  if (isDistrusted(cause)) return "; --tls names the ca.crt of the cluster";
  if (cause.message.includes("wrong version number")) return "; this node uses no TLS, so its URL begins with http:";
  const isHere = /\/\/(127\.|localhost|\[::1\])/.test(url);
  if (code === "ECONNREFUSED" && isHere) {
    return "; is a node running there? --url names another one, and kvorum dev starts three";
  }
  // So ends a connection to the port of the peer protocol, which does not speak HTTP.
  const isPeerPort = code === "ECONNRESET" || code?.startsWith("HPE_") === true;
  return isPeerPort ? "; if that is the peer port (--listen, 7401), take the one of --http (7400)" : "";
}

/** How long to wait for a refusal after the server has asked for the body: it sends a refusal immediately. */
const REFUSAL_GRACE_MS = 20;
const OFFER_UNANSWERED_MS = 1000;
const neverConnected = new Set([
  "ECONNREFUSED",
  "ENOTFOUND",
  "EAI_AGAIN",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "ECONNTIMEOUT",
]);

/** Whether the server's certificate was refused. Then nothing was sent. */
function isDistrusted({ code = "" }: NodeJS.ErrnoException): boolean {
  return /CERT|ISSUER|LEAF_SIGNATURE/.test(code);
}

export interface HttpClientOptions {
  /** The most connections that are open at the same time. */
  readonly connections?: number;
  /** A request fails if no byte arrives for this time. */
  readonly silenceMs?: number;
  /** Sent with every request. */
  readonly token?: string | undefined;
  /** For `https:` URLs whose certificate comes from the cluster's own authority. */
  readonly tls?: TlsOptions | undefined;
  /**
   * The member that is asked at an address which the cluster has told. Its certificate need not list that address, if it
   * names the member: members know each other the same way. `true`: any member.
   */
  readonly member?: string | true | undefined;
  /** Called if the node can't be reached. Resolves with the URL of another member, which is asked from then on. */
  readonly findOther?: ((url: string) => Promise<string | undefined>) | undefined;
}

interface Target {
  readonly url: string;
  readonly hostname: string;
  readonly port: string;
  readonly base: string;
}

export class HttpClient {
  #target: Target;
  readonly #findOther: HttpClientOptions["findOther"];
  /** The search for another member, which all requests that need one share. */
  #search: Promise<string | undefined> | undefined;
  #member: HttpClientOptions["member"];
  readonly #agent: HttpAgent | HttpsAgent;
  readonly #request: typeof httpRequest;
  readonly #silenceMs: number;
  /** What it proves itself with, and how it knows the server: also for connections to the members' peer ports. */
  readonly security: Pick<HttpClientOptions, "token" | "tls">;
  readonly #credentials: Readonly<Record<string, string>>;

  /** @throws CliError with the usage exit code, if `url` is not a URL. */
  constructor(
    url: string,
    { connections = 8, silenceMs = 30_000, token, tls, member, findOther }: HttpClientOptions = {},
  ) {
    this.#target = targetOf(url);
    this.#findOther = findOther;
    this.#member = member;
    const secure = this.url.startsWith("https:");
    // TLS takes longer to load than most commands take without it.
    const https = secure ? process.getBuiltinModule("node:https") : undefined;
    const options = { keepAlive: true, maxSockets: connections };
    this.#agent =
      https === undefined
        ? new HttpAgent(options)
        : new https.Agent({ ...options, ...httpsOptions(tls, () => this.#member) });
    this.#request = https?.request ?? httpRequest;
    this.#silenceMs = silenceMs;
    this.security = { token: token && tokenOf(token), tls };
    this.#credentials = token === undefined ? {} : { authorization: `Bearer ${tokenOf(token)}` };
  }

  /** The node that is asked. */
  get url(): string {
    return this.#target.url;
  }

  /** A client with the same credentials for one member of the cluster. The caller closes it. */
  toMember(member: string, url: string): HttpClient {
    return new HttpClient(url, { connections: 1, silenceMs: this.#silenceMs, ...this.security, member });
  }

  /**
   * Sends a request and reads the whole answer. If the server closed the kept-alive connection at that moment, a read
   * is sent once more; a write is not, because it may have arrived. @throws ConnectionError
   */
  async send(request: HttpRequest): Promise<HttpReply> {
    try {
      return await this.#once(request);
    } catch (error) {
      const isRead = request.method === "GET" || request.method === "HEAD";
      const again = (error instanceof StaleConnection && isRead) || (await this.#hasOther(error));
      if (!again) throw error;
      return await this.#once(request);
    }
  }

  /** Goes over to another member if there was no connection to this one. Nothing was sent then. */
  async #hasOther(error: unknown): Promise<boolean> {
    if (!(error instanceof ConnectionError) || !error.isUnconnected || this.#findOther === undefined) return false;
    const other = await (this.#search ??= this.#findOther(this.url));
    if (other === undefined) return false;
    this.#target = targetOf(other);
    this.#member = true;
    return true;
  }

  /** Reads an answer that may be too large for memory, as a stream. @throws ConnectionError if no answer begins */
  download(request: HttpRequest): Promise<Download> {
    return new Promise((resolve, reject) => {
      const outgoing = this.#open(request);
      outgoing.setTimeout(this.#silenceMs, () => {
        outgoing.destroy(new Error(`silent for ${this.#silenceMs / 1000} seconds`));
      });
      outgoing.on("error", (error) => reject(this.#failure(outgoing, error)));
      outgoing.on("response", (incoming: IncomingMessage) => {
        outgoing.setTimeout(0);
        endIfSilent(incoming, this.#silenceMs);
        resolve({ status: incoming.statusCode ?? 0, headers: flat(incoming), body: incoming });
      });
      sendBody(outgoing, request);
    });
  }

  /** Closes all connections. Running requests fail. */
  close(): void {
    this.#agent.destroy();
  }

  #once(request: HttpRequest): Promise<HttpReply> {
    return new Promise((resolve, reject) => {
      const outgoing = this.#open(request);
      const silenceMs = Math.max(this.#silenceMs, request.patienceMs ?? 0);
      outgoing.setTimeout(silenceMs, () => {
        outgoing.destroy(new Error(`silent for ${silenceMs / 1000} seconds`));
      });
      outgoing.on("error", (error) => reject(this.#failure(outgoing, error)));
      outgoing.on("response", (incoming: IncomingMessage) => {
        readAll(incoming).then(
          (body) => {
            // The server refused the request before its body was sent. It would read the next request as this body, so
            // the connection cannot be used again.
            if (!outgoing.writableFinished) outgoing.destroy();
            const reply = { status: incoming.statusCode ?? 0, headers: flat(incoming), body };
            if (isForeign(request, reply)) reject(foreignError(this.url, request, reply));
            else resolve(reply);
          },
          (error: NodeJS.ErrnoException) => reject(this.#failure(outgoing, error)),
        );
      });
      sendBody(outgoing, request);
    });
  }

  #open({ method, path, headers, body, offer }: HttpRequest): ClientRequest {
    const bytes = body === undefined ? undefined : "open" in body ? body.bytes : body.byteLength;
    return this.#request({
      agent: this.#agent,
      hostname: this.#target.hostname,
      port: this.#target.port,
      path: this.#target.base + path,
      method,
      headers: {
        ...this.#credentials,
        ...headers,
        // A proxy may decode these, and then another key would be read or written. The node compares the two paths.
        ...(/%2[EF]/.test(path) ? { "kvorum-path": path.split("?")[0] as string } : {}),
        ...(bytes === undefined ? {} : { "content-length": String(bytes) }),
        ...(isOffered(body, offer) ? { expect: "100-continue" } : {}),
      },
    });
  }

  #failure(outgoing: ClientRequest, error: NodeJS.ErrnoException): ConnectionError {
    const stale = outgoing.reusedSocket && (error.code === "ECONNRESET" || error.code === "EPIPE");
    const isRead = outgoing.method === "GET" || outgoing.method === "HEAD";
    const isUnsent = neverConnected.has(error.code ?? "") || isDistrusted(error);
    const effect = isRead || isUnsent ? "none" : "unknown";
    return stale ? new StaleConnection(this.url, error, effect) : new ConnectionError(this.url, error, effect);
  }
}

const KEY_PATH = /^\/v1\/kv\/[^/?]+\/[^/?]+(\?|$)/;

/** Whether an answer would pass for a key's value, or for its absence, although no node has said so. */
function isForeign({ method, path }: HttpRequest, { status, headers, body }: HttpReply): boolean {
  if (status === 200)
    return KEY_PATH.test(path) && (headers["kvorum-context"] ?? headers["kvorum-siblings"]) === undefined;
  if (status !== 404) return false;
  const type = headers["content-type"] ?? "";
  if (type.startsWith("application/vnd.kvorum+json")) return false;
  return !type.startsWith("application/problem+json") || (method !== "HEAD" && !body.includes("urn:kvorum:not-found"));
}

function foreignError(url: string, { method, path }: HttpRequest, { status, body }: HttpReply): CliError {
  const advice = body.includes("urn:kvorum:no-such-route")
    ? "the URL of a node has no path such as /v1, and a node of an earlier release has fewer routes"
    : "is that the URL of a node?";
  const detail = `${url} does not serve ${method} ${path.split("?")[0]} as a node does (HTTP ${status}); ${advice}`;
  return failedError("not-kvorum", "Not a Kvorum node", detail);
}

/** The server had already closed this kept-alive connection when the request was sent. */
class StaleConnection extends ConnectionError {}

/** In so many steps a download's silence is measured. */
const SILENCE_STEPS = 10;

/** While bytes wait for our reader, the socket is paused. That time is not the server's silence. */
function endIfSilent(incoming: IncomingMessage, silenceMs: number): void {
  const { socket } = incoming;
  let bytesRead = socket.bytesRead;
  let steps = 0;
  const timer = setInterval(() => {
    steps = socket.bytesRead > bytesRead || incoming.readableLength > 0 ? 0 : steps + 1;
    bytesRead = socket.bytesRead;
    if (steps > SILENCE_STEPS) incoming.destroy(new Error(`silent for ${silenceMs / 1000} seconds`));
  }, silenceMs / SILENCE_STEPS).unref();
  incoming.once("close", () => clearInterval(timer));
}

function isOffered(body: HttpRequest["body"], offer: boolean | undefined): boolean {
  return body !== undefined && ("open" in body || offer === true);
}

function sendBody(outgoing: ClientRequest, { body, offer }: HttpRequest): void {
  if (body === undefined) {
    outgoing.end();
  } else if (!isOffered(body, offer)) {
    outgoing.end(body);
  } else {
    offerBody(outgoing, body);
  }
}

/**
 * Sends the headers, and the body when the server has asked for it, unless a refusal follows within {@link
 * REFUSAL_GRACE_MS}.
 */
function offerBody(outgoing: ClientRequest, body: Uint8Array | LazyBody): void {
  let settled = false;
  const send = (): void => {
    if (settled) return;
    settle();
    if (!("open" in body)) return void outgoing.end(body);
    const source = body.open();
    source.on("error", (error) => outgoing.destroy(error));
    outgoing.on("close", () => source.destroy());
    source.pipe(outgoing);
  };
  // A server or proxy may ignore `Expect: 100-continue`. After this time the body is sent anyway (RFC 9110 §10.1.1).
  let timer = setTimeout(send, OFFER_UNANSWERED_MS);
  const settle = (): void => {
    settled = true;
    clearTimeout(timer);
  };
  outgoing.on("continue", () => {
    clearTimeout(timer);
    timer = setTimeout(send, REFUSAL_GRACE_MS);
  });
  outgoing.on("response", settle);
  outgoing.on("close", settle);
  outgoing.flushHeaders();
}

function flat({ headers }: IncomingMessage): Record<string, string | undefined> {
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [name, Array.isArray(value) ? value.join(", ") : value]),
  );
}

function httpsOptions(tls: TlsOptions | undefined, asked: () => HttpClientOptions["member"]): AgentOptions {
  const [ca, cert, key] = [tls?.ca, tls?.cert, tls?.key].map((text) => text && Buffer.from(text));
  const checkServerIdentity = (host: string, shown: PeerCertificate): Error | undefined => {
    const named = namedIn(shown.subjectaltname);
    const member = asked();
    if (named?.role === "member" && named.names.some((name) => member === true || member === name)) return undefined;
    return process.getBuiltinModule("node:tls").checkServerIdentity(host, shown);
  };
  return { ...(ca && { ca }), ...(cert && { cert }), ...(key && { key }), checkServerIdentity };
}

/** Its text isn't shown: it may be a token with a mistake. */
function tokenOf(text: string): string {
  if (tokenIdOf(text) !== undefined) return text;
  throw usageError("the token is not valid: tokens begin with kvorum_");
}

function targetOf(text: string): Target {
  const { protocol, host, hostname, port, pathname } = parseUrl(text);
  const base = pathname.replace(/\/$/, "");
  return {
    url: `${protocol}//${host}${base}`,
    hostname: hostname.replace(/^\[(.*)\]$/, "$1"),
    port: port || (protocol === "https:" ? "443" : "80"),
    base,
  };
}

function parseUrl(text: string): URL {
  try {
    const url = new URL(text.includes("://") ? text : `http://${text}`);
    if ((url.protocol === "http:" || url.protocol === "https:") && url.search === "" && url.hash === "") return url;
  } catch {
    // Falls through to the error below.
  }
  throw usageError(`${JSON.stringify(text)} is no URL of a node; give one such as http://127.0.0.1:7400`);
}

/**
 * Encodes one segment of a path. `.` and `..` are valid keys, so their dots are encoded: otherwise the server or a
 * proxy would resolve them.
 */
export function segment(name: string): string {
  return name === "." || name === ".." ? name.replaceAll(".", "%2E") : encodeURIComponent(name);
}

/** `?a=1&b=2`, or nothing when every value is undefined. */
export function query(values: Readonly<Record<string, string | number | boolean | undefined>>): string {
  const pairs = Object.entries(values).filter(([, value]) => value !== undefined);
  if (pairs.length === 0) return "";
  return `?${pairs.map(([name, value]) => `${name}=${encodeURIComponent(String(value))}`).join("&")}`;
}

/** @throws CliError if the answer is not a JSON object */
export function jsonOf(reply: HttpReply): Record<string, unknown> {
  try {
    const found: unknown = JSON.parse(reply.body.toString("utf8"));
    if (typeof found === "object" && found !== null && !Array.isArray(found)) return found as Record<string, unknown>;
  } catch {
    // Falls through to the error below.
  }
  const start = reply.body.toString("utf8", 0, 80);
  throw failedError("not-kvorum", "Not a Kvorum node", `the answer is no JSON object: ${JSON.stringify(start)}`);
}
