// tier: more
/** Copies of a cluster's data directories run beside it, and never change it (I1550 to I1553). */
import { cp } from "node:fs/promises";
import { createServer } from "node:net";
import { describe, expect, it, onTestFinished } from "vitest";
import { Cluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { freePort, KvorumNode } from "./support/node.js";
import { kvorum } from "./support/program.js";
import { until } from "./support/until.js";

useProcesses("n1");

const ORDER = kv("orders", "1");
const SEPARATE = /kvorum restore \S+ --data NEW --new-cluster LABEL/;

async function startProduction(flags: readonly string[] = []): Promise<Cluster> {
  const production = await Cluster.start({ flags });
  onTestFinished(() => production.destroy());
  expect((await production.node(0).http.put(`${ORDER}?w=all`, "pen")).status).toBe(204);
  return production;
}

/** Nodes on copies of the directories. Their seeds are each other, and all nodes of production. */
async function copiesOf(production: Cluster): Promise<[KvorumNode, KvorumNode, KvorumNode]> {
  const copies: KvorumNode[] = [];
  for (const { options } of production.nodes) {
    const data = `${options.data}-copy`;
    await cp(options.data, data, { recursive: true });
    copies.push(new KvorumNode({ ...options, data, httpPort: await freePort(), peerPort: await freePort() }));
  }
  const seeds = [...copies, ...production.nodes].map(({ peer }) => peer);
  for (const copy of copies) copy.options = { ...copy.options, seeds };
  onTestFinished(async () => void (await all(copies, "discard")));
  return copies as [KvorumNode, KvorumNode, KvorumNode];
}

const all = (nodes: readonly KvorumNode[], step: "start" | "stop" | "discard"): Promise<unknown> =>
  Promise.all(nodes.map((node) => node[step]()));

/** The refusal may come just after the node has reported that it is ready. */
async function expectRefusal(copy: KvorumNode): Promise<void> {
  const { code, stderr } = await kvorum(copy.args);
  expect(stderr).toMatch(SEPARATE);
  expect(code).toBe(5);
}

async function expectUnharmed(production: Cluster): Promise<void> {
  expect(production.nodes.map(({ isRunning }) => isRunning)).toEqual([true, true, true]);
  for (const { http } of production.nodes)
    await until("all replicas have the order", async () => String((await http.get(`${ORDER}?r=all`)).body) === "pen");
}

const deleteBucket = ({ http }: KvorumNode): Promise<void> =>
  until("the bucket is deleted", async () => (await http.send("DELETE", "/v1/buckets/orders", {})).status < 300);

describe("copies of the directories of a stopped cluster", () => {
  it("that start first, delete a bucket and restart, do not reach production", async () => {
    const production = await startProduction();
    await all(production.nodes, "stop");
    const staging = await copiesOf(production);
    await all(staging, "start");
    await deleteBucket(staging[0]);
    await all(production.nodes, "start");
    await production.settled();

    await staging[0].stop();
    await expectRefusal(staging[0]);
    await expectUnharmed(production);

    // Nor while the original of the newcomer is down.
    await all([staging[1], production.node(1)], "stop");
    await expectRefusal(staging[1]);
    await production.node(1).start();
    await expectUnharmed(production);
    expect(staging[2].isRunning).toBe(true);
  });
});

describe.each([
  ["log", ["--auth", "--join-token", `kvorum_${"1f".repeat(26)}`]],
  ["lmdb", []],
])("copies with the engine %s and the flags %j", (engine, flags) => {
  it("are refused while production runs, also after `reinstate`, and the advice makes a separate cluster", async () => {
    const production = await startProduction(["--engine", engine, ...flags]);
    await all(production.nodes, "stop");
    const staging = await copiesOf(production);
    await all(production.nodes, "start");
    await production.settled();
    await Promise.all(staging.map(expectRefusal));
    expect(await kvorum(["reinstate", "--data", staging[0].options.data])).toMatchObject({ code: 0 });
    await expectRefusal(staging[0]);
    await expectUnharmed(production);

    for (const copy of staging) {
      const data = `${copy.options.data}-new`;
      const restored = await kvorum([
        "restore",
        copy.options.data,
        "--data",
        data,
        "--new-cluster",
        "staging",
        "--keep-tokens=all",
      ]);
      expect(restored, restored.stderr).toMatchObject({ code: 0 });
      copy.options = { ...copy.options, data };
      copy.http.token = production.node(0).http.token;
    }
    // Listeners at production's addresses count who calls there.
    await all(production.nodes, "stop");
    let calls = 0;
    for (const { options } of production.nodes) {
      const listener = createServer((socket) => void (calls++, socket.destroy())).listen(options.peerPort, "127.0.0.1");
      onTestFinished(() => void listener.close());
    }
    await all(staging, "start");
    await staging[0].stop();
    await staging[0].start();
    await until("the copy has the order", async () => (await staging[0].http.get(`${ORDER}?r=all`)).status === 200);
    await deleteBucket(staging[0]);
    expect(calls).toBe(0);
  });
});

it("a snapshot of a running node does not take its place while that node is paused", async () => {
  const production = await startProduction();
  const { pid } = production.node(0);
  process.kill(pid, "SIGSTOP");
  const [copy] = await copiesOf(production);
  try {
    await copy.start();
    await until("the other nodes hold the copy off", () =>
      copy.log.some((line) => line.includes("is still connected")),
    );
  } finally {
    process.kill(pid, "SIGCONT");
  }
  await until("the copy has ended", () => !copy.isRunning);
  expect(copy.log.join("\n")).toMatch(SEPARATE);
  await expectUnharmed(production);
});

it("a directory of LMDB is not copied while its node runs", async () => {
  const production = await Cluster.start({ count: 1, flags: ["--engine", "lmdb"] });
  onTestFinished(() => production.destroy());
  const { data } = production.node(0).options;
  const { code, stderr } = await kvorum(["restore", data, "--data", `${data}-new`, "--new-cluster", "staging"]);
  expect([code, stderr]).toEqual([5, expect.stringMatching(/is in use by .*stop it first/)]);
});
