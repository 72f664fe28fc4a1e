/** A copy of a paused node's directory stands for a snapshot of its disk. */
import { cp, rename, rm } from "node:fs/promises";
import type { KvorumNode } from "./node.js";

/** Returns the function that kills the node and puts the snapshot back. */
export async function takeSnapshot(node: KvorumNode): Promise<() => Promise<void>> {
  const { data } = node.options;
  process.kill(node.pid, "SIGSTOP");
  await cp(data, `${data}.snapshot`, { recursive: true });
  process.kill(node.pid, "SIGCONT");
  return async () => {
    await node.kill();
    await rm(data, { recursive: true });
    await rename(`${data}.snapshot`, data);
  };
}
