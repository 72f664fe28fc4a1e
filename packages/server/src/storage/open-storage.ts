/** Opens the storage engine of a data folder: the log or LMDB. */
import { ampleMemory, type Primitives, type Storage } from "@kvorum/core";
import type { LogSnapshot, LogStats } from "@kvorum/store";
import { ConfigError } from "../config/config-error.js";
import type { Engine } from "../config/engine.js";
import { loadLmdb, openLmdb } from "./lmdb-storage.js";
import { openLogStorage } from "./open-log-storage.js";

export interface OpenedStorage {
  readonly storage: Storage;
  /** Statistics of the log. LMDB has none. */
  readonly stats?: (() => LogStats) | undefined;
  readonly snapshot?: (() => LogSnapshot) | undefined;
}

export type OpenStorage = (path: string, primitives: Primitives) => Promise<OpenedStorage>;

/**
 * Loads an engine, and returns how to open a storage with it. Call this before a data folder is opened: it rejects with {@link ConfigError} if the engine's
 * package is not installed.
 */
export async function loadEngine(engine: Engine, memory = ampleMemory): Promise<OpenStorage> {
  switch (engine) {
    case "log":
      return async (path, primitives) => {
        const sizes = { cacheBytes: memory.storeCacheBytes, orderBytes: memory.orderBytes };
        const storage = await openLogStorage({ path, primitives, sizes });
        return { storage, stats: () => storage.stats(), snapshot: () => storage.snapshot() };
      };
    case "lmdb":
      await loadLmdb().catch(notInstalled);
      return async (path) => ({ storage: await openLmdb({ path }) });
  }
}

function notInstalled(error: NodeJS.ErrnoException): never {
  if (error.code !== "ERR_MODULE_NOT_FOUND") throw error;
  throw new ConfigError("the engine lmdb needs the package lmdb, which is not installed: run `npm install lmdb`");
}
