/** Notices that a node's data folder was deleted, moved or swapped for another while the node runs. */
import { access } from "node:fs/promises";
import { join } from "node:path";
import { advice } from "@kvorum/core/checks";
import { FORMAT_FILE } from "./format-file.js";
import { hasMoved, NO_SUCH_PATH, pin } from "./pinned.js";

const LOOK_MS = 1_000;

export interface FolderWatch {
  /** Checks now whether the folder is gone, without waiting for the timer. */
  readonly isGone: () => Promise<boolean>;
  readonly end: () => void;
}

/**
 * Checks once a second whether the data folder was deleted, moved or replaced, and calls `onGone` once if so. A write
 * would notice that too, but an idle node may not write for a long time.
 */
export function watchFolder(
  { path, storagePath }: { readonly path: string; readonly storagePath: string },
  onGone: () => void,
): FolderWatch {
  const pinned = [pin(path), pin(storagePath)];
  const lacksFormat = (): Promise<boolean> =>
    access(join(path, FORMAT_FILE)).then(
      () => false,
      ({ code }: NodeJS.ErrnoException) => NO_SUCH_PATH.includes(code),
    );
  const isGone = async (): Promise<boolean> =>
    (await Promise.all([lacksFormat(), ...pinned.map(hasMoved)])).includes(true);
  let isWatching = true;
  const end = (): void => {
    isWatching = false;
    clearInterval(timer);
  };
  const timer = setInterval(() => {
    void isGone().then((gone) => {
      if (!gone || !isWatching) return;
      end();
      onGone();
    });
  }, LOOK_MS).unref();
  return { isGone, end };
}

export function goneText(folder: string): string {
  return `the data directory ${folder} was deleted or moved while the node ran, so the node is stopping; ${advice.directoryGone}`;
}
