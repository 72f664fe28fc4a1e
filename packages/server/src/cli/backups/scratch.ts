/**
 * A temporary directory for restored data. The data is not encrypted there, so the directory must not outlive the
 * command.
 */
import { spawn } from "node:child_process";
import { existsSync, rmSync } from "node:fs";
import { mkdtemp, readdir, rename, rm, statfs } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DataFolderError } from "../../storage/data-folder/errors.js";
import { lockFile, type Unlock } from "../../storage/data-folder/kernel-lock.js";
import { isFull, unwritableTemporary } from "../../storage/data-folder/unwritable.js";
import type { Cli } from "../cli.js";
import { exitCodes } from "../../terminal/exit.js";
import { formatBytes } from "../../terminal/output.js";

const PREFIX = "kvorum-rehearsal-";
/**
 * The name of a file that the command locks while it uses the directory. The space keeps it apart from the members'
 * subdirectories, whose names cannot have one.
 */
const LOCK = ".in use";
/**
 * The program of the janitor: a child process that deletes the directory when its stdin closes. The system closes that
 * pipe when the command ends, also after `kill -9`.
 */
const JANITOR = `process.stdin.resume().on("close", () =>
  require("node:fs").rmSync(process.argv[1], { recursive: true, force: true, maxRetries: 5 }))`;

export interface ScratchOptions {
  /** The free disk space that the work needs at least. */
  readonly bytes?: number;
  /** Called after a signal, just before the process ends. */
  readonly onStop?: () => void;
}

export async function inScratch<T>(
  cli: Cli,
  work: (folder: string) => Promise<T>,
  { bytes = 0, onStop }: ScratchOptions = {},
): Promise<T> {
  await removeLeftovers();
  const folder = await newFolder(bytes);
  // The janitor gets a process group of its own, so that it survives a signal to the command's group.
  const janitor = spawn(process.execPath, ["-e", JANITOR, folder], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
    env: {},
  }).on("error", () => undefined);
  // The removal is synchronous, so that `work` cannot write new files in between.
  const remove = (): void => rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  process.once("exit", remove);
  const forget = cli.io.onSignal(() => {
    remove();
    cli.say("stopped; the temporary directory is deleted");
    onStop?.();
    cli.io.exitNow(exitCodes.failed);
  });
  let unlock: Unlock | undefined;
  try {
    // The lock file is renamed only when it is locked. Otherwise another command could find it unlocked, and delete the
    // directory as a leftover.
    unlock = await lockFile(join(folder, `${LOCK} soon`), true);
    await rename(join(folder, `${LOCK} soon`), join(folder, LOCK));
    return await work(folder);
  } catch (error) {
    const full = isFull(error) ? unwritableTemporary(error) : undefined;
    throw full ? new DataFolderError(full.message, { cause: error }) : error;
  } finally {
    remove();
    janitor.kill("SIGKILL");
    forget();
    process.off("exit", remove);
    await unlock?.();
  }
}

async function newFolder(bytes: number): Promise<string> {
  const advice = "set TMPDIR to another directory";
  const refuse = (error: Error): never => {
    throw new DataFolderError(`cannot create a temporary directory (${error.message}): ${advice}`, { cause: error });
  };
  const { bavail, bsize } = await statfs(tmpdir()).catch(refuse);
  if (bavail * bsize < bytes) {
    const free = formatBytes(bavail * bsize);
    throw new DataFolderError(`the backup needs ${formatBytes(bytes)} in ${tmpdir()}, which has ${free}: ${advice}`);
  }
  return await mkdtemp(join(tmpdir(), `${PREFIX}${process.pid}-`)).catch(refuse);
}

/**
 * Removes the directories of commands that died together with their janitor processes, as in a power failure. Those of
 * other users cannot be removed, and stay.
 */
async function removeLeftovers(): Promise<void> {
  for (const name of await readdir(tmpdir()).catch(() => [])) {
    const [, pid] = new RegExp(`^${PREFIX}(\\d+)-\\w{6}$`).exec(name) ?? [];
    const folder = join(tmpdir(), name);
    if (pid === undefined || (await isInUse(folder, Number(pid)).catch(() => true))) continue;
    await rm(folder, { recursive: true, force: true }).catch(() => undefined);
  }
}

/**
 * Whether a command still uses the directory. Its lock is better evidence than its process id, which another process
 * may have after a reboot or in a new container.
 */
async function isInUse(folder: string, pid: number): Promise<boolean> {
  if (!existsSync(join(folder, LOCK))) return isRunning(pid);
  const unlock = await lockFile(join(folder, LOCK));
  await unlock?.();
  return unlock === undefined;
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}
