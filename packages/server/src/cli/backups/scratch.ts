/** A temporary folder for restored data. The data is not encrypted there, so the folder must not outlive the command. */
import { rmSync } from "node:fs";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Cli } from "../cli.js";
import { exitCodes } from "../exit.js";

const PREFIX = "kvorum-rehearsal-";

export async function inScratch<T>(cli: Cli, work: (folder: string) => Promise<T>): Promise<T> {
  await removeLeftovers();
  const folder = await mkdtemp(join(tmpdir(), `${PREFIX}${process.pid}-`));
  // Synchronous, so that `work` writes nothing more.
  const remove = (): void => rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  process.once("exit", remove);
  const forget = cli.io.onSignal(() => {
    remove();
    cli.say("stopped; the temporary folder is deleted");
    cli.io.exitNow(exitCodes.failed);
  });
  try {
    return await work(folder);
  } finally {
    remove();
    forget();
    process.off("exit", remove);
  }
}

/** Removes the folders of processes that were killed. Those of other users can't be removed, and stay. */
async function removeLeftovers(): Promise<void> {
  for (const name of await readdir(tmpdir()).catch(() => [])) {
    const [, pid] = new RegExp(`^${PREFIX}(\\d+)-\\w{6}$`).exec(name) ?? [];
    if (pid === undefined || isRunning(Number(pid))) continue;
    await rm(join(tmpdir(), name), { recursive: true, force: true }).catch(() => undefined);
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}
