/**
 * Marks the data folder of a member that has left its cluster at an operator's request. It has handed all its data to
 * the other members, so scripts may delete the folder. To join again, a node must start on an empty folder.
 */
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Log } from "@kvorum/core";
import { keepOwner } from "./owner.js";
import { PRIVATE_FILE } from "./private.js";

const LEFT_FILE = "LEFT";

/**
 * Writes the file LEFT, which tells scripts that this member has left its cluster, and that its data folder may be
 * deleted. Never rejects, because the member has left whether or not that succeeds.
 */
export async function markLeft(data: string, log: Log): Promise<void> {
  try {
    await writeFile(join(data, LEFT_FILE), "", PRIVATE_FILE);
    keepOwner(join(data, LEFT_FILE));
  } catch (error) {
    log("warn", "could not mark the data directory as belonging to a member that has left", { why: String(error) });
  }
}

export function hasLeft(data: string): boolean {
  return existsSync(join(data, LEFT_FILE));
}
