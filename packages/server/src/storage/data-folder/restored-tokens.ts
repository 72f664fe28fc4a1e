/**
 * The file by which a restore tells the node's first start to revoke the access tokens in the backup. A backup cannot
 * know which of them were revoked after it was taken. So all are revoked, also the invitations of links, except
 * those that the operator has named (I1175).
 */
import { existsSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { writeSecret } from "./member-key.js";

const FILE = "restored-tokens";

export interface TokenRevocation {
  /**
   * The time of the restore, in milliseconds since the epoch. The first start after a restore revokes only tokens that
   * were created up to this time, because another node of the restored cluster may already have created new ones.
   */
  readonly createdBeforeMs: number;
  /** The IDs of the tokens that stay valid. */
  readonly kept: readonly string[];
  /** The names of the links whose invitations stay valid. Absent in the files of release 0.7. */
  readonly keptLinks?: readonly string[];
}

export function orderRevocation(folder: string, kept: Omit<TokenRevocation, "createdBeforeMs">): Promise<void> {
  return writeSecret(folder, FILE, JSON.stringify({ createdBeforeMs: Date.now(), ...kept } satisfies TokenRevocation));
}

/**
 * A restore leaves a file in the data folder that says which of the backup's access tokens to revoke. If that file
 * exists, this calls `revoke` with its content, and then deletes the file. Returns whether there was one.
 */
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
