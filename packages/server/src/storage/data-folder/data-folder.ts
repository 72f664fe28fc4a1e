/**
 * Opens the folder that contains all data of a node. Only one process at a time can open it, and only if this version
 * of Kvorum can read its format (design/formats/data-folder.md).
 */
import { readdir } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { refuseFormat2Holder } from "./format-2-lock.js";
import { deniedBy, deniedIn } from "./denied.js";
import { DataFolderError } from "./errors.js";
import { createFormat, FORMAT, FORMAT_FILE, isFormatLeftover, missingFormat, readFormat } from "./format-file.js";
import { HOLDER_FILE } from "./holder.js";
import { lockFolder } from "./lock.js";
import { judgeMount } from "./mount.js";
import { keepOwner, makePrivateFolder } from "./owner.js";
import { refuseWindows } from "./refuse-windows.js";
import { syncFolder } from "./sync-folder.js";

export interface DataFolderOptions {
  /** The storage engine. A folder that was made for another engine is refused. */
  readonly engine: string;
  /** Name and version of this program. They are written into a new folder, for people who find it. */
  readonly createdBy: string;
}

export interface DataFolder extends AsyncDisposable {
  readonly path: string;
  /** The folder for the storage engine's files. */
  readonly storagePath: string;
  /**
   * The version of the on-disk format that the folder had when it was locked. If it is that of an earlier release,
   * `openMigrated` migrates the folder to the current one.
   */
  readonly format: number;
  /**
   * A warning for the operator, if the folder is on a file system whose locks other machines may not see, so that a
   * second node could open it.
   */
  readonly warning: string | undefined;
  /** Releases the lock. The storage must be closed before. */
  release(): Promise<void>;
}

/**
 * Opens and locks the folder, and creates it if it does not exist. Rejects with a {@link DataFolderError} if the folder
 * cannot be used: for example, if another process uses it, if it has other files but no FORMAT file, if this release
 * cannot read its format, if it was created for another engine, or if this process may not write to it. The data in an
 * existing folder is not changed in these cases.
 */
export async function openDataFolder(path: string, options: DataFolderOptions): Promise<DataFolder> {
  refuseWindows();
  const folder = resolve(path);
  try {
    await makePrivateFolder(folder);
    await refuseForeign(folder);
    const warning = await judgeMount(folder);
    await settleFormat(folder, options);
    const release = await lockFolder(folder);
    try {
      // The format is read again, because the process that held the lock until now may have migrated the folder.
      const format = (await readFormat(folder))?.format ?? FORMAT;
      if (format === 2) await refuseFormat2Holder(folder);
      const storagePath = join(folder, options.engine);
      // A missing permission is reported before the store opens, because the store may mistake a file that it cannot
      // open for a damaged one.
      const denied = await deniedIn(storagePath);
      if (denied !== undefined) throw denied;
      // Earlier releases, when run as root, have left files that the service's user cannot open. If this process runs
      // as root, it gives them to the folder's owner.
      keepOwner(storagePath);
      return { path: folder, storagePath, format, warning, release, [Symbol.asyncDispose]: release };
    } catch (error) {
      await release();
      throw error;
    }
  } catch (error) {
    if (error instanceof DataFolderError) throw error;
    const { message } = error as Error;
    throw (
      deniedBy(error, folder) ??
      new DataFolderError(`${folder} cannot be used as a data directory: ${message}`, { cause: error })
    );
  }
}

/**
 * Whether a file of this name may be in a new data folder, which has no FORMAT file yet. That is true for the leftovers
 * of an interrupted first start, and for `lost+found`, which the root folder of a disk contains.
 */
function isHarmless(name: string): boolean {
  return isFormatLeftover(name) || name === HOLDER_FILE || name === "lost+found";
}

async function refuseForeign(folder: string): Promise<void> {
  const names = await readdir(folder);
  if (names.includes(FORMAT_FILE) || names.every(isHarmless)) return;
  throw (
    missingFormat(folder) ??
    new DataFolderError(`${folder} is not empty and not a Kvorum data directory: name an empty or a new one`)
  );
}

/**
 * Creates the FORMAT file if it is missing, and refuses the folder if that file names another storage engine. If two
 * processes do this at the same time, only one of them creates the file, and both read that one.
 */
async function settleFormat(folder: string, { engine, createdBy }: DataFolderOptions): Promise<void> {
  if ((await readFormat(folder)) === undefined) {
    await createFormat(folder, { engine, createdBy });
    await syncFolder(dirname(folder));
  }
  const format = await readFormat(folder);
  if (format?.engine !== engine) {
    throw new DataFolderError(
      `${folder} was created for the storage engine "${format?.engine}", not "${engine}": start with --engine ` +
        `${format?.engine}, or name a new directory`,
    );
  }
}
