/** The program under test: `kvorum …`, run to completion or watched while it serves. A child process ends with the test. */
import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { isLong } from "../../packages/core/test/counts.js";
import { fitsInProcess, runInProcess } from "./in-process.js";
import { SHORT_LIVED } from "./v8.js";

/** The program as it is shipped. */
export const bin = fileURLToPath(new URL("../../packages/server/bin/kvorum.js", import.meta.url));
/** The same code, for the commands that load a node or a store: see quick-node.ts. */
export const nodeProgram = process.env["KVORUM_TEST_QUICK_NODE"] ?? bin;
export const LARGE_COMMANDS = ["start", "backup", "restore", "check"];
const RUN_DEADLINE_MS = 60_000;

/** With setpriv, the kernel ends a child also if this process is killed. `npm test` does without it. */
const TIED =
  spawnSync("setpriv", ["--pdeathsig", "KILL", "true"]).status === 0 ? ["setpriv", "--pdeathsig", "KILL"] : [];
const alive = new Set<ChildProcessWithoutNullStreams>();
process.on("exit", () => {
  for (const child of alive) child.kill("SIGKILL");
});

export interface ProgramOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  /** A command that replaces itself with the rest of its arguments, such as `strace -D`. */
  readonly wrapper?: readonly string[];
  /** Another build of the program than the one under test. */
  readonly program?: string | undefined;
}

/** Starts the program as a child that ends with this process. */
export function spawnKvorum(args: readonly string[], options: ProgramOptions = {}): ChildProcessWithoutNullStreams {
  const isLarge = LARGE_COMMANDS.includes(args[0] ?? "");
  const { env = {}, cwd, wrapper = [], program = isLarge ? nodeProgram : bin } = options;
  const flags = isLarge ? SHORT_LIVED : [];
  const [command = "", ...rest] = [...TIED, ...wrapper, process.execPath, ...flags, program, ...args];
  const child = spawn(command, rest, { cwd, env: { ...cleanEnvironment(), ...env }, stdio: "pipe" });
  alive.add(child);
  child.once("exit", () => alive.delete(child));
  // Writing to a child that has ended fails; callers learn of its end elsewhere.
  child.stdin.on("error", () => undefined);
  return child;
}

/**
 * This process's environment without the variables that would configure Kvorum. A machine's extra certificates are of
 * no use on loopback, and reading them takes a third of a short command's time.
 */
export function cleanEnvironment(): Record<string, string> {
  const kept = Object.entries(process.env).filter(
    ([name]) => !/^(KVORUM_|FORCE_COLOR$|NODE_EXTRA_CA_CERTS$)/.test(name),
  );
  return Object.fromEntries(kept) as Record<string, string>;
}

export interface Ended {
  readonly code: number | null;
  readonly signal: string | null;
  readonly stdout: Buffer;
  readonly stderr: string;
}

export interface RunOptions extends ProgramOptions {
  /** The command's complete input. */
  readonly stdin?: Uint8Array | string;
  readonly deadlineMs?: number;
}

/**
 * Runs a command until it ends. Starting a process takes longer than most commands do, so a short run calls them in the
 * test's process where that makes no difference.
 */
export function kvorum(args: readonly string[], options: RunOptions = {}): Promise<Ended> {
  if (isLong || !fitsInProcess(args, options)) return kvorumAsProcess(args, options);
  const { env, stdin = "", deadlineMs = RUN_DEADLINE_MS } = options;
  return runInProcess(args, { ...cleanEnvironment(), ...env }, stdin, deadlineMs);
}

/**
 * Like {@link kvorum}, for `restore --bucket` and `--table`, which stop the nodes that they start. Those nodes cost far less in the
 * test's process, where V8 has already compiled them. The command takes its temporary folder from the real environment.
 */
export async function restoreInProcess(args: readonly string[], options: RunOptions = {}): Promise<Ended> {
  if (isLong) return kvorumAsProcess(args, options);
  const { env = {}, deadlineMs = RUN_DEADLINE_MS } = options;
  const before = process.env["TMPDIR"];
  if (env["TMPDIR"] !== undefined) process.env["TMPDIR"] = env["TMPDIR"];
  try {
    return await runInProcess(args, { ...cleanEnvironment(), ...env }, "", deadlineMs);
  } finally {
    if (before === undefined) delete process.env["TMPDIR"];
    else process.env["TMPDIR"] = before;
  }
}

/** Like {@link kvorum}, for tests of the process itself: its start, pipes, memory or exit. */
export async function kvorumAsProcess(args: readonly string[], options: RunOptions = {}): Promise<Ended> {
  const child = spawnKvorum(args, options);
  const stdout: Buffer[] = [];
  const stderr: Buffer[] = [];
  child.stdout.on("data", (chunk: Buffer) => stdout.push(chunk));
  child.stderr.on("data", (chunk: Buffer) => stderr.push(chunk));
  child.stdin.end(options.stdin ?? "");
  const { deadlineMs = RUN_DEADLINE_MS } = options;
  const timer = setTimeout(() => child.kill("SIGKILL"), deadlineMs);
  const [code, signal] = (await once(child, "close")) as [number | null, string | null];
  clearTimeout(timer);
  const ended = { code, signal, stdout: Buffer.concat(stdout), stderr: Buffer.concat(stderr).toString("utf8") };
  if (signal === "SIGKILL") {
    throw new Error(
      `kvorum ${args.join(" ")} had not ended after ${deadlineMs} ms\n${ended.stdout.toString()}\n${ended.stderr}`,
    );
  }
  return ended;
}
