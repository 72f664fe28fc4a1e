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
 * The name of a file in the temporary directory of a restore. The command keeps the file locked, so that other commands
 * do not delete the directory as a leftover. The space prevents a clash with the members' subdirectories, whose names
 * cannot have one.
 */
const LOCK = ".in use";
/**
 * The program of the janitor: a child process that deletes the temporary directory of a restore when its stdin closes.
 * The system closes that pipe when the command ends, also after `kill -9`.
 */
const JANITOR = `process.stdin.resume().on("close", () =>
  require("node:fs").rmSync(process.argv[1], { recursive: true, force: true, maxRetries: 5 }))`;

export interface ScratchOptions {
  /** The temporary directory is refused if its disk has fewer free bytes than this. */
  readonly bytes?: number;
  /**
   * Called if a signal such as Ctrl-C stops the command, after the temporary directory is deleted and just before the
   * process ends. With it, the caller can still tell the user what was left unfinished.
   */
  readonly onStop?: () => void;
}

export async function inScratch<T>(
  cli: Cli,
  work: (folder: string) => Promise<T>,
  { bytes = 0, onStop }: ScratchOptions = {},
): Promise<T> {
  await removeLeftovers();
  const folder = await newFolder(bytes);
  // The janitor is a child process that deletes the directory when this command ends, even by `kill -9`. It gets a
  // process group of its own, so that it survives a signal to the command's group.
  const janitor = spawn(process.execPath, ["-e", JANITOR, folder], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
    env: {},
  }).on("error", () => undefined);
  // The removal is synchronous, so that `work` cannot go on to start new writes while the directory is being deleted.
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
    // The lock file shows other commands that the directory is in use. It gets the name that they look for only after
    // it is locked. Otherwise one of them could find it unlocked, and delete the directory as a leftover.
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
 * Removes the temporary directories that earlier restores have left behind, with unencrypted data in them. That happens
 * if a command dies together with the child process that cleans up after it, as in a power failure. Directories that
 * cannot be removed, such as those of other users, stay.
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
 * Whether the command that created this temporary directory, with the process id `pid`, still runs. The lock that it
 * holds on a file there is better evidence than the id, which another process may have after a reboot or in a new
 * container. So the id is used only if that file does not exist.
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
