/** The stage that creates the REST API and the DynamoDB API, and binds their ports. */
import { systemClock } from "@kvorum/client/internal";
import type { Tables } from "../../api/rest/exchange.js";
import { createRestApi } from "../../api/rest/rest-api.js";
import type { Address } from "../../config/address.js";
import { BulkItems } from "../../dynamodb/api/bulk-items.js";
import { createDynamoApi, servedOf } from "../../dynamodb/api/dynamodb-api.js";
import { Expirer } from "../../dynamodb/api/items/expirer.js";
import { RestoredTable } from "../../dynamodb/api/restored-table.js";
import { activateIndexes } from "../../dynamodb/catalog/index-activation.js";
import { Registry } from "../../dynamodb/catalog/registry.js";
import type { HttpApi } from "../../network/http/server.js";
import { memoryOfStore, memoryReport, storeReport, type MemoryReport } from "../../observability/memory-report.js";
import { addMemoryMetrics } from "../../observability/metrics/memory-metrics.js";
import { bound } from "../addresses.js";
import type { Adapters } from "./adapters.js";
import type { Core } from "./core.js";
import type { Startup } from "./prepare.js";

export interface Apis {
  /** The bound addresses. Each is undefined if its API is not served. */
  readonly http: Address | undefined;
  readonly dynamodb: Address | undefined;
  /** Starts the background work of DynamoDB tables: deleting expired items, and activating new indexes. */
  startTableJobs(): void;
}

export async function serveApis(startup: Startup, adapters: Adapters, { node, access, catalog }: Core): Promise<Apis> {
  const { config, shutdown, log, slowRequests, memory, certificates } = startup;
  const { snapshots, usage, metrics, primitives, gauge, workers, tcp, linkTransport, server, webClients } = adapters;
  const { stats } = adapters.store;
  const { dynamodbProvided: provided = [] } = config;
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
    memoryReport(memory, gauge.availableBytes, gauge.report(), [
      node.memoryUse(),
      server.memoryUse(),
      stats === undefined ? {} : memoryOfStore(stats()),
      { connections: tcp.memoryBytes, workers: workers.memoryBytes() + adapters.keptMerges.bytes },
    ]);
  addMemoryMetrics(metrics.registry, memoryNow);
  const rest = createRestApi(server.context, {
    ...apis,
    metrics,
    tables,
    snapshots,
    slowRequests,
    linkTransport,
    webClients,
    usage,
    resources: () => ({ memory: memoryNow(), store: stats && storeReport(stats()) }),
    certificate: certificates && (() => certificates.report),
  });
  shutdown.resources.defer(() => rest.close());
  const open = (api: HttpApi, setting: "http" | "dynamodb"): Promise<Address> | undefined =>
    config[setting] && bound(config[setting], setting, (host, port) => server.listen(api, host, port));
  const http = await open(rest, "http");
  const dynamodb = await open(createDynamoApi(server.context, served), "dynamodb");
  const startTableJobs = (): void => {
    const expirer = new Expirer(ofTables);
    if (config.scratch === undefined) expirer.start();
    shutdown.background.defer(() => expirer.stop());
    shutdown.background.defer(activateIndexes({ ...ofTables, registry }));
  };
  return { http, dynamodb, startTableJobs };
}
