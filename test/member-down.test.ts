// tier: more
/** Eight real processes, of which one is dead: the others go on without it in all partitions that it does not own (I330). */
import { expect, test } from "vitest";
import { useCluster, type ClusterView } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { inTurns } from "./support/in-turns.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { until } from "./support/until.js";

useProcesses("n5");

const PARTITIONS = 64;
const REPLICAS = 3;
const AT_ONCE = 8;
const keys = Array.from({ length: 160 }, (_, at) => `k${at}`);
const deleted = keys.filter((_, at) => at % 2 === 0);

const cluster = useCluster({
  count: 8,
  flags: [
    "--partitions",
    String(PARTITIONS),
    "--gossip-interval",
    "400ms",
    "--handoff-interval",
    "1s",
    "--reap-interval",
    "500ms",
    "--message-life",
    "300ms",
  ],
});

interface Explanation {
  readonly partition: number;
  readonly replicas: readonly { readonly reply: string; readonly digest: string | null }[];
}

/** A write is repeated until it is done, because a busy machine may miss a deadline. Strict, since the tombstone of a sloppy one is kept for retries. */
async function write(node: KvorumNode, key: string, value: string | undefined, w: "all" | "quorum"): Promise<void> {
  const target = `${kv("b", key)}?sloppy=false&w=${w}`;
  await until(`${key} is written`, async () => {
    const { status } = await (value === undefined ? node.http.delete(target) : node.http.put(target, value));
    return status === 204;
  });
}

async function ownersAt(node: KvorumNode): Promise<(readonly string[])[]> {
  const { partitions } = await node.http.json<{ partitions: { owners: string[] }[] }>("/v1/ring");
  return partitions.map(({ owners }) => owners);
}

const explain = (node: KvorumNode, key: string): Promise<Explanation> => node.http.json(`${kv("b", key)}/explain`);

async function reaped(node: KvorumNode, key: string): Promise<void> {
  await until(`the tombstone of ${key} is reaped`, async () => {
    const { replicas } = await explain(node, key);
    if (replicas.every(({ reply }) => reply === "not-found")) return true;
    throw new Error(JSON.stringify(replicas));
  });
}

test("a ninth member takes its share, tombstones are reaped, and the dead one brings nothing back", async () => {
  const all = cluster();
  const entry = all.node(0);
  const dead = all.node(4);
  await inTurns(keys, AT_ONCE, (key) => write(entry, key, key, "all"));
  const before = await ownersAt(entry);
  const isFree = (partition: number): boolean => before[partition]?.includes(dead.name) === false;
  await dead.kill();
  await all.sees(dead.name, "down");

  const ninth = await all.plan("n9");
  await ninth.start();
  await until("n9 has all of its share that does not wait for the dead member", async () => {
    const { members, waiting = "" } = await entry.http.json<ClusterView & { waiting?: string }>("/v1/cluster");
    const share = Math.round((members.find(({ name }) => name === "n9")?.ownership ?? 1) * PARTITIONS * REPLICAS);
    const held = (await ownersAt(entry)).filter((owners) => owners.includes("n9")).length;
    if (waiting.includes(dead.name) && held + Number(/(\d+) partition/.exec(waiting)?.[1]) >= share) return true;
    throw new Error(JSON.stringify({ share, held, waiting }));
  });

  await inTurns(deleted, AT_ONCE, (key) => write(entry, key, undefined, "quorum"));
  for (const key of deleted) if (isFree((await explain(entry, key)).partition)) await reaped(entry, key);
  const meanwhile = await ownersAt(entry);

  await dead.start();
  await all.settled();
  const after = await ownersAt(entry);
  expect(meanwhile.filter((_, at) => isFree(at))).toEqual(after.filter((_, at) => isFree(at)));
  expect(meanwhile.filter((owners) => owners.includes("n9")).length).toBeGreaterThan(5);
  for (const key of deleted) await reaped(entry, key);
  await inTurns(keys, AT_ONCE, async (key) => {
    const { status, body } = await until(`all owners of ${key} answer`, async () => {
      const reply = await dead.http.get(`${kv("b", key)}?r=all&sloppy=false&siblings=newest`);
      return reply.status < 500 && reply;
    });
    expect(status === 200 ? body.toString() : status, key).toBe(deleted.includes(key) ? 404 : key);
  });
});
