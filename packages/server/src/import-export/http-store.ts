/**
 * Reads and writes a bucket's keys in bulk over HTTP. A write whose error may be temporary is retried a few times with
 * the same idempotency key, so that the cluster can recognize the retry and does not store a second version.
 */
import type { ItemKey } from "@kvorum/client";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { valueDocument } from "../values/value-document.js";
import type { KvorumApi } from "../rest-client/api.js";
import { CliError } from "../terminal/exit.js";
import { ConnectionError } from "../rest-client/connection-error.js";
import { allKeys } from "./all-keys.js";
import { bodyOf, bytesOf, versionsOf, type ImportEntry } from "./entry.js";
import { refuseOtherCluster } from "./same-cluster.js";
import type { BulkBucket, BulkStore, ListedKey, StoredValue } from "./store.js";

/**
 * The backoff before each retry, in milliseconds, before jitter. The pauses add up to several seconds, so that a
 * request can outlast a node's restart.
 */
const RETRY_MS = [100, 200, 400, 800, 1600, 3200] as const;
const RETRY_AFTER_MAX_MS = 10_000;

export class HttpStore implements BulkStore {
  readonly width = 32;
  retries = 0;
  readonly withoutHistory: ItemKey[] = [];

  constructor(
    readonly api: KvorumApi,
    readonly bucket: BulkBucket,
    /**
     * The cluster's id when the command began, to detect that another cluster has taken over the URL. Undefined if it
     * could not be read, for example because the token lacks the permission.
     */
    readonly cluster: string | undefined,
    /** The pauses between the attempts of a request, in milliseconds. Their number is the largest number of retries. */
    readonly retryMs: readonly number[] = RETRY_MS,
  ) {}

  gather(): undefined {}

  async write(entry: ImportEntry, blind: boolean): Promise<void> {
    const { name, existing, isConsistent } = this.bucket;
    if (existing !== undefined && !isConsistent) {
      const { envelope } = await this.#persist(() => this.api.envelope(name, entry, { r: "quorum" }));
      if (existing === "keep" && envelope.siblings.length > 0) return;
      if (entry.later === undefined) return await this.#put(entry, envelope.context ?? undefined);
    }
    if (entry.later !== undefined) return await this.#putSiblings(entry, blind);
    const context = blind || isConsistent ? undefined : await this.#persist(() => this.api.context(name, entry));
    await this.#put(entry, context);
  }

  async delete(key: ItemKey): Promise<void> {
    const idempotencyKey = randomUUID();
    await this.#persist((attempt) => this.api.delete(this.bucket.name, key, { idempotencyKey, attempt }));
  }

  async #putSiblings(entry: ImportEntry, blind: boolean): Promise<void> {
    const siblings = [];
    for (const version of versionsOf(entry)) {
      const value = Buffer.from(await bytesOf(version)).toString("base64");
      const { contentType, expires, history } = version;
      siblings.push({ value, encoding: "base64", contentType, expires, history });
    }
    const body = Buffer.from(JSON.stringify({ siblings, replace: !blind, restore: this.bucket.skipsChecks }));
    const idempotencyKey = randomUUID();
    const { historyIgnored } = await this.#persist((attempt) =>
      this.api.putSiblings(this.bucket.name, entry, body, { idempotencyKey, attempt, offer: attempt > 1 }),
    );
    if (historyIgnored === true) this.withoutHistory.push({ key: entry.key, sort: entry.sort });
  }

  /**
   * Writes one value. All attempts use the same causal context and idempotency key, so the cluster recognizes them as
   * one write.
   */
  async #put(entry: ImportEntry, context: string | undefined): Promise<void> {
    const body = await bodyOf(entry);
    const idempotencyKey = randomUUID();
    const { contentType, expires } = entry;
    const ending = expires === null ? { ttl: "none" } : { expires };
    const ifAbsent = this.bucket.isConsistent && this.bucket.existing === "keep";
    const kept = {
      context,
      contentType,
      ...ending,
      idempotencyKey,
      isUnrelated: true,
      ifAbsent,
      restore: this.bucket.skipsChecks,
    };
    await this.#persist((attempt) =>
      // A server that refuses a body, for example as too large, may close the connection during the upload, which looks
      // like a network error. So a retry sends only the headers at first (`offer`), and can read the refusal before it
      // sends the body.
      this.api.put(this.bucket.name, entry, body, { ...kept, attempt, offer: attempt > 1 }),
    ).catch((error: unknown) => {
      if (!(ifAbsent && error instanceof CliError && error.problem.status === 412)) throw error;
    });
  }

  async *list(prefix: string | undefined): AsyncGenerator<readonly ListedKey[]> {
    if (this.bucket.isOrdered) return yield* this.#items(prefix);
    for await (const { key } of allKeys(this.api, this.bucket, prefix)) yield [{ key, only: undefined }];
  }

  async *#items(prefix: string | undefined): AsyncGenerator<readonly ListedKey[]> {
    let cursor: string | undefined;
    do {
      const asked = { prefix, cursor };
      const page = await this.#persist(() => this.api.entries(this.bucket.name, asked));
      yield page.entries.map(({ key, sort, siblings: [first, other] }) => ({
        key,
        sort,
        only: other ? undefined : first,
      }));
      cursor = page.cursor ?? undefined;
    } while (cursor !== undefined);
  }

  async read(key: ItemKey, withHistory: boolean): Promise<readonly StoredValue[]> {
    const { siblings } = (await this.#persist(() => this.api.envelope(this.bucket.name, key))).envelope;
    if (withHistory && siblings.length > 1) {
      const exported = await this.#persist(() => this.api.exportSiblings(this.bucket.name, key));
      // There is no result if the key was deleted between the two requests.
      return exported ?? [];
    }
    return siblings.toSorted((a, b) => a.timestamp - b.timestamp);
  }

  async merged(key: ItemKey): Promise<StoredValue | undefined> {
    try {
      const { status, body, headers } = await this.#persist(() => this.api.get(this.bucket.name, key, { merge: true }));
      return status === 200 ? { ...valueDocument(body), contentType: headers["content-type"] ?? "" } : undefined;
    } catch (error) {
      // 404: the key was deleted just now. 413: its versions are too large to be merged.
      if (error instanceof CliError && [404, 413].includes(error.problem.status ?? 0)) return undefined;
      throw error;
    }
  }

  async close(): Promise<void> {}

  #persist<T>(work: (attempt: number) => Promise<T>): Promise<T> {
    const beforeRetry = async (error: unknown): Promise<void> => {
      this.retries++;
      if (error instanceof ConnectionError) await refuseOtherCluster(this.api, this.cluster);
    };
    return persisting(work, beforeRetry, this.retryMs);
  }
}

/**
 * Runs `work`, and retries it with backoff and jitter while its error may be temporary, at most once for each pause in
 * `retryMs`. `beforeRetry` runs after each pause, and can end the retries by throwing.
 */
export async function persisting<T>(
  work: (attempt: number) => Promise<T>,
  beforeRetry: (error: unknown) => Promise<void> | void,
  retryMs: readonly number[] = RETRY_MS,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await work(attempt);
    } catch (error) {
      const waitMs = retryMs[attempt - 1];
      if (waitMs === undefined || !isPassing(error)) throw error;
      await sleep(Math.max(waitMs * (0.5 + Math.random()), retryAfterMs(error)));
      await beforeRetry(error);
    }
  }
}

/**
 * Whether a later attempt may succeed: the connection failed, or the status is 503 or 429, as when the node is
 * overloaded, is stopping or has no quorum.
 */
function isPassing(error: unknown): boolean {
  if (error instanceof ConnectionError) return true;
  return error instanceof CliError && (error.problem.status === 503 || error.problem.status === 429);
}

function retryAfterMs(error: unknown): number {
  const asked = error instanceof CliError ? (error.retryAfterMs ?? 0) : 0;
  return Math.min(asked, RETRY_AFTER_MAX_MS);
}
