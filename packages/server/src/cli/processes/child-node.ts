/** A child process that runs `kvorum start`: one node of `kvorum dev`, or of `kvorum start --processes`. */
import { spawn, type ChildProcessByStdio } from "node:child_process";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { CliError, exitCodes, type ExitCode } from "../../terminal/exit.js";

/**
 * When one command runs several nodes (`dev`, `start --processes`), each node's port numbers are this much higher than
 * those of the previous node.
 */
export const PORTS_PER_NODE = 10;
export const PORT_MAX = 65_535;

export interface ChildNodePlan {
  readonly name: string;
  readonly http: string;
  readonly peer: string;
  readonly dynamodb?: string;
  /** Arguments of `kvorum start`. */
  readonly args: readonly string[];
}

export interface ChildNodeProcess {
  readonly command: string;
  /** The arguments that all nodes share, such as the script and `start`. Each node's own arguments follow them. */
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** How a node's process ended. */
export interface ChildNodeEnd {
  readonly how: string;
  /** Null if a signal ended the process, or if it could not be started. */
  readonly code: number | null;
  /** The last line that the process wrote to stderr, which usually says why it ended. */
  readonly lastWords: string;
}

export class ChildNode {
  /**
   * Resolves with the line beginning with `ready` that the node prints on stdout when it accepts requests. It stays
   * pending if the process ends before that.
   */
  readonly ready: Promise<string>;
  /** Resolves when the process has ended, for any reason. */
  readonly ended: Promise<ChildNodeEnd>;
  readonly #child: ChildProcessByStdio<Writable, Readable, Readable>;
  #lastWords = "";

  constructor(
    readonly plan: ChildNodePlan,
    node: ChildNodeProcess,
    /**
     * Called for each line that the process prints, on stdout or stderr, except for the line with which it reports that
     * it is `ready`.
     */
    onLine: (line: string) => void,
  ) {
    this.#child = spawn(node.command, [...node.args, ...plan.args], {
      env: node.env as NodeJS.ProcessEnv,
      stdio: ["pipe", "pipe", "pipe"],
      // The node gets a process group of its own, so that Ctrl-C reaches only this process, which then stops the node.
      // Otherwise a node of `kvorum dev` would get both Ctrl-C and that command's SIGTERM, and a second signal ends a
      // node at once instead of cleanly.
      detached: true,
    });
    this.#child.stdin.on("error", () => undefined);
    const { promise, resolve: announce } = Promise.withResolvers<string>();
    this.ready = promise;
    createInterface({ input: this.#child.stdout }).on("line", (line) => {
      if (line.startsWith("ready")) announce(line);
      else onLine(line);
    });
    createInterface({ input: this.#child.stderr }).on("line", (line) => {
      this.#lastWords = line;
      onLine(line);
    });
    this.ended = new Promise((resolve) => {
      this.#child.on("error", (error) => resolve({ how: "not started", code: null, lastWords: error.message }));
      this.#child.on("close", (code, signal) => {
        resolve({ how: signal ?? `exit code ${code ?? "unknown"}`, code, lastWords: this.#lastWords });
      });
    });
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /**
   * Stops the node cleanly by closing its stdin, which works only if it was started with `--exit-with-parent`. A signal
   * is not used, because systemd may have signalled all processes of the service already, and a node that gets a second
   * signal exits at once instead of finishing its clean stop.
   */
  stop(): void {
    this.#child.stdin.end();
  }

  kill(signal: "SIGTERM" | "SIGKILL"): void {
    this.#child.kill(signal);
  }
}

/**
 * The seeds (the addresses through which it joins) of the node at `index`, among all nodes that one command runs. Until
 * the cluster is bootstrapped (`isFounded`), the first node has none, so it bootstraps the cluster, and the others join
 * it. Afterwards each node has all others as seeds, so that one that has lost its data directory joins them instead of
 * bootstrapping a second cluster.
 */
export function seedsAmong(peers: readonly string[], index: number, isFounded: boolean): readonly string[] {
  if (isFounded) return peers.filter((_, other) => other !== index);
  return index === 0 ? [] : peers.slice(0, 1);
}

/**
 * Whether the node ended for a reason that a restart cannot fix: a wrong configuration, or a fault of its data
 * directory or storage.
 */
export function isForGood({ code }: ChildNodeEnd): boolean {
  return code === exitCodes.usage || code === exitCodes.storage;
}

/**
 * The error with which the parent command fails because a node's process has ended. If a restart cannot help (wrong
 * configuration, or a storage fault), it has the node's own exit code, so that systemd does not restart the parent
 * either. Otherwise it has the general code for a failure.
 */
export function nodeFailed(name: string, when: string, end: ChildNodeEnd): CliError {
  const exit: ExitCode = isForGood(end) ? (end.code as ExitCode) : exitCodes.failed;
  const detail = `${name} ended${when}: ${end.lastWords || end.how}`;
  return new CliError(exit, { type: "urn:kvorum:node-failed", title: "A node did not start", detail });
}
