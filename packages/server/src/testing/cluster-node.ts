/**
 * One node of a test cluster: a process that runs `kvorum start`. A test can stop it, kill it, and start it again with
 * the same data.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { packageFolder } from "../base/package-folder.js";

const program = fileURLToPath(new URL("bin/kvorum.js", packageFolder));
const WORDS_KEPT = 20;

export interface ClusterNodePlan {
  readonly name: string;
  /** The peer address as `host:port`, for `connect`. */
  readonly address: string;
  /** The HTTP address as `host:port`. */
  readonly http: string;
  /** The address of DynamoDB's API as `host:port`, if `args` name one. */
  readonly dynamodb?: string;
  /** Arguments of `kvorum start`. */
  readonly args: readonly string[];
}

export class ClusterNode {
  readonly name: string;
  readonly address: string;
  readonly http: string;
  readonly dynamodb: string;
  readonly #args: readonly string[];
  readonly #words: string[] = [];
  #child: ChildProcess | undefined;

  constructor({ name, address, http, dynamodb = "", args }: ClusterNodePlan) {
    this.name = name;
    this.address = address;
    this.http = http;
    this.dynamodb = dynamodb;
    this.#args = args;
  }

  get running(): boolean {
    return this.#child !== undefined;
  }

  /** The process id; undefined if the node is not running. */
  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** Starts the node, with the data of its earlier runs if there were any. Resolves when it accepts requests. */
  async start(): Promise<void> {
    if (this.#child !== undefined) throw new Error(`${this.name} is running already`);
    // With `--exit-with-parent` the node ends when its stdin closes. So it ends with the test's process, even if that
    // crashes.
    const child = spawn(process.execPath, [program, "start", ...this.#args, "--exit-with-parent"], {
      stdio: ["pipe", "pipe", "pipe"],
      env: environment(),
    });
    this.#child = child;
    child.stdin.on("error", () => {});
    const ended = once(child, "close").then(() => "ended" as const);
    void ended.then(() => {
      if (this.#child === child) this.#child = undefined;
    });
    const ready = new Promise<"ready">((resolve) => {
      createInterface({ input: child.stdout }).on("line", (line) => {
        if (line.startsWith("ready")) resolve("ready");
      });
    });
    createInterface({ input: child.stderr }).on("line", (line) => {
      this.#words.push(line);
      if (this.#words.length > WORDS_KEPT) this.#words.shift();
    });
    if ((await Promise.race([ready, ended])) === "ended") {
      throw new Error(`${this.name} did not start: ${this.#words.join(" / ")}`);
    }
  }

  /**
   * Kills the process (`SIGKILL`), like a crash. Its data directory stays, with every write that this node has
   * confirmed.
   */
  kill(): Promise<void> {
    return this.#end("SIGKILL");
  }

  /**
   * Stops the node as an operator would (`SIGTERM`), which gives running requests a limited time to finish. Resolves
   * when the process has ended.
   */
  stop(): Promise<void> {
    return this.#end("SIGTERM");
  }

  async #end(signal: NodeJS.Signals): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    const closed = once(child, "close");
    child.kill(signal);
    await closed;
    if (this.#child === child) this.#child = undefined;
  }
}

/**
 * This process's environment without its `KVORUM_` variables. A test's nodes would take those as their settings, and
 * with `KVORUM_SEEDS`, for example, could join a real cluster.
 */
function environment(): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("KVORUM_")));
}
