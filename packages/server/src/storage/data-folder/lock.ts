/**
 * Ensures that only one process uses a data folder (decision 25). The kernel's lock is on the file FORMAT, which is
 * never replaced. So there is no lock file that an operator could delete by mistake.
 */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { DataFolderError } from "./errors.js";
import { FORMAT_FILE } from "./format-file.js";
import { HOLDER_FILE, holderOf, writeHolder } from "./holder.js";
import { lockFile, type Unlock } from "./kernel-lock.js";
import { hasMoved, pin } from "./pinned.js";

/**
 * Locks a data folder for this process, and returns the function that unlocks it. The lock is on the file FORMAT, which
 * must exist. Rejects with a {@link DataFolderError} if another process uses the folder.
 */
export async function lockFolder(folder: string): Promise<Unlock> {
  const unlock = await lockFile(join(folder, FORMAT_FILE));
  if (unlock === undefined) {
    const holder = await holderOf(folder);
    throw new DataFolderError(`${folder} is in use by ${holder}: stop it first, or name another directory`);
  }
  await writeHolder(folder);
  const pinned = pin(folder);
  let isReleased = false;
  return async () => {
    // Delete the PID file, which names the lock's holder, only if it is still ours. On a second call, or if the path
    // now leads to a different folder, it may be that of another process.
    const isFirst = !isReleased;
    isReleased = true;
    if (isFirst && !(await hasMoved(pinned))) await rm(join(folder, HOLDER_FILE), { force: true });
    await unlock();
  };
}
