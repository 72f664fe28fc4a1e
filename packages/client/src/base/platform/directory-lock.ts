/**
 * A lock on a directory, which the operating system releases when the holder's process ends. Node.js cannot lock files,
 * so the holder listens on a Unix socket in the directory, which also works between containers that share the
 * directory. A socket file on which nobody listens was left by a crash, and does not count as a lock. On Windows, the
 * holder listens on a named pipe instead.
 */
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { readdir, rename, rm, symlink } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

export type Unlock = () => Promise<void>;

const SOCKET = /^kvorum\.[0-9a-f]{12}\.lock$/;

/**
 * Locks the directory, and returns the function that unlocks it. Returns undefined if another process holds the lock.
 * If two processes try at the same moment, both may be refused.
 */
export async function lockDirectory(directory: string): Promise<Unlock | undefined> {
  if (process.platform === "win32") return lockByPipe(directory);
  const id = randomBytes(6).toString("hex");
  const own = `kvorum.${id}.lock`;
  // The path of a Unix socket may have only about 100 bytes, so reach the directory through a symlink with a short
  // path.
  const short = join(tmpdir(), `kvorum.${id}`);
  await symlink(directory, short);
  try {
    // Listen under a temporary name, and rename the socket afterwards. Otherwise another process could find the file
    // before this one listens on it, and remove it as the leftover of a crash.
    const server = await listen(join(short, `${own}.new`));
    const unlock = async (): Promise<void> => {
      server.close();
      await rm(join(directory, own), { force: true });
    };
    await rename(join(directory, `${own}.new`), join(directory, own));
    for (const name of await readdir(directory)) {
      if (name === own || !SOCKET.test(name)) continue;
      if (await isListening(join(short, name))) return await unlock().then(() => undefined);
      await rm(join(directory, name), { force: true });
    }
    return unlock;
  } finally {
    await rm(short);
  }
}

/**
 * Locks a directory on Windows, by listening on a named pipe whose name is derived from the directory's path. Only one
 * process can listen on a given pipe. Returns undefined if another process does.
 */
async function lockByPipe(directory: string): Promise<Unlock | undefined> {
  const name = createHash("sha256").update(directory.toLowerCase()).digest("hex");
  const server = await listen(`\\\\.\\pipe\\kvorum-${name}`).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "EADDRINUSE") throw error;
  });
  return server ? async () => void server.close() : undefined;
}

async function listen(path: string): Promise<Server> {
  const server = createServer((socket) => socket.destroy()).unref();
  // Without `exclusive`, a worker of Node's `cluster` module would let its primary process own the socket, and the lock
  // would not end with the worker.
  await once(server.listen({ path, exclusive: true }), "listening");
  return server;
}

/**
 * Whether a process may be listening on this socket, and so may hold the lock. Only `ECONNREFUSED` and `ENOENT` prove
 * that none is. Any other error can occur although the lock is held, for example if its holder runs as another user, or
 * is too busy to accept connections.
 */
async function isListening(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, "connect");
    return true;
  } catch (error) {
    return !["ECONNREFUSED", "ENOENT"].includes((error as NodeJS.ErrnoException).code ?? "");
  } finally {
    socket.destroy();
  }
}
