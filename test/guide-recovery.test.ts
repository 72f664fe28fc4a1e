// tier: more
/** Follows the guide's recovery of a cluster from snapshots of all its disks (I1531). */
import { readFile } from "node:fs/promises";
import { it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { expectAsPromised, follow } from "./support/guide.js";
import { useProcesses } from "./support/node-host.js";
import { takeSnapshot } from "./support/snapshot.js";

useProcesses();

const cluster = useCluster();

it("docs/guide/backups.md: Recover from disk snapshots", async () => {
  const { nodes } = cluster();
  const putBacks: (() => Promise<void>)[] = [];
  await cluster().node(0).http.put("/v1/kv/tariffs/pen?w=all", '{"cents":250}');
  for (const node of nodes) {
    putBacks.push(await takeSnapshot(node));
    await node.http.put(`/v1/kv/tariffs/after-${node.name}?w=all`, "{}");
  }
  await Promise.all(putBacks.map((putBack) => putBack()));

  const page = await readFile(new URL("../docs/guide/backups.md", import.meta.url), "utf8");
  const section = page.split("\n## ").find((part) => part.startsWith("Recover from disk snapshots")) ?? "";
  const local = section.replaceAll(/\/var\/lib\/kvorum\/n(\d)/g, (_, at) => cluster().node(at - 1).options.data);
  const address = (port: string): string => {
    const { httpPort, peerPort } = cluster().node(Number(port[2])).options;
    return `127.0.0.1:${port.endsWith("0") ? httpPort : peerPort}`;
  };
  expectAsPromised(await follow(local, address));
});
