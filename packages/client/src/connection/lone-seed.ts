/**
 * Keeps a new client from choosing the wrong cluster, when one of its seeds has lost its disk and has bootstrapped a
 * new, empty cluster (I1161). That node is recognized by its ring, which has never had a second member, while the other
 * seeds belong to a cluster that has had several.
 */
import type { Address } from "@kvorum/core/client";
import { ClientSession, type ClientOptions } from "./client-session.js";

/**
 * How long a seed has to report its ring, when a new client has reached a cluster of only one node. That node may have
 * lost its disk and started an empty cluster, so the client asks its other seeds for the real one. `connect` waits for
 * all of them, so a seed that does not respond delays it by this long.
 */
const ASK_MS = 1_000;

/**
 * If the session has reached a cluster that has only ever had one node, asks the other seeds whether they belong to a
 * larger cluster that lists this node as a member. The node may have lost its disk, and have bootstrapped a new, empty
 * cluster. Over URLs the ring lists no addresses, so any other cluster whose membership has changed since its bootstrap
 * counts. Returns the ID of that cluster, which the client should use instead, or undefined if there is none.
 */
export async function clusterThatMisses(session: ClientSession, options: ClientOptions): Promise<bigint | undefined> {
  const { primitives, dialer, ring } = session;
  if (ring?.isFirst !== true || dialer.seeds.length < 2) return undefined;
  // `lone` is the address of the cluster's only member. It is undefined over a URL, where the ring lists no addresses.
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
