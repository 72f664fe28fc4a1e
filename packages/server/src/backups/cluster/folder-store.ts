/** A backup destination that is a directory, for example on a mounted network disk. */
import { createReadStream } from "node:fs";
import { open, readdir, rename, rm, rmdir, stat, type FileHandle } from "node:fs/promises";
import { dirname, join } from "node:path";
import { keepOwner, makePrivateFolder, otherOwnerOf, type Owner } from "../../storage/data-folder/owner.js";
import { PRIVATE_FILE } from "../../storage/data-folder/private.js";
import { syncFolder } from "../../storage/data-folder/sync-folder.js";
import { unwritable } from "../../storage/data-folder/unwritable.js";
import { CATALOGS_FOLDER } from "./catalog.js";
import type { BackupStore, ListedFile } from "./store.js";

/** The suffix of a file while it is being written. A process that was killed may leave such a file behind. */
const UNFINISHED = ".part";

const ATTEMPTS_MAX = 5;

export class FolderStore implements BackupStore {
  constructor(readonly place: string) {}

  async put(name: string, contents: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#write(name, contents).catch((error: unknown) => {
      throw unwritable(error, "the backup destination", this.place) ?? error;
    });
  }

  async #write(name: string, contents: AsyncIterable<Uint8Array>): Promise<void> {
    const path = join(this.place, name);
    const folder = dirname(path);
    const unfinished = `${path}${UNFINISHED}`;
    // If this runs as root, new files are given to the user who owns the directory of the backup catalogs, so that this
    // user can still read and prune them. The destination's top directory is not used for that, because it may belong
    // to root, as that of a mounted volume does.
    const owner = otherOwnerOf(join(this.place, CATALOGS_FOLDER));
    const file = await created(unfinished, owner);
    try {
      keepOwner(unfinished, owner);
      for await (const chunk of contents) await file.writeFile(chunk);
      await file.datasync();
    } catch (error) {
      await rm(unfinished, { force: true });
      throw error;
    } finally {
      await file.close();
    }
    await rename(unfinished, path);
    await syncFolder(folder);
  }

  async get(name: string): Promise<AsyncIterable<Uint8Array>> {
    const file = await open(join(this.place, name));
    return createReadStream("", { fd: file });
  }

  async list(folder: string): Promise<readonly ListedFile[]> {
    // This recurses itself instead of using the option `recursive` of `readdir`. Another process may remove a
    // subdirectory meanwhile, and the other subdirectories must still be listed.
    const entries = (await readdir(join(this.place, folder), { withFileTypes: true }).catch(unlessGone)) ?? [];
    const listed = entries.map(async (entry): Promise<readonly ListedFile[]> => {
      const name = join(folder, entry.name);
      if (entry.isDirectory()) return await this.list(name);
      const found = await stat(join(this.place, name)).catch(unlessGone);
      if (found?.isDirectory() === true) return await this.list(name);
      if (found?.isFile() !== true) return [];
      return [{ name, bytes: found.size, isArchived: false, stamp: `${found.mtimeMs} ${found.ctimeMs}` }];
    });
    return (await Promise.all(listed)).flat();
  }

  async remove(name: string): Promise<void> {
    const path = join(this.place, name);
    await rm(path, { force: true });
    // Remove the parent directories that have become empty. `rmdir` fails at the first one that still has files.
    for (let folder = dirname(path); folder !== this.place; folder = dirname(folder)) {
      try {
        await rmdir(folder);
      } catch {
        return;
      }
    }
  }
}

/**
 * Creates a file and its parent directories. It retries a few times, because another process that prunes old backups
 * removes empty directories, and may do so between our creating the directory and our opening the file.
 */
async function created(path: string, owner: Owner | undefined): Promise<FileHandle> {
  for (let attempt = 1; ; attempt++) {
    try {
      await makePrivateFolder(dirname(path), owner);
      return await open(path, "w", PRIVATE_FILE.mode);
    } catch (error) {
      if (attempt === ATTEMPTS_MAX) throw error;
      unlessGone(error);
    }
  }
}

function unlessGone(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
}
