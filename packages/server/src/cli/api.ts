/**
 * The HTTP API as functions for the commands. Names are checked before anything is sent, and an error answer is thrown
 * as a {@link CliError}.
 */
import type { ItemKey, Key } from "@kvorum/client";
import type { Readable } from "node:stream";
import type {
  BucketChange,
  BucketConfig,
  ClusterView,
  ConflictPage,
  Explanation,
  KeyPage,
  PlaceView,
  ChangeView,
  RemovalFlags,
  RemovalView,
  RepairView,
  RingView,
  RiskView,
  StayView,
  Origin,
} from "@kvorum/core";
import { bucketProblem, keyNamesProblem, parseLifetime } from "@kvorum/core/checks";
import { CliError, exitCodes, failedError, problemError, usageError, type Problem } from "./exit.js";
import { readAll } from "./io.js";
import { jsonOf, query, segment, type HttpClient, type HttpReply, type LazyBody } from "./http-client.js";
import { downloadSnapshot } from "./snapshot-download.js";

/** One value of a key, as the envelope shows it. */
export interface SiblingView {
  readonly value: string;
  readonly encoding: "utf8" | "base64";
  readonly contentType: string;
  /** `actor:n`. */
  readonly dot: string;
  /** Milliseconds since the epoch. */
  readonly timestamp: number;
  /** Milliseconds since the epoch; undefined for a value that does not expire. */
  readonly expires?: number | undefined;
  readonly clock: Readonly<Record<string, number>>;
  readonly origin: Origin;
}

export interface Envelope {
  readonly bucket: string;
  readonly key: string;
  /** In an ordered bucket. */
  readonly sort?: string;
  readonly context: string | null;
  /** In a consistent bucket, instead of a context. */
  readonly version?: string;
  readonly siblings: readonly SiblingView[];
  /** If a merge was asked for: what it could not decide. */
  readonly paths?: readonly { readonly path: string; readonly kind: "conflict" | "unknown" }[];
}

/** A key, or an item of an ordered bucket, in a list with values. */
export type Entry = Pick<Envelope, "key" | "sort" | "siblings">;

type Parameters = Readonly<Record<string, string | number | boolean | undefined>>;

/**
 * How many replies a request needs, and how long it may take. Words such as `quorum` are passed on as they are: the
 * server checks them.
 */
export interface QuorumOptions {
  readonly r?: string;
  readonly w?: string;
  readonly strict?: boolean;
  readonly timeoutMs?: number;
}

export interface ReadOptions extends QuorumOptions {
  readonly local?: boolean;
  /** The node merges the siblings. */
  readonly merge?: boolean;
}

export interface WriteOptions extends QuorumOptions {
  /** `current`: the write replaces the versions that a quorum has now. */
  readonly context?: string | undefined;
  readonly contentType?: string | undefined;
  readonly ifAbsent?: boolean | undefined;
  /** With or without the quotes of its ETag. */
  readonly ifVersion?: string | undefined;
  /** A duration, seconds, or `none`. */
  readonly ttl?: string | undefined;
  /** Milliseconds since the epoch. */
  readonly expires?: number | undefined;
  readonly idempotencyKey?: string;
  /**
   * 1 for the first attempt. A higher number tells the server that a write with the same idempotency key may already
   * exist.
   */
  readonly attempt?: number;
  /** The value is not an edit of what the context covers, so its version must not record changes. */
  readonly isUnrelated?: boolean;
  /** Send the headers first, and the body only if the server does not refuse them. */
  readonly offer?: boolean;
}

/** The result of a write. */
export interface Stored {
  /** Undefined in a consistent bucket, where a value has a version instead. */
  readonly context: string | undefined;
  readonly version?: string | undefined;
  /** The number of values that the key has now. */
  readonly siblings: number;
}

/** What a transaction answers for one operation. */
export interface TransactionResult {
  readonly etag?: string;
  readonly value?: string;
  readonly encoding?: "utf8" | "base64";
}

export const envelopeType = "application/vnd.kvorum+json";
export const contextHeader = "kvorum-context";

export class KvorumApi {
  constructor(
    readonly http: HttpClient,
    /** The writer's name, which the server stores with every version that this object writes. */
    readonly writer?: string,
  ) {}

  /** The plain GET: 200 with the value, or 300 with the envelope of all siblings. Any other status throws. */
  async get(bucket: string, key: Key, options: ReadOptions = {}): Promise<HttpReply> {
    const path = keyPath(bucket, key, "", readQuery(options));
    return expect(await this.http.send({ method: "GET", path }), 200, 300);
  }

  /** All siblings of the key; none if the key has no value. */
  async envelope(
    bucket: string,
    key: Key,
    options: ReadOptions = {},
  ): Promise<{ readonly envelope: Envelope; readonly reply: HttpReply }> {
    const path = keyPath(bucket, key, "", readQuery(options));
    const reply = await this.http.send({ method: "GET", path, headers: { accept: envelopeType } });
    if (reply.status === 404 && !isEnvelope(reply)) throw problemError(problemOf(reply), 404);
    return { envelope: envelopeOf(expect(reply, 200, 300, 404)), reply };
  }

  /**
   * The causal context of a quorum read, for a write that shall replace all siblings. Undefined if the key was never
   * written.
   */
  async context(bucket: string, key: Key): Promise<string | undefined> {
    const reply = await this.http.send({ method: "HEAD", path: keyPath(bucket, key) });
    return expect(reply, 200, 300, 404).headers[contextHeader];
  }

  /** Whether a quorum sees a value. True if it can't be asked. */
  async exists(bucket: string, key: Key): Promise<boolean> {
    return (await this.http.send({ method: "HEAD", path: keyPath(bucket, key) })).status !== 404;
  }

  async put(bucket: string, key: Key, body: Uint8Array | LazyBody, options: WriteOptions = {}): Promise<Stored> {
    const contentType = options.contentType ?? "application/octet-stream";
    const headers = { "content-type": contentType, ...writeHeaders(options, this.writer) };
    const path = keyPath(bucket, key, "", writeQuery(options));
    const offer = options.offer ?? false;
    return storedOf(expect(await this.http.send({ method: "PUT", path, headers, body, offer }), 204));
  }

  /** Returns the new value, too. */
  async patch(bucket: string, key: Key, body: Uint8Array, options: WriteOptions): Promise<Stored & { value: Buffer }> {
    const headers = { "content-type": options.contentType ?? "", ...writeHeaders(options, this.writer) };
    const path = keyPath(bucket, key, "", writeQuery(options));
    const reply = expect(await this.http.send({ method: "PATCH", path, headers, body }), 200);
    return { ...storedOf(reply), value: reply.body };
  }

  async delete(bucket: string, key: Key, options: WriteOptions = {}): Promise<Stored> {
    const path = keyPath(bucket, key, "", writeQuery(options));
    const reply = await this.http.send({ method: "DELETE", path, headers: writeHeaders(options, this.writer) });
    return storedOf(expect(reply, 204));
  }

  /** `body` is sent as it is, so that the server tells what is wrong with it. */
  async transact(
    body: Uint8Array,
    options: { readonly idempotencyKey: string; readonly timeoutMs: number | undefined },
  ): Promise<{ readonly results: readonly TransactionResult[] }> {
    const headers = {
      "content-type": "application/json",
      ...writeHeaders({ idempotencyKey: options.idempotencyKey }, this.writer),
    };
    const path = `/v1/transactions${query({ timeout: options.timeoutMs })}`;
    const reply = await this.http.send({ method: "POST", path, headers, body });
    return jsonOf(expect(reply, 200)) as { results: TransactionResult[] };
  }

  keys(
    bucket: string,
    page: { prefix?: string | undefined; items?: true | undefined; limit?: number; cursor?: string | null | undefined },
  ): Promise<KeyPage> {
    return this.json(`/v1/kv/${bucketSegment(bucket)}${query({ ...page, cursor: page.cursor ?? undefined })}`);
  }

  entries(bucket: string, page: Parameters): Promise<{ entries: readonly Entry[]; cursor: string | null }> {
    return this.json(`/v1/kv/${bucketSegment(bucket)}${query({ values: true, ...page })}`);
  }

  range(
    bucket: string,
    key: string,
    page: Parameters,
  ): Promise<{ items: readonly Omit<Entry, "key">[]; cursor: string | null }> {
    return this.json(`/v1/ranges/${namesPath(bucket, { key, sort: "" })}${query(page)}`);
  }

  conflicts(page: { bucket?: string | undefined; limit?: number; cursor?: string | null }): Promise<ConflictPage> {
    if (page.bucket !== undefined) bucketSegment(page.bucket);
    return this.json(`/v1/conflicts${query({ ...page, cursor: page.cursor ?? undefined })}`);
  }

  /** How a bucket is configured. */
  bucket(bucket: string): Promise<BucketConfig> {
    return this.json(`/v1/buckets/${bucketSegment(bucket)}`);
  }

  /** False also if the bucket's settings cannot be read: a token may lack the right. */
  isConsistent(bucket: string): Promise<boolean> {
    return this.bucket(bucket).then(
      ({ consistency }) => consistency === "consistent",
      () => false,
    );
  }

  /** As {@link isConsistent}. */
  isOrdered(bucket: string): Promise<boolean> {
    return this.bucket(bucket).then(
      ({ ordered }) => ordered === true,
      () => false,
    );
  }

  setBucket(bucket: string, change: BucketChange): Promise<BucketConfig> {
    return this.submit("PUT", `/v1/buckets/${bucketSegment(bucket)}`, change);
  }

  async deleteBucket(bucket: string): Promise<void> {
    expect(await this.http.send({ method: "DELETE", path: `/v1/buckets/${bucketSegment(bucket)}` }), 204);
  }

  cluster(): Promise<ClusterView> {
    return this.json("/v1/cluster");
  }

  ring(): Promise<RingView> {
    return this.json("/v1/ring");
  }

  place(bucket: string, key: Key): Promise<PlaceView> {
    keyPath(bucket, key);
    return this.json(`/v1/ring${query({ bucket, ...itemOf(key) })}`);
  }

  explain(bucket: string, key: Key): Promise<Explanation> {
    return this.json(keyPath(bucket, key, "/explain"));
  }

  /** Returns what a change of the membership would move, without making the change. */
  plan(
    change: "join" | "leave" | "remove",
    name: string,
    placing: { readonly zone?: string; readonly weight?: number },
  ): Promise<ChangeView> {
    const query = new URLSearchParams({ change, name });
    if (placing.zone !== undefined) query.set("zone", placing.zone);
    if (placing.weight !== undefined) query.set("weight", String(placing.weight));
    return this.json(`/v1/cluster/plan?${query.toString()}`);
  }

  async leave(name: string): Promise<ChangeView> {
    const path = `/v1/cluster/members/${encodeURIComponent(name)}/leave`;
    return jsonOf(expect(await this.http.send({ method: "POST", path }), 202)) as unknown as ChangeView;
  }

  async cancelLeave(name: string): Promise<StayView> {
    const path = `/v1/cluster/members/${encodeURIComponent(name)}/leave`;
    return jsonOf(expect(await this.http.send({ method: "DELETE", path }), 202)) as unknown as StayView;
  }

  async remove(name: string, flags: RemovalFlags): Promise<RemovalView> {
    // Only flags that are set, because a node of release 0.1 refuses those that it does not know.
    const set = (["force", "loseWrites"] as const).filter((flag) => flags[flag] === true);
    const query = set.map((flag, at) => `${at === 0 ? "?" : "&"}${flag}=true`).join("");
    const path = `/v1/cluster/members/${encodeURIComponent(name)}${query}`;
    return jsonOf(expect(await this.http.send({ method: "DELETE", path }), 202)) as unknown as RemovalView;
  }

  /** By its name or id. */
  async revokeToken(name: string): Promise<{ readonly revoked: number }> {
    const path = `/v1/tokens/${encodeURIComponent(name)}`;
    return jsonOf(expect(await this.http.send({ method: "DELETE", path }), 200)) as { revoked: number };
  }

  risk(): Promise<RiskView> {
    return this.json("/v1/risk");
  }

  /** Asks all reachable members to begin a repair. Returns before they have finished. */
  async repair(): Promise<RepairView> {
    return jsonOf(expect(await this.http.send({ method: "POST", path: "/v1/repair" }), 202)) as unknown as RepairView;
  }

  repairStatus(): Promise<RepairView> {
    return this.json("/v1/repair");
  }

  /**
   * A snapshot of the node's data folder, as a stream. The contents of the files whose ids are in `have` are left out;
   * without `have`, the stream has version 1.
   */
  async backup(have?: readonly string[]): Promise<Readable> {
    const body = have && Buffer.from(JSON.stringify({ have }));
    return await downloadSnapshot(async (headers) => {
      const order =
        body && ({ method: "POST", body, headers: { ...headers, "content-type": "application/json" } } as const);
      const reply = await this.http.download({ method: "GET", path: "/v1/backup", headers, ...order });
      if (reply.status !== 200) expect({ ...reply, body: await readAll(reply.body) }, 200);
      return reply;
    });
  }

  /** The whole document, also with fields that the type does not list: `--json` prints them. */
  async json<T>(path: string): Promise<T> {
    return jsonOf(expect(await this.http.send({ method: "GET", path }), 200)) as T;
  }

  /** Sends a document, with the writer's name as a header. Returns the document of the answer. */
  async submit<T>(
    method: "POST" | "PUT",
    path: string,
    document: object,
    status = 200,
    patienceMs?: number,
  ): Promise<T> {
    const headers = { "content-type": "application/json", ...writeHeaders({}, this.writer) };
    const body = Buffer.from(JSON.stringify(document));
    return jsonOf(expect(await this.http.send({ method, path, headers, body, patienceMs }), status)) as T;
  }
}

function bucketSegment(bucket: string): string {
  const problem = bucketProblem(bucket);
  if (problem !== undefined) throw badParameter(problem);
  return segment(bucket);
}

/** The path of a key, with its sort key and further parameters. `below`: such as `/history`. @throws CliError if a name is wrong */
export function keyPath(bucket: string, key: Key, below = "", parameters: Parameters = {}): string {
  return `/v1/kv/${namesPath(bucket, key)}${below}${query({ sort: itemOf(key).sort, ...parameters })}`;
}

function namesPath(bucket: string, key: Key): string {
  const item = itemOf(key);
  const problem = keyNamesProblem(item);
  if (problem !== undefined) throw badParameter(problem);
  return `${bucketSegment(bucket)}/${segment(item.key)}`;
}

function itemOf(key: Key): ItemKey {
  return typeof key === "string" ? { key } : { key: key.key, sort: key.sort };
}

/** An error that the server would answer with 400, found before the request is sent. */
function badParameter(detail: string): CliError {
  const problem = { type: "urn:kvorum:bad-parameter", title: "Bad parameter", status: 400, detail };
  return new CliError(exitCodes.usage, problem);
}

function readQuery({ r, strict, timeoutMs, local, merge }: ReadOptions): Parameters {
  const asked = { local: local || undefined, siblings: merge === true ? "merge" : undefined };
  return { r, sloppy: strict === true ? false : undefined, timeout: timeoutMs, ...asked };
}

function writeQuery({ r, w, strict, timeoutMs }: QuorumOptions): Parameters {
  return { r, w, sloppy: strict === true ? false : undefined, timeout: timeoutMs };
}

function writeHeaders(
  { context, ifAbsent, ifVersion, ttl, expires, idempotencyKey, attempt, isUnrelated }: WriteOptions,
  writer: string | undefined,
): Record<string, string> {
  const headers: Record<string, string> = {};
  if (writer !== undefined) headers["kvorum-writer"] = encodeURIComponent(writer);
  if (context !== undefined) headers[contextHeader] = headerSafe(context);
  if (ttl !== undefined) headers["kvorum-ttl"] = secondsOf(ttl);
  if (expires !== undefined) headers["kvorum-expires"] = String(expires);
  if (isUnrelated === true) headers["kvorum-changes"] = "unknown";
  if (ifAbsent === true) headers["if-none-match"] = "*";
  if (ifVersion !== undefined) headers["if-match"] = entityTagOf(ifVersion);
  if (idempotencyKey !== undefined) headers["idempotency-key"] = idempotencyKey;
  if (attempt !== undefined) headers["kvorum-attempt"] = String(attempt);
  return headers;
}

/** A lifetime as people write it, `30m`, `90` or `none`, as the server takes it: in seconds. @throws CliError */
export function secondsOf(ttl: string): string {
  const seconds = parseLifetime(ttl);
  if (typeof seconds === "number") return seconds === 0 ? "none" : String(seconds);
  throw usageError(`--ttl ${seconds}`);
}

function headerSafe(context: string): string {
  if (/^[\x21-\x7e]+$/.test(context)) return context;
  throw usageError("the context is not one that Kvorum gave: contexts are of A-Z a-z 0-9 - _");
}

function storedOf(reply: HttpReply): Stored {
  const { [contextHeader]: context, "kvorum-siblings": siblings } = reply.headers;
  if ((context ?? siblings) === undefined)
    throw failedError("not-kvorum", "Not a Kvorum node", "the answer carries no context");
  const version = versionOf(reply);
  return { context, ...(version !== undefined && { version }), siblings: Number(siblings ?? 1) };
}

/** Undefined unless the key is in a consistent bucket and has a value. A proxy may have marked the tag as weak. */
export function versionOf({ headers: { etag } }: HttpReply): string | undefined {
  return etag === undefined ? undefined : /"(.*)"/.exec(etag)?.[1];
}

function entityTagOf(version: string): string {
  const [, , bare] = /^("?)([\x21\x23-\x7e]+)\1$/.exec(version) ?? [];
  if (bare !== undefined) return `"${bare}"`;
  throw usageError(`--if-version is ${JSON.stringify(version)}: it takes a version as kvorum get and put print it`);
}

function isEnvelope(reply: HttpReply): boolean {
  return reply.headers["content-type"]?.startsWith(envelopeType) ?? false;
}

export function envelopeOf(reply: HttpReply): Envelope {
  const found = jsonOf(reply);
  if (Array.isArray(found["siblings"])) return found as unknown as Envelope;
  throw failedError("not-kvorum", "Not a Kvorum node", "the answer is no envelope of siblings");
}

/** Returns the reply if it has one of these statuses. @throws CliError with the problem that the reply describes */
export function expect(reply: HttpReply, ...statuses: readonly number[]): HttpReply {
  if (statuses.includes(reply.status)) return reply;
  const seconds = Number(reply.headers["retry-after"]);
  throw problemError(problemOf(reply), reply.status, Number.isFinite(seconds) ? seconds * 1000 : undefined);
}

/** The server's advice for clients of HTTP, after the last semicolon, and what the same advice is for a command. */
const commandAdvice: Readonly<Record<string, readonly [http: string, command: string]>> = {
  "urn:kvorum:exists": ["If-None-Match", "leave out --if-absent to replace it"],
  "urn:kvorum:too-many-siblings": ["GET it", "make one of them with kvorum resolve"],
  "urn:kvorum:bad-context": ["it is the header", "it is what kvorum get prints as context"],
  "urn:kvorum:quorum-not-met": ["with the same Idempotency-Key", "run the command again"],
};

function inWordsOfCommands(type: string, detail: string): string {
  const [http, command] = commandAdvice[type] ?? [];
  const at = http === undefined ? -1 : detail.lastIndexOf(`; ${http}`);
  const text = at < 0 ? detail : `${detail.slice(0, at)}; ${command}`;
  return text.replace(/(ask for fewer with) ([rw])\b/, "$1 --$2");
}

function problemOf(reply: HttpReply): Problem {
  if (reply.headers["content-type"]?.includes("json") === true && reply.body.length > 0) {
    const { type, title, detail, ...more } = jsonOf(reply);
    if (typeof type === "string") {
      const text = (value: unknown, otherwise: string): string => (typeof value === "string" ? value : otherwise);
      return { type, title: text(title, type), detail: inWordsOfCommands(type, text(detail, "")), ...more };
    }
  }
  const said = reply.body.toString("utf8", 0, 200);
  const detail = `HTTP ${reply.status}${said === "" ? "" : `: ${said}`}`;
  return { type: "about:blank", title: `HTTP ${reply.status}`, status: reply.status, detail };
}
