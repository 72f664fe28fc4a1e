/**
 * Flushes a folder, which makes the names of its files durable. Without this, a file can be missing after a power cut
 * although its content was flushed.
 */
import { open } from "node:fs/promises";

export async function syncFolder(path: string): Promise<void> {
  await using folder = await open(path, "r");
  await folder.sync();
}
