/**
 * Locks files with the kernel's help, for which Node.js has no function. Such a lock ends when its process ends, for
 * any reason, and also works between containers.
 *
 * On Linux, the program flock(1) locks a file that this process has opened and passes on. The lock belongs to the open
 * file, so it remains when flock has ended. On macOS, the BSDs and Windows, a flag of `open` locks the file.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { close, constants, open } from "node:fs";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { DataFolderError } from "./errors.js";
import { keepOwner } from "./owner.js";
import { PRIVATE_FILE } from "./private.js";

const openFile = promisify(open);
const closeFile = promisify(close);

/** Releases the lock. Further calls do nothing. */
export type Unlock = () => Promise<void>;

/**
 * With these flags, `open` locks the file or fails immediately: O_EXLOCK on macOS and the BSDs, and a flag of libuv
 * that opens a file without sharing on Windows.
 */
const OPEN_LOCKED: Readonly<Partial<Record<NodeJS.Platform, number>>> = {
  darwin: 0x20,
  freebsd: 0x20,
  netbsd: 0x20,
  openbsd: 0x20,
  win32: 0x1000_0000,
};

const FLOCK = "flock";
/**
 * Where `open` cannot lock a file, as on Linux, the program flock(1) does, which inherits the open file. This is the
 * file's descriptor in that child process: the first after stdin, stdout and stderr.
 */
const INHERITED = 3;
const HELD = 1;

/**
 * Locks a file; with `create`, creates it if necessary. Returns undefined if it is locked already, by another process
 * or by this one.
 * @throws DataFolderError if the system cannot lock files
 */
export async function lockFile(path: string, create = false): Promise<Unlock | undefined> {
  const flags = constants.O_RDWR | (create ? constants.O_CREAT : 0);
  const openLocked = OPEN_LOCKED[process.platform];
  if (openLocked !== undefined) {
    const descriptor = await openFile(path, flags | openLocked | (constants.O_NONBLOCK ?? 0), PRIVATE_FILE.mode).catch(
      unlessHeld,
    );
    if (create) keepOwner(path);
    return descriptor === undefined ? undefined : closing(descriptor);
  }
  const descriptor = await openFile(path, flags, PRIVATE_FILE.mode);
  if (create) keepOwner(path);
  try {
    if (await lockDescriptor(descriptor)) return closing(descriptor);
  } catch (error) {
    await closeFile(descriptor);
    throw error;
  }
  await closeFile(descriptor);
  return undefined;
}

/**
 * Returns a function that releases the lock by closing the descriptor. It closes only once, because after that its
 * number may belong to another file.
 */
function closing(descriptor: number): Unlock {
  let closed: Promise<void> | undefined;
  return () => (closed ??= closeFile(descriptor));
}

function unlessHeld(error: NodeJS.ErrnoException): undefined {
  if (!["EAGAIN", "EWOULDBLOCK", "EBUSY"].includes(error.code ?? "")) throw error;
}

/**
 * Locks an open file until it is closed. Returns false if it is locked already. Tests pass another program as `flock`.
 */
export async function lockDescriptor(descriptor: number, flock = FLOCK): Promise<boolean> {
  const program = spawn(flock, ["-x", "-n", String(INHERITED)], {
    stdio: ["ignore", "ignore", "pipe", descriptor],
    env: { PATH: [process.env["PATH"], "/usr/bin", "/bin"].join(":") },
  });
  const said = text(program.stderr as NonNullable<typeof program.stderr>);
  const [code] = (await once(program, "close").catch((error: unknown) => {
    throw noLock(whyNotRun(error as NodeJS.ErrnoException));
  })) as [number | null];
  const problem = (await said).trim();
  if (code === 0) return true;
  // If another process has the lock, flock exits with 1 and prints nothing.
  if (code === HELD && problem === "") return false;
  throw noLock(problem === "" ? `${FLOCK} ended with ${code}` : problem);
}

function whyNotRun({ code, message }: NodeJS.ErrnoException): string {
  if (code === "ENOENT") return `install the program ${FLOCK}, which is part of util-linux and of busybox`;
  return `the program ${FLOCK} can't be run (${message})`;
}

function noLock(why: string): DataFolderError {
  const what = "the data directory cannot be locked, and without a lock a second node could write to it";
  return new DataFolderError(`${what}: ${why}`);
}
