/**
 * Where a Node.js client with the option `offline` keeps its copy of documents and its unsent changes: in a directory,
 * with one file for each key. Only one process can use the directory at a time. Other files in it are left alone.
 */
import { mkdir, open, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { RELEASE, type OfflineStore, type OwnStore } from "../offline-store.js";
import { lockDirectory, type Unlock } from "./directory-lock.js";

/**
 * `OF_KEY` matches the name of a file that holds the value of one of the offline store's keys, and `PARTIAL` that of a
 * file which is still being written.
 */
const OF_KEY = /^kvorum[a-z0-9_-]*$/;
const PARTIAL = /^kvorum[a-z0-9_-]*\.\d+\.partial$/;

/**
 * The offline stores by their directory. Clients that use the same directory must get the same store object, because
 * the locks by which the clients of a process coordinate their access to a store are looked up by that object's
 * identity.
 */
const stores = new Map<string, OfflineStore>();

export function storeInDirectory(directory: string): OfflineStore {
  const path = resolve(directory);
  if (!stores.has(path)) stores.set(path, storeAt(path));
  return stores.get(path) as OfflineStore;
}

function storeAt(directory: string): OwnStore {
  let taking: Promise<Unlock> | undefined;
  let writes = 0;
  const taken = (): Promise<unknown> =>
    (taking ??= take(directory).catch((error: unknown) => {
      taking = undefined;
      throw error;
    }));
  const pathOf = (key: string): string => join(directory, key.replaceAll("/", "_"));
  return {
    async get(key) {
      await taken();
      return readFile(pathOf(key)).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== "ENOENT") throw error;
        return undefined;
      });
    },
    async put(key, bytes) {
      await taken();
      const partial = `${pathOf(key)}.${writes++}.partial`;
      try {
        await writeFile(partial, bytes, { flush: true, mode: 0o600 });
        await rename(partial, pathOf(key));
      } catch (error) {
        await rm(partial, { force: true });
        throw error;
      }
      await syncDirectory(directory);
    },
    async delete(key) {
      await taken();
      await rm(pathOf(key), { force: true });
      await syncDirectory(directory);
    },
    async keys(prefix) {
      await taken();
      const names = (await readdir(directory)).filter((name) => OF_KEY.test(name));
      return names.map((name) => name.replaceAll("_", "/")).filter((key) => key.startsWith(prefix));
    },
    async [RELEASE]() {
      const held = taking;
      taking = undefined;
      await (
        await held
      )?.();
    },
  };
}

/** Locks the directory for this process, and removes the partly written files that a crash has left. */
async function take(directory: string): Promise<Unlock> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  const unlock = await lockDirectory(directory);
  if (unlock === undefined)
    throw new Error(`another process uses ${directory}: stop it, or give each process a directory`);
  const leftovers = (await readdir(directory)).filter((name) => PARTIAL.test(name));
  await Promise.allSettled(leftovers.map((name) => rm(join(directory, name))));
  return unlock;
}

/**
 * Calls fsync on the directory, so that a file's creation or removal is durable. It does nothing on Windows, which
 * cannot open a directory for fsync.
 */
async function syncDirectory(directory: string): Promise<void> {
  if (process.platform === "win32") return;
  const handle = await open(directory, "r");
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
