// tier: more
/** A change of the ring that 0.1.0 has begun is completed after the upgrade, and the new rules follow it (I311). */
import { join } from "node:path";
import { expect, it } from "vitest";
import type { ClusterView } from "../support/cluster.js";
import { kv } from "../support/http.js";
import { useProcesses } from "../support/node-host.js";
import type { KvorumNode } from "../support/node.js";
import { until } from "../support/until.js";
import { clockAt, membersIn, nodeOn, started, unpackCase } from "./stored.js";

useProcesses("n4");

const keys = Array.from({ length: 60 }, (_, at) => `k${at}`);

/** The keys of which the member has a copy itself. */
async function heldBy({ http }: KvorumNode): Promise<string[]> {
  const replies = await Promise.all(keys.map((key) => http.get(`${kv("b", key)}?local=true`)));
  return keys.filter((_, at) => replies[at]?.status === 200);
}

it("an open join ends after the upgrade, and then a dead member holds up only its own partitions", async () => {
  const { root, endedAt } = unpackCase("open-join");
  const clock = clockAt(endedAt + 60_000);
  const nodes = await started(membersIn(root), clock);
  const n4 = nodes[3] as KvorumNode;
  expect(await heldBy(n4)).not.toEqual([]);

  await n4.kill();
  const flags = ["--gossip-interval", "100ms"];
  const n5 = await nodeOn(join(root, "n5"), { name: "n5", seeds: [nodes[0].peer], flags, ...clock("n5") });
  await n5.start();
  await until("n5 has received a key while n4 is down", async () => (await heldBy(n5)).length > 0);
  await n4.start();
  await until("n5 sees all members up and settled", async () => {
    const { settled, members } = await n5.http.json<ClusterView>("/v1/cluster");
    return settled && members.every(({ status }) => status === "up");
  });
  for (const key of keys) {
    const { status, body } = await n5.http.get(`${kv("b", key)}?r=all`);
    expect([status, body.toString()]).toEqual([200, key]);
  }
  expect([...nodes, n5].flatMap(({ log }) => log.filter((line) => line.includes("invalid message")))).toEqual([]);
});
