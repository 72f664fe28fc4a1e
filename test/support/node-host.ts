/**
 * Runs the nodes of many tests in a few long-lived processes, their *hosts*: one for each of Vitest's workers.
 *
 * A new process spends most of a test's time in code that V8 has not compiled yet. In a host, that code is already optimized. A hosted
 * node is the shipped `kvorum start`, with real sockets and files, but it cannot be killed or signalled: see {@link useProcesses}.
 * The long run has no hosts.
 */
import { spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { PassThrough } from "node:stream";
import { fileURLToPath } from "node:url";
import { cleanEnvironment, type ProgramOptions } from "./program.js";

export const WORKERS = 3;
export const WORKER = Number(process.env["VITEST_POOL_ID"] ?? 0) % WORKERS;
const MAIN = fileURLToPath(new URL("node-host-main.mjs", import.meta.url));
const socketOf = (folder: string, worker: number): string => join(folder, `host-${worker}.sock`);

/** Starts the hosts, which end with this process. A host that a bug has ended is replaced, so that only its own test fails. */
export async function startHosts(folder: string): Promise<void> {
  const start = async (worker: number): Promise<void> => {
    const host = spawn(process.execPath, ["--single-threaded-gc", MAIN, socketOf(folder, worker)], {
      env: cleanEnvironment(),
      stdio: ["pipe", "pipe", "inherit"],
    });
    await once(host.stdout, "data");
    host.once("exit", (_, signal) => signal === "SIGINT" || void start(worker));
    for (const handle of [host, host.stdin as Socket, host.stdout as Socket]) handle.unref();
  };
  await Promise.all(Array.from({ length: WORKERS }, (_, worker) => start(worker)));
  process.env["KVORUM_TEST_HOSTS"] = folder;
}

let needsProcess: (name: string) => boolean = () => false;

/** Gives the named nodes of this test file, or all, a process of their own. Call it at the top of a file that kills, signals or measures nodes. */
export function useProcesses(...names: readonly string[]): void {
  needsProcess = (name) => names.length === 0 || names.includes(name);
}

/** Whether the node would behave in a host as in a process. A memory budget, and a variable that is not Kvorum's, apply to a whole process. */
export function fitsHost(name: string, args: readonly string[], options: ProgramOptions): boolean {
  const { env = {}, wrapper = [], program } = options;
  if (process.env["KVORUM_TEST_HOSTS"] === undefined || needsProcess(name)) return false;
  if (wrapper.length > 0 || program !== undefined || args.includes("--memory") || args.includes("--processes"))
    return false;
  return Object.keys(env).every((variable) => /^KVORUM_(?!MEMORY|TEST_)/.test(variable));
}

/** A node in this worker's host, with the part of a child process's interface that node.ts uses. */
export class HostedNode extends EventEmitter {
  readonly stdout = new PassThrough();
  readonly stderr = new PassThrough();
  readonly #socket = connect(socketOf(String(process.env["KVORUM_TEST_HOSTS"]), WORKER));

  constructor(args: readonly string[], env: ProgramOptions["env"]) {
    super();
    let code: number | null = null;
    this.#socket.write(`${JSON.stringify({ args, env: { ...cleanEnvironment(), ...env } })}\n`);
    const lines = createInterface({ input: this.#socket }).on("error", (error) => this.stderr.write(`${error}\n`));
    lines.on("line", (line) => {
      const message = JSON.parse(line) as ["exit", number] | ["stdout" | "stderr", string];
      if (message[0] === "exit") code = message[1];
      else this[message[0]].write(message[1]);
    });
    this.#socket.once("close", () => this.emit("exit", code, null));
  }

  get pid(): never {
    throw new Error("a hosted node has no process: call useProcesses() at the top of the test file");
  }

  kill(signal: NodeJS.Signals): void {
    if (signal !== "SIGTERM")
      throw new Error("a hosted node cannot be killed: call useProcesses() at the top of the test file");
    this.#socket.write("\n");
  }
}
