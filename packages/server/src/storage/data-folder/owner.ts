/**
 * What Kvorum creates as root belongs to the owner of the folder that it is created in (I980). Otherwise one command under
 * `sudo` would leave files that the service's user cannot open. Other users cannot give files away, and need not.
 */
import { lchownSync, lstatSync, readdirSync, statSync, type Stats } from "node:fs";
import { mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { PRIVATE_FOLDER } from "./private.js";

export type Owner = Pick<Stats, "uid" | "gid">;

/** The mode of folders such as /tmp, where each user's files are protected from the others. */
const STICKY = 0o1000;

/** To whom this process must give what it creates in `folder`; undefined if it keeps it. */
export function ownerFor(folder: string): Owner | undefined {
  // The top of a volume often belongs to root, and only the data folder's files to the service.
  return otherOwnerOf(join(folder, "FORMAT")) ?? otherOwnerOf(folder);
}

/** The owner of a path, if this process is root's and the path another user's. */
export function otherOwnerOf(path: string): Owner | undefined {
  if (process.geteuid?.() !== 0) return undefined;
  try {
    const stats = statSync(path);
    return stats.uid === 0 || (stats.mode & STICKY) !== 0 ? undefined : stats;
  } catch {
    return undefined;
  }
}

/** Gives a file that Kvorum has made, or such a folder with all that is in it, to `owner`. */
export function keepOwner(path: string, owner = ownerFor(dirname(path))): void {
  if (owner === undefined) return;
  try {
    const stats = lstatSync(path);
    if (stats.isDirectory()) for (const name of readdirSync(path)) keepOwner(join(path, name), owner);
    // A link may lead to a file that is not Kvorum's.
    else if (!stats.isFile() || stats.nlink > 1) return;
    if (stats.uid !== owner.uid) lchownSync(path, owner.uid, owner.gid);
  } catch {
    // Some file systems have no owners, and some containers may not change them. denied.ts names a file that is then in the way.
  }
}

/**
 * Creates a private folder and its missing parents. mkdir's own option `recursive` is not used, because it never ends on
 * file systems such as /proc, which answer ENOENT when a folder cannot be created.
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
