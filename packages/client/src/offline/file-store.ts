/** A store on files, for Node.js: one file for each key, in one directory, which one process uses at a time. */
import { mkdir, open, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { RELEASE, type OfflineStore, type OwnStore } from "./store.js";

const OWNER = "process-";
const PARTIAL = ".partial";

/**
 * The stores by their directory. Clients of one directory must get the same object, because that is how they come to
 * share their locks.
 */
const stores = new Map<string, OfflineStore>();

export function storeInDirectory(directory: string): OfflineStore {
  const path = resolve(directory);
  if (!stores.has(path)) stores.set(path, storeAt(path));
  return stores.get(path) as OfflineStore;
}

function storeAt(directory: string): OwnStore {
  let taking: Promise<void> | undefined;
  let writes = 0;
  const taken = (): Promise<void> =>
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
      const partial = `${pathOf(key)}.${writes++}${PARTIAL}`;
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
      const keys = (await readdir(directory)).map((name) => name.replaceAll("_", "/"));
      return keys.filter((key) => key.startsWith(prefix) && !key.endsWith(PARTIAL) && !key.startsWith(OWNER));
    },
    async [RELEASE]() {
      taking = undefined;
      await rm(join(directory, OWNER + process.pid), { force: true });
    },
  };
}

/**
 * Claims the directory for this process, or throws if another running process has it. Each process creates a file with
 * its ID before it looks for those of others. So if two start at once, at least one sees the other.
 */
async function take(directory: string): Promise<void> {
  const own = OWNER + process.pid;
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await writeFile(join(directory, own), "");
  const names = (await readdir(directory)).filter((name) => name !== own);
  const running = names.find((name) => name.startsWith(OWNER) && isRunning(Number(name.slice(OWNER.length))));
  if (running !== undefined) {
    await rm(join(directory, own));
    throw new Error(
      `another process uses ${directory}: stop it, or give each process a directory; its id is in the name of the file ${running}`,
    );
  }
  const leftovers = names.filter((name) => name.startsWith(OWNER) || name.endsWith(PARTIAL));
  await Promise.all(leftovers.map((name) => rm(join(directory, name), { force: true })));
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

/**
 * Calls fsync on the directory, so that a file's creation or removal is durable. Windows cannot open a directory for
 * that.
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
