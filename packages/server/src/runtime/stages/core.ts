/** The stage that gives the core its ports, and waits until the node is a member of a cluster. */
import { createHmac, getRandomValues, randomInt } from "node:crypto";
import { systemClock } from "@kvorum/client/internal";
import { noNetwork, Rng, Starter, type Access, type AdvertisedAddresses, type Node } from "@kvorum/core";
import type { Address } from "../../config/address.js";
import { Catalog } from "../../dynamodb/catalog/catalog.js";
import { tableHooks } from "../../dynamodb/catalog/hooks.js";
import { logUnprovided } from "../../dynamodb/catalog/unprovided.js";
import { spanObserver } from "../../observability/metrics/spans.js";
import { FORMAT_OF_RELEASE_02 } from "../../storage/data-folder/format-file.js";
import { markLeft } from "../../storage/data-folder/left.js";
import { writeMemberKey } from "../../storage/data-folder/member-key.js";
import { bound, refuseTaken } from "../addresses.js";
import { settingsOf } from "../core-settings.js";
import type { Adapters } from "./adapters.js";
import type { Startup } from "./prepare.js";

export interface Core {
  readonly node: Node;
  readonly access: Access;
  /** The definitions of the cluster's DynamoDB tables. */
  readonly catalog: Catalog;
  /** The address at which the peer port is bound. Undefined if the node has no such port, and so runs alone. */
  readonly peer: Address | undefined;
  /** Tells the node the addresses to advertise, once its ports are bound, and starts its background work. */
  readonly begin: (addresses: AdvertisedAddresses) => void;
  /** Resolves when the node has left its cluster, and has tried to mark its data directory as no longer needed. */
  readonly departed: Promise<"departed">;
  /** True as soon as the node has left its cluster, which is before `departed` resolves. */
  hasDeparted(): boolean;
}

export async function startCore(startup: Startup, adapters: Adapters): Promise<Core> {
  const { config, shutdown, log, faults, memory, fatal, late } = startup;
  const { folder, store, snapshots, memberKey, primitives, gauge, tcp, linkTransport, server } = adapters;
  const { storage, snapshot } = store;
  const { scratch } = config;
  const catalog = new Catalog();
  logUnprovided(catalog, config.dynamodbProvided ?? [], log);
  const composed = Promise.withResolvers<Pick<Core, "node" | "begin">>();
  const departed = Promise.withResolvers<"departed">();
  let hasDeparted = false;
  const dismissClients = (done: () => void): (() => void) => {
    log("info", "leaving as soon as clients have gone to other nodes", {});
    const stay = new AbortController();
    void server.leave(config.drainMs, stay.signal).then(done);
    return () => stay.abort();
  };
  const starter = new Starter({
    primitives,
    storage,
    network: config.listen === undefined ? noNetwork : tcp,
    log,
    faults,
    name: config.name,
    clock: scratch === undefined ? systemClock : { ...systemClock, wallMs: () => scratch.atMs, isStopped: true },
    ...tableHooks(catalog),
    isFromRelease02: folder.format <= FORMAT_OF_RELEASE_02,
    rng: new Rng(randomInt(2 ** 32)),
    entropy: (count) => getRandomValues(new Uint8Array(count)),
    partitions: config.partitions,
    replicas: config.replicas,
    settings: settingsOf(config, memory.limits, adapters.diskBytes, gauge, adapters.keyRoom),
    access: {
      isWanted: config.auth,
      joinToken: config.joinToken,
      memberKey,
      hmac: (key, text) => createHmac("sha256", key).update(text).digest(),
      keepMemberKey: (key, done) => {
        writeMemberKey(folder.path, key).then(
          () => done(true),
          () => done(false),
        );
      },
    },
    onNode: (node, begin) => {
      catalog.follow(node.tableBuckets, log);
      if (scratch === undefined) linkTransport.serve(node.links);
      // A cluster backup asks all members to take a snapshot at one moment, and then downloads each over HTTP. So a
      // member that serves no HTTP takes none.
      if (snapshot && snapshots && config.http) node.cuts.onSnapshot = (id) => snapshots.cuts.keep(id, snapshot());
      composed.resolve({ node, begin });
    },
    onFatal: adapters.onFatal,
    dismissClients: config.drainMs > 0 ? dismissClients : undefined,
    onDeparted: () => {
      hasDeparted = true;
      void markLeft(folder.path, log).then(() => departed.resolve("departed"));
    },
  });
  late.starter = starter;
  shutdown.background.defer(() => starter.abandon());

  const peer = config.listen && (await bound(config.listen, "listen", (host, port) => tcp.listen(host, port)));
  for (const setting of ["http", "dynamodb"] as const) await refuseTaken(config[setting], setting);
  starter.start();
  const first = await Promise.race([composed.promise, fatal.promise]);
  if (first instanceof Error) throw first;
  const { node, begin } = first;
  late.node = node;
  node.observeRequests(spanObserver(config.name, primitives));
  const access = starter.access as Access;
  return { node, access, catalog, peer, begin, departed: departed.promise, hasDeparted: () => hasDeparted };
}
