/** Calls a command of the shipped bundle in the test's own process, with streams and an environment of its own. */
import { userInfo } from "node:os";
import { Readable, Writable } from "node:stream";
import type { Ended, ProgramOptions } from "./program.js";

/**
 * These commands start nodes or other programs, lock a data folder, or run until a signal comes. They rely on the end
 * of their process to release what they hold.
 */
const NEED_A_PROCESS = ["start", "dev", "lock", "watch", "bench", "backup", "backups", "restore", "check", "reinstate"];
/** The variables that commands read from their `Io`. Node.js and libraries read the others, from the real environment. */
const READ_FROM_IO = /^(KVORUM_|XDG_)/;

export function fitsInProcess([command = ""]: readonly string[], options: ProgramOptions): boolean {
  const { env = {}, cwd, wrapper = [], program } = options;
  if (NEED_A_PROCESS.includes(command) || cwd !== undefined || wrapper.length > 0 || program !== undefined)
    return false;
  return Object.keys(env).every((name) => READ_FROM_IO.test(name));
}

export async function runInProcess(
  args: readonly string[],
  env: Readonly<Record<string, string>>,
  stdin: Uint8Array | string,
  deadlineMs: number,
): Promise<Ended> {
  const { run } = await import("../../packages/server/dist/bundle/main.js");
  const stdout = new Collected();
  const stderr = new Collected();
  const io = {
    stdin: Readable.from([Buffer.from(stdin)], { objectMode: false }),
    stdout,
    stderr,
    env,
    user: userName(),
    onSignal: () => () => undefined,
    exitNow(code: number): never {
      throw new Error(`kvorum ${args.join(" ")} ends its process with ${code}: use kvorumAsProcess`);
    },
  };
  let timer: NodeJS.Timeout | undefined;
  const overdue = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      const output = `${stdout.bytes().toString()}\n${stderr.bytes().toString()}`;
      reject(new Error(`kvorum ${args.join(" ")} had not ended after ${deadlineMs} ms\n${output}`));
    }, deadlineMs);
  });
  try {
    const code: number = await Promise.race([run(args, io), overdue]);
    return { code, signal: null, stdout: stdout.bytes(), stderr: stderr.bytes().toString() };
  } finally {
    clearTimeout(timer);
  }
}

class Collected extends Writable {
  readonly #chunks: Buffer[] = [];

  override _write(chunk: Buffer, _: string, done: () => void): void {
    this.#chunks.push(Buffer.from(chunk));
    done();
  }

  bytes(): Buffer {
    return Buffer.concat(this.#chunks);
  }
}

function userName(): string | undefined {
  try {
    return userInfo().username;
  } catch {
    // The user id of a container may have no name.
    return undefined;
  }
}
