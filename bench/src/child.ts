/** The server processes of a benchmark and their folders. All of them go when this process exits, also after an error. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { createInterface } from "node:readline";

const READY_TIMEOUT_MS = 30_000;
/** MongoDB first gives its clients 15 s to move. */
const STOP_TIMEOUT_MS = 40_000;
const LAST_WORDS_CHARS = 4_000;

export interface RunOptions {
  /** The user and group of the program, if they are not those of this process. */
  readonly user?: { readonly uid: number; readonly gid: number } | undefined;
  /** Ends the program at once, in place of SIGKILL, when this process exits. */
  readonly exitSignal?: NodeJS.Signals;
}

const processes = new Map<ChildProcess, NodeJS.Signals>();
const folders: string[] = [];
process.on("exit", () => {
  for (const [child, signal] of processes) child.kill(signal);
  for (const folder of folders) rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

export function scratchFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "kvorum-bench-"));
  folders.push(folder);
  return folder;
}

export function isOnPath(program: string): boolean {
  return (process.env["PATH"] ?? "").split(delimiter).some((folder) => existsSync(join(folder, program)));
}

export class Child {
  readonly #process: ChildProcess;
  readonly #exit: Promise<unknown>;
  #words = "";
  /** Gets what the process writes to stderr. */
  onWords: ((text: string) => void) | undefined;

  private constructor(
    readonly name: string,
    child: ChildProcess,
    exitSignal: NodeJS.Signals = "SIGKILL",
  ) {
    this.#process = child;
    processes.set(child, exitSignal);
    this.#exit = once(child, "exit");
    child.stderr?.setEncoding("utf8").on("data", (text: string) => {
      this.#words = (this.#words + text).slice(-LAST_WORDS_CHARS);
      this.onWords?.(text);
    });
  }

  /** Runs an installed program. The caller must find out when it is ready. */
  static run(name: string, command: string, args: readonly string[], { user, exitSignal }: RunOptions = {}): Child {
    return new Child(name, spawn(command, args, { stdio: ["pipe", "ignore", "pipe"], ...user }), exitSignal);
  }

  /** Runs one of our scripts and waits for a line that starts with `ready`. Rejects with the process' stderr if it ends before or takes too long. */
  static async start(
    name: string,
    script: string,
    args: readonly string[],
    readyMs = READY_TIMEOUT_MS,
    nodeFlags: readonly string[] = [],
  ): Promise<Child> {
    const process_ = spawn(process.execPath, [...nodeFlags, script, ...args], { stdio: ["pipe", "pipe", "pipe"] });
    const child = new Child(name, process_);
    const ready = new Promise<void>((resolve) => {
      createInterface({ input: process_.stdout }).on("line", (line) => {
        if (line.startsWith("ready")) resolve();
      });
    });
    const failed = child.#exit.then(() => Promise.reject(new Error(`${name} ended: ${child.#words}`)));
    await withDeadline(Promise.race([ready, failed]), readyMs, `${name} is not ready`);
    return child;
  }

  get pid(): number {
    return this.#process.pid ?? 0;
  }

  /** The end of what the process wrote to stderr. */
  get lastWords(): string {
    return this.#words;
  }

  get hasEnded(): boolean {
    return this.#process.exitCode !== null || this.#process.signalCode !== null;
  }

  signal(signal: NodeJS.Signals): void {
    this.#process.kill(signal);
  }

  /** Sends the signal, and SIGKILL if the process does not end in time. */
  async stop(signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    if (this.hasEnded) return;
    this.#process.kill(signal);
    try {
      await withDeadline(this.#exit, STOP_TIMEOUT_MS, `${this.name} does not stop`);
    } catch {
      this.#process.kill("SIGKILL");
      await this.#exit;
    }
  }
}

export async function withDeadline<T>(promise: Promise<T>, ms: number, what: string): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`${what} after ${ms / 1000} s`)), ms);
  });
  try {
    return await Promise.race([promise, late]);
  } finally {
    clearTimeout(timer);
  }
}
