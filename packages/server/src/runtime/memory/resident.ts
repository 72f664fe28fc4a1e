/** Reads how much memory a process has in RAM. */
import { readFileSync } from "node:fs";
import { memoryUsage } from "../../base/memory-usage.js";

/**
 * Of the node's resident pages of memory-mapped files, only this much counts as its memory use. That is about the size
 * of Node.js itself. Anything beyond it is taken to be LMDB's file, whose pages the system can drop.
 */
const FILES_KIB_MAX = 64 * 1024;
/**
 * An estimate of the memory that Node.js takes in addition to its heap and its buffers. Resident memory beyond these
 * three is taken to be freed memory that the allocator has kept.
 */
const NODE_BYTES = 96 * 1024 * 1024;

/**
 * The resident memory of this process or of one of its worker processes, in bytes. This process's mapped files count
 * only up to `FILES_KIB_MAX`, because the rest is taken to be LMDB's pages, which the system can drop. A worker's
 * mapped files do not count, because they are the pages of Node.js that it shares with its node. Undefined if the
 * system has no `/proc`, or the process has ended.
 */
export function residentBytesOf(pid: number | "self"): number | undefined {
  try {
    const status = readFileSync(`/proc/${pid}/status`, "latin1");
    const [, all] = /^VmRSS:\s*(\d+)/m.exec(status) ?? [];
    const [, files = 0] = /^RssFile:\s*(\d+)/m.exec(status) ?? [];
    const counted = pid === "self" ? FILES_KIB_MAX : 0;
    return all === undefined ? undefined : 1024 * (Number(all) - Math.max(0, Number(files) - counted));
  } catch {
    return undefined;
  }
}

export interface OwnMemory {
  readonly residentBytes: number;
  /** The size of all buffers, including those that are garbage but not yet collected. */
  readonly bufferBytes: number;
  /** An estimate of the resident memory that the allocator has kept from freed buffers, and gives to new ones. */
  readonly reusableBytes: number;
}

export function ownMemory(): OwnMemory {
  const { rss, heapTotal, external, arrayBuffers } = memoryUsage();
  const residentBytes = residentBytesOf("self") ?? rss;
  const reusableBytes = Math.max(0, residentBytes - heapTotal - external - NODE_BYTES);
  return { residentBytes, bufferBytes: arrayBuffers, reusableBytes };
}
