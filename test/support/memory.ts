/** Gives a real node a memory limit, and measures it from outside. */
import { readFileSync } from "node:fs";
import type { KvorumNode } from "./node.js";

export const LIMIT_MIB = 512;

/** The environment of a node that finds {@link LIMIT_MIB}. */
export const smallMachine = (): Record<string, string> => ({
  NODE_OPTIONS: `--import=${new URL("small-machine.mjs", import.meta.url).href}`,
  KVORUM_TEST_MEMORY_MIB: String(LIMIT_MIB),
});

/** The most memory that the node had with its workers while `work` ran, or alone at any time. */
export async function peakMiB({ pid }: KvorumNode, work: () => Promise<unknown>): Promise<number> {
  let peak = 0;
  const measure = (): void => {
    const children = procFile(pid, `task/${pid}/children`).split(" ").filter(Boolean).map(Number);
    // Until a child has started its program, it shows the memory of its parent.
    const workers = children.filter((child) => procFile(child, "cmdline").includes("--kvorum-worker"));
    // The workers share the pages of Node.js itself with the node, so a cgroup charges them once.
    const together = workers.reduce((sum, each) => sum + statusMiB(each, "RssAnon"), statusMiB(pid, "VmRSS"));
    peak = Math.max(peak, together, statusMiB(pid, "VmHWM"));
  };
  const timer = setInterval(measure, 10);
  await work().finally(() => clearInterval(timer));
  measure();
  return peak;
}

export const residentMiB = ({ pid }: KvorumNode): number => statusMiB(pid, "VmRSS");

function statusMiB(pid: number, field: string): number {
  return Number(new RegExp(`${field}:\\s*(\\d+)`).exec(procFile(pid, "status"))?.[1] ?? 0) / 1024;
}

/** Empty if the process has ended. */
function procFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, "utf8");
  } catch {
    return "";
  }
}
