// tier: more
/** While a real node hangs or limps, clients with their defaults go on without a failure, also beside a node of the last release (I1451). */
import { setTimeout as sleep } from "node:timers/promises";
import { connect, json, type Kvorum } from "@kvorum/client";
import { expect, onTestFinished, test } from "vitest";
import { useCluster } from "./support/cluster.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { LAST_RELEASE, useRelease } from "./upgrade/releases.js";

useProcesses();

const release = useRelease(LAST_RELEASE);
// With shorter intervals, gossip would soon take the node for down, and nothing else would be tested.
const cluster = useCluster({ flags: ["--gossip-interval", "1s"] });

/** So many that each node is the first replica of some. */
const KEYS = Array.from({ length: 12 }, (_, n) => `k${n}`);

const MODEL = { merge: { "/n": "sum" }, indexes: { byN: { paths: ["/n"] } } } as const;
const NUMBERS = { codec: json<number>() };

/** Each returns the function that ends the fault. */
const faults = {
  hangs({ pid }: KvorumNode) {
    process.kill(pid, "SIGSTOP");
    return () => void process.kill(pid, "SIGCONT");
  },
  limps({ pid }: KvorumNode) {
    const end = new AbortController();
    const limping = (async () => {
      while (!end.signal.aborted) {
        process.kill(pid, "SIGSTOP");
        await sleep(500);
        process.kill(pid, "SIGCONT");
        await sleep(100);
      }
    })();
    return () => (end.abort(), limping);
  },
};

/** Adds 1 to each counter in two buckets. */
async function work(kv: Kvorum, name: string): Promise<void> {
  const counters = kv.documents<{ n: number }>(name, MODEL);
  const seats = kv.consistentBucket(`${name}-seats`, NUMBERS);
  for (const key of KEYS) {
    await counters.patch(key, { increment: { "/n": 1 } });
    await counters.get(key);
    await seats.update(key, (n = 0) => n + 1);
  }
}

async function keysFound(kv: Kvorum, name: string): Promise<string[]> {
  const found: string[] = [];
  for await (const { key } of kv.documents(name, MODEL).find("byN", {})) found.push(key);
  return found.toSorted();
}

test("a node of the last release joins", async () => {
  await (await cluster().plan("n4")).start({ program: release.program });
  await cluster().settled();
});

test.each(["hangs", "limps"] as const)("no call fails, and each counts once, while a node %s", async (fault) => {
  const { nodes } = cluster();
  const victim = cluster().node(fault === "hangs" ? 1 : 2);
  // A client stays with the URL that has opened first.
  const wakes = nodes.filter((node) => node !== victim).map((node) => faults.hangs(node));
  const overUrls = await connect(nodes.map(({ http }) => http.url)).finally(() => wakes.forEach((wake) => wake()));
  const clients = [await connect(nodes.map(({ peer }) => peer)), overUrls] as const;
  onTestFinished(async () => void (await Promise.all(clients.map((kv) => kv.close()))));
  const workAll = async (): Promise<void> => {
    await Promise.all(clients.map((kv) => work(kv, fault)));
    // Only now, because a find may miss a document that moves in the index meanwhile.
    for (const kv of clients) expect(await keysFound(kv, fault)).toEqual(KEYS.toSorted());
  };
  await workAll();
  const recover = faults[fault](victim);
  try {
    await workAll();
    await workAll();
  } finally {
    await recover();
  }
  const [kv] = clients;
  for (const key of KEYS) {
    expect((await kv.documents(fault).get(key))?.value).toEqual({ n: 6 });
    expect((await kv.consistentBucket(`${fault}-seats`, NUMBERS).get(key))?.value).toBe(6);
  }
  for (const { name } of nodes) await cluster().sees(name, "up");
});
