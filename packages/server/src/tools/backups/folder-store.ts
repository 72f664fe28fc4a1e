/** Backups in a folder, such as that of a mounted network disk. */
import { createReadStream } from "node:fs";
import { mkdir, open, readdir, rename, rm, rmdir, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { PRIVATE_FILE, PRIVATE_FOLDER } from "../../data-folder/private.js";
import { syncFolder } from "../../data-folder/sync-folder.js";
import type { BackupStore, ListedFile } from "./store.js";

/** The end of the name of a file that is being written. A process that was killed may leave one behind. */
const UNFINISHED = ".part";

export class FolderStore implements BackupStore {
  constructor(readonly place: string) {}

  async put(name: string, contents: AsyncIterable<Uint8Array>): Promise<void> {
    const path = join(this.place, name);
    const folder = dirname(path);
    await mkdir(folder, { recursive: true, ...PRIVATE_FOLDER });
    const unfinished = `${path}${UNFINISHED}`;
    const file = await open(unfinished, "w", PRIVATE_FILE.mode);
    try {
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
    const files: ListedFile[] = [];
    // Folder by folder, because another process may remove one meanwhile, and the others must still be listed.
    for (const entry of (await readdir(join(this.place, folder)).catch(unlessGone)) ?? []) {
      const name = join(folder, entry);
      const found = await stat(join(this.place, name)).catch(unlessGone);
      if (found?.isFile() === true)
        files.push({ name, bytes: found.size, isArchived: false, stamp: `${found.mtimeMs} ${found.ctimeMs}` });
      else if (found?.isDirectory() === true) files.push(...(await this.list(name)));
    }
    return files;
  }

  async remove(name: string): Promise<void> {
    const path = join(this.place, name);
    await rm(path, { force: true });
    // Empty folders go too. Another file may be in it, so the first error ends this.
    for (let folder = dirname(path); folder !== this.place; folder = dirname(folder)) {
      try {
        await rmdir(folder);
      } catch {
        return;
      }
    }
  }
}

function unlessGone(error: unknown): undefined {
  if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
}
