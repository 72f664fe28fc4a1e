/** Opens the storage engine of a data folder: the log or LMDB. */
import { ampleMemory, type Log, type Primitives, type Storage } from "@kvorum/core";
import { readFacts, run, type LogSnapshot, type LogStats } from "@kvorum/store";
import { ConfigError } from "../config/config-error.js";
import type { Engine } from "../config/engine.js";
import { loadLmdb, openLmdb } from "./lmdb-storage.js";
import { logStartDamage } from "./log-start-damage.js";
import { NodeDisk } from "./node-disk.js";
import { openLogStorage } from "./open-log-storage.js";

export interface OpenedStorage {
  readonly storage: Storage;
  /** Statistics of the log. LMDB has none. */
  readonly stats?: (() => LogStats) | undefined;
  readonly snapshot?: (() => LogSnapshot) | undefined;
  readonly releaseCache?: (() => void) | undefined;
  /**
   * How many times the log has truncated one of its files. An incremental backup leaves out bytes that its destination
   * has already, and stops trusting that comparison when this number changes: only a truncation lets the written bytes
   * of a segment change.
   */
  readonly truncations?: (() => number) | undefined;
}

export type OpenStorage = (path: string, primitives: Primitives, log?: Log) => Promise<OpenedStorage>;

/**
 * Loads an engine, and returns how to open a storage with it. Call this before a data folder is opened: it rejects with
 * {@link ConfigError} if the engine's package is not installed.
 */
export async function loadEngine(engine: Engine, memory = ampleMemory): Promise<OpenStorage> {
  switch (engine) {
    case "log":
      return async (path, primitives, log) => {
        const sizes = { cacheBytes: memory.storeCacheBytes, orderBytes: memory.orderBytes };
        let truncations = 0;
        const onTruncated = (): void => void truncations++;
        const storage = await openLogStorage({ path, primitives, sizes, onTruncated, opensWhenFull: true });
        if (log !== undefined) logStartDamage(storage, log);
        return {
          storage,
          stats: () => storage.stats(),
          snapshot: () => storage.snapshot(),
          releaseCache: () => storage.releaseCache(),
          truncations: () => truncations,
        };
      };
    case "lmdb":
      await loadLmdb().catch(notInstalled);
      return async (path) => ({ storage: await openLmdb({ path }) });
  }
}

/**
 * Reads the metadata (facts) of a store that is not open, by name, without changing its data. So a node can check
 * whether it may start before it recovers or migrates anything. For a log that cannot be read, the result is empty, and
 * opening the log then reports why. With LMDB, it rejects if the files cannot be opened.
 */
export async function readMeta(
  engine: Engine,
  path: string,
  primitives: Primitives,
): Promise<ReadonlyMap<string, Uint8Array | undefined>> {
  if (engine === "log") {
    const facts = await new Promise<ReadonlyMap<string, Uint8Array | undefined> | "failed">((done) =>
      run(readFacts(new NodeDisk(path), primitives), done),
    );
    return facts === "failed" ? new Map() : facts;
  }
  const meta = new Map<string, Uint8Array>();
  const storage = await openLmdb({ path });
  await new Promise<void>((done) =>
    storage.scanMeta(
      "",
      (name, value) => void meta.set(name, Uint8Array.from(value)),
      () => storage.close(done),
    ),
  );
  return meta;
}

function notInstalled(error: NodeJS.ErrnoException): never {
  if (error.code !== "ERR_MODULE_NOT_FOUND") throw error;
  throw new ConfigError("the engine lmdb needs the package lmdb, which is not installed: run `npm install lmdb`");
}
