/**
 * Finds out whether a lock on the data folder keeps out other machines. Some network file systems can be mounted so
 * that locks are local to each machine. Linux only.
 */
import { readFile, realpath } from "node:fs/promises";
import { DataFolderError } from "./errors.js";

export interface Mount {
  /** The type of the file system, such as `ext4`, `nfs4` or `fuse.sshfs`. */
  readonly type: string;
  /** What is mounted: a device, or `server:/path`. */
  readonly source: string;
  readonly options: readonly string[];
}

/**
 * File systems whose locks may not be visible to other machines, or to processes that reach the same files in another
 * way. Their mount options do not show whether they are.
 */
const MAYBE_LOCAL = /^(fuse(\..*)?|9p|virtiofs|vboxsf|prl_fs)$/;
/** Mount options that make locks invisible to other machines. */
const LOCAL_LOCKS: readonly { readonly type: RegExp; readonly options: readonly string[] }[] = [
  { type: /^nfs4?$/, options: ["nolock", "local_lock=all", "local_lock=flock"] },
  { type: /^(cifs|smb3)$/, options: ["nobrl"] },
  { type: /^(ocfs2|gfs2)$/, options: ["localflocks"] },
];

/**
 * Refuses a data folder whose mount options make locks local to each machine, because two machines could then use it at
 * the same time. Returns a warning for a file system, such as FUSE, where that cannot be ruled out.
 * @throws DataFolderError
 */
export async function judgeMount(folder: string): Promise<string | undefined> {
  const mounts = await readFile("/proc/self/mountinfo", "utf8").catch(() => "");
  const mount = mountOf(mounts, await realpath(folder));
  if (mount === undefined) return undefined;
  const { type, source } = mount;
  const option = localLocks(mount);
  if (option !== undefined) {
    throw new DataFolderError(
      `${folder} can't be locked against other machines: ${source} is mounted as ${type} with ${option}; mount it without, or use a local disk`,
    );
  }
  return maybeLocal(mount)
    ? `the data directory is on a file system (${type}) whose locks may not be visible elsewhere: do not start a ` +
        "second node on it from another machine or through another mount"
    : undefined;
}

export function maybeLocal({ type }: Mount): boolean {
  return MAYBE_LOCAL.test(type);
}

/** The mount option that makes locks local to this machine, if there is one. */
export function localLocks({ type, options }: Mount): string | undefined {
  const known = LOCAL_LOCKS.find((each) => each.type.test(type))?.options ?? [];
  return options.find((option) => known.includes(option));
}

/** Finds the mount that contains a path in the text of /proc/self/mountinfo (proc(5)). */
export function mountOf(mountinfo: string, path: string): Mount | undefined {
  let found: Mount | undefined;
  let depth = -1;
  for (const line of mountinfo.split("\n")) {
    const [place = "", more = ""] = line.split(" - ");
    const [, , , , point, options = ""] = place.split(" ");
    const [type, source = "", superOptions = ""] = more.split(" ");
    if (point === undefined || type === undefined) continue;
    const at = unescaped(point);
    const isAbove = path === at || path.startsWith(at.endsWith("/") ? at : `${at}/`);
    // If two mounts have the same mount point, the later one hides the earlier.
    if (!isAbove || at.length < depth) continue;
    depth = at.length;
    found = { type, source: unescaped(source), options: [...options.split(","), ...superOptions.split(",")] };
  }
  return found;
}

/**
 * Decodes a field of /proc/self/mountinfo, which writes spaces and some other characters as octal codes, such as
 * `\040`.
 */
function unescaped(text: string): string {
  return text.replaceAll(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
}
