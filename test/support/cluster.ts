/**
 * Clusters of real nodes for one test file, each in its own folder: started, settled, their logs printed when a test fails, and deleted afterwards.
 */
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach } from "vitest";
import { isLong } from "../../packages/core/test/counts.js";
import type { Host } from "./netns.js";
import { freePort, KvorumNode } from "./node.js";
import { kvorum } from "./program.js";
import { until } from "./until.js";

export interface ClusterView {
  readonly cluster: string;
  readonly node: string;
  readonly partitions: number;
  readonly settled: boolean;
  readonly members: readonly {
    readonly name: string;
    readonly address: string;
    readonly http: string;
    readonly zone: string;
    readonly weight?: number;
    readonly status: string;
    readonly ownership: number;
    readonly hints: number;
  }[];
  readonly transfers: readonly unknown[];
}

export interface ClusterOptions {
  readonly count?: number;
  /** Flags of every node. */
  readonly flags?: readonly string[];
  /** Opens the DynamoDB API on every node. */
  readonly hasDynamodb?: boolean;
  /** The beginning of the nodes' names, to tell two clusters of one file apart. */
  readonly prefix?: string;
  /** A machine for each node, by its name; without it all run on this one. */
  readonly hosts?: readonly Host[];
  /** Environment variables for the node `name`, in addition to this process's own. */
  readonly env?: (name: string) => Readonly<Record<string, string>>;
  /** Use TLS, with certificates that `kvorum certs` makes. */
  readonly isSecure?: boolean;
  /** Another build of the program than the one under test. */
  readonly program?: string;
  /** Keeps the default number of partitions in the short run too. */
  readonly hasAllPartitions?: boolean;
}

const LOG_LINES_SHOWN = 60;
/** Fast gossip, so that tests wait less for membership and settings to spread. */
const QUICK = ["--gossip-interval", "200ms"];
/** Moving the default 256 partitions takes a quarter of a founding. The long run and the contract's tests have them all. */
const FEW_PARTITIONS = ["--partitions", "64"];

export class Cluster {
  #hasDynamodb = false;
  readonly nodes: KvorumNode[] = [];

  private constructor(
    readonly folder: string,
    readonly flags: readonly string[],
    readonly hosts: readonly Host[],
    readonly env: ClusterOptions["env"],
    readonly isSecure: boolean,
    readonly program: string | undefined,
  ) {}

  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const { count = 3, flags = [], prefix = "n", hosts = [], env, isSecure = false, program } = options;
    const folder = await mkdtemp(join(tmpdir(), "kvorum-outside-"));
    const partitions = isLong || options.hasAllPartitions === true ? [] : FEW_PARTITIONS;
    const cluster = new Cluster(folder, [...QUICK, ...partitions, ...flags], hosts, env, isSecure, program);
    cluster.#hasDynamodb = options.hasDynamodb === true;
    try {
      if (isSecure) await cluster.certify("init");
      if (isSecure) await cluster.certify("node", ...Array.from({ length: count }, (_, at) => `${prefix}${at + 1}`));
      for (let i = 1; i <= count; i++) await cluster.plan(`${prefix}${i}`);
      await Promise.all(cluster.nodes.map((node) => node.start()));
      if (flags.includes("--auth")) await cluster.useToken();
      await cluster.settled();
      return cluster;
    } catch (error) {
      cluster.show();
      await cluster.destroy();
      throw error;
    }
  }

  /** Creates a node without starting it: the first one founds the cluster, the others join through it. */
  async plan(name: string): Promise<KvorumNode> {
    const first = this.nodes[0];
    const host = this.hosts.find((each) => each.name === name);
    const node = new KvorumNode({
      name,
      ...(host && { host: host.address, wrapper: host.enter }),
      data: join(this.folder, name),
      httpPort: await freePort(),
      peerPort: await freePort(),
      dynamodbPort: this.#hasDynamodb ? await freePort() : undefined,
      seeds: first === undefined ? [] : [first.peer],
      flags: [...this.flags, ...(this.isSecure ? ["--tls", join(this.folder, "certs", name)] : [])],
      ...(this.env && { env: this.env(name) }),
      program: this.program,
    });
    if (this.isSecure) node.http.secure({ ca: await readFile(this.authority) });
    this.nodes.push(node);
    return node;
  }

  /** The certificate of the authority that all nodes trust. */
  get authority(): string {
    return join(this.folder, "certs", "ca.crt");
  }

  /** Makes the authority, or certificates, each in a folder of its name beside the authority. */
  async certify(action: "init" | "node" | "client", ...names: readonly string[]): Promise<void> {
    const dir = join(this.folder, "certs");
    const { code, stderr } = await kvorum(["certs", action, ...names, "--dir", dir]);
    if (code !== 0) throw new Error(stderr);
  }

  /** Sends the first administrator's token with all requests. */
  async useToken(): Promise<void> {
    const token = (await readFile(join(this.node(0).options.data, "admin-token"), "utf8")).trim();
    for (const node of this.nodes) node.http.token = token;
  }

  node(index: number): KvorumNode {
    const node = this.nodes[index];
    if (node === undefined) throw new Error(`there is no node ${index}`);
    return node;
  }

  get running(): KvorumNode[] {
    return this.nodes.filter((node) => node.isRunning);
  }

  /** Waits until every running node considers all of them up and the cluster settled, and has a connection to each. */
  async settled(): Promise<void> {
    const names = this.running.map(({ name }) => name);
    await this.#agree(names);
    // A node can be known as up before it is connected: members dial a returned node only after a pause.
    for (const node of this.running.length === this.nodes.length ? this.running : []) {
      await until(`${node.name} reaches all replicas`, async () => {
        const reply = await node.http.get("/v1/kv/nothing/here?r=all");
        if (reply.status === 404) return true;
        throw new Error(`${reply.status} ${reply.body.toString()}`);
      });
    }
  }

  async #agree(names: readonly string[]): Promise<void> {
    for (const node of this.running) {
      await until(`${node.name} sees ${names.join(", ")} up and settled`, async () => {
        const { settled, members } = await node.http.json<ClusterView>("/v1/cluster");
        const up = members.filter(({ status }) => status === "up").map(({ name }) => name);
        if (settled && names.every((name) => up.includes(name))) return true;
        throw new Error(JSON.stringify({ settled, members }));
      });
    }
  }

  /** Waits until every node in `by` sees the member `name` with this status. */
  async sees(name: string, status: string, by: readonly KvorumNode[] = this.running): Promise<void> {
    for (const node of by) {
      await until(`${node.name} sees ${name} ${status}`, async () => {
        const { members } = await node.http.json<ClusterView>("/v1/cluster");
        return members.some((member) => member.name === name && member.status === status);
      });
    }
  }

  show(): void {
    for (const { name, log } of this.nodes) {
      console.error(`── ${name}\n${log.slice(-LOG_LINES_SHOWN).join("\n")}`);
    }
  }

  async destroy(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.discard()));
    await rm(this.folder, { recursive: true, force: true });
  }
}

/** Like {@link useCluster}, with tokens and TLS if `KVORUM_TEST_SECURE` is set. test/run.mjs runs the contract's tests both ways. */
export function useContractCluster(options: ClusterOptions = {}): () => Cluster {
  if (process.env["KVORUM_TEST_SECURE"] === undefined) return useCluster({ ...options, hasAllPartitions: true });
  const flags = [...(options.flags ?? []), "--auth", "--join-token", `kvorum_${"1f".repeat(26)}`];
  return useCluster({ ...options, flags, isSecure: true, hasAllPartitions: true });
}

/** Starts one cluster for all tests of the calling file or block. */
export function useCluster(options: ClusterOptions = {}): () => Cluster {
  let cluster: Cluster | undefined;
  beforeAll(async () => {
    cluster = await Cluster.start(options);
  });
  beforeEach(({ onTestFailed }) => onTestFailed(() => cluster?.show()));
  afterAll(() => cluster?.destroy());
  return () => {
    if (cluster === undefined) throw new Error("the cluster has not been started");
    return cluster;
  };
}
