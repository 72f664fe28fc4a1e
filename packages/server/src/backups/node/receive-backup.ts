/**
 * Writes a member's backup stream into a new directory. If the stream is incomplete or damaged, nothing remains on
 * disk.
 */
import { mkdir, open, rm, type FileHandle } from "node:fs/promises";
import { join, resolve } from "node:path";
import { DataFolderError } from "../../storage/data-folder/errors.js";
import { FORMAT_FILE } from "../../storage/data-folder/format-file.js";
import { PRIVATE_FILE, PRIVATE_FOLDER } from "../../storage/data-folder/private.js";
import { syncFolder } from "../../storage/data-folder/sync-folder.js";
import { unwritable } from "../../storage/data-folder/unwritable.js";
import type { BackupReport } from "./backup-folder.js";
import { createPrimitives, LOG_FOLDER, ownerOf, refuseExisting } from "../../storage/offline/log-folder.js";
import { BrokenBackupError, readBackup, wholeOf } from "./read-backup.js";

export { BrokenBackupError };

const FORMAT_BYTES_MAX = 64 * 1024;

/**
 * Writes a member's backup stream into the new directory `to`. Rejects with a {@link BrokenBackupError} if the stream
 * is incomplete or damaged, and with a {@link DataFolderError} if `to` exists already or cannot be created. After any
 * failure, what was written is removed.
 */
export async function receiveBackup(source: AsyncIterable<Uint8Array>, to: string): Promise<BackupReport> {
  const target = resolve(to);
  await refuseExisting(target);
  try {
    await mkdir(join(target, LOG_FOLDER), { recursive: true, ...PRIVATE_FOLDER });
    const received = await receiveFiles(source, target);
    const owner = await ownerOf(join(target, LOG_FOLDER), await createPrimitives());
    if (owner === undefined)
      throw new BrokenBackupError("the received backup does not identify its member: its identity can't be read");
    // The file FORMAT is written last. A directory without it does not count as a backup, so an interrupted download is
    // never taken for one.
    await written(join(target, FORMAT_FILE), (file) => file.writeFile(received.format));
    for (const folder of [join(target, LOG_FOLDER), target, resolve(target, "..")]) await syncFolder(folder);
    return { to: target, ...owner, files: received.files - 1, bytes: received.bytes };
  } catch (error) {
    await rm(target, { recursive: true, force: true });
    const known = unwritable(error, "the backup destination", target);
    if (error instanceof BrokenBackupError || !isOfDisk(error)) throw known ?? error;
    const text = known?.message ?? `${target} can't be written: ${(error as Error).message}`;
    throw new DataFolderError(text, { cause: error });
  }
}

function isOfDisk(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).syscall !== undefined && (error as NodeJS.ErrnoException).path !== undefined;
}

interface Received {
  readonly format: Buffer;
  readonly files: number;
  /** The total size of the log's files. */
  readonly bytes: number;
}

/**
 * Writes the stream's files into `target`, except for the file FORMAT, whose contents it returns. That file marks a
 * backup as complete, so the caller writes it only after the stream's end has proved that nothing is missing.
 */
async function receiveFiles(source: AsyncIterable<Uint8Array>, target: string): Promise<Received> {
  let format: Buffer | undefined;
  let bytes = 0;
  const files = await readBackup(source, async (file) => {
    if (file.heldBytes > 0) throw new BrokenBackupError("what came leaves out files");
    if (file.name === FORMAT_FILE) {
      if (file.bytes > FORMAT_BYTES_MAX) throw new BrokenBackupError("what came is damaged");
      format = await wholeOf(file.contents);
      return;
    }
    bytes += file.bytes;
    await written(join(target, file.name), async (handle) => {
      for await (const chunk of file.contents) await handle.writeFile(chunk);
    });
  });
  if (format === undefined) throw new BrokenBackupError("what came has no file FORMAT");
  return { format, files, bytes };
}

/** Creates a new file, lets `write` fill it, and syncs it to the disk. */
export async function written(path: string, write: (file: FileHandle) => Promise<void>): Promise<void> {
  await using file = await open(path, "wx", PRIVATE_FILE.mode);
  await write(file);
  await file.datasync();
}
