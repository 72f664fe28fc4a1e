/**
 * Measures the node's use of CPU and disk at regular intervals. A report returns the latest figures, so that it never
 * waits for a disk.
 */
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { diskSpace } from "./disk-metrics.js";

const LOOK_MS = 5_000;

/** The node's uptime and its use of the machine. A figure is null if it could not be measured, or not yet. */
export interface Usage {
  readonly upMs: number;
  readonly storedBytes: number | null;
  readonly disk: { readonly size: number; readonly free: number } | null;
  /** The CPU use of the whole process between the last two measurements, in cores: 1 is one core at full load. */
  readonly processor: number | null;
}

/**
 * Starts measuring the process's CPU use and the disk of `folder` periodically. `storedBytes` returns the size of the
 * store, if its engine knows it. Otherwise the files in `folder` are added up.
 */
export function watchUsage(
  folder: string,
  storedBytes?: () => number,
): { readonly now: () => Usage; readonly end: () => void } {
  const startedAtMs = performance.now();
  let before = { atMs: startedAtMs, used: process.cpuUsage() };
  let processor: Usage["processor"] = null;
  let disk: Usage["disk"] = null;
  let folderBytes: number | null = null;
  let isMeasuring = false;
  const measureDisk = async (): Promise<void> => {
    // Only one measurement of the disk runs at a time. On a disk that hangs, each further one would block another
    // thread of Node's thread pool.
    if (isMeasuring) return;
    isMeasuring = true;
    disk = (await diskSpace(folder)) ?? null;
    if (storedBytes === undefined) folderBytes = await bytesIn(folder).catch(() => folderBytes);
    isMeasuring = false;
  };
  const timer = setInterval(() => {
    const { user, system } = process.cpuUsage(before.used);
    processor = Math.round((user + system) / (performance.now() - before.atMs)) / 1_000;
    before = { atMs: performance.now(), used: process.cpuUsage() };
    void measureDisk();
  }, LOOK_MS);
  timer.unref();
  void measureDisk();
  return {
    now: () => ({
      upMs: Math.round(performance.now() - startedAtMs),
      storedBytes: storedBytes?.() ?? folderBytes,
      disk,
      processor,
    }),
    end: () => clearInterval(timer),
  };
}

/**
 * The disk space that the folder's files use. It counts allocated blocks and not lengths, because a memory-mapped file
 * may be longer than what was written to it.
 */
async function bytesIn(folder: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(folder, { recursive: true })) bytes += 512 * (await stat(join(folder, name))).blocks;
  return bytes;
}
