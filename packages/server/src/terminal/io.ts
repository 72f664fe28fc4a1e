/**
 * The streams, environment and signals that a command uses: those of the process, or a test's. Data goes to `stdout`,
 * messages for people to `stderr`.
 */
import { once } from "node:events";
import { fstatSync, writeFileSync } from "node:fs";
import { userInfo } from "node:os";
import { Writable, type Readable } from "node:stream";
import { prepareForHangup } from "./hangup.js";
import { invocationOf } from "./invocation.js";

export type InputStream = Readable & { readonly isTTY?: boolean };
export type OutputStream = Writable & { readonly isTTY?: boolean; readonly columns?: number };

export interface Io {
  readonly stdin: InputStream;
  readonly stdout: OutputStream;
  readonly stderr: OutputStream;
  readonly env: Readonly<Record<string, string | undefined>>;
  /**
   * What the user types to run this program, such as `kvorum` or `npx kvorum`. Suggested commands begin with it. If no
   * output goes to a terminal, it is always `kvorum`.
   */
  readonly invocation?: string;
  /** The name of the user who runs the process; undefined if the system has none. */
  readonly user?: string | undefined;
  /**
   * The raw bytes of the command's arguments, so that an argument that is not valid UTF-8 can be refused: decoding has
   * silently replaced its invalid bytes. Undefined if the system does not provide them.
   */
  argumentBytes?(): readonly Buffer[] | undefined;
  /**
   * Calls `listener` for each signal that asks the process to end: SIGTERM, SIGINT, SIGUSR2, and SIGHUP if the process
   * has a terminal. The returned function removes the listener.
   */
  onSignal(listener: (signal?: NodeJS.Signals) => void): () => void;
  /**
   * Set by a long-running command whose purpose is not its output, such as `kvorum start`. The process then keeps
   * running when stdout can no longer be written, whereas other commands end.
   */
  outlivesReader?: boolean;
  /** Ends the process immediately, without waiting for running operations. */
  exitNow(code: number): void;
}

/**
 * What long-running work, such as a restore into a running cluster, needs of its command in order to report its
 * progress to the user.
 */
export interface Terminal {
  readonly io: Io;
  /** Prints one line for people on stderr. */
  say(line: string): void;
}

export function processIo(): Io {
  const signals: NodeJS.Signals[] = ["SIGTERM", "SIGINT", "SIGUSR2"];
  if (prepareForHangup()) signals.push("SIGHUP");
  return {
    stdin: process.stdin,
    stdout: fstatSync(1).isFile() ? fileOutput() : process.stdout,
    stderr: process.stderr,
    env: process.env,
    get invocation() {
      // Without a terminal, a program is reading the output, and it should get the same text on every machine.
      if (process.stdout.isTTY !== true && process.stderr.isTTY !== true) return "kvorum";
      return invocationOf(process.argv[1] ?? "", process.env);
    },
    user: userName(),
    onSignal(listener) {
      for (const signal of signals) process.on(signal, listener);
      return () => signals.forEach((signal) => process.off(signal, listener));
    },
    exitNow: (code) => process.exit(code),
  };
}

/**
 * A stream for stdout when that is a file, which reports a full disk as an error. If the disk takes only a part of a
 * write, `process.stdout` drops the rest silently, and a truncated export would seem to have succeeded.
 */
function fileOutput(): Writable {
  return new Writable({
    write(chunk: Buffer, _, done) {
      try {
        writeFileSync(1, chunk);
      } catch (error) {
        return done(error as Error);
      }
      done();
    },
  });
}

function userName(): string | undefined {
  try {
    return userInfo().username;
  } catch {
    // In a container the process may run with a user id that has no name.
    return undefined;
  }
}

/**
 * The width of the output in columns. Some terminals report 0, and files and pipes report nothing: a default is used
 * for them.
 */
export function widthOf({ columns = 0 }: OutputStream): number {
  return columns > 0 ? columns : 120;
}

/** Writes to a stream, and waits for it to drain if its reader is slower than we are. */
export async function write(stream: OutputStream, data: string | Uint8Array): Promise<void> {
  if (!stream.write(data)) await once(stream, "drain");
}

export async function readAll(stream: Readable): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of stream) chunks.push(typeof chunk === "string" ? Buffer.from(chunk) : (chunk as Buffer));
  return Buffer.concat(chunks);
}

/**
 * Colours are used at a terminal, unless `NO_COLOR` is set (no-color.org) or the terminal cannot show them. A
 * `FORCE_COLOR` other than 0 turns them on for any stream, unless `NO_COLOR` is set too.
 */
export function wantsColour(stream: OutputStream, env: Io["env"]): boolean {
  if ((env["NO_COLOR"] ?? "") !== "") return false;
  const forced = env["FORCE_COLOR"];
  if (forced !== undefined && forced !== "" && forced !== "0") return true;
  return stream.isTTY === true && env["TERM"] !== "dumb";
}
