/**
 * Keeps this node's snapshots, as hard links to the log's files, until a backup downloads them. One that is not
 * requested within `backupCutKeptMs` is deleted, and so is the oldest if there would be more than `backupCutsMax`. Each
 * is kept under the id of its cut: the snapshots that all members take to show one moment (I501).
 */
import { rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { limits } from "@kvorum/core";
import type { LogSnapshot } from "@kvorum/store";
import { DataFolderError } from "../../storage/data-folder/errors.js";
import { FORMAT_FILE } from "../../storage/data-folder/format-file.js";
import { makePrivateFolder } from "../../storage/data-folder/owner.js";
import { PRIVATE_FILE } from "../../storage/data-folder/private.js";
import { linked, MANIFEST } from "./backup-folder.js";
import { createPrimitives, LOG_FOLDER, ownerOf } from "../../storage/offline/log-folder.js";

interface Kept {
  readonly folder: string;
  readonly lengths: LogSnapshot["files"];
  readonly made: Promise<void>;
  readonly expiry: NodeJS.Timeout;
}

export class CutSnapshots {
  readonly #kept = new Map<number, Kept>();

  constructor(readonly data: string) {}

  keep(id: number, snapshot: LogSnapshot): void {
    const [oldest] = this.#kept.keys();
    if (oldest !== undefined && this.#kept.size >= limits.backupCutsMax) this.#drop(oldest);
    const folder = join(this.data, `backup-${id}.tmp`);
    const made = this.#link(folder, snapshot).finally(() => snapshot.release());
    // Prevent an unhandled rejection. The method `move` awaits the same promise, and reports the failure.
    made.catch(() => {});
    const expiry = setTimeout(() => this.#drop(id), limits.backupCutKeptMs).unref();
    this.#kept.set(id, { folder, lengths: snapshot.files, made, expiry });
  }

  has(id: number): boolean {
    return this.#kept.has(id);
  }

  /**
   * Renames the snapshot's directory to `to`, and returns the length that each file had at the moment of the snapshot.
   * The caller must send no more than that, because the files are hard links, and the segments that the node still
   * writes keep growing. With `checksIdentity`, it fails unless the member's identity can be read from the snapshot.
   * @throws DataFolderError
   */
  async move(
    id: number,
    to: string,
    { checksIdentity }: { readonly checksIdentity: boolean },
  ): Promise<LogSnapshot["files"]> {
    const kept = this.#kept.get(id);
    try {
      if (kept === undefined) throw new Error("its time is over");
      await kept.made;
      await rename(kept.folder, to);
      if (checksIdentity && (await ownerOf(join(to, LOG_FOLDER), await createPrimitives())) === undefined)
        throw new Error("its identity can't be read");
      return kept.lengths;
    } catch (error) {
      throw new DataFolderError(`the snapshot of ${this.data} has failed: ${(error as Error).message}`, {
        cause: error,
      });
    } finally {
      this.#drop(id);
    }
  }

  async #link(folder: string, { files, manifest }: LogSnapshot): Promise<void> {
    const log = join(folder, LOG_FOLDER);
    for (const each of [folder, log]) await makePrivateFolder(each);
    for (const name of files.keys()) {
      await linked(join(this.data, LOG_FOLDER), log, name).catch((error: NodeJS.ErrnoException) => {
        // A missing `.idx` file does no harm: a starting node rebuilds it from its segment.
        if (error.code !== "ENOENT" || !name.endsWith(".idx")) throw error;
      });
    }
    await writeFile(join(log, MANIFEST), manifest, PRIVATE_FILE);
    await linked(this.data, folder, FORMAT_FILE);
  }

  #drop(id: number): void {
    const kept = this.#kept.get(id);
    if (kept === undefined) return;
    this.#kept.delete(id);
    clearTimeout(kept.expiry);
    const remove = (): Promise<void> => rm(kept.folder, { recursive: true, force: true });
    // If the removal fails, `FolderSnapshots.open` deletes the directory at the node's next start.
    kept.made.then(remove, remove).catch(() => {});
  }
}
