// tier: more
/** A real node with the default budget stays below a limit of 512 MiB while its cache is full and both of its ports are flooded at once (I153, I198, I1391, I1570). */
import { bytes, connect, type Kvorum } from "@kvorum/client";
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { deaf, times } from "./support/floods.js";
import { kv } from "./support/http.js";
import { LIMIT_MIB, peakMiB, smallMachine } from "./support/memory.js";
import { useProcesses } from "./support/node-host.js";
import { bin } from "./support/program.js";
import { until } from "./support/until.js";

useProcesses();

const VALUE = new Uint8Array(1024 * 1024);
const cluster = useCluster({ count: 1, program: bin, env: smallMachine });

/** Writes and reads 64 MiB each, all at once. The node may refuse any of it. */
async function greedy(client: Kvorum, name: number): Promise<void> {
  const bucket = client.bucket("large", { codec: bytes() });
  await Promise.allSettled([
    ...times(64, (at) => bucket.put(`${name}-${at}`, VALUE)),
    ...times(64, (at) => bucket.get(`k${at}`).then(() => {})),
  ]);
  await client.close();
}

it("stays below its limit under floods at both ports, and serves on", async () => {
  const node = cluster().node(0);
  const { http, peer } = node;
  for (let at = 0; at < 300; at++) expect((await http.put(kv("large", `k${at}`), VALUE)).status).toBe(204);
  const clients = await Promise.all(times(12, () => connect(peer, { timeout: 10_000 })));
  const head = (method: string): string => `${method} ${kv("large", "k0")} HTTP/1.1\r\nHost: localhost\r\n`;
  const sockets = [
    ...times(100, () => deaf(node, `${head("GET")}\r\n`.repeat(500))),
    ...times(300, () => deaf(node, `${head("PUT")}Content-Length: ${VALUE.length}\r\n\r\n`, VALUE.subarray(1))),
  ];
  const peak = await peakMiB(node, () => Promise.all(clients.map(greedy)));
  for (const socket of sockets) socket.destroy();
  // The floods leave work behind. On a slow machine, the first attempt may time out.
  await until("it takes writes", async () => (await http.put(kv("large", "after"), VALUE)).status === 204, 180_000);
  expect(Math.max(peak, await peakMiB(node, async () => {}))).toBeLessThan(LIMIT_MIB);
});
