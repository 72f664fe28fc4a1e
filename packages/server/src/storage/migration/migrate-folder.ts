/** Brings a data folder of an earlier release to today's format, in place (decision 47). */
import { createPrimitives } from "@kvorum/client/internal";
import { sharedExpiryMeta, type Log, type Primitives } from "@kvorum/core";
import type { Engine } from "../../config/engine.js";
import { openDataFolder, type DataFolder } from "../data-folder/data-folder.js";
import { DataFolderError } from "../data-folder/errors.js";
import {
  FORMAT,
  FORMAT_OF_RELEASE_03,
  FORMAT_OF_RELEASE_04,
  markMigrated,
  markMigrating,
  needsConversion,
} from "../data-folder/format-file.js";
import { loadEngine, type OpenedStorage, type OpenStorage } from "../open-storage.js";
import { convertRecords } from "./convert-records.js";
import { refuseFormat2Holder, removeFormat2Locks } from "../data-folder/format-2-lock.js";

const PROGRESS_MS = 2_000;

const problems = {
  full: "the disk has no space left. Nothing is lost: make some space and start again, and the migration continues",
  failed: "the disk failed. See the system's log, then start again, and the migration continues",
} as const;

/** Opens the storage of a folder, and migrates it first if it has an earlier format. */
export async function openMigrated(
  folder: DataFolder,
  openStorage: OpenStorage,
  primitives: Primitives,
  log: Log,
): Promise<OpenedStorage> {
  const { path, storagePath, format } = folder;
  if (format === FORMAT) return await openStorage(storagePath, primitives, log);
  const isConverted = needsConversion(format);
  if (isConverted) log("info", "migrating the data directory", { folder: path, from: format, to: FORMAT });
  // The FORMAT file is marked as migrating before anything is written, so that the release that last used the folder
  // refuses to open it. That release could mistake records of the new format for damage.
  await markMigrating(path, format);
  // The first release, which ignores our kernel lock, may be starting on this folder at the same time. It writes a lock
  // file of its own and then reads FORMAT. So either this check finds that file, or that release sees that FORMAT is
  // marked as migrating, and refuses the folder.
  if (isConverted) await refuseFormat2Holder(path);
  const opened = await openStorage(storagePath, primitives, log);
  try {
    // Up to release 0.3, each concurrent edit of a value expired on its own, and now they all last until the latest
    // expiry. `noteUpgrade` records when that rule began here, so that edits that had expired before do not come back.
    // It is skipped for folders of a release after 0.4, which may already have that time, and must keep it.
    const isNoted = format > FORMAT_OF_RELEASE_04 || (await noteUpgrade(opened, format, primitives));
    const isWhole = !isConverted || (await convert(folder, opened, primitives, log));
    // If `noteUpgrade` could not write, as on a full disk, or `convert` could not read some records, the node starts
    // anyway. The folder then stays marked as migrating, and the next start tries again.
    if (isNoted && isWhole) await markMigrated(path);
    return opened;
  } catch (error) {
    await new Promise<void>((done) => opened.storage.close(done));
    throw error;
  }
}

/**
 * Brings an existing data folder to the current on-disk format, without starting a node. No node may be running on it.
 */
export async function migrateFolder(data: string, log: Log, engine: Engine = "log"): Promise<void> {
  await using folder = await openDataFolder(data, { engine, createdBy: "" });
  if (folder.format === FORMAT) return;
  const { storage } = await openMigrated(folder, await loadEngine(engine), await createPrimitives(), log);
  await new Promise<void>((done) => storage.close(done));
}

/**
 * Stores the time from which concurrent edits of a value all last until the latest of their expiry times, and returns
 * whether that succeeded. Up to release 0.3, each edit expired on its own, and those that had expired before the
 * upgrade must not come back (I1168). So the time is now for a folder of such a release. It is 0 for one of release
 * 0.4, which followed the rule already.
 */
function noteUpgrade({ storage }: OpenedStorage, format: number, primitives: Primitives): Promise<boolean> {
  const meta = [sharedExpiryMeta(primitives, format <= FORMAT_OF_RELEASE_03 ? Date.now() : 0)];
  return new Promise((done) => storage.apply({ meta }, (error) => done(error === undefined)));
}

/**
 * Rewrites the folder's records of format 2 in the current format, and logs the progress. Returns false if some could
 * not be read, and so are still unconverted. Rejects if a write fails, as on a disk that stays full.
 */
async function convert(folder: DataFolder, opened: OpenedStorage, primitives: Primitives, log: Log): Promise<boolean> {
  const { path, storagePath } = folder;
  const beganMs = performance.now();
  let shownMs = beganMs;
  const onProgress = (records: number, share: number): void => {
    if (performance.now() - shownMs < PROGRESS_MS) return;
    shownMs = performance.now();
    log("info", "migrating the data directory", { percent: Math.floor(share * 100), records });
  };
  const { records, unreadable, error } = await convertRecords(opened, primitives, { onProgress });
  if (error !== undefined) throw new DataFolderError(`${path} is not completely migrated: ${problems[error]}`);
  for (const each of [path, storagePath]) await removeFormat2Locks(each);
  // A record that could not be read this time may be readable at the next start, and must then be converted. So the
  // migration counts as complete only if there was none.
  if (unreadable > 0) log("warn", "the data directory is migrated, except for damaged records", { records });
  else log("info", "the data directory is migrated", { records, ms: Math.round(performance.now() - beganMs) });
  return unreadable === 0;
}
