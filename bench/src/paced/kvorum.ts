/** Kvorum with its defaults, its buckets, and a caller for each of its interfaces. */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type * as Client from "@kvorum/client";
import { allMessages } from "@kvorum/core";
import { Cluster, until } from "../cluster.js";
import { repeat } from "../measure.js";
import { HttpCaller } from "../tail/http-requests.js";
import { clientRequests } from "./client-requests.js";
import { httpRequests } from "./http-requests.js";
import { sendLoad } from "./load.js";
import { startPython } from "./python.js";
import { kinds, type BucketName, type Data, type OwnedOrder, type Requests } from "./requests.js";
import type { Caller, Frames, Store } from "./store.js";

export const VIAS = ["client", "http", "python"] as const;
export type Via = (typeof VIAS)[number];

/** What no request waits for: progress markers, pings and their responses, gossip and the comparison of Merkle trees. */
const BACKGROUND = new Set(
  (
    [
      "tick",
      "start-said",
      "ping",
      "pong",
      "status",
      "seems-slow",
      "gossip",
      "compare",
      "compared",
      "branch",
      "branched",
      "recheck",
      "rechecked",
    ] as const
  ).map((kind) => allMessages.numberOf(kind)),
);
/** On a busy machine, nodes that have just started can take longer than the default. */
const FILLING = { timeout: 60_000 };
const FILLING_IN_FLIGHT = 16;
const TEXT = { type: "string" };
const INTEGER = { type: "integer", minimum: 0 };
const LINE = { type: "object", properties: { article: TEXT, title: TEXT, qty: INTEGER, cents: INTEGER } };
const SCHEMA = {
  type: "object",
  properties: { status: TEXT, owner: TEXT, visits: INTEGER, lines: { type: "array", items: LINE } },
  required: ["status", "owner", "visits", "lines"],
};

export interface KvorumOptions {
  readonly title: string;
  /** The built checkout whose nodes and clients run. */
  readonly checkout: string;
  readonly members: number;
  readonly vias: readonly Via[];
  readonly countsFrames: boolean;
}

export async function startKvorum(options: KvorumOptions, data: Data): Promise<Store> {
  const { title, checkout, members, vias, countsFrames } = options;
  const library = (await import(
    pathToFileURL(resolve(checkout, "packages/client/dist/index.js")).href
  )) as typeof Client;
  const tapped = new TappedFrames();
  const cluster = await Cluster.start(members, {
    program: resolve(checkout, "packages/server/bin/kvorum.js"),
    nodeFlags: countsFrames ? ["--import", new URL("frame-tap.js", import.meta.url).href] : [],
    onLog: (text) => tapped.read(text),
  });
  const client = await library.connect(cluster.seeds, { name: "bench" });
  const nodes = cluster.urls.map((url) => new HttpCaller(url));
  const python = vias.includes("python") ? startPython(checkout, cluster.urls, data) : undefined;
  const callerOf = (how: string, requests: Requests): Caller => ({
    title: `${title}, ${how}`,
    senderOf: (kind) => (load) => sendLoad(requests[kind], load),
  });
  const callers: Readonly<Record<Via, Caller>> = {
    client: callerOf("client", clientRequests(library, client, data)),
    http: callerOf("HTTP", httpRequests(nodes, data)),
    python: { title: `${title}, Python`, senderOf: (kind) => python && ((load) => python.send(kind, load)) },
  };

  const fill = async (name: BucketName): Promise<void> => {
    if (name === "checked") await client.configure(name, { schema: SCHEMA });
    if (name === "indexed") await client.configure(name, { indexes: { byOwner: { paths: ["/owner"] } } });
    const bucket =
      name === "strong"
        ? client.consistentBucket(name, { codec: library.json<OwnedOrder>(), ...FILLING })
        : client.documents<OwnedOrder>(name, FILLING);
    await repeat(data.records, (number) => bucket.put(data.keyAt(number), data.orderAt(number)), FILLING_IN_FLIGHT);
    for (const node of name === "indexed" ? cluster.names : []) {
      const listed = (): Promise<{ indexes: { ready: boolean }[] }> => cluster.json(node, `/v1/indexes/${name}`);
      await until(`${node} has the index`, async () => (await listed()).indexes[0]?.ready);
    }
  };
  const filled = new Set<BucketName>();

  return {
    title,
    about: `${title}: a write is flushed on 2 disks, a read asks 2 nodes`,
    pids: cluster.pids,
    callers: vias.map((via) => callers[via]),
    async prepare(kind) {
      const { bucket } = kinds[kind];
      if (!filled.has(bucket)) await fill(bucket);
      filled.add(bucket);
      return bucket === "subscribed" ? startWorker(client) : undefined;
    },
    frames: countsFrames ? () => tapped.ask(cluster.pids) : undefined,
    async close() {
      python?.close();
      for (const node of nodes) node.close();
      await client.close();
      await cluster.stop(cluster.names, "SIGKILL");
    },
  };
}

/** Resolves when the worker waits for changes, with the function that ends it and its subscription. */
function startWorker(client: Client.Kvorum): Promise<() => Promise<void>> {
  const bucket = client.documents("subscribed");
  const abort = new AbortController();
  return new Promise((ready, failed) => {
    const stop = async (): Promise<void> => {
      abort.abort();
      await running;
      await bucket.unsubscribe("bench");
    };
    const running = bucket.subscribe("bench", () => {}, { signal: abort.signal, onReady: () => ready(stop) });
    running.catch(failed);
  });
}

/** The counts that frame-tap.ts reports from within the nodes. */
class TappedFrames {
  #reports: number[][] = [];

  read(log: string): void {
    for (const [, counts = ""] of log.matchAll(/^frames sent: (.*)$/gm))
      this.#reports.push(counts.split(",").map(Number));
  }

  async ask(pids: readonly number[]): Promise<Frames> {
    this.#reports = [];
    for (const pid of pids) process.kill(pid, "SIGWINCH");
    await until("the nodes have reported their frames", () => this.#reports.length === pids.length, 2);
    const frames = { own: 0, background: 0 };
    for (const counts of this.#reports)
      for (const [kind, count] of counts.entries()) frames[BACKGROUND.has(kind) ? "background" : "own"] += count;
    return frames;
  }
}
