/**
 * Finds out when the nodes of `kvorum dev` work as one cluster. Each node already prints `ready` when it accepts
 * requests, possibly before it has found the others.
 */
// `setTimeout` is imported from `node:timers`, because a test that starts a cluster may have replaced both the global
// `setTimeout` and that of `timers/promises` by fake timers.
import { setTimeout } from "node:timers";
import { KvorumApi } from "../../rest-client/api.js";
import { HttpClient } from "../../rest-client/http-client.js";
import type { Io } from "../../terminal/io.js";
import { rememberMembers } from "../cluster/known-members.js";

const POLL_MS = 50;
const SILENCE_MS = 5_000;

/**
 * Returns true when the node at each URL considers the cluster settled (the members agree on the ring, and no data is
 * moving), sees at least as many members up as there are URLs, and can read with a quorum, and false if that has not
 * happened within `patienceMs`. With `env`, it also records the members in a file of the user, so that the user's later
 * commands can fail over.
 */
export async function untilServing(
  urls: readonly string[],
  patienceMs: number,
  token?: string,
  env?: Io["env"],
): Promise<boolean> {
  const endMs = performance.now() + patienceMs;
  const serving = await Promise.all(urls.map((url) => untilOneServes(url, urls.length, endMs, { token, env })));
  return serving.every(Boolean);
}

async function untilOneServes(
  url: string,
  count: number,
  endMs: number,
  { token, env }: { readonly token: string | undefined; readonly env: Io["env"] | undefined },
): Promise<boolean> {
  using http = new HttpClient(url, { connections: 1, silenceMs: SILENCE_MS, token });
  while (performance.now() < endMs) {
    if (await serves(new KvorumApi(http), count, env)) return true;
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  return false;
}

async function serves(api: KvorumApi, count: number, env: Io["env"] | undefined): Promise<boolean> {
  try {
    const cluster = await api.cluster();
    const { settled, members } = cluster;
    if (!settled || members.filter(({ status }) => status === "up").length < count) return false;
    // Any key will do for the test read: "not found" also shows that a quorum has responded.
    await api.envelope("dev", "ready");
    // Record the members, so that commands can ask another one if a node is stopped later.
    if (env !== undefined) rememberMembers(env, api.http.url, cluster);
    return true;
  } catch {
    return false;
  }
}
