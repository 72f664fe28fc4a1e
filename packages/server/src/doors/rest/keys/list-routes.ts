/** The keys of a bucket over the whole cluster, its entries, and ranges of a key's items, a page at a time; and previews of values. */
import { boundsProblem, keyProblem, notOrderedText, refusalOf, refusalText } from "@kvorum/core";
import type { ItemPage, KeyPage, RequestOptions } from "@kvorum/core";
import type { DoorContext, Exchange } from "../exchange.js";
import { order, SMALL } from "./key-work.js";
import { previewOrder } from "../console/overview-schemas.js";
import { NodeFailure } from "../../../node-failure.js";
import { mergedFields, pageJson } from "./page-json.js";
import { bucketOf, checkedNames, flag, keyNamesOf, pageOf, quorumsOf, timeoutOf, wholeNumber } from "../parameters.js";
import { previewsOf } from "./previews.js";
import { ProblemError, Denial } from "../problem.js";
import type { Route } from "../routes.js";
import { parseQuery } from "../target.js";
import type { Query, Target } from "../target.js";

export const listRoutes: readonly Route[] = [
  { method: "GET", path: "/v1/kv/:bucket", needs: "list", operation: "list", handle: keys },
  { method: "GET", path: "/v1/ranges/:bucket/:key", needs: "read", operation: "range", handle: range },
  { method: "POST", path: "/v1/buckets/:bucket/previews", needs: "read", operation: "list", handle: previews },
];

function keys(exchange: Exchange, target: Target): void {
  const { door } = exchange;
  const bucket = bucketOf(target);
  const query = parseQuery(target.query, ["prefix", "limit", "cursor", "timeout", "within", "values", "items", "r"]);
  if (flag(query, "values", false)) return entries(exchange, bucket, query);
  const isWanted = (): boolean => !exchange.request.socket.destroyed;
  const timeoutMs = timeoutOf(exchange, query);
  const withinMs = wholeNumber(query, "within", { least: 1, most: door.limits.requestTimeoutMaxMs, unless: timeoutMs });
  const page = {
    bucket,
    prefix: prefixOf(door, bucket, query),
    ...pageOf(door, query),
    items: flag(query, "items", false),
    isWanted,
    withinMs,
  };
  exchange.ask<KeyPage>(
    (reply) => door.node.listKeys(page, timeoutMs, reply),
    ({ keys, sorts, cursor }) => exchange.json(200, { keys, sorts, cursor }),
  );
}

function entries(exchange: Exchange, bucket: string, query: Query): void {
  const { door, caller } = exchange;
  const refusal = refusalOf(caller, "read", bucket);
  if (refusal !== undefined) throw new ProblemError(refusal, refusalText(refusal, "read"));
  const { r, timeoutMs } = quorumsOf(exchange, query, bucket);
  const page = { bucket, prefix: prefixOf(door, bucket, query), r, ...pageOf(door, query) };
  exchange.ask<ItemPage>(
    (reply) => door.node.ranges.scan(page, optionsOf(exchange, timeoutMs), reply),
    (listed) => answerPage(exchange, bucket, "entries", listed),
  );
}

function range(exchange: Exchange, target: Target): void {
  const { door } = exchange;
  const query = parseQuery(target.query, ["prefix", "start", "end", "reverse", "limit", "cursor", "r", "timeout"]);
  const { bucket, key, sort } = keyNamesOf(door, target);
  if (sort === undefined) throw new Denial("bad-parameter", notOrderedText(bucket));
  const { r, timeoutMs } = quorumsOf(exchange, query, bucket);
  // An empty parameter is one that a form has left out. No sort key is below an empty end.
  const [prefix, start, end] = ["prefix", "start", "end"].map((name) => query.get(name) || undefined);
  const problem = boundsProblem([prefix, start, end]);
  if (problem !== undefined) throw new ProblemError("bad-parameter", problem);
  const reverse = query.get("reverse") !== "" && flag(query, "reverse", false);
  const page = { bucket, key, prefix, start, end, reverse, r, ...pageOf(door, query) };
  exchange.ask<ItemPage>(
    (reply) => door.node.ranges.range(page, optionsOf(exchange, timeoutMs), reply),
    (listed) => answerPage(exchange, bucket, "items", listed),
  );
}

function answerPage(exchange: Exchange, bucket: string, name: "items" | "entries", page: ItemPage): void {
  const { primitives, tables } = exchange.door;
  const send = (merged?: readonly string[]): void => exchange.sendPieces(200, pageJson(primitives, name, page, merged));
  if (tables?.catalogue.ofBucket(bucket)?.isAvailable !== true) return send();
  mergedFields(primitives, page)
    .then(send)
    .catch((error: unknown) => (error instanceof NodeFailure ? exchange.fail(error.problem) : exchange.caught(error)));
}

function optionsOf({ id, caller, connection }: Exchange, timeoutMs: number): RequestOptions {
  return { door: "http", timeoutMs, requestId: id, caller: caller.name, hangup: connection.hangup };
}

/** A POST, because the names of many keys do not fit into an address. */
function previews(exchange: Exchange, target: Target): void {
  const bucket = bucketOf(target);
  order(exchange, target, previewOrder, 4 * SMALL, (reader, asked) => {
    const names = asked.keys.map((key, at) => checkedNames(exchange.door, { bucket, key, sort: asked.sorts?.[at] }));
    return previewsOf(reader, names).then((found) => ({ previews: found }));
  });
}

function prefixOf({ node }: DoorContext, bucket: string, query: Query): string {
  const prefix = query.get("prefix") ?? "";
  const problem = prefix === "" ? undefined : keyProblem(prefix, node.bucketConfig(bucket).ordered);
  if (problem !== undefined) throw new ProblemError("bad-parameter", `the prefix starts no key: as a key, ${problem}`);
  return prefix;
}
