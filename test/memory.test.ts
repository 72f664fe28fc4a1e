// tier: more
/** A real node stays within 900 MB while its cache is full and both of its ports are flooded at once (I153, I198, I1391). */
import { readFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { bytes, connect, type Kvorum } from "@kvorum/client";
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { bin } from "./support/program.js";
import { until } from "./support/until.js";

const VALUE = new Uint8Array(1024 * 1024);
// The default budget depends on the machine, and can be 2 GiB.
const cluster = useCluster({ count: 1, program: bin, flags: ["--memory", "256mb"] });
const times = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));

/** Sends the parts over HTTP and reads nothing. */
function deaf(...parts: readonly (string | Uint8Array)[]): Socket {
  const socket = cluster()
    .node(0)
    .http.connect()
    .on("error", () => {});
  for (const part of parts) socket.write(part);
  return socket.pause();
}

/** Writes and reads 64 MiB each, all at once. The node may refuse any of it. */
async function greedy(client: Kvorum, name: number): Promise<void> {
  const bucket = client.bucket("large", { codec: bytes() });
  await Promise.allSettled([
    ...times(64, (at) => bucket.put(`${name}-${at}`, VALUE)),
    ...times(64, (at) => bucket.get(`k${at}`).then(() => {})),
  ]);
  await client.close();
}

it("needs less than 900 MB under floods at both ports, and serves on", async () => {
  const { http, peer, pid } = cluster().node(0);
  for (let at = 0; at < 300; at++) expect((await http.put(kv("large", `k${at}`), VALUE)).status).toBe(204);
  const clients = await Promise.all(times(12, () => connect(peer, { timeout: 10_000 })));
  const head = (method: string): string => `${method} ${kv("large", "k0")} HTTP/1.1\r\nHost: localhost\r\n`;
  const sockets = [
    ...times(100, () => deaf(`${head("GET")}\r\n`.repeat(500))),
    ...times(300, () => deaf(`${head("PUT")}Content-Length: ${VALUE.length}\r\n\r\n`, VALUE.subarray(1))),
  ];
  await Promise.all(clients.map(greedy));
  for (const socket of sockets) socket.destroy();
  // The floods leave work behind. On a slow machine, the first attempt may time out.
  await until("it takes writes", async () => (await http.put(kv("large", "after"), VALUE)).status === 204, 180_000);
  const [, peakKiB] = /VmHWM:\s*(\d+)/.exec(await readFile(`/proc/${pid}/status`, "utf8")) ?? [];
  expect(Number(peakKiB) * 1024).toBeLessThan(900e6);
});
