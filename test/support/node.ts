/// <reference types="node" />
/** One real node: a `kvorum start` that can be stopped, killed and restarted on its folder. It runs in a host (node-host.ts), or as a process. */
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { createInterface } from "node:readline";
import { Http } from "./http.js";
import { fitsHost, HostedNode, WORKER } from "./node-host.js";
import { spawnKvorum } from "./program.js";
import { until } from "./until.js";

export interface NodeOptions {
  readonly name: string;
  readonly data: string;
  /** The address of its machine; this machine's loopback address by default. */
  readonly host?: string;
  readonly httpPort: number;
  readonly peerPort: number;
  readonly dynamodbPort?: number | undefined;
  readonly seeds?: readonly string[];
  readonly flags?: readonly string[];
  /** Replaces all arguments that would follow from the options above. */
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly wrapper?: readonly string[];
  /** Another build of the program than the one under test. */
  readonly program?: string | undefined;
  /** Gives this node a process of its own, as `useProcesses` does for a whole file. */
  readonly isProcess?: boolean;
}

type Child = ChildProcessWithoutNullStreams | HostedNode;

const LOOPBACK = "127.0.0.1";
const LOG_LINES_MAX = 3_000;

export class KvorumNode {
  readonly http: Http;
  /** The last lines of its output, which are printed when a test fails. */
  readonly log: string[] = [];
  #child: Child | undefined;
  #isReady = false;

  constructor(public options: NodeOptions) {
    this.http = new Http(options.host ?? LOOPBACK, options.httpPort);
  }

  get name(): string {
    return this.options.name;
  }

  get peer(): string {
    return `${this.http.host}:${this.options.peerPort}`;
  }

  /** The URL of DynamoDB's API, in a cluster with `hasDynamodb`. */
  get dynamodb(): string {
    return `${this.options.flags?.includes("--tls") ? "https" : "http"}://${this.http.host}:${this.options.dynamodbPort}`;
  }

  get args(): readonly string[] {
    if (this.options.args !== undefined) return this.options.args;
    const { name, data, httpPort, dynamodbPort, seeds = [], flags = [] } = this.options;
    const addresses = ["--http", `${this.http.host}:${httpPort}`, "--listen", this.peer];
    if (dynamodbPort !== undefined) addresses.push("--dynamodb", `${this.http.host}:${dynamodbPort}`);
    const joining = seeds.length > 0 ? ["--seeds", seeds.join(",")] : [];
    // The machines of a test are network namespaces, which no other process reaches.
    const open = this.http.host === LOOPBACK ? [] : ["--insecure"];
    return ["start", "--name", name, "--data", data, ...addresses, ...joining, ...open, ...flags];
  }

  get pid(): number {
    const pid = this.#child?.pid;
    if (pid === undefined) throw new Error(`${this.name} is not running`);
    return pid;
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  /** Starts the process, and returns once it has printed `ready`. */
  async start(options: Partial<NodeOptions> = {}): Promise<void> {
    if (this.#child !== undefined) throw new Error(`${this.name} is running already`);
    this.options = { ...this.options, ...options };
    this.#isReady = false;
    const child =
      this.options.isProcess !== true && fitsHost(this.name, this.args, this.options)
        ? new HostedNode(this.args, this.options.env)
        : spawnKvorum(this.args, this.options);
    this.#child = child;
    this.#listen(child);
    await until(`${this.name} is ready`, () => {
      if (this.#child !== child) throw new Error(`${this.name} ended: ${this.log.slice(-3).join(" / ")}`);
      return this.#isReady;
    });
  }

  /** Ends the process as a power failure would, without warning. */
  kill(): Promise<number | null> {
    return this.#end("SIGKILL");
  }

  /** Ends the process with SIGTERM, and returns its exit code. */
  stop(): Promise<number | null> {
    return this.#end("SIGTERM");
  }

  /** Ends the node in the quickest way, after its test. */
  async discard(): Promise<void> {
    this.http.close();
    await (this.#child instanceof HostedNode ? this.stop() : this.kill());
  }

  /** Resolves with the exit code once the process ends by itself. */
  async ended(): Promise<number | null> {
    const child = this.#child;
    if (child === undefined) return null;
    const [code] = (await once(child, "exit")) as [number | null];
    return code;
  }

  async #end(signal: NodeJS.Signals): Promise<number | null> {
    const child = this.#child;
    if (child === undefined) return null;
    const ended = this.ended();
    child.kill(signal);
    const code = await ended;
    this.http.close();
    return code;
  }

  #listen(child: Child): void {
    createInterface({ input: child.stdout }).on("line", (line) => {
      if (line.startsWith("ready")) this.#isReady = true;
      this.#say(line);
    });
    createInterface({ input: child.stderr }).on("line", (line) => this.#say(line));
    child.once("exit", (code, signal) => {
      this.#child = undefined;
      this.#say(`[ended with ${signal ?? `exit code ${code}`}]`);
    });
  }

  #say(line: string): void {
    this.log.push(line);
    if (this.log.length > LOG_LINES_MAX) this.log.shift();
  }
}

/**
 * A port is free between its choice and its node's start, and while the node is down. So each of Vitest's three workers has ports of
 * its own. All lie below those of the benchmarks, and those that the system gives to outgoing connections.
 */
const PORTS_EACH = 2_300;
const PORTS_FROM = 10_240 + PORTS_EACH * WORKER;
const PORTS_TO = PORTS_FROM + PORTS_EACH;
const taken = new Set<number>();

/** A port without a listener. Chosen at random, since another run of the tests may choose ports too. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = PORTS_FROM + Math.floor(Math.random() * (PORTS_TO - PORTS_FROM));
    if (taken.has(port) || !(await isFree(port))) continue;
    taken.add(port);
    return port;
  }
}

/** The first of `span` consecutive free ports. */
export async function freePortBase(span: number): Promise<number> {
  for (;;) {
    const base = PORTS_FROM + Math.floor(Math.random() * (PORTS_TO - PORTS_FROM - span));
    const ports = Array.from({ length: span }, (_, i) => base + i);
    if (ports.some((port) => taken.has(port))) continue;
    const free = await Promise.all(ports.map(isFree));
    if (!free.every(Boolean)) continue;
    for (const port of ports) taken.add(port);
    return base;
  }
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
