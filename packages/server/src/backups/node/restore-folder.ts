/**
 * `kvorum restore`: creates a data directory from one member's backup, in one of two ways.
 *
 * To restore one member of a running cluster, the new directory gets no old data. The member joins as a new instance,
 * and the other members send it their data. The backup's data would bring back values that were deleted since.
 *
 * To restore a whole cluster, each member's directory gets its backup's data, and together they form a new cluster.
 */
import { getRandomValues } from "node:crypto";
import { existsSync } from "node:fs";
import { access, constants, copyFile, readdir, rename, rm } from "node:fs/promises";
import { join, resolve } from "node:path";
import {
  beginJoining,
  beginNewCluster,
  type CopyOf,
  type Log,
  type Primitives,
  type Storage,
  type StorageError,
} from "@kvorum/core";
import { isOrderFile } from "@kvorum/store";
import type { Engine } from "../../config/engine.js";
import { openDataFolder } from "../../storage/data-folder/data-folder.js";
import { deniedIn } from "../../storage/data-folder/denied.js";
import { DataFolderError } from "../../storage/data-folder/errors.js";
import {
  FORMAT,
  FORMAT_FILE,
  LMDB_DATA_FILE,
  markMigrating,
  readFormat,
} from "../../storage/data-folder/format-file.js";
import { holderOf } from "../../storage/data-folder/holder.js";
import { lockFile } from "../../storage/data-folder/kernel-lock.js";
import { keepOwner, makePrivateFolder } from "../../storage/data-folder/owner.js";
import { orderRevocation } from "../../storage/data-folder/restored-tokens.js";
import { openLmdb } from "../../storage/lmdb-storage.js";
import { migrateFolder } from "../../storage/migration/migrate-folder.js";
import { openLogStorage } from "../../storage/open-log-storage.js";
import { loadEngine } from "../../storage/open-storage.js";
import { version } from "../../base/version.js";
import { createPrimitives, logFolderOf, ownerOf, refuseExisting } from "../../storage/offline/log-folder.js";

export interface RestoreOptions {
  /** The directory that holds the member's backup. */
  readonly from: string;
  /** The data directory to create. */
  readonly data: string;
  /**
   * To restore a whole cluster: the label from which its new id is derived, which must be the same for all members.
   * Undefined to restore one member of a running cluster.
   */
  readonly newCluster: string | undefined;
  /** Move the backup's files instead of copying them. Set this only if `from` is a temporary copy. */
  readonly move?: boolean;
  /** Receives progress messages while the backup of an earlier release is migrated to the current format. */
  readonly log?: Log;
}

export interface Restored extends CopyOf {
  readonly data: string;
  readonly mode: "member" | "new-cluster";
}

export async function restoreFolder(options: RestoreOptions): Promise<Restored> {
  const { from, data, newCluster, move = false, log = () => {} } = options;
  const { format = FORMAT, engine } = (await readFormat(resolve(from))) ?? {};
  if (engine === "lmdb" && newCluster !== undefined) return await restoreLmdb(options, format);
  const source = await logFolderOf(from);
  const owner = await ownerOf(source, await createPrimitives());
  if (owner === undefined)
    throw new DataFolderError(`${resolve(from)} does not identify its member: use another backup`);
  const restored = await makeFolder(data, "log", owner, newCluster, async (to) => {
    if (format < FORMAT) await markMigrating(resolve(data), format);
    await copyLog(source, to, move);
  });
  // The records of an earlier release are migrated to the current format last, when the directory is complete.
  if (format < FORMAT) await migrateFolder(data, log);
  return restored;
}

/**
 * Restores from an LMDB data directory. LMDB changes its file in place, so a copy is only consistent while no node runs
 * on the source, which this function therefore locks, unless the source is read-only for this process.
 */
async function restoreLmdb(
  { from, data, newCluster, log = () => {} }: RestoreOptions,
  format: number,
): Promise<Restored> {
  const source = resolve(from);
  await loadEngine("lmdb");
  const denied = await deniedIn(join(source, "lmdb"), "r");
  if (denied !== undefined) throw denied;
  const file = join(source, "lmdb", LMDB_DATA_FILE);
  if (!existsSync(file)) throw new DataFolderError(`${source} has no data: ${file} is missing`);
  // Locking needs a writable file, so a source that we cannot write is copied without the lock. That is meant for a
  // read-only mount, on which no node can run.
  const isWritable = await access(join(source, FORMAT_FILE), constants.W_OK).then(
    () => true,
    () => false,
  );
  const unlock = isWritable ? await lockFile(join(source, FORMAT_FILE)) : () => Promise.resolve();
  if (unlock === undefined)
    throw new DataFolderError(
      `${source} is in use by ${await holderOf(source)}: stop it first, or name a snapshot of it`,
    );
  let restored: Restored;
  try {
    restored = await makeFolder(data, "lmdb", undefined, newCluster, async (to) => {
      if (format < FORMAT) await markMigrating(resolve(data), format);
      await makePrivateFolder(to);
      await copyFile(file, join(to, LMDB_DATA_FILE), constants.COPYFILE_FICLONE);
    });
  } finally {
    await unlock();
  }
  if (format < FORMAT) await migrateFolder(data, log, "lmdb");
  return restored;
}

/** Creates an empty data directory with which a member rejoins its cluster. The other members then send it its data. */
export async function makeJoiningFolder(data: string, owner: CopyOf): Promise<Restored> {
  return await makeFolder(data, "log", owner, undefined, () => Promise.resolve());
}

async function makeFolder(
  data: string,
  engine: Engine,
  owner: CopyOf | undefined,
  newCluster: string | undefined,
  fill: (storagePath: string) => Promise<void>,
): Promise<Restored> {
  const primitives = await createPrimitives();
  const target = resolve(data);
  await refuseExisting(target);
  const folder = await openDataFolder(target, { engine, createdBy: `kvorum ${version}` });
  let isDone = false;
  try {
    if (newCluster !== undefined) await fill(folder.storagePath);
    const path = folder.storagePath;
    const storage = engine === "log" ? await openLogStorage({ path, primitives }) : await openLmdb({ path });
    let restored: CopyOf;
    try {
      restored = await told(storage, primitives, owner, newCluster);
    } finally {
      await closed(storage);
    }
    if (newCluster !== undefined) await orderRevocation(target, { kept: [] });
    isDone = true;
    return { ...restored, data: target, mode: newCluster === undefined ? "member" : "new-cluster" };
  } finally {
    await folder.release();
    // Remove an incomplete directory, so that no node starts on it.
    if (!isDone) await rm(target, { recursive: true, force: true });
  }
}

async function told(
  storage: Storage,
  primitives: Primitives,
  owner: CopyOf | undefined,
  newCluster: string | undefined,
): Promise<CopyOf> {
  const result = await new Promise<CopyOf | StorageError | "unreadable">((done) => {
    if (newCluster !== undefined) return beginNewCluster(primitives, storage, newCluster, Date.now(), done);
    beginJoining(primitives, storage, drawInstance(), (error) => done(error ?? owner ?? "unreadable"));
  });
  if (typeof result === "object") return result;
  if (result === "full") throw Object.assign(new Error("the disk is full"), { code: "ENOSPC" });
  const why = result === "unreadable" ? "the backup's identity or boot record is damaged" : "the disk has failed";
  throw new DataFolderError(`nothing was restored: ${why}`);
}

/**
 * Copies or moves the log's files. They are not hard-linked, because a starting node changes them, and the backup must
 * stay as it is.
 */
async function copyLog(from: string, to: string, move: boolean): Promise<void> {
  await makePrivateFolder(to);
  for (const name of await readdir(from)) {
    // Skip the files of the sorted index, which the node rebuilds. The backup may be a plain copy of a data directory,
    // whose sorted index is from another moment than its log.
    if (isOrderFile(name)) continue;
    if (move) await rename(join(from, name), join(to, name));
    else await copyFile(join(from, name), join(to, name), constants.COPYFILE_FICLONE);
  }
  keepOwner(to);
}

function drawInstance(): number {
  return getRandomValues(new Uint8Array(6)).reduce((number, byte) => number * 256 + byte, 0) || 1;
}

function closed(storage: Storage): Promise<void> {
  return new Promise((done) => storage.close(done));
}
