// tier: more
/**
 * Increments through three real nodes add up exactly, although the network splits, nodes are killed, and each increment is repeated under its
 * idempotency key through any node (I292).
 */
import { randomInt, randomUUID } from "node:crypto";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { count } from "../packages/core/test/counts.js";
import { Cluster } from "./support/cluster.js";
import { jsonOf, kv } from "./support/http.js";
import { Net } from "./support/netns.js";
import { useProcesses } from "./support/node-host.js";
import { splitAndKills, underFaults } from "./support/under-faults.js";
import { until } from "./support/until.js";

useProcesses();

const INCREMENTS = count(600, 10_000);
const CLIENTS = 32;

let net: Net;
let cluster: Cluster;

beforeAll(async () => {
  net = new Net(["n1", "n2", "n3"]);
  cluster = await Cluster.start({ hosts: net.hosts });
  await cluster.node(0).http.put("/v1/buckets/counts", '{"merge":{"/n":"sum"}}');
});
beforeEach(({ onTestFailed }) => onTestFailed(() => cluster.show()));
afterAll(async () => {
  await cluster.destroy();
  net.destroy();
});

/** Repeats the increment through any node until it is acknowledged. */
async function increment(target: string, name: string): Promise<void> {
  const headers = { "content-type": "application/vnd.kvorum.patch+json", "idempotency-key": name };
  const reply = await until("an increment is answered", async () => {
    const sent = cluster.node(randomInt(3)).http.send("PATCH", target, headers, '{"increment":{"/n":1}}');
    return await sent.then((answer) => answer.status !== 503 && answer).catch(() => false as const);
  });
  expect(reply.status, reply.body.toString()).toBe(200);
}

// With a quorum of one, both sides of the split count, and many an increment is applied on each.
it.each(["quorum", "one"].slice(count(1, 0)))(
  `${INCREMENTS} increments with r = w = %s`,
  async (quorum) => {
    const target = `${kv("counts", quorum)}?r=${quorum}&w=${quorum}&timeout=1000`;
    await underFaults(splitAndKills(net, cluster), { total: INCREMENTS, clients: CLIENTS }, async (at) => {
      const name = randomUUID();
      await increment(target, name);
      // As if the answer was lost.
      if (at % 3 === 0) await increment(target, name);
    });
    await cluster.settled();
    const all = await cluster.node(0).http.get(`${kv("counts", quorum)}?siblings=merge&r=all`);
    expect(jsonOf(all)).toEqual({ n: INCREMENTS });
  },
  600_000,
);
