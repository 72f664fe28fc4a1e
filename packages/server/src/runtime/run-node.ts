/**
 * Starts a real node from its configuration. Only here do the ports of the core get their implementations: TCP, files,
 * clock and random numbers.
 */
import { createHmac, getRandomValues, randomInt } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { createPrimitives, mergeText, schemaValidator, systemClock, wakeAfter } from "@kvorum/client/internal";
import {
  adviceForCopy,
  Faults,
  limits,
  noNetwork,
  planMemory,
  Rng,
  Starter,
  type Access,
  type Log,
  type MemoryPlan,
  type Node,
  type Primitives,
  type StartOptions,
  type AdvertisedAddresses,
} from "@kvorum/core";
import { ConfigError } from "../config/config-error.js";
import { formatAddress, type Address } from "../config/address.js";
import { isExposed } from "../config/exposure.js";
import { availableMemory, checkMemory, defaultMemory } from "../config/memory.js";
import { formatSize } from "../config/size.js";
import { openDataFolder, type DataFolder } from "../storage/data-folder/data-folder.js";
import { deniedIn } from "../storage/data-folder/denied.js";
import { DataFolderError } from "../storage/data-folder/errors.js";
import { goneText, watchFolder } from "../storage/data-folder/gone.js";
import { readMemberKey, writeMemberKey } from "../storage/data-folder/member-key.js";
import { markLeft } from "../storage/data-folder/left.js";
import { Expirer } from "../dynamodb/api/items/expirer.js";
import { BulkItems } from "../dynamodb/api/bulk-items.js";
import { createDynamoApi, servedOf } from "../dynamodb/api/dynamodb-api.js";
import { RestoredTable } from "../dynamodb/api/restored-table.js";
import { createRestApi, type RestApi } from "../api/rest/rest-api.js";
import type { Tables } from "../api/rest/exchange.js";
import { httpLimits } from "../network/http/limits.js";
import { HttpServer, type HttpApi } from "../network/http/server.js";
import { LinkTransport } from "../network/links/transport.js";
import { memoryOfStore, memoryReport, storeReport, type MemoryReport } from "../observability/memory-report.js";
import { addCertificateMetrics } from "../observability/metrics/certificate-metrics.js";
import { addDiskMetrics, diskSpace } from "../observability/metrics/disk-metrics.js";
import { addSubscriptionMetrics } from "../observability/metrics/subscription-metrics.js";
import { addLinkMetrics } from "../observability/metrics/link-metrics.js";
import { addMemoryMetrics } from "../observability/metrics/memory-metrics.js";
import { NodeMetrics } from "../observability/metrics/node-metrics.js";
import { addPeerMetrics, addWebSocketMetrics } from "../observability/metrics/peer-metrics.js";
import { RequestMeter } from "../observability/metrics/request-meter.js";
import { spanObserver } from "../observability/metrics/spans.js";
import { watchUsage } from "../observability/metrics/usage.js";
import { SlowRequests } from "../observability/traffic/slow-requests.js";
import { FORMAT_FILE, FORMAT_OF_RELEASE_02 } from "../storage/data-folder/format-file.js";
import { openMigrated } from "../storage/migration/migrate-folder.js";
import { refuseOldMembers, refuseOldSeeds } from "./old-members.js";
import { loadEngine, readMeta, type OpenedStorage } from "../storage/open-storage.js";
import { Catalog } from "../dynamodb/catalog/catalog.js";
import { tableHooks } from "../dynamodb/catalog/hooks.js";
import { activateIndexes } from "../dynamodb/catalog/index-activation.js";
import { Registry } from "../dynamodb/catalog/registry.js";
import { logUnprovided } from "../dynamodb/catalog/unprovided.js";
import type { LogSnapshot } from "@kvorum/store";
import { FolderSnapshots } from "../backups/node/snapshots.js";
import { Certificates } from "../network/tls/certificates.js";
import { Obstacles } from "../network/tcp/obstacles.js";
import { secureServer } from "../network/tls/secure-server.js";
import { TcpNetwork } from "../network/tcp/tcp-network.js";
import { transportMemory, type TcpNetworkOptions } from "../network/tcp/tcp-options.js";
import { version } from "../base/version.js";
import { hasPacedWork } from "../base/pacing.js";
import { Gauge } from "./memory/gauge.js";
import { ownMemory } from "./memory/resident.js";
import { collectGarbage } from "./tune-v8.js";
import { workerProgram } from "./workers/program.js";
import { WebClients } from "../api/websocket/web-clients.js";
import { createWorkers } from "./workers/worker.js";
import { endProcessOnBrokenInvariant } from "./broken-invariant.js";
import { requireTokens, revokeRestored } from "./first-tokens.js";
import { StorageError } from "./storage-error.js";
import { watchBuild } from "./watch-build.js";
import { watchDescriptors } from "./watch-descriptors.js";
import type { RunConfig, NodeInProcess } from "./running-node.js";
import { settingsOf } from "./core-settings.js";
import { hostsOf, bound, refuseTaken, reachable, addressText } from "./addresses.js";
import { called, Signal } from "./promises.js";

/**
 * Starts a node. Rejects with {@link ConfigError}, {@link DataFolderError} or {@link StorageError} for problems that an
 * operator can solve.
 */
export async function runNode(config: RunConfig, log: Log = () => {}): Promise<NodeInProcess> {
  const available = availableMemory();
  const memory = planMemory(config.memoryBytes ?? defaultMemory(available), { orderBytes: config.orderBytes });
  const shortage = checkMemory(memory.budgetBytes, available);
  if (shortage !== undefined) log("warn", shortage);
  const openStorage = await loadEngine(config.engine, memory.limits);
  const { name, tls, tlsOptional: isOptional } = config;
  const certificates =
    tls === undefined ? undefined : await Certificates.load({ folder: tls, name, isOptional, clock: systemClock, log });
  const primitives = { ...(await createPrimitives()), mergeText, schemas: schemaValidator };
  const probing = { primitives, certificates, seeds: settingsOf(config, memory.limits).seeds };
  const isNew = !existsSync(join(config.data, FORMAT_FILE));
  if (isNew) {
    await refuseOldSeeds(probing).catch((error: unknown) => {
      certificates?.close();
      throw error;
    });
  }
  const opened = await openDataFolder(config.data, { engine: config.engine, createdBy: `kvorum ${version}` });
  const endWatch = endProcessOnBrokenInvariant();
  const release = (): Promise<void> => {
    endWatch();
    certificates?.close();
    return opened.release();
  };
  const folder = { ...opened, release };
  if (folder.warning !== undefined) log("warn", folder.warning);
  try {
    if (!isNew && config.scratch === undefined)
      await refuseOldMembers(
        probing,
        await readMeta(config.engine, folder.storagePath, primitives).catch(asStorageError),
      );
    // Before the store, which an error would leave open.
    const memberKey = await readMemberKey(folder.path);
    const snapshotOfLog = (): LogSnapshot => store.snapshot?.() as LogSnapshot;
    const truncations = (): number => store.truncations?.() ?? 0;
    // Before the store, because the snapshots of an earlier process may hold space that the store needs.
    const snapshots =
      config.engine === "log" ? await FolderSnapshots.open(folder.path, snapshotOfLog, truncations) : undefined;
    const store = await openMigrated(folder, openStorage, primitives, log).catch(asStorageError);
    const { storage, stats, snapshot, releaseCache } = store;
    const parts = {
      storage,
      stats,
      snapshot,
      releaseCache,
      snapshots,
      certificates,
      memberKey,
      memory,
      availableBytes: available.bytes,
    };
    return await startOn(config, folder, primitives, parts, log);
  } catch (error) {
    await folder.release();
    throw error;
  }
}

function asStorageError(error: unknown): never {
  throw new StorageError((error as Error).message, { cause: error });
}

interface Opened extends OpenedStorage {
  readonly memory: MemoryPlan;
  readonly availableBytes: number;
  readonly snapshots: FolderSnapshots | undefined;
  readonly certificates: Certificates | undefined;
  readonly memberKey: Uint8Array | undefined;
}

async function startOn(
  config: RunConfig,
  folder: DataFolder,
  plainPrimitives: Primitives,
  { storage, stats, snapshot, releaseCache, snapshots, certificates, memberKey, memory, availableBytes }: Opened,
  plainLog: Log,
): Promise<NodeInProcess> {
  const { scratch } = config;
  const slowRequests = new SlowRequests(systemClock);
  const log = slowRequests.watching(plainLog);
  const faults = new Faults(log, systemClock, `${config.name}-${randomInt(2 ** 32).toString(36)}`);
  const onMistake = (op: string, error: unknown): void =>
    void faults.report("request-failed", "request failed", { op, why: error instanceof Error ? error.stack : error });
  const workers = createWorkers({
    program: workerProgram,
    memory: memory.limits,
    primitives: { ...plainPrimitives, onMistake },
    clock: systemClock,
    log,
    gauge: { admits: (bytes) => gauge.admits(bytes), hasRoomFor: (bytes) => gauge.hasRoomFor(bytes) },
  });
  const gauge: Gauge = new Gauge({
    limitBytes: availableBytes,
    clock: systemClock,
    log,
    workers,
    ownMemory,
    collectGarbage,
    emptyCaches: () => releaseCache?.(),
  });
  const primitives = { ...plainPrimitives, onMistake, offload: workers.offload };
  const fatal = new Signal<Error>();
  const departed = new Signal<"departed">();
  const composed = new Signal<{ readonly node: Node; readonly begin: (whereabouts: AdvertisedAddresses) => void }>();
  const tcpOptions: TcpNetworkOptions = {
    tls: certificates,
    text: primitives.text,
    hello: (to) => starter.hello(to),
    clusterId: () => starter.clusterId(),
    httpAddress: () => httpAddress,
    log,
    faults,
    mayDial: scratch && ((address) => scratch.peers.has(address)),
    limits: {
      ...transportMemory(memory.limits),
      // A value comes with its change record, its key and its context.
      clientFrameBytesMax: Math.max(
        limits.clientFrameBytesMax,
        2 * (config.valueBytesMax + limits.changesBytesBeyondValue),
      ),
    },
    handler: {
      admit: (...greeting) => starter.admit(...greeting),
      doubt: (...answer) => starter.doubt(...answer),
      challenge: (hello) => starter.challenge(hello),
      prove: (own, answer) => starter.prove(own, answer),
      sought: (hello) => starter.sought(hello),
      markers: () => starter.markers(),
      receive: (envelope, link) => starter.receive(envelope, meter.link(envelope, link)),
      refused: (address, reason, kind) => starter.refused(address, reason, kind),
      lost: (address, sent, lastRead) => starter.lost(address, sent, lastRead),
    },
  };
  const tcp = new TcpNetwork(tcpOptions);
  const metrics = new NodeMetrics(() => (node as Node).stats(), true, stats);
  addLinkMetrics(metrics.registry, () => node?.links.list() ?? []);
  addSubscriptionMetrics(metrics.registry, () => node?.subscriptions.own() ?? []);
  addDiskMetrics(metrics.registry, folder.path);
  if (config.listen !== undefined) addPeerMetrics(metrics.registry, () => tcp.stats, memory.limits.peerBytesMax);
  if (certificates !== undefined) addCertificateMetrics(metrics.registry, () => certificates.report.endsAt);
  const meter = new RequestMeter(metrics, primitives.text, systemClock);
  const network = config.listen === undefined ? noNetwork : tcp;
  const disk = await diskSpace(folder.path);
  const onGone = (): void => {
    const detail = goneText(folder.path);
    log("error", detail);
    fatal.send(new StorageError(detail));
  };
  const folderWatch = watchFolder(folder, onGone);
  const usage = watchUsage(folder.path, stats && (() => storeReport(stats()).diskBytes));
  const watches = [folderWatch.end, watchDescriptors(faults), usage.end, gauge.watch()];
  const linkTransport = new LinkTransport({ clock: systemClock, faults, insecure: config.insecure });
  const catalog = new Catalog();
  const { dynamodbProvided: provided = [] } = config;
  logUnprovided(catalog, provided, log);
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
    network,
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
    settings: settingsOf(config, memory.limits, disk?.size, gauge),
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
      // Without HTTP, no backup could fetch the snapshot.
      if (snapshot && snapshots && config.http) node.cuts.onSnapshot = (id) => snapshots.cuts.keep(id, snapshot());
      composed.send({ node, begin });
    },
    onFatal: (kind, reason) => {
      const send = async (gone: boolean): Promise<void> => {
        if (gone) return onGone();
        const denied = kind === "storage" ? await deniedIn(folder.storagePath) : undefined;
        fatal.send(errorOf(kind, denied?.message ?? reason, folder.path));
      };
      void folderWatch.isGone().then(send);
    },
    dismissClients: config.drainMs > 0 ? dismissClients : undefined,
    onDeparted: () => {
      hasDeparted = true;
      void markLeft(folder.path, log).then(() => departed.send("departed"));
    },
  });
  const server = new HttpServer({
    clock: systemClock,
    metrics,
    log,
    faults,
    logsRequests: config.logLevel === "debug",
    isWorking: hasPacedWork,
    memoryGauge: gauge,
    secure: certificates && ((listener) => secureServer(listener, certificates, new Obstacles(log, systemClock))),
    origins: {
      hosts: hostsOf(config),
      corsOrigins: config.corsOrigins,
      allowsProxies: () => config.insecure || starter.access?.isRequired === true,
      isCertified: (host) => certificates?.isFor(host) === true,
    },
    limits: {
      ...httpLimits(memory.limits),
      valueBytesMax: config.valueBytesMax,
      requestTimeoutMs: config.requestTimeoutMs,
    },
  });
  const webClients = new WebClients(tcpOptions, server.context);
  if (config.http !== undefined) addWebSocketMetrics(metrics.registry, () => webClients.stats);
  let rest: RestApi | undefined;
  let node: Node | undefined;
  let isStarted = false;
  let httpAddress = "";
  const close = async (): Promise<void> => {
    starter.abandon();
    for (const end of watches) end();
    if (isStarted) log("info", "stopping");
    rest?.close();
    await server.close(async () => {
      await called((done) => (node === undefined ? done() : node.stop(done)));
      await called((done) => webClients.close(done));
    });
    linkTransport.close();
    workers.close();
    await called((done) => tcp.close(done));
    await called((done) => storage.close(done));
    await folder.release();
    if (isStarted) log("info", "stopped");
  };
  const stop = async (): Promise<void> => {
    if (config.drainMs > 0 && !hasDeparted) {
      log("info", "stopping as soon as clients have gone to other nodes", {});
      await server.leave(config.drainMs);
    }
    await close();
  };
  try {
    const peer = config.listen && (await bound(config.listen, "listen", (host, port) => tcp.listen(host, port)));
    for (const setting of ["http", "dynamodb"] as const) await refuseTaken(config[setting], setting);
    starter.start();
    const first = await Promise.race([composed.received, fatal.received]);
    if (first instanceof Error) throw first;
    node = first.node;
    node.observeRequests(spanObserver(config.name, primitives));
    const access = starter.access as Access;
    const isRestored = await revokeRestored(access, folder.path, log);
    // A cluster goes on asking for tokens without --auth.
    if (config.auth || ((config.newAdminToken || isRestored) && access.isRequired)) {
      const isFounder = node.membership.memberTable.members().length === 1;
      const { name, newAdminToken: isLost } = config;
      const joinToken = isFounder ? config.joinToken : undefined;
      await requireTokens({ access, primitives, name, joinToken, isLost, log, folder: folder.path });
    } else if (config.newAdminToken) {
      log("warn", "--new-admin-token is ignored: this cluster does not require tokens; --auth turns them on");
    }
    const apis = { node, primitives, access };
    const ofTables = { node, primitives, catalog, log, clock: systemClock, timeoutMs: config.requestTimeoutMs };
    const registry = new Registry(ofTables);
    const served = servedOf({ ...apis, catalog, registry, provided }, systemClock, config.dynamodbAccount);
    const stated = { provided, account: config.dynamodb && served.account };
    const tables: Tables = {
      catalog,
      stated,
      open: (...asked) => new BulkItems(served, ...asked),
      restored: (...asked) => new RestoredTable(served, ...asked),
    };
    const memoryNow = (): MemoryReport =>
      memoryReport(memory, availableBytes, gauge.report(), [
        first.node.memoryUse(),
        server.memoryUse(),
        stats === undefined ? {} : memoryOfStore(stats()),
        { connections: tcp.memoryBytes, workers: workers.memoryBytes() },
      ]);
    addMemoryMetrics(metrics.registry, memoryNow);
    rest = createRestApi(server.context, {
      ...apis,
      metrics,
      tables,
      snapshots,
      slowRequests,
      linkTransport,
      webClients,
      usage: usage.now,
      resources: () => ({ memory: memoryNow(), store: stats && storeReport(stats()) }),
      certificate: certificates && (() => certificates.report),
    });
    const open = (api: HttpApi, setting: "http" | "dynamodb"): Promise<Address> | undefined =>
      config[setting] && bound(config[setting], setting, (host, port) => server.listen(api, host, port));
    const http = await open(rest, "http");
    const dynamodb = await open(createDynamoApi(server.context, served), "dynamodb");
    const whereabouts = {
      address: addressText(config.advertise ?? (peer && reachable(peer))),
      http: addressText(config.httpAdvertise ?? (http && reachable(http))),
    };
    httpAddress = whereabouts.http;
    scratch?.peers.add(whereabouts.address);
    if (isExposed(config)) log("warn", "other machines can use this node without a token, or read what it sends");
    first.begin({ ...whereabouts, isExposed: isExposed(config), version });
    const expirer = new Expirer(ofTables);
    if (scratch === undefined) expirer.start();
    watches.push(() => expirer.stop(), activateIndexes({ ...ofTables, registry }));
    const { built, end } = watchBuild(node, systemClock, log);
    watches.push(end);
    const refused = await Promise.race([believed(first.node), fatal.received]);
    if (refused instanceof Error) throw refused;
    isStarted = true;
    log("info", "started", { version, ...whereabouts, data: folder.path, memory: formatSize(memory.budgetBytes) });
    return {
      httpAddress: addressText(http),
      peerAddress: addressText(peer),
      api: meter.api(node),
      access,
      primitives,
      names: node.names,
      shares: node.shares,
      links: node.links,
      linkAdmin: node.linkAdmin,
      dynamodbAddress: dynamodb && formatAddress(dynamodb),
      memoryBytes: memory.budgetBytes,
      isSecure: certificates !== undefined,
      built,
      stop,
      failed: fatal.received,
      departed: departed.received,
    };
  } catch (error) {
    await close();
    throw error;
  }
}

function errorOf(kind: Parameters<StartOptions["onFatal"]>[0], reason: string, data: string): Error {
  switch (kind) {
    case "config":
      return new ConfigError(reason);
    case "folder":
    case "identity":
      return new DataFolderError(reason);
    case "copy":
      return new DataFolderError(`${reason}; ${adviceForCopy(reason, data)}`);
    case "storage":
      return new StorageError(reason);
  }
}

/**
 * How long a start waits until the node is ready. A node with an existing folder first asks the other members whether
 * the folder is an old copy, and they may be unreachable.
 */
const BELIEVED_MS = 500;
const LOOK_MS = 5;

/**
 * Resolves when the node is ready, or after {@link BELIEVED_MS}. In the second case it serves what it can. An old copy
 * of a data folder is refused by the other members within one round trip, so its start fails instead of reporting
 * `ready`.
 */
async function believed(node: Node): Promise<void> {
  const endMs = systemClock.monotonicMs() + BELIEVED_MS;
  while (!node.ready() && systemClock.monotonicMs() < endMs)
    await new Promise<void>((resolve) => wakeAfter(LOOK_MS, resolve));
}
