/** What the other replicating stores have in common. They run as installed, with three replicas. */
import { connect } from "node:net";
import { KvorumError } from "@kvorum/client";
import type { Target } from "../../../packages/server/dist/cli/bench/load.js";
import { Child, isOnPath, scratchFolder, type RunOptions } from "../child.js";
import { freePorts } from "../ports.js";
import { rows, type RowName } from "../rows.js";
import { lookUntil } from "../until.js";
import { orderOf, targetOfCall, type Order } from "./documents.js";
import { filledOnce, serversOf, type System, type SystemOptions } from "./system.js";

export type PeerName = "redis" | "nats" | "etcd" | "mongodb" | "postgres";

/** What the benchmark needs from a store's client library. */
export interface PeerClient {
  get(key: string): Promise<Uint8Array | null | undefined>;
  put(key: string, value: Buffer): Promise<unknown>;
}

/** The same for a store of documents. A read or a change resolves with the document. */
export interface DocumentClient {
  insert(key: string, order: Order): Promise<unknown>;
  get(key: string): Promise<unknown>;
  setStatus(key: string, status: string): Promise<unknown>;
  addVisit(key: string): Promise<unknown>;
}

export interface Peer {
  readonly name: PeerName;
  readonly about: string;
  /** The program, which must be on the PATH. */
  readonly program: string;
  /** The npm package of the client, if it needs one. Kvorum does not depend on it: install it with `npm install --no-save`. */
  readonly library?: string;
  readonly processes: number;
  readonly runOptions?: RunOptions;
  /** The arguments of process `i`, with its files below `folder`. */
  args(i: number, base: number, folder: string): readonly string[] | Promise<readonly string[]>;
  connect(base: number): Promise<PeerClient | DocumentClient>;
}

const PATIENCE = { deadlineMs: 30_000, pauseMs: 50, pauseMsMax: 500 };

export function isInstalled({ program }: Peer): boolean {
  return isOnPath(program);
}

export function hasLibrary({ library }: Peer): boolean {
  try {
    if (library !== undefined) import.meta.resolve(library);
    return true;
  } catch {
    return false;
  }
}

/** Resolves when all servers listen. `base` is the first one's port. */
export async function startServers(peer: Peer): Promise<{ readonly base: number; readonly children: Child[] }> {
  const { name, processes } = peer;
  const base = await freePorts();
  const folder = scratchFolder();
  const children: Child[] = [];
  for (let i = 0; i < processes; i++) {
    children.push(Child.run(`${name} ${i}`, peer.program, await peer.args(i, base, folder), peer.runOptions));
  }
  for (let i = 0; i < processes; i++)
    await lookUntil(`${name} listens on ${base + i}`, () => isOpen(base + i), PATIENCE);
  return { base, children };
}

export async function startPeer(peer: Peer, options: SystemOptions): Promise<System> {
  const { name, about } = peer;
  const { base, children } = await startServers(peer);
  const client = await peer.connect(base);
  const prepare = "insert" in client ? documentRowsOf(name, client, options) : plainRowsOf(name, client, options);
  return { name, about, servers: serversOf(children), prepare };
}

function plainRowsOf(name: string, client: PeerClient, options: SystemOptions): System["prepare"] {
  const filled = filledOnce(name, targetOf(client, options.valueBytes), options);
  return async (row) => (rows[row].isPlain ? filled() : undefined);
}

function documentRowsOf(name: string, client: DocumentClient, options: SystemOptions): System["prepare"] {
  const first = orderOf(options.valueBytes);
  const insert = targetOfCall((key) => client.insert(key, first));
  const filled = filledOnce(name, insert, options);
  let step = 0;
  const calls: Partial<Record<RowName, (key: string) => Promise<unknown>>> = {
    "document-get": (key) => client.get(key),
    "document-patch": (key) => client.setStatus(key, `step ${++step}`),
    "document-increment": (key) => client.addVisit(key),
  };
  return async (row) => {
    const call = calls[row];
    return call && filled().then(() => targetOfCall((key) => asked(call(key))));
  };
}

/** The load generator counts only errors of this class as failed requests. */
async function asked<T>(answer: Promise<T>): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    throw new KvorumError("unreachable", error instanceof Error ? error.message : String(error));
  }
}

/** Loads a client library. Its type is unknown here; each store casts it. */
export function load(library: string): Promise<unknown> {
  return import(library);
}

function targetOf(client: PeerClient, valueBytes: number): Target {
  const read = async (key: string): Promise<void> => {
    const value = await asked(client.get(key));
    if (value?.length !== valueBytes) throw new KvorumError("not-found", `${key} is not what was loaded`);
  };
  const update = async (key: string, value: Uint8Array): Promise<void> => {
    await asked(client.put(key, Buffer.from(value.buffer, value.byteOffset, value.length)));
  };
  return { read, update, modify: (key, value) => read(key).then(() => update(key, value)) };
}

export function isOpen(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: "127.0.0.1" }, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", () => resolve(false));
  });
}
