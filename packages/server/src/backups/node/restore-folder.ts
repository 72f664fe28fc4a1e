/**
 * `kvorum restore`: makes a data folder from a backup, in one of two ways.
 *
 * To restore one member of a running cluster, the new folder contains no old data, and the member joins as a new
 * instance: the other members send it their data. Yesterday's data would bring back values that were deleted since.
 *
 * To restore a whole cluster, all members' backups become a new cluster with their data.
 */
import { getRandomValues } from "node:crypto";
import { constants, copyFile, readdir, rename, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import { beginJoining, beginNewCluster, type CopyOf, type Log, type Primitives, type StorageError } from "@kvorum/core";
import { isOrderFile, type LogStorage } from "@kvorum/store";
import { openDataFolder } from "../../storage/data-folder/data-folder.js";
import { DataFolderError } from "../../storage/data-folder/errors.js";
import { FORMAT, markMigrating, readFormat } from "../../storage/data-folder/format-file.js";
import { keepOwner, makePrivateFolder } from "../../storage/data-folder/owner.js";
import { migrateFolder } from "../../storage/migration/migrate-folder.js";
import { openLogStorage } from "../../storage/open-log-storage.js";
import { version } from "../../base/version.js";
import {
  createPrimitives,
  LOG_FOLDER,
  logFolderOf,
  ownerOf,
  refuseExisting,
} from "../../storage/offline/log-folder.js";

export interface RestoreOptions {
  /** The folder of the backup. */
  readonly from: string;
  /** The data folder to create. */
  readonly data: string;
  /**
   * The name of the new cluster that is made from all backups. Undefined to restore one member of a running cluster.
   */
  readonly newCluster: string | undefined;
  /** The backup's files may be moved instead of copied: it is temporary. */
  readonly move?: boolean;
  /** Gets the progress of migrating the backup of an earlier release. */
  readonly log?: Log;
}

export interface Restored extends CopyOf {
  readonly data: string;
  readonly mode: "member" | "new-cluster";
}

export async function restoreFolder(options: RestoreOptions): Promise<Restored> {
  const { from, data, newCluster, move = false, log = () => {} } = options;
  const source = await logFolderOf(from);
  const owner = await ownerOf(source, await createPrimitives());
  if (owner === undefined)
    throw new DataFolderError(`${resolve(from)} does not identify its member: use another backup`);
  const format = (await readFormat(resolve(from)))?.format ?? FORMAT;
  const restored = await makeFolder(data, owner, newCluster, async (to) => {
    if (format < FORMAT) await markMigrating(resolve(data), format);
    await copyLog(source, to, move);
  });
  // Last, because the folder is complete now: if this is interrupted, the node's start continues it.
  if (format < FORMAT) await migrateFolder(data, log);
  return restored;
}

/** Makes an empty data folder with which a member comes back to its cluster. The others fill it. */
export async function makeJoiningFolder(data: string, owner: CopyOf): Promise<Restored> {
  return await makeFolder(data, owner, undefined, () => Promise.resolve());
}

async function makeFolder(
  data: string,
  owner: CopyOf,
  newCluster: string | undefined,
  fill: (storagePath: string) => Promise<void>,
): Promise<Restored> {
  const primitives = await createPrimitives();
  const target = resolve(data);
  await refuseExisting(target);
  const folder = await openDataFolder(target, { engine: LOG_FOLDER, createdBy: `kvorum ${version}` });
  let isDone = false;
  try {
    if (newCluster !== undefined) await fill(folder.storagePath);
    const storage = await openLogStorage({ path: folder.storagePath, primitives });
    let restored: CopyOf;
    try {
      restored = await told(storage, primitives, owner, newCluster);
    } finally {
      await closed(storage);
    }
    isDone = true;
    return { ...restored, data: target, mode: newCluster === undefined ? "member" : "new-cluster" };
  } finally {
    await folder.release();
    // A node must not start on an incomplete folder.
    if (!isDone) await rm(target, { recursive: true, force: true });
  }
}

async function told(
  storage: LogStorage,
  primitives: Primitives,
  owner: CopyOf,
  newCluster: string | undefined,
): Promise<CopyOf> {
  const result = await new Promise<CopyOf | StorageError | "unreadable">((done) => {
    if (newCluster !== undefined) return beginNewCluster(primitives, storage, newCluster, Date.now(), done);
    beginJoining(primitives, storage, drawInstance(), (error) => done(error ?? owner));
  });
  if (typeof result === "object") return result;
  if (result === "full") throw Object.assign(new Error("the disk is full"), { code: "ENOSPC" });
  const why = result === "unreadable" ? "the backup's identity or boot record is damaged" : "the disk has failed";
  throw new DataFolderError(`nothing was restored: ${why}`);
}

/**
 * Copies the files instead of linking them, because a node changes them at its start, and the backup must stay as it
 * is.
 */
async function copyLog(from: string, to: string, move: boolean): Promise<void> {
  await makePrivateFolder(to);
  for (const name of await readdir(from)) {
    // A copy of a data folder may serve as a backup, and its order may be from another moment than its log.
    if (isOrderFile(name)) continue;
    if (move) await rename(join(from, name), join(to, name));
    else await copyFile(join(from, name), join(to, name), constants.COPYFILE_FICLONE);
  }
  keepOwner(to);
}

function drawInstance(): number {
  return getRandomValues(new Uint8Array(6)).reduce((number, byte) => number * 256 + byte, 0) || 1;
}

function closed(storage: LogStorage): Promise<void> {
  return new Promise((done) => storage.close(done));
}
