/** `GET /v1/watch/:bucket`: the changes of a key, a prefix or a bucket as server-sent events. */
import { keysToWatch, ok, refusalOf, rightsToWatch, type ClientWatched } from "@kvorum/core";
import { credentialOf } from "../credentials.js";
import { EVENT_HEADERS } from "../events.js";
import type { Exchange } from "../exchange.js";
import { bucketOf, mergedFormOf } from "../parameters.js";
import { ProblemError } from "../problem.js";
import type { Reach } from "../operation.js";
import { parameterOf, type RawTarget, type Target } from "../target.js";
import { holdPlace } from "../user-share.js";
import { isPassing, WatchStream } from "./stream.js";

const PATH = "/v1/watch/:bucket";

export function watched({ query }: RawTarget): Reach {
  return { keys: keysToWatch({ key: parameterOf(query, "key") ?? "", prefix: parameterOf(query, "prefix") ?? "" }) };
}

export function watch(exchange: Exchange, target: Target): void {
  const { api, request, caller } = exchange;
  const { query } = target;
  const form = mergedFormOf(query);
  const scope = { bucket: bucketOf(target), key: query.get("key") ?? "", prefix: query.get("prefix") ?? "" };
  exchange.needs(rightsToWatch(scope), scope.bucket, PATH, keysToWatch(scope));
  // The stream calls this repeatedly, and ends once it returns false: the token may be revoked, or the cluster may
  // begin to require tokens, while the stream is open. A grant is only asked whether it is still valid. Its signature
  // was verified when the request arrived, and is not verified again.
  const isAllowed = (): boolean =>
    caller.isGrant === true
      ? caller.isValid
      : refusalOf(
          api.access.identify(credentialOf(request)),
          rightsToWatch(scope),
          scope.bucket,
          keysToWatch(scope),
        ) === undefined;
  if (request.method === "HEAD") return exchange.send(200, { ...EVENT_HEADERS }, undefined);
  const { connections, watching, limits } = api;
  if (caller.isGrant === true) {
    holdPlace(exchange, "watches", limits.watchersMax);
    holdPlace(exchange, "http-watches", limits.httpWatchersMax);
    holdPlace(exchange, "web-connections", connections.roomFor("stream"));
  }
  if (watching.size >= limits.httpWatchersMax || !connections.beginLasting(exchange.connection))
    throw new ProblemError(
      "overloaded",
      "too many watchers are connected to this node already; ask another one, or raise a small --memory",
    );
  watching.add(exchange);
  exchange.response.once("close", () => {
    watching.delete(exchange);
    connections.endLasting(exchange.connection);
  });
  // The header wins over the parameter: a reconnecting browser repeats the original URL with its old cursor, and sends
  // the newer one as `Last-Event-ID`.
  const cursor = String(request.headers["last-event-id"] ?? "") || (query.get("cursor") ?? "");
  // The response begins only after the first page of changes has been fetched, so that a failure can still be sent with
  // an error status.
  exchange.ask<ClientWatched>(
    (reply) => {
      const answer: typeof reply = (outcome) => {
        // A browser's EventSource stops reconnecting after an error status. So a watch that resumes from a cursor
        // starts its stream despite a temporary failure, such as a missed quorum, and the stream retries.
        const waits = !outcome.ok && cursor !== "" && isPassing(outcome.failure);
        reply(waits ? ok({ kind: "client-watched", isReset: false, changes: [], cursor }) : outcome);
      };
      api.node.watches.watch({ ...scope, cursor, waitMs: 0 }, answer, exchange.connection.hangup);
    },
    (page) => {
      const stream = new WatchStream(exchange, scope, isAllowed, form);
      exchange.stream(EVENT_HEADERS, stream, () => {});
      stream.begin(cursor, page);
    },
  );
}
