/**
 * Says which directory a command could not write to, and what to do (I1178). The system's message often has no path.
 */
import { tmpdir } from "node:os";
import { deniedBy } from "./denied.js";

const FULL: Readonly<Record<string, string>> = {
  ENOSPC: "no space left on its disk",
  EDQUOT: "the disk quota is used up",
  EFBIG: "a file exceeds the size limit",
};

export class UnwritableError extends Error {
  override readonly name = "UnwritableError";
}

/**
 * Returns an error with advice if `error`, or one of its causes, is a full disk, a missing permission or a read-only
 * file system. `role` names the folder in the message, as in "the temporary directory".
 */
export function unwritable(
  error: unknown,
  role: string,
  folder: string,
  remedy = "use another directory",
): UnwritableError | undefined {
  if (!(error instanceof Error)) return undefined;
  const { code = "" } = error as NodeJS.ErrnoException;
  const denied = deniedBy(error, folder);
  const full = FULL[code] && `is full (${code}: ${FULL[code]}): free some space there, or ${remedy}`;
  const why = denied ? `can't be written: ${denied.message}` : full;
  return why
    ? new UnwritableError(`${role} ${folder} ${why}`, { cause: error })
    : unwritable(error.cause, role, folder, remedy);
}

export function unwritableTemporary(error: unknown): UnwritableError | undefined {
  return unwritable(error, "the temporary directory", tmpdir(), "set TMPDIR to another directory");
}

/**
 * Whether `error`, or one of its causes, is a full disk. Commands that read one directory and write another, such as a
 * restore, use it to name the one at fault: a full disk must be the destination's, whereas a missing permission could
 * concern either.
 */
export function isFull(error: unknown): boolean {
  return error instanceof Error && (((error as NodeJS.ErrnoException).code ?? "") in FULL || isFull(error.cause));
}

export function refuseTemporary(error: unknown): never {
  throw unwritableTemporary(error) ?? error;
}
