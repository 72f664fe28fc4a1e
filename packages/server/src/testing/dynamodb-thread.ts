/**
 * The worker thread of `startDynamoDB`: a real node on an in-memory store, which serves only the DynamoDB API. It
 * leaves out the REST API, the parsing of a configuration and the metrics, so that their libraries do not slow its
 * start. bundle.js compiles it into one file.
 */
import { getRandomValues, randomInt } from "node:crypto";
import { parentPort, workerData } from "node:worker_threads";
import { createPrimitives, mergeText, systemClock as clock } from "@kvorum/client/internal";
import { defaultSettings, limits, MemoryStorage, noNetwork, openAccess, Rng, Starter, type Node } from "@kvorum/core";
import { createDynamoApi, servedOf } from "../dynamodb/api/dynamodb-api.js";
import { Expirer } from "../dynamodb/api/items/expirer.js";
import { provisions } from "../dynamodb/model/tables/provisions.js";
import { HttpServer } from "../network/http/server.js";
import { createLog } from "../runtime/log.js";
import { Catalog } from "../dynamodb/catalog/catalog.js";
import { tableHooks } from "../dynamodb/catalog/hooks.js";
import { activateIndexes } from "../dynamodb/catalog/index-activation.js";
import { Registry } from "../dynamodb/catalog/registry.js";

const HOST = "127.0.0.1";
const PARTITIONS = 64;

async function serve({ port, account }: { readonly port: number; readonly account: string }): Promise<void> {
  const name = "local";
  const log = createLog({
    format: "text",
    level: "error",
    node: name,
    write: (line) => process.stderr.write(`kvorum: ${line}\n`),
  });
  const primitives = { ...(await createPrimitives()), mergeText };
  const catalog = new Catalog();
  const node = await new Promise<Node>((resolve) => {
    new Starter({
      name,
      primitives,
      clock,
      log,
      network: noNetwork,
      settings: defaultSettings,
      partitions: PARTITIONS,
      replicas: 1,
      ...tableHooks(catalog),
      storage: new MemoryStorage((run) => void setImmediate(run)),
      rng: new Rng(randomInt(2 ** 32)),
      entropy: (count) => getRandomValues(new Uint8Array(count)),
      onNode: (composed, begin) => {
        catalog.follow(composed.tableBuckets, log);
        begin({ address: "", http: "" });
        resolve(composed);
      },
      onFatal: (_kind, reason) => {
        throw new Error(reason);
      },
    }).start();
  });
  const ofTables = { node, primitives, catalog, log, clock, timeoutMs: limits.requestTimeoutMs };
  const registry = new Registry(ofTables);
  new Expirer(ofTables).start();
  activateIndexes({ ...ofTables, registry });
  const served = servedOf(
    { node, primitives, catalog, registry, access: openAccess, provided: provisions },
    clock,
    account,
  );
  const server = new HttpServer({ clock, log, metrics: { observe: () => {} } });
  const bound = await server.listen(createDynamoApi(server.context, served), HOST, port);
  parentPort?.postMessage(`http://${HOST}:${bound.port}`);
}

// A rejection ends the thread, and reaches `startDynamoDB` as its error.
void serve(workerData as Parameters<typeof serve>[0]);
