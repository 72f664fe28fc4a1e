/** Implements the reads and writes of the client library's distributed lock over HTTP, for `kvorum lock`. */
import { randomUUID } from "node:crypto";
import type { LockKeys } from "@kvorum/client/internal";
import { consistentCommand, entityTag, MERGE_PATCH_TYPE, versionOfTag } from "@kvorum/core/checks";
import { ConnectionError } from "../../rest-client/connection-error.js";
import { expect, problemOf } from "../../rest-client/replies.js";
import { keyPath } from "../../rest-client/paths.js";
import type { KvorumApi } from "../../rest-client/api.js";
import { CliError, failedError, usageError } from "../../terminal/exit.js";
import type { HttpReply, HttpRequest } from "../../rest-client/messages.js";
import { tableNamed } from "../../rest-client/table-names.js";

/**
 * How long `kvorum lock` waits for the response to a write that has a timeout, such as a lock's renewal, as a multiple
 * of that timeout. A running node responds at the latest when the timeout is over. The margin is small, so that if a
 * node stays silent, there is time left to ask another before the lock expires.
 */
const SILENCE_PER_TIMEOUT = 1.2;

/**
 * Creates the reads and writes, over HTTP, with which the client's lock implementation keeps locks in `bucket`. It
 * first makes the bucket strongly consistent, if it is not yet and the token may read its settings.
 */
export async function httpLockKeys(api: KvorumApi, bucket: string, closed: AbortSignal): Promise<LockKeys> {
  await makeConsistent(api, bucket);
  const { http, writer } = api;
  const writing = (): Record<string, string> => ({
    ...(writer !== undefined && { "kvorum-writer": encodeURIComponent(writer) }),
    "idempotency-key": randomUUID(),
    "kvorum-attempt": "1",
  });
  const headersOf = (ifVersion: string | undefined): Record<string, string> => ({
    ...(ifVersion === undefined ? { "if-none-match": "*" } : { "if-match": entityTag(ifVersion) }),
    ...writing(),
  });
  // Sends a request, and fails over to another member even if the node may have received it. The HTTP client alone
  // fails over only if it cannot connect, but a machine that is off may just stay silent.
  const send = async (request: HttpRequest): Promise<HttpReply> => {
    const { url } = http;
    let reply: HttpReply;
    try {
      reply = await http.send(request);
    } catch (error) {
      closed.throwIfAborted();
      const hasMoved = error instanceof ConnectionError && !error.isUnconnected && (await http.moveFrom(url));
      // A PUT is conditional, and is not repeated here: if its first attempt has taken effect, the repetition would
      // fail its condition, as if someone else held the lock. Any retry is left to the client's lock implementation,
      // which reads the key to recognize its own write.
      if (!hasMoved || request.method === "PUT") throw error;
      return await http.send(request);
    }
    return isTurnedAway(reply) && (await http.moveFrom(url)) ? http.send(request) : reply;
  };
  return {
    closed,
    async get(name, signal) {
      const reply = expect(await unlessAborted(send({ method: "GET", path: keyPath(bucket, name) }), signal), 200, 404);
      return reply.status === 404 ? undefined : { holder: reply.body.toString(), version: versionOf(reply) };
    },
    async put(name, holder, { ifVersion, ttl, timeout }) {
      // Before a write that creates the lock's key, make sure again that the bucket is strongly consistent. It may have
      // been deleted while we waited for the lock, and this write would then recreate it as eventually consistent. Only
      // an empty bucket can be converted, so no client could take a lock in it until the written key expires.
      if (ifVersion === undefined) await makeConsistent(api, bucket);
      const path = keyPath(bucket, name) + (timeout === undefined ? "" : `?timeout=${Math.ceil(timeout)}`);
      const headers = { ...headersOf(ifVersion), "content-type": "text/plain", "kvorum-ttl": String(ttl) };
      const silenceMs = timeout === undefined ? undefined : Math.ceil(timeout * SILENCE_PER_TIMEOUT);
      const reply = expect(
        await send({ method: "PUT", path, headers, body: Buffer.from(holder), silenceMs }),
        204,
        412,
      );
      return reply.status === 412 ? undefined : versionOf(reply);
    },
    async patch(name, json, ttl) {
      await makeConsistent(api, bucket);
      const headers = { ...writing(), "content-type": MERGE_PATCH_TYPE, "kvorum-ttl": String(ttl) };
      const request = { method: "PATCH", path: keyPath(bucket, name), headers, body: Buffer.from(json) } as const;
      const reply = expect(await send(request), 200);
      return { holder: reply.body.toString(), version: versionOf(reply) };
    },
    async delete(name, ifVersion) {
      const reply = await send({ method: "DELETE", path: keyPath(bucket, name), headers: headersOf(ifVersion) });
      return expect(reply, 204, 412).status === 204;
    },
    // Whether an error is temporary, so that the request is worth retrying. That includes 502 and 504, because a proxy
    // sends them for a node that is down.
    isPassing: (error) => error instanceof ConnectionError || [429, 502, 503, 504].includes(statusOf(error)),
    isFinal: (error) => [401, 403].includes(statusOf(error)),
  };
}

function statusOf(error: unknown): number {
  return error instanceof CliError ? (error.problem.status ?? 0) : 0;
}

/**
 * Resolves like `work`, but rejects as soon as `signal` aborts. `work` is not cancelled then. So do not use this for a
 * request that may acquire a lock: it could still succeed, and this process would never release that lock.
 */
export function unlessAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort);
    void work.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}

async function makeConsistent(api: KvorumApi, bucket: string): Promise<void> {
  // If the token may not read the bucket's settings, the check is skipped and the lock is tried anyway. Should the
  // bucket not be strongly consistent, the command still fails later, because `versionOf` finds no ETag in its
  // responses.
  const config = await api.bucket(bucket).catch((error: unknown) => {
    if (!(error instanceof CliError) || error.problem.status !== 403) throw error;
  });
  if (config === undefined || config.consistency === "consistent") return;
  const table = await tableNamed(api, bucket);
  if (table !== undefined && table.hasNamesake !== true)
    throw usageError(`${bucket} is a table, not a bucket: give --bucket another name, or leave it out`);
  await api.setBucket(bucket, { consistency: "consistent" }).catch((error: unknown) => {
    if (!(error instanceof CliError) || error.problem.status !== 403) throw error;
    const detail =
      "the lock's bucket is not strongly consistent yet, and the token lacks the configure permission; an " +
      `operator can run ${consistentCommand(bucket)}`;
    throw new CliError(error.exit, { ...error.problem, detail });
  });
}

/**
 * Whether a stopping node has refused the request without any effect. Another member must then be asked. The stopping
 * node keeps accepting connections and refusing requests until its last running request has ended, which can take
 * longer than a lock's time to live.
 */
function isTurnedAway(reply: HttpReply): boolean {
  if (reply.status !== 503) return false;
  const { type, effect } = problemOf(reply);
  return type === "urn:kvorum:stopping" && effect !== "unknown";
}

function versionOf({ headers: { etag } }: HttpReply): string {
  if (etag !== undefined) return versionOfTag(etag);
  throw failedError(
    "kind-fixed",
    "Not consistent",
    "the lock's bucket is not strongly consistent; kvorum bucket NAME --consistent converts an empty bucket",
  );
}
