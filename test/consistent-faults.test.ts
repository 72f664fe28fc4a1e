// tier: more
/** Consistent buckets on real processes that are killed and cut off from each other, judged by the simulator's checkers (I397). */
import { Rng } from "@kvorum/core";
import { audit, AUDIT, BANK, contradictions, explained, OPENING, relieve, transfer } from "@kvorum/simulator";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { count } from "../packages/core/test/counts.js";
import { Cluster } from "./support/cluster.js";
import { jsonOf, kv, type Problem } from "./support/http.js";
import { HttpCallers } from "./support/http-callers.js";
import { Net } from "./support/netns.js";
import { useProcesses } from "./support/node-host.js";
import { splitAndKills, underFaults } from "./support/under-faults.js";
import { until } from "./support/until.js";

useProcesses();

const CLAIMANTS = 1_000;
const NAMES = count(1, 30);
const INCREMENTS = count(900, 100_000);
const TRANSACTIONS = count(90, 6_000);

let net: Net;
let cluster: Cluster;

beforeAll(async () => {
  net = new Net(["n1", "n2", "n3"]);
  cluster = await Cluster.start({ hosts: net.hosts });
});
beforeEach(async ({ onTestFailed }) => {
  onTestFailed(() => cluster.show());
  net.heal();
  await cluster.settled();
});
afterAll(async () => {
  await cluster.destroy();
  net.destroy();
});

async function callersOf(bucket: string): Promise<HttpCallers> {
  const callers = new HttpCallers(cluster.nodes, bucket);
  await callers.createBucket();
  return callers;
}

function expectNoContradiction({ calls }: HttpCallers): void {
  expect(contradictions(calls, { bank: BANK }).slice(0, 3).map(explained)).toEqual([]);
  expect(
    calls.some(({ nodes }) => nodes.length > 1),
    "no fault met a call",
  ).toBe(true);
}

it(`exactly one of ${CLAIMANTS} clients creates a name while nodes are killed, and all learn whether they did`, async () => {
  const callers = await callersOf("names");
  for (let round = 0; round < NAMES; round++) {
    const key = `name-${round}`;
    const claims = Array.from({ length: CLAIMANTS }, () => callers.call({ key, action: "put", ifAbsent: true }));
    // Answers are on their way when the nodes die, perhaps the winner's. In some rounds all three die.
    await Promise.race(claims);
    const victims = cluster.nodes.filter((_, at) => at !== round % 4);
    await Promise.all(victims.map((node) => node.kill().then(() => node.start())));
    const winners = (await Promise.all(claims)).filter(({ outcome }) => outcome === "done");
    const { told } = await callers.call({ key, action: "get" });
    expect(winners.map(({ name }) => name)).toEqual([told[0]?.value?.by]);
  }
  expectNoContradiction(callers);
});

it(`${INCREMENTS} increments of one key add up exactly, with kills and a split`, async () => {
  const callers = await callersOf("counts");
  const increment = { key: "n", action: "increment" } as const;
  const get = { key: "n", action: "get" } as const;
  await underFaults(splitAndKills(net, cluster), { total: INCREMENTS, clients: 32 }, async (at) => {
    const call = await callers.call(increment);
    // As if the answer was lost.
    if (at % 7 === 0) await callers.call(increment, call);
    if (at % 7 === 1) await callers.call(get);
  });
  expect((await callers.call(get)).told[0]?.value?.amount).toBe(INCREMENTS);
  expectNoContradiction(callers);
});

it("transfers keep their sum in every read, with kills and a split", async () => {
  const callers = await callersOf("bank");
  await callers.call(OPENING);
  await underFaults(splitAndKills(net, cluster), { total: TRANSACTIONS, clients: 4 }, async (at) => {
    const rng = new Rng(at);
    await callers.run(rng.pick([transfer, transfer, audit, relieve])(rng));
  });
  const { told } = await callers.call(AUDIT);
  expect(
    told.filter(({ value }) => value?.by === callers.calls[0]?.name),
    "accounts without a transfer",
  ).toEqual([]);
  expectNoContradiction(callers);
});

it("the minority side of a split refuses and says why, while its available buckets go on", async () => {
  const callers = await callersOf("seats");
  await callers.call({ key: "last", action: "put" });
  const alone = cluster.node(0);
  const other = cluster.node(1);
  const target = `${kv("seats", "last")}?timeout=500`;
  net.cut(["n1"], ["n2", "n3"], "both");
  await until("the majority writes", async () => (await other.http.put(target, "{}")).status === 204);
  for (const reply of await Promise.all([alone.http.get(target), alone.http.put(target, "{}")])) {
    expect(jsonOf<Problem>(reply)).toMatchObject({
      status: 503,
      type: "urn:kvorum:quorum-not-met",
      needed: 2,
      detail: expect.stringContaining("majority"),
    });
  }
  expect((await alone.http.put(`${kv("carts", "ada")}?w=1`, "pen")).status).toBe(204);
  expect((await alone.http.get(`${kv("carts", "ada")}?r=1`)).body.toString()).toBe("pen");
});
