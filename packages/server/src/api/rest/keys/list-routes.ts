/** The keys of a bucket over the whole cluster, its entries, and ranges of a key's items, a page at a time; and previews of values. */
import { boundsProblem, keyProblem, notOrderedText } from "@kvorum/core";
import type { ItemPage, KeyPage } from "@kvorum/core";
import type { RestContext, Exchange } from "../exchange.js";
import { order, SMALL } from "./key-work.js";
import { previewOrder } from "../console/overview-schemas.js";
import { answerPage, optionsOf, PAGE_PARAMETERS, reverseOf } from "./pages.js";
import { mergedFormOf, type MergedForm } from "../parameters.js";
import { bucketOf, checkedNames, durationOf, flag, keyNamesOf, pageOf, quorumsOf, timeoutOf } from "../parameters.js";
import { previewsOf } from "./previews.js";
import { ProblemError, UnconfirmedRefusal } from "../problem.js";
import type { Reach, Route } from "../routes.js";
import { parameterOf, parseQuery } from "../target.js";
import type { Query, Target } from "../target.js";

const LIST_PATH = "/v1/kv/:bucket";

export const listRoutes: readonly Route[] = [
  { method: "GET", path: LIST_PATH, needs: "list", reach: listed, operation: "list", handle: keys },
  { method: "GET", path: "/v1/ranges/:bucket/:key", needs: "read", operation: "range", handle: range },
  { method: "POST", path: "/v1/buckets/:bucket/previews", needs: "read", operation: "list", handle: previews },
];

function listed({ query }: Target): Reach {
  return { keys: { prefix: parameterOf(query, "prefix") ?? "" } };
}

function keys(exchange: Exchange, target: Target): void {
  const { api } = exchange;
  const bucket = bucketOf(target);
  const query = parseQuery(target.query, [...PAGE_PARAMETERS, "within", "values", "items"]);
  const form = mergedFormOf(query);
  if (flag(query, "values", false)) return entries(exchange, bucket, query, form);
  const isWanted = (): boolean => !exchange.request.socket.destroyed;
  const timeoutMs = timeoutOf(exchange, query);
  const withinMs = durationOf(query, "within", { least: 1, most: api.limits.requestTimeoutMaxMs, unless: timeoutMs });
  const page = {
    bucket,
    prefix: prefixOf(api, bucket, query),
    ...pageOf(api, query),
    items: flag(query, "items", false),
    isWanted,
    withinMs,
  };
  exchange.ask<KeyPage>(
    (reply) => api.node.listKeys(page, timeoutMs, reply),
    ({ keys, sorts, cursor }) => exchange.json(200, { keys, sorts, cursor }),
  );
}

function entries(exchange: Exchange, bucket: string, query: Query, form: MergedForm | undefined): void {
  const { api } = exchange;
  exchange.needs("read", bucket, LIST_PATH, { prefix: query.get("prefix") ?? "" });
  const { r, timeoutMs } = quorumsOf(exchange, query, bucket);
  const page = { bucket, prefix: prefixOf(api, bucket, query), r, ...pageOf(api, query) };
  exchange.ask<ItemPage>(
    (reply) => api.node.ranges.scan(page, optionsOf(exchange, timeoutMs), reply),
    (listed) => answerPage(exchange, bucket, "entries", listed, form),
  );
}

function range(exchange: Exchange, target: Target): void {
  const { api } = exchange;
  const query = parseQuery(target.query, [...PAGE_PARAMETERS, "start", "end", "reverse"]);
  const form = mergedFormOf(query);
  const { bucket, key, sort } = keyNamesOf(api, target);
  if (sort === undefined) throw new UnconfirmedRefusal("bad-parameter", notOrderedText(bucket));
  const { r, timeoutMs } = quorumsOf(exchange, query, bucket);
  // An empty parameter is one that a form has left out. No sort key is below an empty end.
  const [prefix, start, end] = ["prefix", "start", "end"].map((name) => query.get(name) || undefined);
  const problem = boundsProblem([prefix, start, end]);
  if (problem !== undefined) throw new ProblemError("bad-parameter", problem);
  const page = { bucket, key, prefix, start, end, reverse: reverseOf(query), r, ...pageOf(api, query) };
  exchange.ask<ItemPage>(
    (reply) => api.node.ranges.range(page, optionsOf(exchange, timeoutMs), reply),
    (listed) => answerPage(exchange, bucket, "items", listed, form),
  );
}

/** A POST, because the names of many keys do not fit into an address. */
function previews(exchange: Exchange, target: Target): void {
  const bucket = bucketOf(target);
  order(exchange, target, previewOrder, 4 * SMALL, (reader, asked) => {
    const names = asked.keys.map((key, at) => checkedNames(exchange.api, { bucket, key, sort: asked.sorts?.[at] }));
    return previewsOf(reader, names).then((found) => ({ previews: found }));
  });
}

function prefixOf({ node }: RestContext, bucket: string, query: Query): string {
  const prefix = query.get("prefix") ?? "";
  const problem = prefix === "" ? undefined : keyProblem(prefix, node.bucketConfig(bucket).ordered);
  if (problem !== undefined) throw new ProblemError("bad-parameter", `the prefix starts no key: as a key, ${problem}`);
  return prefix;
}
