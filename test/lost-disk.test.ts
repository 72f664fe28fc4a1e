// tier: more
/** The first node loses its disk. Without seeds it must mislead no client (I1160, I1161), and with the list of all nodes it returns. */
import { rm } from "node:fs/promises";
import { connect } from "@kvorum/client";
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { until } from "./support/until.js";

useProcesses();

const cluster = useCluster();

async function loseFirstDisk(): Promise<void> {
  await cluster().node(0).kill();
  await rm(cluster().node(0).options.data, { recursive: true });
}

async function expectClientsToFindTheData(): Promise<void> {
  const { nodes } = cluster();
  for (const seeds of [
    nodes.map(({ peer }) => peer),
    nodes.map(({ options }) => `http://127.0.0.1:${options.httpPort}`),
  ])
    for (let i = 0; i < 4; i++) {
      const client = await connect(seeds);
      const found = await client.documents("b").get("k");
      await client.close();
      expect(found?.value).toBe(1);
    }
}

it("started without seeds, it is not ready and takes no write, and new clients find the data", async () => {
  const n1 = cluster().node(0);
  const headers = { "Content-Type": "application/json" };
  expect((await n1.http.put(`${kv("b", "k")}?w=all`, "1", headers)).status).toBe(204);
  await loseFirstDisk();
  await n1.start();
  await until("n1 is not ready", async () => (await n1.http.get("/health/ready")).body.includes("--seeds"));
  expect((await n1.http.get(kv("b", "k"))).status).toBe(503);
  expect((await n1.http.put(kv("b", "new"), "v")).status).toBe(503);
  await expectClientsToFindTheData();
});

it("if it has taken a write before the others found it, it keeps that, and new clients still find the data", async () => {
  const n1 = cluster().node(0);
  const others = cluster().nodes.slice(1);
  await loseFirstDisk();
  for (const { pid } of others) process.kill(pid, "SIGSTOP");
  try {
    await n1.start();
    expect((await n1.http.put(kv("b", "early"), "v")).status).toBe(204);
  } finally {
    for (const { pid } of others) process.kill(pid, "SIGCONT");
  }
  await until("n1 warns", () => n1.log.some((line) => line.includes("kvorum export")));
  expect((await n1.http.get(kv("b", "early"))).status).toBe(200);
  await expectClientsToFindTheData();
});

it("with the list of all nodes it joins again, also while another node is down", async () => {
  const n1 = cluster().node(0);
  const n2 = cluster().node(1);
  await Promise.all([loseFirstDisk(), n2.kill()]);
  const seeds = cluster().nodes.map(({ peer }) => peer);
  await n1.start({ seeds });
  expect((await n1.http.get(`${kv("b", "k")}?r=1`)).body.toString()).toBe("1");
  await n2.start({ seeds });
  await cluster().settled();
  expect((await n1.http.get(`${kv("b", "k")}?r=all`)).body.toString()).toBe("1");
});
