/**
 * The file PID says which process uses a data folder, for the error message of a process that is refused. It is not the
 * lock, and has no meaning after the process has ended.
 */
import { readFile, readlink, writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";
import { z } from "zod";
import { keepOwner } from "./owner.js";
import { PRIVATE_FILE } from "./private.js";

export const HOLDER_FILE = "PID";

const holder = z.object({ pid: z.int().min(1), host: z.string(), processes: z.string() });
type Holder = z.infer<typeof holder>;

/**
 * Writes the PID file for this process. If that fails, as on a full disk, the node starts anyway, and a process that
 * finds the folder locked cannot name it.
 */
export async function writeHolder(folder: string): Promise<void> {
  const text = `${JSON.stringify(await thisProcess())}\n`;
  await writeFile(join(folder, HOLDER_FILE), text, PRIVATE_FILE).catch(() => undefined);
  keepOwner(join(folder, HOLDER_FILE));
}

/**
 * Names the process that has locked the data folder, from the folder's PID file. The text follows the words "in use by"
 * in an error message.
 */
export async function holderOf(folder: string): Promise<string> {
  const own = await thisProcess();
  let other: Holder;
  try {
    other = holder.parse(JSON.parse(await readFile(join(folder, HOLDER_FILE), "utf8")));
  } catch {
    return "another process";
  }
  const where = other.host === own.host ? "" : ` on ${other.host.replaceAll(/[^\w.-]/g, "?")}`;
  // `processes` identifies a PID namespace. The message says if the holder's differs from ours, because here its
  // process id belongs to a different process or to none.
  const isInContainer = other.processes !== own.processes;
  return `process ${other.pid}${isInContainer ? " of another container" : ""}${where}`;
}

async function thisProcess(): Promise<Holder> {
  const processes = await readlink("/proc/self/ns/pid").catch(() => "");
  return { pid: process.pid, host: hostname(), processes };
}
