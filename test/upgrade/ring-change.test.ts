// tier: more
/** A change of the ring that 0.1.0 has begun is completed after the upgrade, and the new rules follow it (I311). */
import { expect, it } from "vitest";
import { useCluster } from "../support/cluster.js";
import { kv } from "../support/http.js";
import type { KvorumNode } from "../support/node.js";
import { until } from "../support/until.js";
import { upgradeAllAtOnce, useRelease } from "./releases.js";

const release = useRelease("e6a9945");
const cluster = useCluster({ program: release.program, flags: ["--partitions", "64"] });
const keys = Array.from({ length: 60 }, (_, at) => `k${at}`);

/** The keys of which the member has a copy itself. */
async function heldBy({ http }: KvorumNode): Promise<string[]> {
  const replies = await Promise.all(keys.map((key) => http.get(`${kv("b", key)}?local=true`)));
  return keys.filter((_, at) => replies[at]?.status === 200);
}

it("an open join ends after the upgrade, and then a dead member holds up only its own partitions", async () => {
  const n1 = cluster().node(0);
  const n3 = cluster().node(2);
  for (const key of keys) expect((await n1.http.put(`${kv("b", key)}?w=all`, key)).status).toBe(204);

  // The join stays open while n3 is down.
  await n3.kill();
  const n4 = await cluster().plan("n4");
  await n4.start();
  expect(await heldBy(n4)).toEqual([]);
  await upgradeAllAtOnce(cluster());
  expect(await heldBy(n4)).not.toEqual([]);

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
