/// <reference lib="esnext.disposable" preserve="true" />
/**
 * A real cluster on this machine for the tests of applications: one process for each node, on free ports, with data in
 * a temporary directory.
 */
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ConnectOptions, Kvorum } from "@kvorum/client";
import { TOKEN_BYTES, tokenText } from "@kvorum/core/client";
import { ADMIN_TOKEN_FILE } from "../storage/data-folder/member-key.js";
import { ClusterNode } from "./cluster-node.js";
import { reservePorts, type ReservedPorts } from "./reserved-ports.js";

export interface StartClusterOptions {
  /**
   * Further flags of `kvorum start` for all nodes, such as `["--hint-ttl", "10s"]`. With `--auth`, the cluster has a
   * `token`.
   */
  readonly flags?: readonly string[] | undefined;
  /**
   * How many milliseconds the nodes may take to form a cluster once they run, also in each later call of `settled`
   * (default 60,000).
   */
  readonly timeout?: number | undefined;
}

/** Flags for all nodes: a short gossip interval, so that tests wait less. */
const QUICK = ["--gossip-interval", "200ms"];
const TIMEOUT_MS = 60_000;

export class LocalCluster implements AsyncDisposable {
  readonly #nodes: ClusterNode[] = [];
  readonly #ports: ReservedPorts[] = [];
  readonly #folder: string;
  readonly #flags: readonly string[];
  readonly #timeoutMs: number;

  /** @internal Use {@link startCluster}. */
  constructor(folder: string, flags: readonly string[], timeoutMs: number) {
    this.#folder = folder;
    const needsJoinToken = flags.includes("--auth") && !flags.some((flag) => flag.startsWith("--join-token"));
    const joining = needsJoinToken ? ["--join-token", tokenText(randomBytes(TOKEN_BYTES))] : [];
    this.#flags = [...QUICK, ...flags, ...joining];
    this.#timeoutMs = timeoutMs;
  }

  get nodes(): readonly ClusterNode[] {
    return this.#nodes;
  }

  /** The peer addresses of all nodes, for `connect`. */
  get seeds(): readonly string[] {
    return this.nodes.map(({ address }) => address);
  }

  /** The URLs of the HTTP API on all nodes. */
  get urls(): readonly string[] {
    return this.nodes.map(({ http }) => `http://${http}`);
  }

  /** The URLs of the DynamoDB API on all nodes, for the `endpoint` of an AWS SDK. */
  get dynamodbUrls(): readonly string[] {
    return this.nodes.map(({ dynamodb }) => `http://${dynamodb}`);
  }

  /**
   * The administrator's token, if the flags include `--auth`. The cluster's `connect` uses it unless its options name
   * another token.
   */
  get token(): string | undefined {
    if (!this.#flags.includes("--auth")) return undefined;
    return readFileSync(join(this.#folder, "n1", ADMIN_TOKEN_FILE), "utf8").trim();
  }

  /**
   * Starts another node, which joins the cluster. Resolves when it accepts requests. Its share of the data may still be
   * moving: call `settled` to wait for that.
   */
  async add(): Promise<ClusterNode> {
    const [node] = await this.plan(1);
    await node?.start();
    return node as ClusterNode;
  }

  /**
   * @internal Prepares `count` nodes without starting them. The cluster's first node bootstraps it, and each later one
   * gets the earlier nodes as its seeds.
   */
  async plan(count: number): Promise<ClusterNode[]> {
    const reserved = await Promise.all(Array.from({ length: count }, () => reservePorts()));
    this.#ports.push(...reserved);
    return reserved.map((ports) => {
      const http = `127.0.0.1:${ports.http}`;
      const address = `127.0.0.1:${ports.peer}`;
      const dynamodb = `127.0.0.1:${ports.dynamodb}`;
      const name = `n${this.#nodes.length + 1}`;
      const seeds = this.#nodes.length === 0 ? [] : ["--seeds", this.seeds.join(",")];
      const own = ["--name", name, "--data", join(this.#folder, name), "--http", http, "--listen", address];
      const args = [...own, "--dynamodb", dynamodb, ...seeds, ...this.#flags];
      const node = new ClusterNode({ name, address, http, dynamodb, args });
      this.#nodes.push(node);
      return node;
    });
  }

  async connect(options: ConnectOptions = {}): Promise<Kvorum> {
    const { connect } = await import("@kvorum/client");
    return connect(this.seeds, { token: this.token, ...options });
  }

  /**
   * Resolves when every running node reports that no data is moving, sees at least as many members up as there are
   * running nodes, and can read with a quorum. It rejects if that takes longer than the cluster's `timeout`.
   */
  async settled(): Promise<void> {
    const urls = this.nodes.filter(({ running }) => running).map(({ http }) => `http://${http}`);
    const { untilServing } = await import("../cli/processes/dev-serving.js");
    if (await untilServing(urls, this.#timeoutMs, this.token)) return;
    throw new Error(`the nodes at ${urls.join(", ")} did not settle as one cluster within ${this.#timeoutMs} ms`);
  }

  /** Kills all nodes and deletes their data. */
  async close(): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.kill()));
    for (const ports of this.#ports.splice(0)) ports.release();
    await rm(this.#folder, { recursive: true, force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** Starts `count` nodes. Resolves when they accept requests as one cluster. */
export async function startCluster(count = 3, options: StartClusterOptions = {}): Promise<LocalCluster> {
  const { flags = [], timeout = TIMEOUT_MS } = options;
  if (!Number.isInteger(count) || count < 1) throw new RangeError(`a cluster has at least one node, not ${count}`);
  const folder = await mkdtemp(join(tmpdir(), "kvorum-test-"));
  const cluster = new LocalCluster(folder, flags, timeout);
  try {
    const nodes = await cluster.plan(count);
    await Promise.all(nodes.map((node) => node.start()));
    await cluster.settled();
    return cluster;
  } catch (error) {
    await cluster.close();
    throw error;
  }
}
