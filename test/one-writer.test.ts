// tier: more
/**
 * Only one process at a time can use a data folder, and the kernel enforces it: between containers that share only a volume, after `kill -9`, and
 * when a worker thread that had opened the folder is gone.
 */
import { spawnSync } from "node:child_process";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import { useCluster } from "./support/cluster.js";
import { kv } from "./support/http.js";
import { useProcesses } from "./support/node-host.js";
import { freePort, KvorumNode } from "./support/node.js";
import { kvorum } from "./support/program.js";

useProcesses("n1");

/** Runs a command as a container does: in its own process namespace, with process ids that start at 1. */
const CONTAINER = ["unshare", "--pid", "--fork", "--mount-proc", "--kill-child"];
const program = fileURLToPath(new URL("./in-worker.mjs", import.meta.url));

describe("two containers on one volume", () => {
  const cluster = useCluster({ count: 1 });

  it("can't both use it: the second is refused, the first loses nothing, and after kill -9 the folder is free at once", async () => {
    const node = cluster().node(0);
    await node.stop();
    await node.start({ wrapper: CONTAINER });
    const keys = Array.from({ length: 200 }, (_, i) => `k${i}`);
    for (const key of keys) expect((await node.http.put(kv("volume", key), key)).status).toBe(204);

    const ports = { httpPort: await freePort(), peerPort: await freePort() };
    const second = new KvorumNode({ ...node.options, ...ports });
    for (const wrapper of [CONTAINER, [...CONTAINER, "--net", "--uts", "--ipc"], []]) {
      const refused = await kvorum(second.args, { wrapper });
      expect([refused.code, refused.stdout.toString()], refused.stderr).toEqual([5, ""]);
      expect(refused.stderr).toContain("in use by process 1 of another container");
    }

    await node.kill();
    await node.start();
    for (const key of keys) expect((await node.http.get(kv("volume", key))).body.toString()).toBe(key);
  });
});

describe("a program that opened the folder in a worker thread", () => {
  const cluster = useCluster({ count: 0 });

  it("and terminated the thread can open it again, and reads what the thread wrote", () => {
    const ended = spawnSync(process.execPath, [program, `${cluster().folder}/embedded`], { encoding: "utf8" });
    const inUse = expect.stringContaining("in use by process") as string;
    expect(ended.stdout.trim().split("\n"), ended.stderr).toEqual([inUse, inUse, "second"]);
    expect(ended.status).toBe(0);
  });
});
