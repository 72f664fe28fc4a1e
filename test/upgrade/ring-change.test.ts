// tier: more
/** A change of the ring that 0.1.0 has begun is completed during the upgrade, and the new rules follow it (I311). */
import { expect, it } from "vitest";
import { useCluster } from "../support/cluster.js";
import { kv } from "../support/http.js";
import type { KvorumNode } from "../support/node.js";
import { until } from "../support/until.js";
import { useRelease } from "./releases.js";

const release = useRelease("e6a9945");
const cluster = useCluster({ program: release.program, flags: ["--partitions", "64"] });
const keys = Array.from({ length: 60 }, (_, at) => `k${at}`);

async function upgrade(node: KvorumNode): Promise<void> {
  await node.stop();
  await node.start({ program: undefined });
}

/** The keys of which the member has a copy itself. */
async function heldBy({ http }: KvorumNode): Promise<string[]> {
  const replies = await Promise.all(keys.map((key) => http.get(`${kv("b", key)}?local=true`)));
  return keys.filter((_, at) => replies[at]?.status === 200);
}

it("members of both releases move partitions together, and once all are upgraded, a dead one holds up only its own", async () => {
  const [n1, n2, n3] = [0, 1, 2].map((at) => cluster().node(at)) as [KvorumNode, KvorumNode, KvorumNode];
  for (const key of keys) expect((await n1.http.put(`${kv("b", key)}?w=all`, key)).status).toBe(204);

  // The join stays open while n3 is down.
  await n3.kill();
  const n4 = await cluster().plan("n4");
  await n4.start();
  await upgrade(n1);
  await upgrade(n4);
  expect(await heldBy(n4)).toEqual([]);
  await n3.start();
  await until("n4 has received a key", async () => (await heldBy(n4)).length > 0);
  await upgrade(n2);
  await cluster().settled();
  await upgrade(n3);
  await cluster().settled();

  await n4.kill();
  const n5 = await cluster().plan("n5");
  await n5.start({ program: undefined });
  await until("n5 has received a key while n4 is down", async () => (await heldBy(n5)).length > 0);
  await n4.start();
  await cluster().settled();
  for (const key of keys) {
    const { status, body } = await n5.http.get(`${kv("b", key)}?r=all`);
    expect([status, body.toString()]).toEqual([200, key]);
  }
  expect(cluster().nodes.flatMap(({ log }) => log.filter((line) => line.includes("invalid message")))).toEqual([]);
});
