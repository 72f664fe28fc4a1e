/**
 * Tells whether a path still leads to the folder or file that was opened. After `mv`, or after a symbolic link was changed, open
 * files go on taking writes, which no restart finds, and new files would land in another folder.
 */
import { stat, statSync, type BigIntStats } from "node:fs";

/** The file system reuses neither number while a file in the folder is open. */
export interface Pinned {
  readonly path: string;
  readonly dev: bigint;
  readonly ino: bigint;
}

/** The errors which say that the path leads nowhere. Others, such as a failing disk, say nothing about it. */
export const NO_SUCH_PATH: readonly (string | undefined)[] = ["ENOENT", "ENOTDIR", "ELOOP"];

/** Undefined if the folder cannot be seen. Opening its files then fails, with a better message. */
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
