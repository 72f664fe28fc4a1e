// tier: more
/** All disks of a cluster are put back from one night, and that of n3 is a few writes younger (I1531 to I1534). */
import { describe, expect, it } from "vitest";
import { useCluster, type Cluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { kvorum } from "./support/program.js";
import { takeSnapshot } from "./support/snapshot.js";
import { until } from "./support/until.js";

useProcesses();

const keys = Array.from({ length: 40 }, (_, i) => `k${i}`);
const buckets = ["carts", "seats"];

/** Writes each key of both buckets. A node that has just started may refuse at first. */
async function write({ http }: KvorumNode, value: string, query = ""): Promise<void> {
  const put = (path: string) => until(`${path} is written`, async () => (await http.put(path, value)).status < 300);
  await Promise.all(keys.flatMap((key) => [put(kv("carts", `${value}-${key}`) + query), put(kv("seats", key))]));
}

async function putAllBack(cluster: Cluster): Promise<void> {
  const n1 = cluster.node(0);
  const n2 = cluster.node(1);
  const n3 = cluster.node(2);
  const settings = JSON.stringify({ consistency: "consistent" });
  expect((await n1.http.put("/v1/buckets/seats", settings, { "content-type": "application/json" })).status).toBe(200);
  await cluster.settled();
  // Neither may get a tick of the other between their snapshots, or the older one is refused at once.
  for (const { pid } of [n1, n2]) process.kill(pid, "SIGSTOP");
  const older = await Promise.all([takeSnapshot(n1), takeSnapshot(n2)]);
  // Only n3 keeps these votes. Several rounds give them higher ballots than a first write after the recovery has.
  for (const value of ["first", "second", "late"]) await write(n1, value, "?w=all");
  // The ticks of these writes need a moment to reach n3.
  await new Promise((resolve) => setTimeout(resolve, 500));
  const putBacks = [...older, await takeSnapshot(n3)];
  await Promise.all(putBacks.map((putBack) => putBack()));
}

async function reinstate({ name, options }: KvorumNode): Promise<void> {
  const { code, stdout } = await kvorum(["reinstate", "--data", options.data, "--json"]);
  expect([code, JSON.parse(stdout.toString())]).toMatchObject([0, { reinstated: true, name }]);
}

async function expectAllWrites(cluster: Cluster): Promise<void> {
  await cluster.settled();
  for (const { http } of cluster.nodes) {
    const read = async (bucket: string, key: string): Promise<string> =>
      (await http.get(bucket === "carts" ? `${kv(bucket, `new-${key}`)}?r=all` : kv(bucket, key))).body.toString();
    const values = await Promise.all(buckets.flatMap((bucket) => keys.map((key) => read(bucket, key))));
    expect(new Set(values)).toEqual(new Set(["new"]));
    expect((await http.get(`${kv("carts", "late-k0")}?r=all`)).body.toString()).toBe("late");
  }
}

describe.each([
  ["log", "no", []],
  ["lmdb", "every", [0, 1, 2]],
  ["log", "all but the youngest, and one twice,", [0, 1, 0]],
])("with the engine %s, and %s directory reinstated", (engine, _, reinstated) => {
  const cluster = useCluster({ flags: ["--engine", engine] });

  it("the last node ends none that has taken writes, and no such write is lost", async () => {
    const n1 = cluster().node(0);
    const n2 = cluster().node(1);
    const n3 = cluster().node(2);
    await putAllBack(cluster());
    for (const at of reinstated) await reinstate(cluster().node(at));
    await Promise.all([n1.start(), n2.start()]);
    await write(n1, "new");
    await n3.start();
    await expectAllWrites(cluster());
  });
});

describe("an older directory that starts after the youngest, and was not reinstated", () => {
  const cluster = useCluster();

  it("is first advised to keep its data, and that advice works", async () => {
    const n1 = cluster().node(0);
    const n2 = cluster().node(1);
    const n3 = cluster().node(2);
    await putAllBack(cluster());
    await n3.start();
    for (const node of [n1, n2]) {
      const { code, stderr } = await kvorum(node.args);
      const [firstAdvice] = /kvorum reinstate|empty/.exec(stderr) ?? [];
      expect([code, firstAdvice]).toEqual([5, "kvorum reinstate"]);
      await reinstate(node);
      await node.start();
    }
    await write(n1, "new");
    await expectAllWrites(cluster());
  });
});
