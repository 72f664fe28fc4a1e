/** Kvorum with its defaults, and a caller for each of its interfaces. */
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import type * as Client from "@kvorum/client";
import type { Child } from "../child.js";
import { Cluster, until, type ClusterDocument } from "../cluster.js";
import { bareSockets } from "../systems/bare-client.js";
import { busiestPort } from "./busiest-port.js";
import { clientRequests, fill, ISSUES } from "./client-requests.js";
import { HttpCaller, httpRequests } from "./http-requests.js";
import { found, Keys, type Requests } from "./requests.js";
import { POLL_MS, type Store, type StoreOptions } from "./store.js";

export const VIAS = ["tcp", "urls", "http"] as const;
export type Via = (typeof VIAS)[number];
const TITLES: Readonly<Record<Via, string>> = { tcp: "TCP", urls: "URLs", http: "HTTP" };
/** The next turn waits at most this long for a node to lose its mark `slow`. On a busy machine, some node may always have it. */
const SLOW_MARK_MS = 5_000;

export interface KvorumOptions extends StoreOptions {
  readonly vias: readonly Via[];
  /** The number of nodes that each fault hits, one after the other. */
  readonly turns: number;
}

/** `checkout`: the built checkout whose nodes and client run. */
export async function startKvorum(title: string, checkout: string, options: KvorumOptions): Promise<Store> {
  const { members, vias, turns } = options;
  const clientFile = pathToFileURL(resolve(checkout, "packages/client/dist/index.js"));
  const { connect } = (await import(clientFile.href)) as typeof Client;
  const cluster = await Cluster.plan(members + 1, { program: resolve(checkout, "packages/server/bin/kvorum.js") });
  const running = new Map<string, Child>();
  const start = async (node: string): Promise<void> => void running.set(node, await cluster.startNode(node));
  for (const node of cluster.names.slice(0, members)) await start(node);
  await cluster.settled();

  const keys = new Keys(options.records);
  const seeds = cluster.seeds.slice(0, members);
  const urls = cluster.urls.slice(0, members);
  const overTcp = await connect(seeds);
  await fill(overTcp, keys);
  for (const node of running.keys()) {
    const listed = (): Promise<{ indexes: { ready: boolean }[] }> => cluster.json(node, `/v1/indexes/${ISSUES}`);
    await until(`${node} has the index`, async () => (await listed()).indexes[0]?.ready);
  }
  const overUrls = vias.includes("urls") ? await connect(urls) : undefined;
  const http = new HttpCaller(cluster.url());
  const requestsVia = (via: Via): Requests =>
    via === "http" ? httpRequests(http, keys) : clientRequests(via === "tcp" ? overTcp : found(overUrls), keys);

  const nodeAt = (port?: number): string | undefined =>
    running.keys().find((node) => cluster.url(node).endsWith(`:${port}`));
  const hasSlowNode = async (): Promise<boolean> =>
    (await cluster.json<ClusterDocument>(found([...running.keys()][0]), "/v1/cluster")).members.some(
      ({ slow }) => slow,
    );

  return {
    callers: new Map(vias.map((via) => [`${title}, ${TITLES[via]}`, requestsVia(via)])),
    async nextVictim(earlier, isLeaving) {
      if (earlier.length === (isLeaving ? 1 : turns)) return undefined;
      const inUse =
        overUrls &&
        nodeAt(await busiestPort((socket) => !bareSockets.has(socket) && nodeAt(socket.remotePort) !== undefined));
      const spared = [...running.keys()].filter((node) => !earlier.some((victim) => victim.node === node));
      const node = found(spared.find((each) => each === inUse) ?? spared[0]);
      // The HTTP caller moves to a node that is neither the next victim nor the last, and gets time to end its requests at the old one.
      const healthy = [...running.keys()].findLast((each) => each !== node && each !== earlier.at(-1)?.node);
      http.url = cluster.url(healthy);
      await sleep(POLL_MS);
      return { node, weight: 1, role: node === inUse ? "node of the URL client" : undefined };
    },
    processOf: (node) => found(running.get(node)),
    start,
    async join() {
      await start(`n${members + 1}`);
      await cluster.settled(POLL_MS);
    },
    async leave(node) {
      await cluster.json(node, `/v1/cluster/members/${node}/leave`, {});
      await until(`${node} has left`, () => running.get(node)?.hasEnded);
      running.delete(node);
      await cluster.stop([node]);
    },
    async recovered() {
      await cluster.settled(POLL_MS);
      const endMs = performance.now() + SLOW_MARK_MS;
      while (performance.now() < endMs && (await hasSlowNode())) await sleep(POLL_MS);
    },
    async close() {
      http.close();
      await Promise.all([overTcp.close(), overUrls?.close()]);
      await cluster.stop(cluster.names, "SIGKILL");
    },
  };
}
