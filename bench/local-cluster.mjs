/** Starts a cluster of processes on this machine for a measurement, with a last-write-wins bucket named `lww`. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Child } from "./dist/child.js";
import { freePorts } from "./dist/ports.js";

const KVORUM = fileURLToPath(new URL("../packages/server/bin/kvorum.js", import.meta.url));

/** Resolves when the cluster has settled. `ports` are those of HTTP, `peers` the addresses for the typed client. */
export async function startCluster(size, program = KVORUM) {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-bench-"));
  const nodes = [];
  const ports = [];
  const peers = [];
  while (nodes.length < size) {
    const name = `n${nodes.length + 1}`;
    const port = await freePorts();
    ports.push(port);
    peers.push(`127.0.0.1:${port + 1}`);
    const seeds = nodes.length === 0 ? [] : ["--seeds", peers[0]];
    const doors = ["--http", `127.0.0.1:${port}`, "--listen", peers.at(-1)];
    nodes.push(
      await Child.start(name, program, ["start", "--name", name, "--data", join(folder, name), ...doors, ...seeds]),
    );
  }
  const url = `http://127.0.0.1:${ports[0]}/v1`;
  while (!(await (await fetch(`${url}/cluster`)).json()).settled) await sleep(200);
  const headers = { "content-type": "application/json" };
  const answer = await fetch(`${url}/buckets/lww`, { method: "PUT", headers, body: '{"conflicts":"lww"}' });
  if (!answer.ok) throw new Error(await answer.text());
  const stop = async () => {
    await Promise.all(nodes.map((node) => node.stop()));
    rmSync(folder, { recursive: true });
  };
  return { pids: nodes.map(({ pid }) => pid), ports, peers, folder, stop };
}
