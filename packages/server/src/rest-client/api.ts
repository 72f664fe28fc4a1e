/**
 * The HTTP API as functions for the commands of the command line. An invalid name of a bucket or key is refused before
 * anything is sent. An error response is thrown as a {@link CliError}, unless a method says otherwise.
 */
import type { Key } from "@kvorum/client";
import type { Readable } from "node:stream";
import type {
  BucketChange,
  BucketConfig,
  ClusterView,
  CutView,
  ConflictViews,
  Explanation,
  IndexView,
  KeyPage,
  LinkStatus,
  PlaceView,
  ChangeView,
  RemovalFlags,
  RemovalView,
  RepairView,
  RingView,
  RiskView,
  StayView,
} from "@kvorum/core";
import type { ExportedVersion } from "../values/exported-versions.js";
import type { OwnResources } from "../observability/memory-report.js";
import { problemError } from "../terminal/exit.js";
import { readAll } from "../terminal/io.js";
import type { HttpClient } from "./http-client.js";
import type { HttpReply, HttpRequest, LazyBody } from "./messages.js";
import type { SubscriptionList } from "../api/rest/subscriptions/schemas.js";
import type { Held } from "../backups/node/snapshot-port.js";
import { downloadSnapshot } from "./snapshot-download.js";
import { envelopeType, isEnvelope, envelopeOf, itemsOf, type Envelope, type ListedItem } from "./envelope.js";
import { bucketSegment, keyPath, namesPath, itemOf, query, segment, type Parameters } from "./paths.js";
import {
  readQuery,
  silenceAfter,
  writeQuery,
  writeHeaders,
  type ReadOptions,
  type WriteOptions,
} from "./request-options.js";
import { contextHeader, storedOf, expect, problemOf, jsonOf, type Stored } from "./replies.js";

/** The result of one operation in a transaction. */
export interface TransactionResult {
  readonly etag?: string;
  readonly value?: string;
  readonly encoding?: "utf8" | "base64";
}

export class KvorumApi {
  constructor(
    readonly http: HttpClient,
    /**
     * The writer's name, which the server stores with the versions that are written through this object, so that a
     * conflict shows who wrote what. If the token is a grant, the server stores the grant's user instead.
     */
    readonly writer?: string,
  ) {}

  /**
   * Reads a key. The response is 200 with the value as its body, or 300 with a JSON document (the envelope) that lists
   * all siblings. Any other status throws.
   */
  async get(bucket: string, key: Key, options: ReadOptions = {}): Promise<HttpReply> {
    const path = keyPath(bucket, key, "", readQuery(options));
    return expect(await this.#timed({ method: "GET", path }, options), 200, 300);
  }

  /**
   * Reads a key as an envelope: a JSON document that lists all its siblings, with their metadata. The list is empty if
   * the key has no value. It causes no write-back, which would replace the versions before the user has resolved them.
   */
  async envelope(
    bucket: string,
    key: Key,
    options: ReadOptions = {},
  ): Promise<{ readonly envelope: Envelope; readonly reply: HttpReply }> {
    const path = keyPath(bucket, key, "", readQuery(options));
    const headers = { accept: envelopeType, prefer: "write-back=false" };
    const reply = await this.#timed({ method: "GET", path, headers }, options);
    if (reply.status === 404 && !isEnvelope(reply)) throw problemError(problemOf(reply), 404);
    return { envelope: envelopeOf(expect(reply, 200, 300, 404)), reply };
  }

  /**
   * The causal context of a quorum read, for a write that is to replace all siblings. Undefined in a strongly
   * consistent bucket.
   */
  async context(bucket: string, key: Key): Promise<string | undefined> {
    const path = keyPath(bucket, key);
    const head = await this.http.send({ method: "HEAD", path });
    // Repeat a refused request as GET, because the reason is in the body, which the response to HEAD lacks.
    const reply = [400, 401, 403].includes(head.status) ? await this.http.send({ method: "GET", path }) : head;
    return expect(reply, 200, 300, 404).headers[contextHeader];
  }

  /**
   * Whether a quorum read finds a value. Any status but 404 counts as true, also that of an error. So only false is
   * certain: true means that the key may have a value.
   */
  async exists(bucket: string, key: Key, timeoutMs?: number): Promise<boolean> {
    const path = keyPath(bucket, key, "", { timeout: timeoutMs });
    return (await this.#timed({ method: "HEAD", path }, { timeoutMs })).status !== 404;
  }

  async put(bucket: string, key: Key, body: Uint8Array | LazyBody, options: WriteOptions = {}): Promise<Stored> {
    const contentType = options.contentType ?? "application/octet-stream";
    const headers = { "content-type": contentType, ...writeHeaders(options, this.writer) };
    const path = keyPath(bucket, key, "", writeQuery(options));
    const offer = options.offer ?? false;
    return storedOf(expect(await this.#timed({ method: "PUT", path, headers, body, offer }, options), 204));
  }

  /**
   * Stores several versions of a key as siblings, in one request, as an import does for a key that was exported with
   * siblings. `body` is the JSON that lists them (the API's schema `SiblingsOrder`).
   */
  async putSiblings(
    bucket: string,
    key: Key,
    body: Uint8Array,
    options: WriteOptions,
  ): Promise<{ readonly historyIgnored?: boolean }> {
    const headers = { "content-type": "application/json", ...writeHeaders(options, this.writer) };
    const path = `/v1/conflicts/${namesPath(bucket, key)}${query({ sort: itemOf(key).sort })}`;
    return jsonOf(
      expect(await this.http.send({ method: "PUT", path, headers, body, offer: options.offer ?? false }), 200),
    );
  }

  /** Reads a key's siblings with their change records, the oldest first. Undefined if the node responds with 404. */
  async exportSiblings(bucket: string, key: Key): Promise<readonly ExportedVersion[] | undefined> {
    const path = `/v1/conflicts/${namesPath(bucket, key)}/export${query({ sort: itemOf(key).sort })}`;
    const reply = await this.http.send({ method: "GET", path });
    return reply.status === 404 ? undefined : (jsonOf(expect(reply, 200))["siblings"] as ExportedVersion[]);
  }

  /** Applies a patch. The result includes the key's new value. */
  async patch(bucket: string, key: Key, body: Uint8Array, options: WriteOptions): Promise<Stored & { value: Buffer }> {
    const headers = { "content-type": options.contentType ?? "", ...writeHeaders(options, this.writer) };
    const path = keyPath(bucket, key, "", writeQuery(options));
    const reply = expect(await this.#timed({ method: "PATCH", path, headers, body }, options), 200);
    return { ...storedOf(reply), value: reply.body };
  }

  async delete(bucket: string, key: Key, options: WriteOptions = {}): Promise<Stored> {
    const path = keyPath(bucket, key, "", writeQuery(options));
    const reply = await this.#timed({ method: "DELETE", path, headers: writeHeaders(options, this.writer) }, options);
    return storedOf(expect(reply, 204));
  }

  /** Runs a transaction. `body` is sent without validation, so that the server reports what is wrong with it. */
  async transact(
    body: Uint8Array,
    options: Pick<WriteOptions, "idempotencyKey" | "attempt" | "timeoutMs">,
  ): Promise<{ readonly results: readonly TransactionResult[] }> {
    const headers = { "content-type": "application/json", ...writeHeaders(options, this.writer) };
    const path = `/v1/transactions${query({ timeout: options.timeoutMs })}`;
    const reply = await this.#timed({ method: "POST", path, headers, body }, options);
    return jsonOf(expect(reply, 200)) as { results: TransactionResult[] };
  }

  keys(
    bucket: string,
    page: { prefix?: string | undefined; items?: true | undefined; limit?: number; cursor?: string | null | undefined },
  ): Promise<KeyPage> {
    return this.json(`/v1/kv/${bucketSegment(bucket)}${query({ ...page, cursor: page.cursor ?? undefined })}`);
  }

  sizes(bucket: string, page: Parameters): Promise<KeyPage & { readonly sizes: readonly number[] }> {
    return this.json(`/v1/kv/${bucketSegment(bucket)}${query({ sizes: true, ...page })}`);
  }

  subscriptions(bucket?: string): Promise<SubscriptionList> {
    return this.json(`/v1/subscriptions${query({ bucket })}`);
  }

  async deleteSubscription(bucket: string, name: string): Promise<void> {
    const path = `/v1/subscriptions/${bucketSegment(bucket)}/${encodeURIComponent(name)}`;
    expect(await this.http.send({ method: "DELETE", path }), 204);
  }

  entries(bucket: string, page: Parameters): Promise<{ entries: readonly ListedItem[]; cursor: string | null }> {
    return this.#items(`/v1/kv/${bucketSegment(bucket)}${query({ values: true, ...page })}`);
  }

  range(
    bucket: string,
    key: string,
    page: Parameters,
  ): Promise<{ items: readonly Omit<ListedItem, "key">[]; cursor: string | null }> {
    return this.#items(`/v1/ranges/${namesPath(bucket, { key, sort: "" })}${query(page)}`);
  }

  find(
    bucket: string,
    index: string,
    page: Parameters,
  ): Promise<{ entries: readonly ListedItem[]; cursor: string | null }> {
    return this.#items(`/v1/indexes/${bucketSegment(bucket)}/${segment(index)}${query(page)}`);
  }

  /** Sends one request of a query. `body` is JSON, and `below` is the action's part of the path, such as `/count`. */
  async query(
    bucket: string,
    below: string,
    body: string,
    parameters: Parameters & { readonly timeout?: number | undefined },
  ): Promise<HttpReply> {
    const headers = { "content-type": "application/json", ...writeHeaders({}, this.writer) };
    const path = `/v1/queries/${bucketSegment(bucket)}${below}${query(parameters)}`;
    return expect(
      await this.#timed({ method: "POST", path, headers, body: Buffer.from(body) }, { timeoutMs: parameters.timeout }),
      200,
    );
  }

  async indexes(bucket: string): Promise<readonly IndexView[]> {
    return (await this.json<{ indexes: IndexView[] }>(`/v1/indexes/${bucketSegment(bucket)}?progress=true`)).indexes;
  }

  conflicts(page: {
    bucket?: string | undefined;
    deletes?: boolean | undefined;
    merges?: boolean | undefined;
    limit?: number;
    cursor?: string | null;
  }): Promise<ConflictViews> {
    if (page.bucket !== undefined) bucketSegment(page.bucket);
    return this.json(`/v1/conflicts${query({ ...page, cursor: page.cursor ?? undefined })}`);
  }

  /** Reads a bucket's settings. */
  bucket(bucket: string): Promise<BucketConfig> {
    return this.json(`/v1/buckets/${bucketSegment(bucket)}`);
  }

  /**
   * Whether a bucket is strongly consistent. Also false if its settings cannot be read, since the token may lack that
   * permission.
   */
  isConsistent(bucket: string): Promise<boolean> {
    return this.bucket(bucket).then(
      ({ consistency }) => consistency === "consistent",
      () => false,
    );
  }

  /**
   * Whether a bucket is ordered. Also false if its settings cannot be read, since the token may lack that permission.
   */
  isOrdered(bucket: string): Promise<boolean> {
    return this.bucket(bucket).then(
      ({ ordered }) => ordered === true,
      () => false,
    );
  }

  setBucket(bucket: string, change: BucketChange, isRestore = false): Promise<BucketConfig> {
    return this.submit("PUT", `/v1/buckets/${bucketSegment(bucket)}${isRestore ? "?restore=true" : ""}`, change);
  }

  /**
   * Applies a JSON Merge Patch to a bucket's settings. Whatever it does not name stays, such as other merge rules and
   * indexes.
   */
  patchBucket(bucket: string, patch: object): Promise<BucketConfig> {
    return this.submit("PATCH", `/v1/buckets/${bucketSegment(bucket)}`, patch);
  }

  async deleteBucket(bucket: string): Promise<void> {
    expect(await this.http.send({ method: "DELETE", path: `/v1/buckets/${bucketSegment(bucket)}` }), 204);
  }

  cluster(): Promise<ClusterView & OwnResources & { readonly links?: readonly LinkStatus[] }> {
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

  /** Estimates how much data would move if the member `name` joined, left or was removed, without doing that. */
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
    const set = (["force", "loseWrites"] as const).filter((flag) => flags[flag] === true);
    const query = set.map((flag, at) => `${at === 0 ? "?" : "&"}${flag}=true`).join("");
    const path = `/v1/cluster/members/${encodeURIComponent(name)}${query}`;
    return jsonOf(expect(await this.http.send({ method: "DELETE", path }), 202)) as unknown as RemovalView;
  }

  /** Revokes the token with this ID, or all tokens with this name. */
  async revokeToken(name: string): Promise<{ readonly revoked: number; readonly link?: string }> {
    const path = `/v1/tokens/${encodeURIComponent(name)}`;
    return jsonOf(expect(await this.http.send({ method: "DELETE", path }), 200)) as { revoked: number };
  }

  risk(): Promise<RiskView> {
    return this.json("/v1/risk");
  }

  /** Asks the members to compare their Merkle trees now, and repair what differs. Returns before they have finished. */
  async repair(): Promise<RepairView> {
    return jsonOf(expect(await this.http.send({ method: "POST", path: "/v1/repair" }), 202)) as unknown as RepairView;
  }

  repairStatus(): Promise<RepairView> {
    return this.json("/v1/repair");
  }

  /**
   * Downloads a snapshot of the node's data directory as a backup stream. `held` says what the backup destination has
   * from earlier backups, which the node then leaves out. `cut` identifies a snapshot that the node has taken at the
   * same moment as the other members, and is sent only together with `held`.
   */
  async backup(held?: Held, cut?: number): Promise<Readable> {
    const body = held && Buffer.from(JSON.stringify({ ...held, cut }));
    return await downloadSnapshot(async (headers) => {
      const order =
        body && ({ method: "POST", body, headers: { ...headers, "content-type": "application/json" } } as const);
      const reply = await this.http.download({ method: "GET", path: "/v1/backup", headers, ...order });
      if (reply.status !== 200) expect({ ...reply, body: await readAll(reply.body) }, 200);
      return reply;
    });
  }

  async backupCut(): Promise<CutView> {
    return await this.submit("POST", "/v1/backup/cuts", {});
  }

  /**
   * Sends a GET, and returns the parsed response. That includes any fields that `T` does not list, so that `--json`
   * prints them.
   */
  async json<T>(path: string): Promise<T> {
    return jsonOf(expect(await this.http.send({ method: "GET", path }), 200)) as T;
  }

  /**
   * Sends a JSON document, with the writer's name in a header, and returns the parsed response, which must have
   * `status`. `patienceMs` raises the time for which the node may stay silent, for a request that takes long.
   */
  async submit<T>(
    method: "POST" | "PUT" | "PATCH",
    path: string,
    document: object,
    status = 200,
    patienceMs?: number,
  ): Promise<T> {
    const headers = { "content-type": "application/json", ...writeHeaders({}, this.writer) };
    const body = Buffer.from(JSON.stringify(document));
    return jsonOf(expect(await this.http.send({ method, path, headers, body, patienceMs }), status)) as T;
  }

  async #items<T>(path: string): Promise<T> {
    return itemsOf(expect(await this.http.send({ method: "GET", path }), 200)) as T;
  }

  /**
   * Sends a request that may have a timeout. The node enforces that timeout, but a node that hangs cannot. So the
   * request also fails here if no byte arrives for the timeout plus a margin.
   */
  #timed(request: HttpRequest, { timeoutMs }: { readonly timeoutMs?: number | undefined }): Promise<HttpReply> {
    return this.http.send(timeoutMs === undefined ? request : { ...request, silenceMs: silenceAfter(timeoutMs) });
  }
}
