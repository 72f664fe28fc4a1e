/** The keys of a bucket over HTTP. A write that may have failed is sent again with its idempotency key, so that it never becomes a second version. */
import type { ItemKey } from "@kvorum/client";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { KvorumApi } from "../api.js";
import type { SiblingView } from "../http/envelope.js";
import { CliError } from "../exit.js";
import { ConnectionError } from "../http/connection-error.js";
import { allKeys } from "./all-keys.js";
import { bodyOf, bytesOf, versionsOf, type ImportEntry } from "./entry.js";
import { OneByOne } from "./release-0.2/one-by-one.js";
import { refuseOtherCluster } from "./same-cluster.js";
import type { BulkBucket, BulkStore, ListedKey } from "./store.js";

/** Together longer than a node needs to restart. */
const RETRY_MS = [100, 200, 400, 800, 1600, 3200] as const;
const RETRY_AFTER_MAX_MS = 10_000;

export class HttpStore implements BulkStore {
  readonly width = 32;
  retries = 0;
  readonly #oneByOne = new OneByOne();

  constructor(
    readonly api: KvorumApi,
    readonly bucket: BulkBucket,
    /** The id of the cluster, if it is known. */
    readonly cluster: string | undefined,
    /** The pauses between attempts. A write is tried once more than there are pauses. */
    readonly retryMs: readonly number[] = RETRY_MS,
  ) {}

  gather(): undefined {}

  write(entry: ImportEntry, blind: boolean): Promise<void> {
    const each = (): Promise<void> => this.#putEach(entry, blind);
    return entry.later === undefined ? each() : this.#oneByOne.unless(() => this.#putSiblings(entry, blind), each);
  }

  async #putSiblings(entry: ImportEntry, blind: boolean): Promise<void> {
    const siblings = [];
    for (const version of versionsOf(entry)) {
      const value = Buffer.from(await bytesOf(version)).toString("base64");
      siblings.push({ value, encoding: "base64", contentType: version.contentType, expires: version.expires });
    }
    const body = Buffer.from(JSON.stringify({ siblings, replace: !blind }));
    const idempotencyKey = randomUUID();
    await this.#persist((attempt) =>
      this.api.putSiblings(this.bucket.name, entry, body, { idempotencyKey, attempt, offer: attempt > 1 }),
    );
  }

  async #putEach(entry: ImportEntry, blind: boolean): Promise<void> {
    const context =
      blind || this.bucket.isConsistent
        ? undefined
        : await this.#persist(() => this.api.context(this.bucket.name, entry));
    for (const version of versionsOf(entry)) await this.#put(version, context);
  }

  /** All attempts use the same context and idempotency key, so the cluster recognises them as one write. */
  async #put(entry: ImportEntry, context: string | undefined): Promise<void> {
    const body = await bodyOf(entry);
    const idempotencyKey = randomUUID();
    const { contentType, expires } = entry;
    const ending = expires === null ? { ttl: "none" } : { expires };
    const kept = { context, contentType, ...ending, idempotencyKey, isUnrelated: true };
    await this.#persist((attempt) =>
      // If the server cut the connection while it received the body, it may have refused the body. So the next attempt
      // asks before it sends the body.
      this.api.put(this.bucket.name, entry, body, { ...kept, attempt, offer: attempt > 1 }),
    );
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

  async read(key: ItemKey): Promise<readonly SiblingView[]> {
    const { envelope } = await this.api.envelope(this.bucket.name, key);
    return envelope.siblings;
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

/** Repeats `work` with growing pauses, as long as the error is one that may pass. */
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

/** Whether a later attempt may succeed: the node was overloaded, stopping or unreachable, or had no quorum. */
function isPassing(error: unknown): boolean {
  if (error instanceof ConnectionError) return true;
  return error instanceof CliError && (error.problem.status === 503 || error.problem.status === 429);
}

function retryAfterMs(error: unknown): number {
  const asked = error instanceof CliError ? (error.retryAfterMs ?? 0) : 0;
  return Math.min(asked, RETRY_AFTER_MAX_MS);
}
