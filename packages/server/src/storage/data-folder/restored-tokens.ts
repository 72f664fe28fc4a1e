/**
 * The file by which a restore tells the node's first start to revoke the backup's tokens (I1175). A backup cannot know
 * which of them were revoked later, so all are, except those that the operator has named.
 */
import { existsSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { writeSecret } from "./member-key.js";

const FILE = "restored-tokens";

export interface TokenRevocation {
  /** The time of the restore. Another node of the restored cluster may already have created newer tokens. */
  readonly createdBeforeMs: number;
  /** The IDs of the tokens that stay valid. */
  readonly kept: readonly string[];
}

export function orderRevocation(folder: string, kept: readonly string[]): Promise<void> {
  return writeSecret(folder, FILE, JSON.stringify({ createdBeforeMs: Date.now(), kept } satisfies TokenRevocation));
}

/** Has `revoke` carry out the order in this data folder, and then removes it. Returns whether there was one. */
export async function followRevocation(
  folder: string,
  revoke: (order: TokenRevocation) => Promise<void>,
): Promise<boolean> {
  const path = join(folder, FILE);
  if (!existsSync(path)) return false;
  await revoke(JSON.parse(await readFile(path, "utf8")) as TokenRevocation);
  await rm(path);
  return true;
}
