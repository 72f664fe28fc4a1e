/** The other stores: how each is started with three comparable replicas, and how its client is used. */
import { execFile } from "node:child_process";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { lookUntil } from "../until.js";
import { etcdClient } from "./etcd-client.js";
import { startReplicaSet } from "./mongodb-client.js";
import { load, type DocumentClient, type Peer, type PeerClient } from "./peer.js";
import { postgres } from "./postgres.js";

const run = promisify(execFile);
const PATIENCE = { deadlineMs: 60_000, pauseMs: 200, pauseMsMax: 1_000 };
const NODES = [0, 1, 2] as const;

interface RedisClient {
  getBuffer(key: string): Promise<Uint8Array | null>;
  pipeline(): {
    set(key: string, value: Buffer): { call(...words: (string | number)[]): { exec(): Promise<RedisReply[]> } };
  };
  once(event: "ready" | "error", listener: (error?: Error) => void): void;
}
type RedisReply = readonly [error: Error | null, result: unknown];
interface RedisLibrary {
  readonly Cluster: new (nodes: readonly { readonly host: string; readonly port: number }[]) => RedisClient;
}

/** `WAIT` blocks its whole connection, so several are used. */
const REDIS_CLIENTS = 16;

const redis: Peer = {
  name: "redis",
  program: "redis-server",
  library: "ioredis",
  processes: 6,
  about: "Redis Cluster, 3 masters and 3 replicas, SET then WAIT 1; a write is in 2 memories",
  async args(i, base, folder) {
    const dir = join(folder, String(i));
    await mkdir(dir);
    const cluster = ["--cluster-enabled", "yes", "--cluster-config-file", "nodes.conf"];
    const log = ["--save", "", "--appendonly", "yes", "--appendfsync", "everysec"];
    return ["--port", String(base + i), "--bind", "127.0.0.1", "--dir", dir, ...cluster, ...log];
  },
  async connect(base) {
    const { Cluster } = (await load("ioredis")) as RedisLibrary;
    const nodes = Array.from({ length: 6 }, (_, i) => `127.0.0.1:${base + i}`);
    await run("redis-cli", ["--cluster", "create", ...nodes, "--cluster-replicas", "1", "--cluster-yes"]);
    const clients = Array.from({ length: REDIS_CLIENTS }, () => new Cluster([{ host: "127.0.0.1", port: base }]));
    await Promise.all(clients.map((client) => new Promise<void>((resolve) => client.once("ready", () => resolve()))));
    let turn = 0;
    const next = (): RedisClient => clients[turn++ % clients.length] as RedisClient;
    const put = async (key: string, value: Buffer): Promise<void> => {
      const [set, waited] = await next().pipeline().set(key, value).call("WAIT", 1, 1000).exec();
      const error = set?.[0] ?? waited?.[0];
      if (error) throw error;
      if (Number(waited?.[1]) < 1) throw new Error("not replicated");
    };
    // Replicas join after the masters have formed the cluster.
    await lookUntil("the replicas of Redis follow", () => put("first", Buffer.from("1")).then(() => true), PATIENCE);
    return { get: (key) => next().getBuffer(key), put };
  },
};

interface NatsBucket {
  get(key: string): Promise<{ readonly value: Uint8Array } | null>;
  put(key: string, value: Buffer): Promise<unknown>;
}
interface NatsConnection {
  jetstream(options: object): { readonly views: { kv(name: string, options?: object): Promise<NatsBucket> } };
}
interface NatsLibrary {
  connect(options: { readonly servers: string }): Promise<NatsConnection>;
}

const nats: Peer = {
  name: "nats",
  program: "nats-server",
  library: "nats",
  processes: 3,
  about: "NATS JetStream KV, 3 replicas on file storage; a write is in 2 memories",
  async args(i, base, folder) {
    const file = join(folder, `n${i}.conf`);
    const routes = NODES.map((node) => `"nats://127.0.0.1:${base + 10 + node}"`).join(", ");
    const lines = [
      `server_name: n${i}`,
      `listen: 127.0.0.1:${base + i}`,
      `jetstream { store_dir: "${join(folder, `n${i}`)}" }`,
      `cluster { name: bench, listen: 127.0.0.1:${base + 10 + i}, routes: [${routes}] }`,
    ];
    await writeFile(file, lines.join("\n"));
    return ["-c", file];
  },
  async connect(base) {
    const library = (await load("nats")) as NatsLibrary;
    const connections = await Promise.all(NODES.map((i) => library.connect({ servers: `127.0.0.1:${base + i}` })));
    const options = { replicas: 3, history: 1, storage: "file" };
    const made = (connection: NatsConnection): Promise<NatsBucket> =>
      connection.jetstream({ timeout: 10_000 }).views.kv("bench", options);
    // The servers must first choose a leader.
    await lookUntil("NATS makes a bucket", () => made(connections[0] as NatsConnection), PATIENCE);
    const buckets = await Promise.all(connections.map(made));
    let turn = 0;
    const next = (): NatsBucket => buckets[turn++ % buckets.length] as NatsBucket;
    return {
      get: async (key) => (await next().get(key))?.value,
      put: (key, value) => next().put(key, value),
    };
  },
};

export const etcd: Peer = {
  name: "etcd",
  program: "etcd",
  processes: 3,
  about: "etcd, 3 members; a write is flushed on 2 disks, a read is linearizable",
  args: (i, base, folder) => etcdArgs(i, base, folder, NODES),
  async connect(base): Promise<PeerClient> {
    const leader = await lookUntil("etcd has a leader", () => etcdLeader(base, NODES), PATIENCE);
    return etcdClient(etcdUrls(base, leader).client);
  },
};

/** For at most ten members. */
export function etcdUrls(base: number, i: number): Readonly<Record<"client" | "peer", string>> {
  return { client: `http://127.0.0.1:${base + i}`, peer: `http://127.0.0.1:${base + 10 + i}` };
}

export function etcdArgs(i: number, base: number, folder: string, nodes: readonly number[]): string[] {
  const { client, peer } = etcdUrls(base, i);
  const members = nodes.map((node) => `n${node}=${etcdUrls(base, node).peer}`).join(",");
  const own = ["--name", `n${i}`, "--data-dir", join(folder, `n${i}`), "--initial-cluster", members];
  const clients = ["--listen-client-urls", client, "--advertise-client-urls", client];
  return [...own, ...clients, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer];
}

export async function etcdLeader(base: number, nodes: readonly number[]): Promise<number | undefined> {
  for (const i of nodes) {
    const metrics = await (await fetch(`${etcdUrls(base, i).client}/metrics`)).text();
    if (/^etcd_server_is_leader 1$/m.test(metrics)) return i;
  }
  return undefined;
}

export const mongodb: Peer = {
  name: "mongodb",
  program: "mongod",
  library: "mongodb",
  processes: 3,
  about: "MongoDB, a replica set of 3; a write is in 2 journals, a read is a majority read at the primary",
  async args(i, base, folder) {
    const dir = join(folder, String(i));
    await mkdir(dir, { recursive: true });
    const address = ["--bind_ip", "127.0.0.1", "--port", String(base + i), "--nounixsocket"];
    // Under full load most requests would be logged as slow.
    return [...address, "--dbpath", dir, "--replSet", "bench", "--slowms", "60000"];
  },
  async connect(base): Promise<DocumentClient> {
    const client = await startReplicaSet(base, NODES);
    const orders = client.db("bench").collection("orders");
    const change = async (_id: string, update: object): Promise<unknown> =>
      (await orders.findOneAndUpdate({ _id }, update, { returnDocument: "after" })) ?? undefined;
    return {
      insert: (_id, order) => orders.insertOne({ _id, ...order }),
      get: async (_id) => (await orders.findOne({ _id })) ?? undefined,
      setStatus: (key, status) => change(key, { $set: { status } }),
      addVisit: (key) => change(key, { $inc: { visits: 1 } }),
    };
  },
};

export const peers: readonly Peer[] = [redis, nats, etcd, mongodb, postgres];
