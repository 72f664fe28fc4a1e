// tier: more
/** A copy of a paused node's directory stands for a snapshot of its disk. It is refused when it is put back (I1150). */
import { rm } from "node:fs/promises";
import { describe, expect, it } from "vitest";
import { useCluster, type Cluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { kvorum } from "./support/program.js";
import { takeSnapshot } from "./support/snapshot.js";
import { until } from "./support/until.js";

useProcesses("n3");

const names = (count: number): string[] => Array.from({ length: count }, (_, i) => `k${i}`);

async function expectRefusal(node: KvorumNode): Promise<void> {
  const { code, stderr } = await kvorum(node.args);
  expect(code).toBe(5);
  expect(stderr).toMatch(
    /is an old copy, such as a restored snapshot.*keep this directory.*kvorum reinstate.*an empty directory/,
  );
}

async function statuses(cluster: Cluster, keys: readonly string[], method: string, query = ""): Promise<number[]> {
  const { http } = cluster.node(0);
  const send = (key: string) => http.send(method, `${kv("b", key)}${query}`, {}, method === "PUT" ? "v" : undefined);
  return [...new Set((await Promise.all(keys.map(send))).map(({ status }) => status))];
}

describe.each(["log", "lmdb"])("a snapshot of a running node with the engine %s", (engine) => {
  const cluster = useCluster({ flags: ["--engine", engine, "--reap-interval", "200ms", "--message-life", "300ms"] });

  it("brings no deleted key back, and an empty directory takes its place", async () => {
    const keys = names(50);
    const n3 = cluster().node(2);
    expect(await statuses(cluster(), keys, "PUT", "?w=all")).toEqual([204]);
    const putBack = await takeSnapshot(n3);
    expect(await statuses(cluster(), keys, "DELETE", "?w=all")).toEqual([204]);
    for (const { http } of cluster().nodes)
      await until("the tombstones are reaped", async () => {
        const { tombstones } = await http.json<{ tombstones: { reaped: number } }>("/v1/cluster");
        return tombstones.reaped >= keys.length;
      });
    await putBack();
    await expectRefusal(n3);

    await rm(n3.options.data, { recursive: true });
    await n3.start();
    await cluster().settled();
    expect(await statuses(cluster(), keys, "GET", "?r=all")).toEqual([404]);
  });

  it("lets no seat be booked twice, and runs again when it is reinstated", async () => {
    const seats = names(60);
    const n1 = cluster().node(0);
    const n2 = cluster().node(1);
    const n3 = cluster().node(2);
    const settings = JSON.stringify({ consistency: "consistent" });
    const created = await n1.http.put("/v1/buckets/seats", settings, { "content-type": "application/json" });
    expect(created.status).toBe(200);
    const book = async ({ http }: KvorumNode, seat: string, name: string): Promise<boolean> =>
      (await http.put(kv("seats", seat), name, { "if-none-match": "*" })).status < 300;
    const putBack = await takeSnapshot(n3);
    await n2.stop();
    for (const seat of seats) expect(await book(n1, seat, "Ada")).toBe(true);
    await putBack();
    await Promise.all([expectRefusal(n3), n2.start()]);
    expect(await Promise.all(seats.map((seat) => book(n2, seat, "Bob")))).not.toContain(true);

    expect(await kvorum(["reinstate", "--data", n3.options.data])).toMatchObject({ code: 0 });
    await n3.start();
    await cluster().settled();
    for (const seat of seats) expect((await n3.http.get(kv("seats", seat))).body.toString()).toBe("Ada");
  });
});
