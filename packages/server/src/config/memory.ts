/** Finds out how much memory a node may use, and derives the default of `--memory` from that (I581). */
import { totalmem } from "node:os";
import { MEMORY_BYTES_AMPLE, MEMORY_BYTES_MIN } from "@kvorum/core/checks";
import { cgroupMemoryLimit } from "./cgroups.js";
import { ConfigError } from "./config-error.js";
import { formatSize } from "./size.js";

const MIB = 1024 * 1024;
/**
 * An estimate of the memory that a node needs in addition to its `--memory` budget, which covers caches and buffers:
 * for Node.js itself, and for the index of a million keys. The default budget leaves this much free if it can, and a
 * budget that does not causes a warning.
 */
const BESIDE_BYTES = 192 * MIB;

export interface AvailableMemory {
  readonly bytes: number;
  /**
   * Whether `bytes` is a cgroup's limit or the machine's memory. Every cgroup counts as a container here, even that of
   * a systemd service with `MemoryMax`.
   */
  readonly of: "container" | "machine";
}

/** The memory limit of this process's cgroups, or the machine's memory if that is lower. */
export function availableMemory(root = "/", machineBytes = totalmem()): AvailableMemory {
  const bytes = Math.min(machineBytes, cgroupMemoryLimit(root));
  return { bytes, of: bytes < machineBytes ? "container" : "machine" };
}

/**
 * The default `--memory` budget for caches and buffers, in bytes, for each of `nodes` nodes that share the available
 * memory equally. It is at most half of a node's share, and leaves `BESIDE_BYTES` of that share free, because Node.js,
 * the index of keys and the page cache need memory too. For the sake of other programs, it is capped at
 * `MEMORY_BYTES_AMPLE`, or in a container at a quarter of the share if that is more. Despite all this, it is never
 * below `MEMORY_BYTES_MIN`.
 */
export function defaultMemory({ bytes, of }: AvailableMemory, nodes = 1): number {
  const own = bytes / nodes;
  const most = Math.max(MEMORY_BYTES_AMPLE, of === "container" ? own / 4 : 0);
  return Math.max(MEMORY_BYTES_MIN, wholeMiB(Math.min(own / 2, own - BESIDE_BYTES, most)));
}

/**
 * Returns a warning if `nodes` nodes, each with `budgetBytes` for its caches and buffers, leave too little of the
 * available memory for Node.js and the index of keys.
 * @throws ConfigError if a single node's budget exceeds the available memory
 */
export function checkMemory(budgetBytes: number, available: AvailableMemory, nodes = 1): string | undefined {
  if (nodes * (budgetBytes + BESIDE_BYTES) <= available.bytes) return undefined;
  const asked = `--memory ${formatSize(wholeMiB(budgetBytes))}${nodes > 1 ? ` for each of ${nodes} nodes` : ""}`;
  const there = `the ${formatSize(wholeMiB(available.bytes))} of this ${available.of}`;
  const usual = defaultMemory(available, nodes);
  const advice =
    usual < budgetBytes ? `lower it, or leave it out for ${formatSize(usual)}` : `give the ${available.of} more memory`;
  if (budgetBytes > available.bytes) throw new ConfigError(`${asked} is more than ${there}: ${advice}`);
  return `${asked} leaves too little of ${there} for Node.js and the index of keys, so the system may kill the node: ${advice}`;
}

function wholeMiB(bytes: number): number {
  return Math.floor(bytes / MIB) * MIB;
}
