// tier: more
/** In a real cgroup, a node whose memory fills up refuses new keys, serves the rest, and is not killed (I2520 to I2524). */
import { setTimeout as sleep } from "node:timers/promises";
import { bytes, connect } from "@kvorum/client";
import { expect, it, onTestFinished } from "vitest";
import { Cgroup } from "./support/cgroup.js";
import { Cluster } from "./support/cluster.js";
import { createTable, dynamo, times } from "./support/floods.js";
import { kv } from "./support/http.js";
import { LIMIT_MIB } from "./support/memory.js";
import { useProcesses } from "./support/node-host.js";
import type { KvorumNode } from "./support/node.js";
import { bin } from "./support/program.js";
import { until } from "./support/until.js";

useProcesses();

const REPLACE = { "kvorum-context": "current" };
const FULL = "memory is full, so it takes no new keys";
/** Longer than the node waits between two measurements. Its timer is then due before the next request is read. */
const MEASURED_MS = 550;

const withBallast = (steps: number): Record<string, string> => ({
  NODE_OPTIONS: `--import=${new URL("support/ballast.mjs", import.meta.url).href}`,
  KVORUM_TEST_BALLAST: String(steps),
});

/**
 * Each key that the node accepts adds a buffer to its memory, until it refuses one. The kernel would kill a node that
 * never does. Returns the number of buffers.
 */
async function fill(node: KvorumNode, from: number): Promise<number> {
  for (let steps = from; ;) {
    const { status, body } = await node.http.put(kv("b", `filling${steps}`), "v");
    if (status !== 204) {
      expect([status, String(body)]).toEqual([507, expect.stringContaining(FULL)]);
      return steps;
    }
    process.kill(node.pid, "SIGURG");
    const line = `ballast ${++steps}`;
    await until(line, () => {
      if (!node.isRunning) throw new Error("the node was killed");
      return node.log.some((each) => each.endsWith(line));
    });
    await sleep(MEASURED_MS);
  }
}

async function expectRefusalsByEachApi(node: KvorumNode): Promise<void> {
  const patch = await node.http.send("PATCH", kv("b", "new"), { "content-type": "application/merge-patch+json" }, "{}");
  expect([patch.status, String(patch.body)]).toEqual([507, expect.stringContaining(FULL)]);
  expect((await dynamo(node, "PutItem", { TableName: "table", Item: { id: { S: "new" } } })).text).toContain(FULL);
  for (const address of [node.peer, node.http.url]) {
    const client = await connect(address);
    const put = client.bucket("b", { codec: bytes() }).put("new", Buffer.from("v"), { timeout: 30_000 });
    await expect(put.finally(() => client.close())).rejects.toMatchObject({ code: "storage-full" });
  }
  expect((await node.http.get(kv("b", "new"))).status).toBe(404);
}

it("I2520: a node refuses new keys before its cgroup's limit, and takes them again when there is room", async (test) => {
  const group = Cgroup.create(LIMIT_MIB);
  if (typeof group === "string") return test.skip(group);
  // These hooks run in reverse order, so the node ends before its group is removed.
  onTestFinished(() => group.remove());
  const cluster = await Cluster.start({ count: 0, program: bin, hasDynamodb: true });
  onTestFinished(async ({ task }) => {
    if (task.result?.state === "fail") cluster.show();
    await cluster.destroy();
  });
  const node = await cluster.plan("n1");
  const { http } = node;
  await node.start({ wrapper: group.wrapper, env: withBallast(5) });
  await createTable(node);
  const old = times(16, (at) => kv("b", `old${at}`));
  for (const path of old) expect((await http.put(path, "v")).status).toBe(204);

  const steps = await fill(node, 5);
  await expectRefusalsByEachApi(node);
  expect(await http.json("/v1/risk")).toMatchObject({
    verdict: { level: "failing", summary: expect.stringContaining("new keys are refused") },
    lines: expect.arrayContaining([expect.stringContaining("the memory of n1 is full")]),
  });
  expect(String((await http.get("/metrics")).body)).toMatch(/^kvorum_faults_total\{kind="memory-full"\} [1-9]/m);

  // Together, these requests leave more garbage than the memory that is left.
  const value = "x".repeat(60_000);
  const overwrite = async (path: string): Promise<void> => {
    for (let round = 0; round < 60; round++) {
      const written = await http.put(`${path}?timeout=50000`, value, REPLACE);
      const read = await http.get(`${path}?timeout=50000`);
      expect([written.status, read.status]).toEqual([204, 200]);
    }
  };
  await Promise.all(old.map(overwrite));

  await node.kill();
  // One more buffer, because the new process has not yet touched all of its code and heap.
  await node.start({ env: withBallast(steps + 1) });
  const takesKey = async (key: string): Promise<boolean> => (await http.put(kv("b", key), "v")).status === 204;
  expect(await takesKey("after-restart")).toBe(false);
  for (const path of old) {
    expect(String((await http.get(path)).body)).toBe(value);
    expect((await http.send("DELETE", path, REPLACE)).status).toBe(204);
  }
  await until("it takes a key in place of a deleted one", () => takesKey("after-deletes"));

  group.setLimit(2 * LIMIT_MIB);
  await until("it has read its new limit", () => node.log.some((line) => line.includes("has room for new keys")));
  for (let at = 0; at < 2 * old.length; at++) expect(await takesKey(`after-resize${at}`)).toBe(true);
});
