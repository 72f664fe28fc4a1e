/**
 * A data folder that is being restored. It is made in a hidden folder inside its target and then moved up, because the
 * target may be a mount point: that can't be renamed, and the folder around it may be small or read-only.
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

/** While it is there without a FORMAT file, no node starts on the target, and the next restore begins anew. */
const STAGE = ".restoring";

class StagedFolder {
  private constructor(
    readonly target: string,
    readonly isNew: boolean,
  ) {}

  /** @throws DataFolderError unless `data` is new, empty, or has only what a killed restore left */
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

  /** Where the caller makes the data folder. It does not exist yet. */
  get data(): string {
    return join(this.target, STAGE, "data");
  }

  /** Another path on the same disk, which is deleted at the end. */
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

/** Lets `make` fill a folder for each of `targets`. If one fails, none of them is made. */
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
    // Errors of reading the backup have the same codes as missing permissions here.
    const target = folders.length === targets.length && isFull(error) ? folders[made.length]?.target : undefined;
    const full = target && unwritable(error, "the directory", target);
    throw full ? new DataFolderError(`nothing was restored: ${full.message}`, { cause: error }) : error;
  }
  for (const folder of folders) await folder.finish();
  return made;
}
