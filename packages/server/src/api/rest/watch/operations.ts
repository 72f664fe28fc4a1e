/** The route that streams changes as server-sent events (a watch). */
import { bucketInPath, siblingsOfItems, type Parameter } from "../openapi/parameters.js";
import { plain, problems } from "../openapi/responses.js";
import type { HttpOperation } from "../operation.js";
import * as handlers from "./handlers.js";

function text(name: string, place: Parameter["in"], description: string): Parameter {
  return { name, in: place, description, schema: { type: "string" } };
}

export const watchOperations: readonly HttpOperation[] = [
  {
    method: "GET",
    path: "/v1/watch/:bucket",
    // A watch that names no key also needs the permission `list`, because its changes reveal which keys exist. The
    // handler checks that.
    needs: "read",
    reach: handlers.watched,
    handle: handlers.watch,
    operationId: "watch",
    tags: ["keys"],
    summary:
      "Stream the changes to a key, a prefix or a bucket as server-sent events. Without a key, this also " +
      "requires the list permission",
    parameters: [
      bucketInPath,
      text("key", "query", "Watch only this key; in an ordered bucket, all of its items"),
      text(
        "prefix",
        "query",
        "Watch only keys that begin with this prefix; if you give a key, it applies to sort keys",
      ),
      siblingsOfItems,
      text("Last-Event-ID", "header", "The ID of the last event that you handled. Any node can resume from it"),
      text("cursor", "query", "The same as the header, for clients that cannot send it. The header takes precedence"),
    ],
    responses: {
      "200": plain(
        "text/event-stream",
        "The first event is `ready`. Each `change` event is JSON with key, sort, deleted, context or etag, and " +
          "siblings, plus merged and paths if you requested them. After a `reset` event, changes may have been " +
          "missed, so list the keys again",
      ),
      ...problems("bad-parameter", "quorum-not-met", "overloaded", "stopping"),
    },
  },
];
