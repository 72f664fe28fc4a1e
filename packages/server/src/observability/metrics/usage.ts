/** Measures what the node takes of its machine. A report takes the last figures, so that it never waits for a disk. */
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { diskSpace } from "./disk-metrics.js";

const LOOK_MS = 5_000;

/** What could not be measured is null. */
export interface Usage {
  readonly upMs: number;
  readonly storedBytes: number | null;
  readonly disk: { readonly size: number; readonly free: number } | null;
  /** In the last seconds; 1 is one whole core. */
  readonly processor: number | null;
}

/** `storedBytes`: the size of the store, if its engine knows it. Otherwise the files of the folder are measured. */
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
    // On a disk that hangs, each further question would hold one more thread.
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

/** By blocks, because a file may be mapped larger than what was written to it. */
async function bytesIn(folder: string): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(folder, { recursive: true })) bytes += 512 * (await stat(join(folder, name))).blocks;
  return bytes;
}
