/**
 * Describes the HTTP API as OpenAPI 3.1, completely enough to generate a client. The schemas are generated from the zod
 * schemas that check the requests.
 */
import { z } from "zod";
import { tableOperations } from "../tables/openapi.js";
import { tableDocuments } from "../tables/schemas.js";
import { batchOperations } from "../batches/openapi.js";
import { batchDocuments } from "../batches/schemas.js";
import { conflictOperations } from "../conflicts/openapi.js";
import { bucketOperations } from "../buckets/openapi.js";
import { clientUpgradeOperations } from "../client-upgrade/openapi.js";
import { clusterOperations } from "../cluster/openapi.js";
import { indexOperations } from "../indexes/openapi.js";
import { keyOperations } from "../keys/openapi.js";
import { linkOperations } from "../links/openapi.js";
import { linkDocuments } from "../links/schemas.js";
import { nodeOperations } from "../node/openapi.js";
import { linkUpgradeOperations } from "../link-upgrade/openapi.js";
import { trafficOperations } from "../traffic/openapi.js";
import { transactionOperations } from "../transactions/openapi.js";
import { transactionDocuments } from "../transactions/schemas.js";
import { conflictDocuments } from "../conflicts/schemas.js";
import { tokenOperations } from "../tokens/openapi.js";
import { overviewDocuments } from "../console/overview-schemas.js";
import { documents } from "./schemas.js";
import { tokenDocuments } from "../tokens/schemas.js";
import { trafficDocuments } from "../traffic/schemas.js";
import { watchOperations } from "../watch/openapi.js";

type Json = Readonly<Record<string, unknown>>;

const DESCRIPTION = `Kvorum keeps every write that its causal context does not cover. Read a key, keep the Kvorum-Context, and send it with the write
that follows: then the write replaces what was read. Concurrent writes are kept as siblings (300) until a write has a context
that covers them. A consistent bucket has no siblings: send the ETag of a read as If-Match, and one writer wins. Every error is a problem (RFC 9457) whose type is urn:kvorum:<name>; one that answers a PUT, PATCH or DELETE says with
"effect" whether anything was started.`;

export function openApiDocument(): Json {
  return {
    openapi: "3.1.0",
    info: {
      title: "Kvorum",
      version: "1",
      summary: "An always-writable, masterless key-value store",
      description: DESCRIPTION.replaceAll("\n", " "),
      license: { name: "Apache-2.0", identifier: "Apache-2.0" },
    },
    servers: [{ url: "/" }],
    // The first, empty one is for clusters that ask for no tokens.
    security: [{}, { token: [] }],
    tags: [
      { name: "keys", description: "Values, their contexts and their siblings" },
      { name: "buckets", description: "Buckets, and lists over the whole cluster" },
      { name: "conflicts", description: "Keys with several versions: compare, decide, undo" },
      { name: "cluster", description: "Members, the ring, and what replicas hold" },
      { name: "access", description: "Tokens: who may do what" },
      { name: "links", description: "Buckets that are merged with those of other clusters" },
      { name: "traffic", description: "What clients asked for in the last hour" },
      { name: "node", description: "The process that answers" },
    ],
    paths: pathsOf(),
    components: {
      schemas: componentSchemas(),
      securitySchemes: {
        token: {
          type: "http",
          scheme: "bearer",
          description: "A token that kvorum token create has given, or a grant",
        },
      },
    },
  };
}

function pathsOf(): Json {
  const paths: Record<string, Record<string, unknown>> = {};
  const all = [
    ...keyOperations,
    ...batchOperations,
    ...tableOperations,
    ...transactionOperations,
    ...watchOperations,
    ...bucketOperations,
    ...indexOperations,
    ...clusterOperations,
    ...linkUpgradeOperations,
    ...clientUpgradeOperations,
    ...nodeOperations,
    ...conflictOperations,
    ...trafficOperations,
    ...tokenOperations,
    ...linkOperations,
  ];
  for (const { method, path, ...operation } of all) (paths[path] ??= {})[method] = operation;
  return paths;
}

function componentSchemas(): Json {
  const registry = z.registry<{ id: string }>();
  const all = {
    ...documents,
    ...conflictDocuments,
    ...overviewDocuments,
    ...trafficDocuments,
    ...tokenDocuments,
    ...linkDocuments,
    ...transactionDocuments,
    ...batchDocuments,
    ...tableDocuments,
  };
  for (const [id, schema] of Object.entries(all)) registry.add(schema, { id });
  const made = z.toJSONSchema(registry, { uri: (id) => `#/components/schemas/${id}`, io: "input" }).schemas;
  return Object.fromEntries(Object.entries(made).map(([id, schema]) => [id, withoutIdentity(schema)]));
}

/** Removes what zod adds to a schema but OpenAPI does not allow inside a document. */
function withoutIdentity(schema: Json): Json {
  const { $schema: _dialect, $id: _id, ...rest } = schema;
  return rest;
}
