/**
 * Two secrets that are kept as files in the data folder, outside the store, so that no backup contains them: the key
 * with which the cluster's members authenticate each other, and the first administrator's token (decision 50).
 */
import { open, readFile, rename } from "node:fs/promises";
import { join } from "node:path";
import { deniedBy } from "./denied.js";
import { DataFolderError } from "./errors.js";
import { keepOwner, otherOwnerOf } from "./owner.js";
import { PRIVATE_FILE } from "./private.js";
import { syncFolder } from "./sync-folder.js";

const MEMBER_KEY_FILE = "member.key";
export const ADMIN_TOKEN_FILE = "admin-token";
const KEY = /^[0-9a-f]{64}$|^[0-9a-f]{32}$/;

/**
 * Reads the member key: the secret that all members of a cluster share, and with which they authenticate each other.
 * Undefined if its file is missing, as before the node has joined a cluster, or in a folder restored from a backup.
 */
export async function readMemberKey(folder: string): Promise<Uint8Array | undefined> {
  const path = join(folder, MEMBER_KEY_FILE);
  const text = await readFile(path, "utf8").catch((error: NodeJS.ErrnoException) => {
    if (error.code === "ENOENT") return undefined;
    throw deniedBy(error, folder) ?? error;
  });
  if (text === undefined) return undefined;
  if (!KEY.test(text.trim()))
    throw new DataFolderError(
      `${path} is damaged; copy the one of another member, or delete the file if this is the only member`,
    );
  return new Uint8Array(Buffer.from(text.trim(), "hex"));
}

export function writeMemberKey(folder: string, key: Uint8Array): Promise<void> {
  return writeSecret(folder, MEMBER_KEY_FILE, Buffer.from(key).toString("hex"));
}

/** Writes the file `name` atomically, readable only by its owner. When this resolves, it is on disk. */
export async function writeSecret(folder: string, name: string, text: string): Promise<void> {
  const temporary = join(folder, `${name}.tmp`);
  const file = await open(temporary, "w", PRIVATE_FILE.mode);
  try {
    // When this runs as root and replaces another user's file, the new file gets that user as its owner, rather than
    // the folder's. An operator may have given just this file, such as a TLS key, to the service's user.
    keepOwner(temporary, otherOwnerOf(join(folder, name)));
    await file.writeFile(`${text}\n`);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(temporary, join(folder, name));
  await syncFolder(folder);
}
