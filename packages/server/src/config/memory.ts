/** Finds how much memory a node may take, and from that the default of `--memory` (I581). */
import { totalmem } from "node:os";
import { MEMORY_BYTES_AMPLE, MEMORY_BYTES_MIN } from "@kvorum/core/checks";
import { cgroupMemoryLimit } from "./cgroups.js";
import { ConfigError } from "./config-error.js";
import { formatSize } from "./size.js";

const MIB = 1024 * 1024;
/** What a node needs beside its budget: Node.js, and the index of a million keys. */
const BESIDE_BYTES = 192 * MIB;

export interface AvailableMemory {
  readonly bytes: number;
  /** A service of systemd with `MemoryMax` counts as a container. */
  readonly of: "container" | "machine";
}

/** The limit of this process's cgroups, or else the machine's memory. */
export function availableMemory(root = "/", machineBytes = totalmem()): AvailableMemory {
  const bytes = Math.min(machineBytes, cgroupMemoryLimit(root));
  return { bytes, of: bytes < machineBytes ? "container" : "machine" };
}

/**
 * The budget of each of `nodes` that share the memory. Half is left to the index of keys and to the system's cache of
 * files. Only in a container does it grow beyond what the buffers can use, because a machine has other programs too.
 */
export function defaultMemory({ bytes, of }: AvailableMemory, nodes = 1): number {
  const own = bytes / nodes;
  const most = Math.max(MEMORY_BYTES_AMPLE, of === "container" ? own / 4 : 0);
  return Math.max(MEMORY_BYTES_MIN, wholeMiB(Math.min(own / 2, own - BESIDE_BYTES, most)));
}

/**
 * Returns a warning if `nodes` with this budget leave too little for Node.js and their keys.
 * @throws ConfigError if one budget alone is more than there is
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
