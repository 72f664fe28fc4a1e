/**
 * Distinguishes an LMDB commit that failed because the disk is full from one that failed for another reason. A node
 * keeps running on a full disk, but ends after any other failure.
 */
import { statfs } from "node:fs/promises";
import { constants } from "node:os";

/** LMDB's error code for a database that has reached its maximum size. */
const MDB_MAP_FULL = -30792;

/**
 * The error of the operating system or of LMDB behind a failed commit. The library lmdb attaches it to its own error,
 * as a promise that is rejected.
 */
export async function causeOf(error: unknown): Promise<unknown> {
  try {
    return await (error as { commitError?: unknown }).commitError;
  } catch (cause) {
    return cause;
  }
}

/**
 * Whether an LMDB commit failed because there was no space: on the disk, within a quota (EDQUOT), within the process's
 * limit for file sizes (EFBIG) or within LMDB's own maximum size. LMDB reports a partial write as EIO, like a broken
 * disk. In that case the free space decides: less than `neededBytes` means that the disk is full.
 */
export async function lacksSpace(cause: unknown, path: string, neededBytes: number): Promise<boolean> {
  const { ENOSPC, EDQUOT, EFBIG, EIO } = constants.errno;
  const code = (cause as { code?: unknown } | undefined)?.code;
  if (code === ENOSPC || code === EDQUOT || code === EFBIG || code === MDB_MAP_FULL) return true;
  if (code !== EIO) return false;
  try {
    const { bavail, bsize } = await statfs(path);
    return bavail * bsize < neededBytes;
  } catch {
    return false;
  }
}
