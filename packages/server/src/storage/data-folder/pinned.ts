/**
 * Tells whether a path still leads to the folder or file that was opened. After `mv`, or after a symbolic link was
 * changed, writes to the open files still succeed, but a restart would not find them. New files would be created in
 * another folder.
 */
import { stat, statSync, type BigIntStats } from "node:fs";

/**
 * A path, with the device and inode numbers that it had when it was opened. Comparing them later shows whether the path
 * still leads to the same folder or file. The file system does not reuse these numbers while that file, or a file in
 * that folder, is open.
 */
export interface Pinned {
  readonly path: string;
  readonly dev: bigint;
  readonly ino: bigint;
}

/**
 * The error codes which say that a path does not exist. After other errors, such as that of a failing disk, it is
 * unknown whether the path exists.
 */
export const NO_SUCH_PATH: readonly (string | undefined)[] = ["ENOENT", "ENOTDIR", "ELOOP"];

/**
 * Records which folder or file `path` leads to now, so that a later move or replacement can be detected. Undefined if
 * `stat` fails, and `checkMoved` then never reports a move.
 */
export function pin(path: string): Pinned | undefined {
  try {
    const { dev, ino } = statSync(path, { bigint: true });
    return { path, dev, ino };
  } catch {
    return undefined;
  }
}

export function checkMoved(pinned: Pinned | undefined, done: (hasMoved: boolean) => void): void {
  if (pinned === undefined) return done(false);
  stat(pinned.path, { bigint: true }, (error, found: BigIntStats) =>
    done(error ? NO_SUCH_PATH.includes(error.code) : found.dev !== pinned.dev || found.ino !== pinned.ino),
  );
}

export function hasMoved(pinned: Pinned | undefined): Promise<boolean> {
  return new Promise((resolve) => checkMoved(pinned, resolve));
}
