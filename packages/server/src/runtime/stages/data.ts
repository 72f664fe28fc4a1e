/** The stages that lock the data directory, open the store in it, and watch the directory while the node runs. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { adviceForCopy, type StartOptions } from "@kvorum/core";
import type { LogSnapshot } from "@kvorum/store";
import { FolderSnapshots } from "../../backups/node/snapshots.js";
import { version } from "../../base/version.js";
import { ConfigError } from "../../config/config-error.js";
import { storeReport } from "../../observability/memory-report.js";
import { diskSpace } from "../../observability/metrics/disk-metrics.js";
import { watchUsage } from "../../observability/metrics/usage.js";
import { openDataFolder, type DataFolder } from "../../storage/data-folder/data-folder.js";
import { deniedIn } from "../../storage/data-folder/denied.js";
import { DataFolderError } from "../../storage/data-folder/errors.js";
import { FORMAT_FILE } from "../../storage/data-folder/format-file.js";
import { goneText, watchFolder } from "../../storage/data-folder/gone.js";
import { readMemberKey } from "../../storage/data-folder/member-key.js";
import { openMigrated } from "../../storage/migration/migrate-folder.js";
import { readMeta, type OpenedStorage } from "../../storage/open-storage.js";
import { endProcessOnBrokenInvariant } from "../broken-invariant.js";
import { settingsOf } from "../core-settings.js";
import { refuseOldMembers, refuseOldSeeds } from "../old-members.js";
import { called } from "../promises.js";
import { StorageError } from "../storage-error.js";
import { watchDescriptors } from "../watch-descriptors.js";
import type { Startup } from "./prepare.js";

export interface Data {
  readonly folder: DataFolder;
  readonly store: OpenedStorage;
  /** The snapshots of the store, which backups download. Undefined with LMDB, for which none are taken. */
  readonly snapshots: FolderSnapshots | undefined;
  /** The secret that all members share, and by which they recognize each other. Undefined if the node has none yet. */
  readonly memberKey: Uint8Array | undefined;
}

export async function openData(startup: Startup): Promise<Data> {
  const { config, shutdown, log, memory, openStorage, certificates, primitives } = startup;
  const probing = { primitives, certificates, seeds: settingsOf(config, memory.limits).seeds };
  const isNew = !existsSync(join(config.data, FORMAT_FILE));
  if (isNew) await refuseOldSeeds(probing);

  const folder = await openDataFolder(config.data, { engine: config.engine, createdBy: `kvorum ${version}` });
  shutdown.resources.defer(() => folder.release());
  shutdown.resources.defer(endProcessOnBrokenInvariant());
  if (folder.warning !== undefined) log("warn", folder.warning);
  if (!isNew && config.scratch === undefined) {
    const meta = await readMeta(config.engine, folder.storagePath, primitives).catch(asStorageError);
    await refuseOldMembers(probing, meta);
  }
  const memberKey = await readMemberKey(folder.path);

  const snapshotOfLog = (): LogSnapshot => store.snapshot?.() as LogSnapshot;
  const truncations = (): number => store.truncations?.() ?? 0;
  // This deletes the backup snapshots that an earlier process has left. It runs before the store is opened, which may
  // need their disk space.
  const snapshots =
    config.engine === "log" ? await FolderSnapshots.open(folder.path, snapshotOfLog, truncations) : undefined;
  const store = await openMigrated(folder, openStorage, primitives, log).catch(asStorageError);
  shutdown.resources.defer(() => called((done) => store.storage.close(done)));
  return { folder, store, snapshots, memberKey };
}

function asStorageError(error: unknown): never {
  throw new StorageError((error as Error).message, { cause: error });
}

export interface DataWatch {
  /** The size of the file system that holds the data directory. Undefined if the system does not report it. */
  readonly diskBytes: number | undefined;
  readonly usage: ReturnType<typeof watchUsage>["now"];
  /**
   * Reports through `Startup.fatal` that the core cannot continue. If the data directory is gone, or the storage has
   * failed for lack of a permission, the error names that as the cause, so that the operator can fix it.
   */
  readonly onFatal: StartOptions["onFatal"];
}

/** Watches that the data directory still exists, how full its disk is, and whether file descriptors run out. */
export async function watchData(startup: Startup, { folder, store: { stats } }: Data): Promise<DataWatch> {
  const { shutdown, log, faults, fatal } = startup;
  const disk = await diskSpace(folder.path);
  const onGone = (): void => {
    const detail = goneText(folder.path);
    log("error", detail);
    fatal.resolve(new StorageError(detail));
  };
  const folderWatch = watchFolder(folder, onGone);
  shutdown.background.defer(folderWatch.end);
  const usage = watchUsage(folder.path, stats && (() => storeReport(stats()).diskBytes));
  shutdown.background.defer(usage.end);
  shutdown.background.defer(watchDescriptors(faults));
  return {
    diskBytes: disk?.size,
    usage: usage.now,
    onFatal: (kind, reason) => {
      const send = async (gone: boolean): Promise<void> => {
        if (gone) return onGone();
        const denied = kind === "storage" ? await deniedIn(folder.storagePath) : undefined;
        fatal.resolve(errorOf(kind, denied?.message ?? reason, folder.path));
      };
      void folderWatch.isGone().then(send);
    },
  };
}

function errorOf(kind: Parameters<StartOptions["onFatal"]>[0], reason: string, data: string): Error {
  switch (kind) {
    case "config":
      return new ConfigError(reason);
    case "folder":
    case "identity":
      return new DataFolderError(reason);
    case "copy":
      return new DataFolderError(`${reason}; ${adviceForCopy(reason, data)}`);
    case "storage":
      return new StorageError(reason);
  }
}
