/** Watching, as OpenAPI describes it. */
import { bucketInPath, siblingsOfItems, type Parameter } from "../openapi/parameters.js";
import { plain, problems, type OperationDescription } from "../openapi/responses.js";

function text(name: string, place: Parameter["in"], description: string): Parameter {
  return { name, in: place, description, schema: { type: "string" } };
}

export const watchOperations: readonly OperationDescription[] = [
  {
    method: "get",
    path: "/v1/watch/{bucket}",
    operationId: "watch",
    tags: ["keys"],
    summary:
      "The changes of a key, a prefix or a bucket, as server-sent events. Without a key it needs the right to list too",
    parameters: [
      bucketInPath,
      text("key", "query", "Only this key; in an ordered bucket, all its items"),
      text("prefix", "query", "Only keys that start so; with a key, only sort keys that start so"),
      siblingsOfItems,
      text("Last-Event-ID", "header", "The id of the last event that was handled. Any node continues from it"),
      text("cursor", "query", "The same, for clients that cannot send the header, which comes first"),
    ],
    responses: {
      "200": plain(
        "text/event-stream",
        "`ready` comes first. `change` has key, sort, deleted, context or etag, siblings, and if asked for merged and paths, as JSON. After `reset`, changes may be missing: list again",
      ),
      ...problems("bad-parameter", "quorum-not-met", "overloaded", "stopping"),
    },
  },
];
