/** Many writers that add to one counter in a consistent bucket, each again as soon as it has its answer. */
import { json, type ConsistentBucket, type Kvorum } from "@kvorum/client";
import type { Cluster } from "../cluster.js";
import { IN_FLIGHT, timed } from "../measure.js";

type Counters = ConsistentBucket<{ count: number }>;

export interface HotWay {
  readonly title: string;
  /** Clients know nothing of each other, whether they are in one process or not. */
  readonly clients: number;
  readonly add: (counters: Counters, key: string, kv: Kvorum) => Promise<unknown>;
}

const update: HotWay["add"] = (counters, key) => counters.update(key, (now) => ({ count: (now?.count ?? 0) + 1 }));
const patch: HotWay["add"] = (counters, key) => counters.patch(key, { increment: { "/count": 1 } });
const transaction: HotWay["add"] = (counters, key, kv) =>
  kv.transaction(async (tx) => tx.put(counters, key, { count: ((await tx.get(counters, key))?.count ?? 0) + 1 }));
const locked: HotWay["add"] = async (counters, key, kv) => {
  const lock = await kv.lock(key);
  try {
    await counters.put(key, { count: ((await counters.get(key))?.value.count ?? 0) + 1 });
  } finally {
    await lock.release();
  }
};

export const hotWays: readonly HotWay[] = [
  { title: "`update`, one client", clients: 1, add: update },
  { title: "`update`, 8 clients", clients: 8, add: update },
  { title: `\`update\`, ${IN_FLIGHT} clients`, clients: IN_FLIGHT, add: update },
  { title: `\`patch\`, ${IN_FLIGHT} clients`, clients: IN_FLIGHT, add: patch },
  { title: `\`transaction\`, ${IN_FLIGHT} clients`, clients: IN_FLIGHT, add: transaction },
  { title: `\`lock\`, ${IN_FLIGHT} clients`, clients: IN_FLIGHT, add: locked },
];

export interface Contended {
  /** Over the time until the last call has ended, because calls that still wait at the deadline count too. */
  readonly opsPerSecond: number;
  /** The changes of the writer that made fewest. */
  readonly fewest: number;
  /** Also of calls that failed. */
  readonly longestMs: number;
  readonly failed: number;
  /** Whether the counter has every change that succeeded, and beyond those at most the failed ones. */
  readonly isExact: boolean;
}

export async function contend(
  cluster: Cluster,
  { title, clients, add }: HotWay,
  durationMs: number,
): Promise<Contended> {
  const connected = await Promise.all(Array.from({ length: clients }, () => cluster.connect()));
  const buckets = connected.map((kv): Counters => kv.consistentBucket("bench-hot", { codec: json() }));
  // The first call creates the buckets that it needs, which is no wait for the key.
  for (const [client, kv] of connected.entries()) await add(buckets[client] as Counters, "first", kv);
  const endMs = performance.now() + durationMs;
  let longestMs = 0;
  let failed = 0;
  const write = async (client: number): Promise<number> => {
    let changes = 0;
    for (let beganMs = performance.now(); beganMs < endMs; beganMs = performance.now()) {
      await add(buckets[client] as Counters, title, connected[client] as Kvorum).then(
        () => changes++,
        () => failed++,
      );
      longestMs = Math.max(longestMs, performance.now() - beganMs);
    }
    return changes;
  };
  const [seconds, each] = await timed(() =>
    Promise.all(Array.from({ length: IN_FLIGHT }, (_, at) => write(at % clients))),
  );
  const changes = each.reduce((sum, count) => sum + count, 0);
  const count = (await buckets[0]?.get(title))?.value.count ?? 0;
  await Promise.all(connected.map((kv) => kv.close()));
  return {
    opsPerSecond: changes / seconds,
    fewest: Math.min(...each),
    longestMs,
    failed,
    isExact: count >= changes && count <= changes + failed,
  };
}
