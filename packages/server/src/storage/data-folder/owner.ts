/**
 * When Kvorum runs as root in another user's folder, it gives the files that it creates to that user (I980), except in
 * a shared folder such as /tmp. Otherwise one command under `sudo` would leave files that the service's user cannot
 * open. Users other than root cannot change a file's owner, so nothing is done for them.
 */
import { lchownSync, lstatSync, readdirSync, statSync, type Stats } from "node:fs";
import { mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { PRIVATE_FOLDER } from "./private.js";

export type Owner = Pick<Stats, "uid" | "gid">;

/**
 * The sticky bit of a file mode, which marks shared folders such as /tmp. Running as root, Kvorum gives the files that
 * it creates to the owner of their folder, but not in such a folder.
 */
const STICKY = 0o1000;

/**
 * If this process runs as root, and `folder` or its file FORMAT belongs to another user: that user, who should get the
 * files that it creates there, so that a node under that user can open them. Otherwise undefined, and also for a shared
 * folder such as /tmp.
 */
export function ownerFor(folder: string): Owner | undefined {
  // Look at the file FORMAT first. If the data folder is the top of a volume, it often belongs to root, and only its
  // files show who the service's user is.
  return otherOwnerOf(join(folder, "FORMAT")) ?? otherOwnerOf(folder);
}

/**
 * The owner of `path`, if this process runs as root and the path belongs to another user. Root gives the files that it
 * creates there to that user, who could not open them otherwise. Undefined in all other cases, and also for a shared
 * folder with the sticky bit, such as /tmp.
 */
export function otherOwnerOf(path: string): Owner | undefined {
  if (process.geteuid?.() !== 0) return undefined;
  try {
    const stats = statSync(path);
    return stats.uid === 0 || (stats.mode & STICKY) !== 0 ? undefined : stats;
  } catch {
    return undefined;
  }
}

/**
 * Changes the owner of a file that Kvorum has created, or of such a folder and all its contents, to `owner`. By
 * default, that is done only by root in another user's folder, so that a command under `sudo` leaves no files that this
 * user cannot open. Links are skipped, and errors are ignored.
 */
export function keepOwner(path: string, owner = ownerFor(dirname(path))): void {
  if (owner === undefined) return;
  try {
    const stats = lstatSync(path);
    if (stats.isDirectory()) for (const name of readdirSync(path)) keepOwner(join(path, name), owner);
    // Symbolic and hard links are left alone, because they may lead to a file that is not Kvorum's.
    else if (!stats.isFile() || stats.nlink > 1) return;
    if (stats.uid !== owner.uid) lchownSync(path, owner.uid, owner.gid);
  } catch {
    // Some file systems have no owners, and some containers may not change them. If that later keeps the node from
    // opening a file, denied.ts reports it.
  }
}

/**
 * Creates a folder that only its owner may access, and its missing parents. mkdir's own option `recursive` is not used,
 * because it loops forever on file systems such as /proc, which answer ENOENT when a folder cannot be created.
 */
export async function makePrivateFolder(path: string, owner?: Owner): Promise<void> {
  const make = async (): Promise<void> => {
    await mkdir(path, PRIVATE_FOLDER);
    keepOwner(path, owner);
  };
  await make()
    .catch(async (error: NodeJS.ErrnoException) => {
      if (error.code !== "ENOENT" || dirname(path) === path) throw error;
      await makePrivateFolder(dirname(path), owner);
      await make();
    })
    .catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "EEXIST") throw error;
    });
}
