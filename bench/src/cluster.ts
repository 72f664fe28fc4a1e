/** The one way in which benchmarks start Kvorum: a `kvorum start` process for each member, on free ports of this machine. */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { connect, type ConnectOptions, type Kvorum } from "@kvorum/client";
import { BENCH_BUCKET, prepareBucket } from "../../packages/server/dist/cli/bench/cluster-setup.js";
import { HttpClient } from "../../packages/server/dist/rest-client/http-client.js";
import { Child, scratchFolder } from "./child.js";
import { freePorts } from "./ports.js";
import { lookUntil, type Look } from "./until.js";

export const KVORUM = fileURLToPath(new URL("../../packages/server/bin/kvorum.js", import.meta.url));
/** Long enough to migrate or refill millions of keys. */
const DEADLINE_MS = 30 * 60_000;
const POLL_MS = 25;

export interface ClusterOptions {
  /** Further flags of `kvorum start`. */
  readonly flags?: readonly string[];
  /** With tokens and TLS. */
  readonly isSecure?: boolean;
  /** With DynamoDB's API. */
  readonly hasDynamodb?: boolean;
  /** A script to run in place of `kvorum`. */
  readonly program?: string;
  /** Flags of Node.js itself. */
  readonly nodeFlags?: readonly string[];
  /** Gets what the members log after their start. */
  readonly onLog?: (text: string) => void;
}

export interface ClusterDocument {
  readonly settled: boolean;
  readonly transfers: readonly unknown[];
  readonly members: readonly { readonly name: string; readonly status: string; readonly slow?: boolean }[];
}

export class Cluster {
  readonly folder = scratchFolder();
  readonly names: readonly string[];
  readonly #running = new Map<string, Child>();
  readonly #joinToken = `kvorum_${randomBytes(26).toString("hex")}`;

  private constructor(
    size: number,
    readonly basePort: number,
    readonly options: ClusterOptions,
  ) {
    this.names = Array.from({ length: size }, (_, i) => `n${i + 1}`);
  }

  /** A cluster whose members do not run yet. */
  static async plan(size: number, options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = new Cluster(size, await freePorts((options.hasDynamodb ? 3 : 2) * size), options);
    if (options.isSecure) {
      await runNode(KVORUM, "certs", "init", "--dir", join(cluster.folder, "certs"));
      await runNode(KVORUM, "certs", "node", ...cluster.names, "--dir", join(cluster.folder, "certs"));
    }
    return cluster;
  }

  /** Resolves when the cluster has settled, and all members know that `BENCH_BUCKET` is last-write-wins. */
  static async start(size: number, options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = await Cluster.plan(size, options);
    for (const name of cluster.names) await cluster.startNode(name);
    await cluster.settled();
    await prepareBucket(BENCH_BUCKET, cluster.urls, cluster.credentials());
    return cluster;
  }

  get urls(): readonly string[] {
    return this.names.map((name) => this.url(name));
  }

  get seeds(): readonly string[] {
    return this.names.map((name) => this.#address(name, 1));
  }

  get dynamodbPorts(): readonly number[] {
    return this.names.map((_, at) => this.basePort + 2 * this.names.length + at);
  }

  /** Of the members that run. */
  get pids(): readonly number[] {
    return [...this.#running.values()].map(({ pid }) => pid);
  }

  get lastWords(): string {
    return [...this.#running.values()].map(({ lastWords }) => lastWords).join("");
  }

  url(name = "n1"): string {
    return `${this.options.isSecure ? "https" : "http"}://${this.#address(name, 0)}`;
  }

  dataOf(name: string): string {
    return join(this.folder, name);
  }

  connect(): Promise<Kvorum> {
    return connect(this.seeds, { name: "bench", ...this.credentials() });
  }

  async startNode(name: string): Promise<Child> {
    const { flags = [], nodeFlags = [], isSecure, hasDynamodb, program = KVORUM } = this.options;
    const args = [
      "start",
      "--name",
      name,
      "--data",
      this.dataOf(name),
      ...flags,
      "--http",
      this.#address(name, 0),
      "--listen",
      this.#address(name, 1),
      ...(hasDynamodb ? ["--dynamodb", `127.0.0.1:${this.dynamodbPorts[this.names.indexOf(name)]}`] : []),
      ...(name === "n1" ? [] : ["--seeds", this.#address("n1", 1)]),
      ...(isSecure ? ["--auth", "--join-token", this.#joinToken, "--tls", join(this.folder, "certs", name)] : []),
    ];
    const child = await Child.start(name, program, args, DEADLINE_MS, nodeFlags);
    child.onWords = this.options.onLog;
    this.#running.set(name, child);
    return child;
  }

  /** Stops these members, or all. Their folders stay. */
  async stop(names = this.names, signal?: NodeJS.Signals): Promise<void> {
    await Promise.all(names.map(async (name) => this.#running.get(name)?.stop(signal)));
    for (const name of names) this.#running.delete(name);
  }

  /** Waits until every running member sees the others up and no partition moves. */
  settled(pollMs = POLL_MS): Promise<void> {
    const isSettled = ({ settled, transfers, members }: ClusterDocument): boolean => {
      const up = members.filter(({ name, status }) => status === "up" && this.#running.has(name));
      return settled && transfers.length === 0 && up.length >= this.#running.size;
    };
    return this.#allSee("a settled cluster", isSettled, pollMs);
  }

  seenDown(name: string): Promise<void> {
    return this.#allSee(`${name} down`, ({ members }) =>
      members.some((member) => member.name === name && member.status === "down"),
    );
  }

  /** With `posted`, the request is a POST. */
  async json<T>(name: string, path: string, posted?: object): Promise<T> {
    const http = new HttpClient(this.url(name), { ...this.credentials(), connections: 1, silenceMs: DEADLINE_MS });
    const request =
      posted === undefined
        ? ({ method: "GET", path } as const)
        : ({ method: "POST", path, body: Buffer.from(JSON.stringify(posted)) } as const);
    const { status, body } = await http.send(request).finally(() => http.close());
    if (status >= 300) throw new Error(`${name} answered ${status} to ${path}`);
    return JSON.parse(body.toString()) as T;
  }

  async #allSee(what: string, isSeen: (document: ClusterDocument) => boolean, pollMs = POLL_MS): Promise<void> {
    for (const name of this.#running.keys()) {
      await until(`${name} sees ${what}`, async () => isSeen(await this.json(name, "/v1/cluster")), pollMs);
    }
  }

  #address(name: string, api: 0 | 1): string {
    return `127.0.0.1:${this.basePort + 2 * this.names.indexOf(name) + api}`;
  }

  credentials(): Pick<ConnectOptions, "tls"> & { readonly token?: string } {
    if (!this.options.isSecure) return {};
    const read = (...path: string[]): string => readFileSync(join(this.folder, ...path), "utf8");
    return { token: read("n1", "admin-token").trim(), tls: { ca: read("certs", "ca.crt") } };
  }
}

/** Runs Node.js to its end. */
export function runNode(...args: readonly string[]): Promise<{ stdout: string; stderr: string }> {
  return promisify(execFile)(process.execPath, args, { maxBuffer: Infinity });
}

/** Checks often, because some waiting times are measured. */
export function until<T>(what: string, look: Look<T>, pollMs = POLL_MS): Promise<T> {
  return lookUntil(what, look, { deadlineMs: DEADLINE_MS, pauseMs: pollMs, pauseMsMax: pollMs });
}
