/**
 * The HTTP client of the command line. It does not use `fetch`, because paths must be sent exactly as given (`fetch`
 * resolves `..`, which can be a key), and the server must be able to refuse a large body before it is sent.
 */
import { Agent as HttpAgent, request as httpRequest, type ClientRequest, type IncomingMessage } from "node:http";
import type { Agent as HttpsAgent, AgentOptions } from "node:https";
import type { PeerCertificate } from "node:tls";
import type { TlsOptions } from "@kvorum/client";
import { namedIn } from "@kvorum/client/internal/tls";
import { isGrant, tokenIdOf } from "@kvorum/core/checks";
import { usageError } from "../terminal/exit.js";
import { readAll } from "../terminal/io.js";
import type { HttpRequest, HttpReply, Download } from "./messages.js";
import { ConnectionError, neverConnected, isDistrusted, StaleConnection } from "./connection-error.js";
import { targetOf, type Target } from "./target.js";
import { isForeign, foreignError } from "./foreign-replies.js";
import { isOffered, sendBody } from "./send-body.js";

export interface HttpClientOptions {
  /** The most connections that are open at the same time. */
  readonly connections?: number;
  /** The idle timeout: a request fails if its connection is idle for this long. Single requests can set another. */
  readonly silenceMs?: number;
  /** The access token, which is sent with every request. */
  readonly token?: string | undefined;
  /** For `https:` URLs: the certificate authority to trust, and the client's own certificate and key, if it has any. */
  readonly tls?: TlsOptions | undefined;
  /**
   * The name of the member that is expected at the URL, if the address comes from the cluster's list of members. The
   * server's TLS certificate is then accepted if it was issued for that member, even if it does not list the host;
   * members verify each other in the same way. With `true`, the certificate of any member is accepted.
   */
  readonly member?: string | true | undefined;
  /**
   * Called to fail over from the node at `url`, as when it refuses connections. Resolves with the URL of another
   * member, to which all further requests go, or with undefined if no other member responds.
   */
  readonly findOther?: ((url: string) => Promise<string | undefined>) | undefined;
}

export class HttpClient {
  #target: Target;
  findOther: HttpClientOptions["findOther"];
  /**
   * The search for another member to fail over to (`findOther`), while it is in progress. All requests that need
   * another member wait for the same search.
   */
  #search: Promise<void> | undefined;
  #member: HttpClientOptions["member"];
  readonly #agent: HttpAgent | HttpsAgent;
  readonly #request: typeof httpRequest;
  readonly #silenceMs: number;
  /** The token and TLS settings. Callers also use them to connect to the members' peer ports. */
  readonly security: Pick<HttpClientOptions, "token" | "tls">;
  readonly #credentials: Readonly<Record<string, string>>;

  /**
   * @throws CliError with the usage exit code, if `url` is not a URL, or `token` does not have the form of a token or a
   * grant.
   */
  constructor(
    url: string,
    { connections = 8, silenceMs = 30_000, token, tls, member, findOther }: HttpClientOptions = {},
  ) {
    this.#target = targetOf(url);
    this.findOther = findOther;
    this.#member = member;
    const secure = this.url.startsWith("https:");
    // `node:https` is loaded only when it is needed, because loading it would slow down the start of every command.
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

  /** The URL of the node to which requests currently go. */
  get url(): string {
    return this.#target.url;
  }

  /** A client with the same credentials for one member of the cluster. The caller closes it. */
  toMember(member: string, url: string): HttpClient {
    return new HttpClient(url, { connections: 1, silenceMs: this.#silenceMs, ...this.security, member });
  }

  /**
   * Sends a request and reads the whole response. If the server closed the kept-alive connection at that moment, a read
   * is sent again; a write is not, because it may have arrived. If no connection can be opened, as when it is refused
   * or the host is unknown, the request goes to another member, provided that `findOther` finds one.
   * @throws ConnectionError if no complete response arrives
   * @throws CliError if a 200 or 404 seems to come from a server that is not a node ({@link isForeign})
   */
  async send(request: HttpRequest): Promise<HttpReply> {
    const { url } = this;
    try {
      return await this.#once(request);
    } catch (error) {
      const isRead = request.method === "GET" || request.method === "HEAD";
      if (error instanceof StaleConnection && isRead) return await this.send(request);
      if (!(error instanceof ConnectionError && error.isUnconnected && (await this.moveFrom(url)))) throw error;
      return await this.#once(request);
    }
  }

  /**
   * Fails over from the node at `url` to another member, unless an earlier request has done that already. Returns false
   * if this client has no `findOther`, or no other member responds.
   */
  async moveFrom(url: string): Promise<boolean> {
    if (url === this.url) {
      await (this.#search ??= this.findOther?.(url)
        .then((other) => {
          if (other === undefined) return;
          this.#target = targetOf(other);
          this.#member = true;
        })
        .finally(() => (this.#search = undefined)));
    }
    return url !== this.url;
  }

  /**
   * Sends a request whose response may be too large for memory, and returns its body as a stream. Unlike {@link send},
   * it neither repeats the request nor fails over, and always uses the client's own idle timeout.
   * @throws ConnectionError if no response begins
   */
  download(request: HttpRequest): Promise<Download> {
    return new Promise((resolve, reject) => {
      const outgoing = this.#open(request, this.#silenceMs);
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

  [Symbol.dispose](): void {
    this.close();
  }

  #once(request: HttpRequest): Promise<HttpReply> {
    return new Promise((resolve, reject) => {
      const outgoing = this.#open(request, request.silenceMs ?? Math.max(this.#silenceMs, request.patienceMs ?? 0));
      outgoing.on("error", (error) => reject(this.#failure(outgoing, error)));
      outgoing.on("response", (incoming: IncomingMessage) => {
        readAll(incoming).then(
          (body) => {
            // If the request is not completely written, the server has responded without waiting for all of its body,
            // as when it refuses it. The server would read the next request as that body, so the connection cannot be
            // reused.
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

  #open({ method, path, headers, body, offer }: HttpRequest, silenceMs: number): ClientRequest {
    const bytes = body === undefined ? undefined : "open" in body ? body.bytes : body.byteLength;
    const outgoing = this.#request({
      // The request's `setTimeout`, below, applies only once it is connected. This option also limits the wait for a
      // connection to a machine that is off.
      timeout: silenceMs,
      agent: this.#agent,
      hostname: this.#target.hostname,
      port: this.#target.port,
      path: this.#target.base + path,
      method,
      headers: {
        ...this.#credentials,
        ...headers,
        // A proxy may decode `%2E` and `%2F` (a dot or slash in a key) and normalize the path, and then a different key
        // would be read or written. So the path is repeated in a header, and the node rejects the request if they
        // differ.
        ...(/%2[EF]/.test(path) ? { "kvorum-path": path.split("?")[0] as string } : {}),
        ...(bytes === undefined ? {} : { "content-length": String(bytes) }),
        ...(isOffered(body, offer) ? { expect: "100-continue" } : {}),
      },
    });
    return outgoing.setTimeout(silenceMs, () => {
      const error: NodeJS.ErrnoException = new Error(`silent for ${silenceMs / 1000} seconds`);
      // This code tells callers that the request was not sent, and so may go to another node.
      if (outgoing.socket?.connecting === true) error.code = "ECONNTIMEOUT";
      outgoing.destroy(error);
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

/**
 * A download is aborted if the server sends nothing for the idle timeout. Its progress is checked this many times
 * within that timeout.
 */
const SILENCE_STEPS = 10;

/**
 * Aborts a download if the server sends nothing for `silenceMs`. Time in which received bytes wait for the download's
 * consumer does not count, because the socket may be paused then.
 */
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

/**
 * Returns `text` if it has the form of a token or a grant, and otherwise throws a usage error. The error does not show
 * the text, because it may be a real token with a typing mistake.
 */
function tokenOf(text: string): string {
  if (tokenIdOf(text) !== undefined || isGrant(text)) return text;
  throw usageError("the token is not valid: tokens begin with kvorum_");
}
