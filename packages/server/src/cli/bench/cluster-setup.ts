/**
 * Prepares a cluster for a benchmark, by requests to its HTTP API: finds the members' peer addresses, and sets how the
 * benchmark's bucket handles conflicts.
 */
import { setTimeout as pause } from "node:timers/promises";
import { z } from "zod";
import { messageOf } from "../../terminal/exit.js";
import { HttpClient, type HttpClientOptions } from "../../rest-client/http-client.js";

/**
 * The default bucket of `kvorum bench`, and the only one that it sets to last-write-wins. Any other bucket may contain
 * a user's data, whose concurrent versions that setting would discard.
 */
export const BENCH_BUCKET = "bench";

const SETTLE_TIMEOUT_MS = 15_000;
const ASK_TIMEOUT_MS = 5_000;
const RETRY_MS = 50;

const clusterSchema = z.object({
  members: z.array(z.object({ address: z.string(), http: z.string(), status: z.string() })),
});
const bucketSchema = z.object({ conflicts: z.enum(["siblings", "lww"]), consistency: z.string().optional() });

export type BucketConflicts = z.infer<typeof bucketSchema>["conflicts"];

/** The cluster could not be reached or prepared for a benchmark. `kvorum bench` prints the message, and exits. */
export class SetupError extends Error {
  override readonly name = "SetupError";
}

export interface Discovered {
  /**
   * The peer-protocol addresses of the members that are up and serve HTTP, to which the benchmark's client connects.
   * `urls` has the HTTP URLs of the same members.
   */
  readonly seeds: readonly string[];
  readonly urls: readonly string[];
}

/** The token and the TLS settings with which to connect to the cluster. */
export type Credentials = Pick<HttpClientOptions, "token" | "tls">;

/** Asks the node at `url` for the addresses of the members that are up and serve HTTP. @throws SetupError */
export async function discover(url: string, credentials: Credentials = {}): Promise<Discovered> {
  const { members } = await ask(new URL("/v1/cluster", url), clusterSchema, credentials);
  const up = members.filter(({ status, address, http }) => status === "up" && address !== "" && http !== "");
  if (up.length === 0) throw new SetupError(`${url} knows no member that is up`);
  const { protocol } = new URL(url);
  return { seeds: up.map((member) => member.address), urls: up.map((member) => `${protocol}//${member.http}`) };
}

/**
 * Returns how the bucket handles conflicts. The benchmark's own bucket, unless it is strongly consistent, is first set
 * to last-write-wins, and this function waits until the members at all `urls` know that: the benchmark's updates
 * overwrite values without reading them, and each such write would otherwise add a sibling.
 * @throws SetupError
 */
export async function prepareBucket(
  bucket: string,
  urls: readonly string[],
  credentials: Credentials = {},
): Promise<BucketConflicts> {
  const path = `/v1/buckets/${bucket}`;
  const [first] = urls;
  if (first === undefined) throw new SetupError("no member to ask");
  const { conflicts, consistency } = await ask(new URL(path, first), bucketSchema, credentials);
  if (bucket !== BENCH_BUCKET || consistency === "consistent") return conflicts;
  await ask(new URL(path, first), bucketSchema, credentials, JSON.stringify({ conflicts: "lww" }));
  const deadline = performance.now() + SETTLE_TIMEOUT_MS;
  for (const url of urls) {
    while ((await ask(new URL(path, url), bucketSchema, credentials)).conflicts !== "lww") {
      if (performance.now() > deadline) throw new SetupError(`${url} has not heard that ${bucket} is last-write-wins`);
      await pause(RETRY_MS);
    }
  }
  return "lww";
}

/** Sends a GET, or a PUT if there is a `body`, and validates the response against `schema`. */
async function ask<T>(url: URL, schema: z.ZodType<T>, credentials: Credentials, body?: string): Promise<T> {
  const http = new HttpClient(url.origin, { ...credentials, connections: 1, silenceMs: ASK_TIMEOUT_MS });
  const sent = body === undefined ? { method: "GET" as const } : { method: "PUT" as const, body: Buffer.from(body) };
  try {
    const reply = await http.send({ ...sent, path: url.pathname, headers: { "content-type": "application/json" } });
    const text = reply.body.toString("utf8");
    if (reply.status !== 200) throw new SetupError(`${url.href} responded with ${reply.status}: ${text.slice(0, 300)}`);
    const parsed = schema.safeParse(jsonOf(text));
    if (!parsed.success) throw new SetupError(`${url.href} sent an unexpected response`);
    return parsed.data;
  } catch (error) {
    if (error instanceof SetupError) throw error;
    throw new SetupError(`${url.origin} cannot be reached: ${messageOf(error)}`, { cause: error });
  } finally {
    http.close();
  }
}

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
