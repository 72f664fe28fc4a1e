/**
 * Builds a restored data directory in a hidden subdirectory of its target, and then moves the files up. The usual
 * rename of a sibling directory would fail if the target is a mount point: that cannot be renamed, and its parent may
 * be small or read-only.
 */
import { existsSync } from "node:fs";
import { mkdir, readdir, rename, rm, rmdir } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { engines } from "../../config/engine.js";
import { deniedBy } from "../../storage/data-folder/denied.js";
import { DataFolderError } from "../../storage/data-folder/errors.js";
import { FORMAT_FILE } from "../../storage/data-folder/format-file.js";
import { keepOwner, makePrivateFolder } from "../../storage/data-folder/owner.js";
import { syncFolder } from "../../storage/data-folder/sync-folder.js";
import { isFull, unwritable } from "../../storage/data-folder/unwritable.js";

/**
 * The hidden subdirectory of a restore's target in which the data directory is built, before its files are moved up.
 * While a target has this subdirectory and no FORMAT file, no node starts there, and the next restore clears the target
 * and begins again.
 */
const STAGE = ".restoring";

class StagedFolder {
  private constructor(
    readonly target: string,
    readonly isNew: boolean,
  ) {}

  /**
   * Creates the restore's target directory `data` if need be, and in it the hidden subdirectory in which the restore
   * builds its files.
   * @throws DataFolderError if the target cannot be written, or has other files than those that a killed restore left
   */
  static async begin(data: string): Promise<StagedFolder> {
    const target = resolve(data);
    try {
      const firstParent = await mkdir(dirname(target), { recursive: true });
      if (firstParent !== undefined) keepOwner(firstParent);
      const staged = new StagedFolder(target, !existsSync(target));
      await makePrivateFolder(target);
      const names = (await readdir(target)).filter((name) => name !== "lost+found");
      const left = names.includes(STAGE) ? [...engines, STAGE] : [];
      if (names.some((name) => !left.includes(name))) {
        throw new DataFolderError(`${target} already exists: name a new or an empty directory`);
      }
      for (const name of left) await rm(join(target, name), { recursive: true, force: true });
      await makePrivateFolder(join(target, STAGE));
      return staged;
    } catch (error) {
      if (error instanceof DataFolderError) throw error;
      const { message } = deniedBy(error, target) ?? unwritable(error, "the directory", target) ?? (error as Error);
      throw new DataFolderError(`nothing can be restored to ${target}: ${message}`, { cause: error });
    }
  }

  /** The path at which the caller must create the data directory. It does not exist yet. */
  get data(): string {
    return join(this.target, STAGE, "data");
  }

  /**
   * A path for downloaded files. It is on the target's disk, so that they can be moved into the data directory without
   * a copy. It is deleted when the restore ends.
   */
  get scratch(): string {
    return join(this.target, STAGE, "received");
  }

  async finish(): Promise<void> {
    const stores = engines.filter((engine) => existsSync(join(this.data, engine)));
    for (const name of [...stores, FORMAT_FILE]) {
      await rename(join(this.data, name), join(this.target, name));
      await syncFolder(this.target);
    }
    await rm(join(this.target, STAGE), { recursive: true });
    await syncFolder(dirname(this.target)).catch(() => undefined);
  }

  async discard(): Promise<void> {
    await rm(join(this.target, STAGE), { recursive: true, force: true });
    if (this.isNew) await rmdir(this.target);
  }
}

export type { StagedFolder };

/**
 * Restores into each of the directories `targets`: `make` builds each one's data in a hidden subdirectory of it, and
 * only when all are built are their files moved into place. If `make` fails for one, all are discarded.
 */
export async function staged<T extends { readonly data: string }>(
  targets: readonly string[],
  make: (folder: StagedFolder, index: number) => Promise<T>,
): Promise<T[]> {
  const folders: StagedFolder[] = [];
  const made: T[] = [];
  try {
    for (const target of targets) folders.push(await StagedFolder.begin(target));
    for (const [index, folder] of folders.entries()) made.push({ ...(await make(folder, index)), data: folder.target });
  } catch (error) {
    for (const folder of folders) await folder.discard();
    // If the disk is full, the message names the target that was being built. Other errors are passed on unchanged,
    // because a permission error, for example, may just as well have come from reading the backup.
    const target = folders.length === targets.length && isFull(error) ? folders[made.length]?.target : undefined;
    const full = target && unwritable(error, "the directory", target);
    throw full ? new DataFolderError(`nothing was restored: ${full.message}`, { cause: error }) : error;
  }
  for (const folder of folders) await folder.finish();
  return made;
}
