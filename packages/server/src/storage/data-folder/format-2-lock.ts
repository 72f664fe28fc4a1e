/**
 * Detects the lock on a data folder of format 2. The release that wrote that format takes no kernel lock, but writes a
 * file `LOCK.<number>` that names its process.
 */
import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { DataFolderError } from "./errors.js";

const LOCK_FILE = /^LOCK\.(?:\d+|tmp-[0-9a-f]+)$/;
/**
 * The content of the lock file that the first release writes into a data folder (format 2), which names the process
 * that uses it. `started` distinguishes that process from a later one with the same process ID: it is the kernel's boot
 * ID and the process's start time in clock ticks. It is empty on systems without /proc.
 */
const holder = z.object({ pid: z.int().min(1), started: z.string() });

/**
 * Rejects with a {@link DataFolderError} if a process of the release that wrote format 2 is using the folder. That
 * release takes no kernel lock, so holding ours does not rule it out.
 */
export async function refuseFormat2Holder(folder: string): Promise<void> {
  for (const path of await lockFiles(folder)) {
    const found = await readFile(path, "utf8")
      .then((text) => holder.parse(JSON.parse(text)))
      .catch(() => undefined);
    if (found !== undefined && (await isRunning(found))) {
      throw new DataFolderError(`${folder} is in use by process ${found.pid}, an earlier Kvorum: stop it first`);
    }
  }
}

export async function removeFormat2Locks(folder: string): Promise<void> {
  for (const path of await lockFiles(folder)) await rm(path, { force: true });
}

async function lockFiles(folder: string): Promise<readonly string[]> {
  return (await readdir(folder)).filter((name) => LOCK_FILE.test(name)).map((name) => join(folder, name));
}

async function isRunning({ pid, started }: z.infer<typeof holder>): Promise<boolean> {
  try {
    process.kill(pid, 0);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EPERM") return false;
  }
  try {
    const boot = await readFile("/proc/sys/kernel/random/boot_id", "utf8");
    const stat = await readFile(`/proc/${pid}/stat`, "utf8");
    // The program's name is in parentheses, and may contain spaces. The first field after it is the process's state,
    // and the 20th is its start time.
    const [state, ...fields] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return state !== "Z" && (started === "" || started === `${boot.trim()} ${fields[18]}`);
  } catch {
    // If /proc cannot be read, we cannot rule out that the process ID belongs to another process by now. The lock's
    // holder counts as running anyway, because two writers in one folder would be worse than a refused start.
    return true;
  }
}
