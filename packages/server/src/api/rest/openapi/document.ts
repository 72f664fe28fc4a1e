/**
 * Describes the HTTP API as OpenAPI 3.1, completely enough to generate a client. The schemas are generated from the zod
 * schemas that describe the requests and responses.
 */
import { z } from "zod";
import { tableDocuments } from "../tables/schemas.js";
import { batchDocuments } from "../batches/schemas.js";
import { linkDocuments } from "../links/schemas.js";
import { transactionDocuments } from "../transactions/schemas.js";
import { conflictDocuments } from "../conflicts/schemas.js";
import { overviewDocuments } from "../console/overview-schemas.js";
import type { HttpOperation } from "../operation.js";
import { documents } from "./schemas.js";
import { tokenDocuments } from "../tokens/schemas.js";
import { trafficDocuments } from "../traffic/schemas.js";
import { subscriptionDocuments } from "../subscriptions/schemas.js";

type Json = Readonly<Record<string, unknown>>;

const DESCRIPTION =
  "A write replaces only the versions that its causal context covers. To update a key, read it, and send the " +
  "Kvorum-Context header of the response with your write. Concurrent writes are kept as siblings (status 300) " +
  "until a later write has a context that covers them all.\n\nA strongly consistent bucket has no siblings. Send " +
  "the ETag from a read as If-Match, and only one writer succeeds.\n\nEvery error is a problem document (RFC " +
  '9457) whose type is urn:kvorum:<name>. For PUT, PATCH and DELETE, its "effect" field tells you whether the ' +
  "write may still take effect.";

export function openApiDocument(operations: readonly HttpOperation[]): Json {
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
    // The empty alternative makes the token optional, for clusters that require none.
    security: [{}, { token: [] }],
    tags: [
      { name: "keys", description: "Values, causal contexts and siblings" },
      { name: "buckets", description: "Bucket settings and key listings" },
      { name: "conflicts", description: "Compare concurrent versions, resolve conflicts, and undo resolutions" },
      { name: "cluster", description: "Membership, the ring and replicas" },
      { name: "access", description: "Authentication tokens and their permissions" },
      { name: "subscriptions", description: "Background work on every change" },
      { name: "links", description: "Cross-cluster replication" },
      { name: "traffic", description: "Client traffic in the last hour" },
      { name: "node", description: "The node that serves the request" },
    ],
    paths: pathsOf(operations),
    components: {
      schemas: componentSchemas(),
      securitySchemes: {
        token: {
          type: "http",
          scheme: "bearer",
          description: "A token from kvorum token create, or a grant",
        },
      },
    },
  };
}

function pathsOf(operations: readonly HttpOperation[]): Json {
  const paths: Record<string, Record<string, unknown>> = {};
  for (const { method, path, head, operationId, tags, summary, parameters, requestBody, responses } of operations) {
    const methods = (paths[path.replaceAll(/:(\w+)/g, "{$1}")] ??= {});
    methods[method.toLowerCase()] = { operationId, tags, summary, parameters, requestBody, responses };
    if (head !== undefined) methods["head"] = head;
  }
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
    ...subscriptionDocuments,
    ...transactionDocuments,
    ...batchDocuments,
    ...tableDocuments,
  };
  for (const [id, schema] of Object.entries(all)) registry.add(schema, { id });
  const made = z.toJSONSchema(registry, { uri: (id) => `#/components/schemas/${id}`, io: "input" }).schemas;
  return Object.fromEntries(Object.entries(made).map(([id, schema]) => [id, withoutIdentity(schema)]));
}

/**
 * Removes `$schema` and `$id`, which zod adds as if the schema stood alone. Here it is part of the OpenAPI document.
 */
function withoutIdentity(schema: Json): Json {
  const { $schema: _dialect, $id: _id, ...rest } = schema;
  return rest;
}
