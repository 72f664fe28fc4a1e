/** Metrics of the file system that contains the data folder. */
import { statfs } from "node:fs/promises";
import { Gauge, type Registry } from "prom-client";

export function addDiskMetrics(registry: Registry, folder: string): void {
  new Gauge({
    name: "kvorum_disk_bytes",
    help: "The size of the data directory's file system, and the space available to this process",
    labelNames: ["space"],
    registers: [registry],
    async collect() {
      // If the file system cannot be queried, for example because it is gone, the gauge keeps its last values.
      const disk = await diskSpace(folder);
      if (disk === undefined) return;
      this.set({ space: "size" }, disk.size);
      this.set({ space: "free" }, disk.free);
    },
  });
}

/**
 * The size of the folder's file system, and the space that is free for this process, in bytes. Undefined if the query
 * fails.
 */
export async function diskSpace(folder: string): Promise<{ size: number; free: number } | undefined> {
  const disk = await statfs(folder).catch(() => undefined);
  return disk && { size: disk.blocks * disk.bsize, free: disk.bavail * disk.bsize };
}
