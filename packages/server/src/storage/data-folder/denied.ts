/**
 * Explains errors that come from missing permissions or read-only mounts. The storage engines only report that a call
 * has failed, which would send the operator to look for a broken disk (I980).
 */
import { constants, existsSync, statSync } from "node:fs";
import { access, open, readdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { DataFolderError } from "./errors.js";

const causes: Readonly<Record<string, string>> = {
  EACCES: "permission denied",
  EPERM: "operation not permitted",
  EROFS: "read-only file system",
};

/**
 * Matches the names of the storage engines' files. Only such files' permissions are checked at a start, so that an
 * operator's files with other names in the same folder cannot keep the node from starting.
 */
const ENGINE_FILE = /^([A-Z]+|\d+\.(log|idx|run)|[a-z]+\.mdb)(\.tmp)?$/;

export class DeniedError extends DataFolderError {}

/**
 * If `error` is a missing permission or a read-only file system, returns an error with advice for the operator.
 * `folder` is the directory that the advice tells them to change.
 */
export function deniedBy(error: unknown, folder: string): DeniedError | undefined {
  const { code = "", path = folder } = error as NodeJS.ErrnoException;
  const cause = causes[code];
  if (cause === undefined) return undefined;
  return new DeniedError(`${path} can't be used (${code}: ${cause}): ${adviceFor(code, path, folder)}`, {
    cause: error,
  });
}

function adviceFor(code: string, path: string, folder: string): string {
  if (code === "EROFS") return "mount it read-write, or use another directory";
  if (code === "EPERM") return "look for an immutable flag (lsattr), or a security policy that forbids it";
  // The path may be missing, or be inside a folder that this process cannot enter. So the message describes its nearest
  // visible ancestor.
  let seen = path;
  while (!existsSync(seen) && dirname(seen) !== seen) seen = dirname(seen);
  const { uid, mode } = statSync(seen);
  const own = process.geteuid?.();
  const state = `${seen === path ? "it" : seen} belongs to user ${uid} and has the mode ${(mode & 0o777).toString(8)}`;
  if (uid === own) return `${state}; let its owner read and write it (chmod)`;
  if (!seen.startsWith(folder))
    return `${state}; user ${own}, who runs this process, must be able to reach or create ${folder}`;
  return `${state}, but this process runs as user ${own}; run it as the owner, or \`chown -R\` ${folder} to the node's user`;
}

/**
 * Checks that this process may use a data folder, its engine's folder and the engine's files, without changing
 * anything. Returns an error for the first missing permission or read-only file system, and ignores other errors. With
 * the flags `r`, it checks only that they can be read.
 */
export async function deniedIn(storagePath: string, flags: "r" | "r+" = "r+"): Promise<DeniedError | undefined> {
  const folder = dirname(storagePath);
  const rights = constants.R_OK | constants.X_OK | (flags === "r" ? 0 : constants.W_OK);
  const names = await readdir(storagePath).catch(() => []);
  const attempts = [
    ...[folder, storagePath].map((path) => () => access(path, rights)),
    ...names
      .filter((name) => ENGINE_FILE.test(name))
      .map((name) => async () => (await open(join(storagePath, name), flags)).close()),
  ];
  for (const attempt of attempts) {
    const denied = await attempt().catch((error: unknown) => deniedBy(error, folder));
    if (denied !== undefined) return denied;
  }
  return undefined;
}
