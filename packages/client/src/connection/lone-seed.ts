/**
 * Keeps a new client from choosing a node that has lost its disk and has bootstrapped a cluster of its own (I1161). Such a node has always been
 * alone, while the other seeds belong to a cluster that has grown.
 */
import type { Address } from "@kvorum/core/client";
import { ClientSession, type ClientOptions } from "./client-session.js";

/** A further seed that is silent delays a client of a single node by this time. */
const ASK_MS = 1_000;

/** The id of the cluster that the client should use in place of the session's; undefined if there is none. */
export async function clusterThatMisses(session: ClientSession, options: ClientOptions): Promise<bigint | undefined> {
  const { primitives, dialer, ring } = session;
  if (ring?.isFirst !== true || dialer.seeds.length < 2) return undefined;
  // Over a URL, rings name no members.
  const [lone] = ring.members;
  const ask = async (seed: Address): Promise<bigint | undefined> => {
    const asking = new ClientSession(primitives, { ...dialer, seeds: [seed] }, { ...options, timeoutMs: ASK_MS });
    await asking.refreshRing().catch(() => undefined);
    await asking.close();
    const misses = asking.ring?.isFirst === false && (lone === undefined || asking.ring.members.includes(lone));
    return misses ? asking.clusterId : undefined;
  };
  const found = await Promise.all(dialer.seeds.filter((seed) => seed !== lone).map(ask));
  return found.find((id) => id !== undefined && id !== session.clusterId);
}
