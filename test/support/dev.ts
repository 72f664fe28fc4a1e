/** A running `kvorum dev`, with what it has printed. */
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { spawnKvorum, type ProgramOptions } from "./program.js";
import { until } from "./until.js";

export class Dev {
  readonly lines: string[] = [];
  readonly words: string[] = [];
  readonly child: ChildProcessWithoutNullStreams;

  constructor(args: readonly string[], options: ProgramOptions = {}) {
    this.child = spawnKvorum(["dev", ...args], options);
    let text = "";
    this.child.stdout.on("data", (chunk: Buffer) => {
      text += chunk.toString();
      this.lines.splice(0, this.lines.length, ...text.split("\n").slice(0, -1));
    });
    this.child.stderr.on("data", (chunk: Buffer) => this.words.push(chunk.toString()));
  }

  async ready(): Promise<void> {
    await until("dev is ready", () => {
      if (this.lines.at(-1) === "ready") return true;
      throw new Error(this.words.join(""));
    });
  }

  /** The process id that `dev` has printed for a node. */
  pidOf(name: string): number {
    const [, pid] = / pid (\d+)$/.exec(this.lines.find((line) => line.startsWith(`${name} `)) ?? "") ?? [];
    if (pid === undefined) throw new Error(`dev has printed no process id of ${name}`);
    return Number(pid);
  }

  async stop(signal: NodeJS.Signals): Promise<number | null> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return this.child.exitCode;
    const ended = once(this.child, "exit") as Promise<[number | null]>;
    this.child.kill(signal);
    const [code] = await ended;
    return code;
  }
}
