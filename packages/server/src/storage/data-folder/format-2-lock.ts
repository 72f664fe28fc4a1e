/**
 * The lock of a folder of format 2. The release that wrote that format takes no lock of the kernel, but leaves a file
 * `LOCK.<number>` that names its process.
 */
import { readdir, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { DataFolderError } from "./errors.js";

const LOCK_FILE = /^LOCK\.(?:\d+|tmp-[0-9a-f]+)$/;
/** `started`: the id of the boot and the tick in which the process began; empty on systems without /proc. */
const holder = z.object({ pid: z.int().min(1), started: z.string() });

/** Rejects with a {@link DataFolderError} if a process of that release uses the folder. */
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
    // After the program's name, which may contain spaces: first the state, and as the 20th field the start.
    const [state, ...fields] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    return state !== "Z" && (started === "" || started === `${boot.trim()} ${fields[18]}`);
  } catch {
    // It may be another process with the same number, but two writers would be worse than a refusal.
    return true;
  }
}
