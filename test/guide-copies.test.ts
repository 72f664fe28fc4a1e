// tier: more
/** Follows the guide's steps to a separate copy of a cluster, while the original runs (I1553). */
import { cp, readFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { expectAsPromised, follow } from "./support/guide.js";
import { useProcesses } from "./support/node-host.js";
import { freePortBase } from "./support/node.js";

useProcesses();

const cluster = useCluster();

it("docs/guide/backups.md: Make a separate copy", async () => {
  const { nodes, folder } = cluster();
  const { http } = cluster().node(0);
  await http.put("/v1/kv/tariffs/pen?w=all", '{"cents":250}');
  for (const { name, pid, options } of nodes) {
    process.kill(pid, "SIGSTOP");
    await cp(options.data, join(folder, "snapshots", name), { recursive: true });
    process.kill(pid, "SIGCONT");
  }

  const page = await readFile(new URL("../docs/guide/backups.md", import.meta.url), "utf8");
  const section = page.split("\n## ").find((part) => part.startsWith("Make a separate copy")) ?? "";
  const local = section.replaceAll(/ \/(?:mnt|var\/lib)\//g, ` ${folder}/`);
  const base = await freePortBase(32);
  expectAsPromised(await follow(local, (port) => `127.0.0.1:${base + Number(port) - 7400}`));
  expect(String((await http.get("/v1/kv/tariffs/pen?r=all")).body)).toBe('{"cents":250}');
});
