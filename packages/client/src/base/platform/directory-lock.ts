/**
 * A lock on a directory that the system releases when its process ends, also between containers that share the
 * directory. Node.js cannot lock files, so the holder listens on a Unix socket there. A socket on which nobody listens was
 * left by a crash.
 */
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { readdir, rename, rm, symlink } from "node:fs/promises";
import { connect, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

export type Unlock = () => Promise<void>;

const SOCKET = /^kvorum\.[0-9a-f]{12}\.lock$/;

/** Undefined if another process has the lock. If two ask at the same moment, both may be refused. */
export async function lockDirectory(directory: string): Promise<Unlock | undefined> {
  if (process.platform === "win32") return lockByPipe(directory);
  const id = randomBytes(6).toString("hex");
  const own = `kvorum.${id}.lock`;
  // A socket's path may have only about 100 bytes.
  const short = join(tmpdir(), `kvorum.${id}`);
  await symlink(directory, short);
  try {
    // The socket gets its name only when it listens, so that no other process takes it for a dead one.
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

/** Windows has named pipes instead, of which only one process can have each. */
async function lockByPipe(directory: string): Promise<Unlock | undefined> {
  const name = createHash("sha256").update(directory.toLowerCase()).digest("hex");
  const server = await listen(`\\\\.\\pipe\\kvorum-${name}`).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "EADDRINUSE") throw error;
  });
  return server ? async () => void server.close() : undefined;
}

async function listen(path: string): Promise<Server> {
  const server = createServer((socket) => socket.destroy()).unref();
  // In a worker of the `cluster` module, the primary process would otherwise hold the socket.
  await once(server.listen({ path, exclusive: true }), "listening");
  return server;
}

/** Any other error than these two may come from a holder, such as one that is another user or is too busy. */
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
