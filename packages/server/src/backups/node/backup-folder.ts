/**
 * `kvorum backup --data`: makes a consistent copy of a data directory, also while a node uses it. Closed segments of
 * the log never change, so they are hard-linked if the copy is on the same file system. All other segments are copied.
 * The node does not pause for this. If it adds or removes segments in the meantime, the copy starts again.
 */
import { constants, copyFile, link, mkdir, open, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { DataFolderError } from "../../storage/data-folder/errors.js";
import { FORMAT_FILE } from "../../storage/data-folder/format-file.js";
import { PRIVATE_FILE, PRIVATE_FOLDER } from "../../storage/data-folder/private.js";
import { syncFolder } from "../../storage/data-folder/sync-folder.js";
import { isFull, unwritable } from "../../storage/data-folder/unwritable.js";
import {
  createPrimitives,
  LOG_FOLDER,
  logFolderOf,
  ownerOf,
  refuseExisting,
} from "../../storage/offline/log-folder.js";

export interface BackupReport {
  readonly to: string;
  /** The name of the member whose data was copied. */
  readonly name: string;
  readonly cluster: string;
  readonly files: number;
  readonly bytes: number;
}

const ATTEMPTS_MAX = 20;
export const MANIFEST = "MANIFEST";
const SEGMENT = /^([0-9]{8,10})\.log$/;

/**
 * Copies the data directory `data` to the new directory `to`. Rejects with a {@link DataFolderError} if `data` has no
 * data, if `to` exists already, or if the copy fails. An incomplete copy is removed.
 */
export async function backupFolder(data: string, to: string): Promise<BackupReport> {
  const from = await logFolderOf(data);
  const target = resolve(to);
  const formatFile = join(resolve(data), FORMAT_FILE);
  await refuseExisting(target);
  await mkdir(join(target, LOG_FOLDER), { recursive: true, ...PRIVATE_FOLDER }).catch((error: unknown) => {
    throw unwritable(error, "the backup destination", target) ?? error;
  });
  try {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const format = await readFile(formatFile);
      const isCopied = await snapshot(from, join(target, LOG_FOLDER));
      // If the file FORMAT has changed during the copy, a newer release has begun to migrate the directory, and the
      // copy may mix records of both formats.
      if (isCopied && format.equals(await readFile(formatFile))) return await finish(data, target, format);
      await rm(join(target, LOG_FOLDER), { recursive: true });
      await mkdir(join(target, LOG_FOLDER), PRIVATE_FOLDER);
    }
    throw new DataFolderError(`${from} changed at every look: its node merges all the time; try again later`);
  } catch (error) {
    await rm(target, { recursive: true, force: true });
    if (error instanceof DataFolderError) throw error;
    const full = isFull(error) ? unwritable(error, "the backup destination", target)?.message : undefined;
    const text = full ?? `${from} can't be backed up to ${target}: ${(error as Error).message}`;
    throw new DataFolderError(text, { cause: error });
  }
}

/**
 * Copies or links the log's files. Returns false if the running node has added or removed segments meanwhile. The
 * caller must then start again.
 */
async function snapshot(from: string, to: string): Promise<boolean> {
  const manifest = await readFile(join(from, MANIFEST));
  const names = await readdir(from);
  const segments = names.filter((name) => SEGMENT.test(name)).toSorted();
  try {
    // The segments are copied from the newest to the oldest, because the node keeps writing. In the other order, the
    // copy could lack the last writes of one segment, and yet have later writes from the next.
    for (const name of segments.toReversed()) {
      const index = name.replace(/log$/, "idx");
      if (names.includes(index)) {
        await linked(from, to, name);
        await linked(from, to, index);
      } else {
        await copied(from, to, name);
      }
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return false;
    throw error;
  }
  if (!manifest.equals(await readFile(join(from, MANIFEST)))) return false;
  await copied(from, to, MANIFEST);
  return manifest.equals(await readFile(join(to, MANIFEST)));
}

export async function linked(from: string, to: string, name: string): Promise<void> {
  try {
    await link(join(from, name), join(to, name));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EXDEV") throw error;
    await copied(from, to, name);
  }
}

async function copied(from: string, to: string, name: string): Promise<void> {
  await copyFile(join(from, name), join(to, name), constants.COPYFILE_FICLONE);
  const file = await open(join(to, name), "r+");
  await file.datasync();
  await file.close();
}

async function finish(data: string, target: string, format: Buffer): Promise<BackupReport> {
  const log = join(target, LOG_FOLDER);
  const owner = await ownerOf(log, await createPrimitives());
  if (owner === undefined)
    throw new DataFolderError(`${resolve(data)} does not identify its member: its identity can't be read`);
  // The file FORMAT is written last. A directory without it does not count as a backup, so an interrupted copy is never
  // taken for one.
  await writeFile(join(target, FORMAT_FILE), format, { flush: true, ...PRIVATE_FILE });
  for (const folder of [log, target, resolve(target, "..")]) await syncFolder(folder);
  const names = await readdir(log);
  const sizes = await Promise.all(names.map(async (name) => (await stat(join(log, name))).size));
  return { to: target, ...owner, files: names.length, bytes: sizes.reduce((sum, size) => sum + size, 0) };
}
